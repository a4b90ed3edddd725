using System.Runtime.Versioning;
using RaftQueue.Primitives;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// One loop on its thread, or for a turn on that of a caller. A wake costs nothing while the loop runs and one signal while it sleeps.
/// </summary>
internal sealed class LoopThread(string name, ILoopBody body, IClock clock, Action<string, Exception> failed, bool givesWay) : ILoopHandle
{
    private const int Running = 0;
    private const int Woken = 1;
    private const int Sleeping = 2;
    private const int StackBytes = 1 << 20;
    private const int WordsPerCacheLine = 16;
    private const long MicrosecondsPerMs = 1000;
    private const long LongestSleep = 3_600_000_000;

    private readonly object _gate = new();

    /// <summary>The state is in the middle: in a cache line of its own, at an address that stays.</summary>
    private readonly int[] _words = GC.AllocateArray<int>(2 * WordsPerCacheLine, pinned: true);

    /// <summary>Held by the thread that runs the body.</summary>
    private readonly Lock _turn = new();
    private Thread? _thread;

    /// <summary>When the loop's own thread begins its next turn at the latest; <see cref="ILoopBody.Never"/> during one.</summary>
    private long _nextTurnAt = ILoopBody.Never;
    private volatile bool _stopping;

    private ref int State => ref _words[WordsPerCacheLine];

    public void Start()
    {
        _thread = new Thread(Run, StackBytes) { Name = name, IsBackground = true };
        _thread.Start();
    }

    public void Wake()
    {
        if (Interlocked.Exchange(ref State, Woken) == Sleeping) EndSleep();
    }

    public void WakeBy(long microseconds)
    {
        Interlocked.MemoryBarrier(); // a turn that has not begun at this point sees what the caller brought
        if (Volatile.Read(ref _nextTurnAt) > microseconds) Wake();
    }

    public void RunHere()
    {
        if (!_turn.TryEnter())
        {
            Wake();
            return;
        }

        try
        {
            // One turn only: the caller has work of its own.
            if (RunTurn() < _nextTurnAt) Wake();
        }
        finally
        {
            _turn.Exit();
        }
    }

    public void Stop()
    {
        _stopping = true;
        Wake();
        if (!_turn.IsHeldByCurrentThread) _thread!.Join();
    }

    private void Run()
    {
        if (givesWay) ThreadWeight.Lower();
        while (!_stopping)
        {
            Interlocked.Exchange(ref State, Running);
            long due;
            lock (_turn)
            {
                Interlocked.Exchange(ref _nextTurnAt, ILoopBody.Never);
                due = RunTurn();
                Volatile.Write(ref _nextTurnAt, due);
            }

            if (!_stopping) Sleep(due);
        }

        _turn.Enter(); // a turn on another thread is over, too
        _turn.Exit();
    }

    private long RunTurn()
    {
        try
        {
            return _stopping ? ILoopBody.Never : body.RunOnce();
        }
        catch (Exception exception)
        {
            _stopping = true;
            Wake();
            failed(name, exception);
            return ILoopBody.Never;
        }
    }

    private void Sleep(long due)
    {
        long wait = due == ILoopBody.Never ? LongestSleep : Math.Min(due - clock.MonotonicMicroseconds, LongestSleep);
        if (wait <= 0) return;
        if (Futex.IsSupported)
        {
            // Only if nobody woke the loop since it looked for work; the call itself looks once more.
            if (Interlocked.CompareExchange(ref State, Sleeping, Running) == Running) Wait(wait);
            return;
        }

        // Rounded up: a loop that runs a little late does its work, one that runs early only finds that it is early.
        long ms = (wait + MicrosecondsPerMs - 1) / MicrosecondsPerMs;
        lock (_gate)
        {
            // Whoever sees Sleeping waits for the gate, which is given up only by the wait itself: no wake is lost.
            if (Interlocked.CompareExchange(ref State, Sleeping, Running) == Running) Monitor.Wait(_gate, TimeSpan.FromMilliseconds(ms));
        }
    }

    [SupportedOSPlatform("linux")]
    private unsafe void Wait(long microseconds)
    {
        fixed (int* state = &State) Futex.Wait(state, Sleeping, microseconds);
    }

    private unsafe void EndSleep()
    {
        if (Futex.IsSupported)
        {
            fixed (int* state = &State) Futex.Wake(state);
            return;
        }

        lock (_gate) Monitor.Pulse(_gate);
    }
}
