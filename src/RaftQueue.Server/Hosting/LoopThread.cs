using System.Runtime.Versioning;
using RaftQueue.Primitives;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Runs an event loop on a dedicated thread. Another thread may also run a single iteration with <see cref="RunInline"/>. Waking
/// the loop needs no system call while it runs, and one while it sleeps.
/// </summary>
internal sealed class LoopThread(string name, ILoopBody body, IClock clock, Action<string, Exception> failed, bool lowPriority)
    : ILoopHandle
{
    private const int Running = 0;
    private const int Woken = 1;
    private const int Sleeping = 2;
    private const int StackBytes = 1 << 20;
    private const int WordsPerCacheLine = 16;
    private const long MicrosecondsPerMs = 1000;
    private const long MaxSleepMicroseconds = 3_600_000_000;

    private readonly object _gate = new();

    /// <summary>
    /// Holds the loop's wake state (running, woken or sleeping) in its middle element, so that the state has its own cache line.
    /// The array is pinned because the futex needs a stable address.
    /// </summary>
    private readonly int[] _words = GC.AllocateArray<int>(2 * WordsPerCacheLine, pinned: true);

    /// <summary>Held during each iteration, so that only one thread runs the loop body at a time.</summary>
    private readonly Lock _turn = new();
    private Thread? _thread;

    /// <summary>
    /// The monotonic time by which the loop's own thread will start its next iteration, or <see cref="ILoopBody.Never"/> while
    /// that thread is running one.
    /// </summary>
    private long _nextTurnAt = ILoopBody.Never;
    private volatile bool _stopping;

    public bool IsBusy => Volatile.Read(ref State) != Sleeping;

    private ref int State => ref _words[WordsPerCacheLine];

    public void Start()
    {
        _thread = new Thread(Run, StackBytes) { Name = name, IsBackground = true };
        _thread.Start();
    }

    public void Wake()
    {
        if (Interlocked.Exchange(ref State, Woken) == Sleeping)
            EndSleep();
    }

    public void WakeBy(long microseconds)
    {
        // The loop is not woken if it will run soon enough anyway. The barrier publishes the caller's queued work before that
        // decision, so the loop cannot miss the work when it runs.
        Interlocked.MemoryBarrier();
        if (Volatile.Read(ref _nextTurnAt) > microseconds)
            Wake();
    }

    public void RunInline()
    {
        if (!_turn.TryEnter())
        {
            Wake();
            return;
        }

        try
        {
            // Run only one iteration on the calling thread, which has its own work. Wake the loop's thread if another iteration
            // is due before that thread would wake up.
            if (RunTurn() < _nextTurnAt)
                Wake();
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
        if (!_turn.IsHeldByCurrentThread)
            _thread!.Join();
    }

    private void Run()
    {
        if (lowPriority)
            ThreadWeight.Lower();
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

            if (!_stopping)
                Sleep(due);
        }

        _turn.Enter(); // wait for an iteration on another thread to finish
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
        long wait =
            due == ILoopBody.Never ? MaxSleepMicroseconds : Math.Min(due - clock.MonotonicMicroseconds, MaxSleepMicroseconds);
        if (wait <= 0)
            return;
        if (Futex.IsSupported)
        {
            // Sleep only if the loop has not been woken since it checked for work. The futex call checks the state again.
            if (Interlocked.CompareExchange(ref State, Sleeping, Running) == Running)
                Wait(wait);
            return;
        }

        // Round up. A loop that wakes slightly late does its work, whereas one that wakes early wastes an iteration.
        long ms = (wait + MicrosecondsPerMs - 1) / MicrosecondsPerMs;
        lock (_gate)
        {
            // No wakeup is lost: a waker that sees Sleeping must acquire this lock, so it cannot pulse before Monitor.Wait has
            // begun.
            if (Interlocked.CompareExchange(ref State, Sleeping, Running) == Running)
                Monitor.Wait(_gate, TimeSpan.FromMilliseconds(ms));
        }
    }

    [SupportedOSPlatform("linux")]
    private unsafe void Wait(long microseconds)
    {
        fixed (int* state = &State)
            Futex.Wait(state, Sleeping, microseconds);
    }

    private unsafe void EndSleep()
    {
        if (Futex.IsSupported)
        {
            fixed (int* state = &State)
                Futex.Wake(state);
            return;
        }

        lock (_gate)
            Monitor.Pulse(_gate);
    }
}
