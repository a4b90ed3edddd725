using System.Diagnostics;
using RaftQueue.Primitives;

namespace RaftQueue.Testing;

/// <summary>
/// The loops and clocks of a node that has no threads. The loops run one at a time until no work is due, and the clocks change
/// only between such runs. The wall clock is the test's clock. The monotonic clock, which only measures timeouts and pauses, is
/// real time plus the pauses that were skipped, so a request never waits for the test's clock. Thread-safe.
/// </summary>
internal sealed class SteppedLoops(TimeProvider time) : ILoopHost, IClock
{
    private readonly Lock _lock = new();
    private readonly List<Loop> _loops = [];
    private long _sampledAt = Stopwatch.GetTimestamp();
    private long _monotonicMicroseconds = 1_000_000; // a node uses 0 for "never"
    private long _wallUnixMs = time.GetUtcNow().ToUnixTimeMilliseconds();
    private Func<bool>? _hasDueWork;
    private Exception? _failure;

    public long MonotonicMicroseconds => Volatile.Read(ref _monotonicMicroseconds);

    public long WallUnixMs => Volatile.Read(ref _wallUnixMs);

    public ILoopHandle Start(string name, ILoopBody body, bool lowPriority = false)
    {
        var loop = new Loop(this, body);
        lock (_lock)
            _loops.Add(loop);
        return loop;
    }

    /// <summary>
    /// Runs the loops now and whenever one is woken. Each run skips the node's pauses for as long as
    /// <paramref name="hasDueWork"/> returns true.
    /// </summary>
    public void RunWhile(Func<bool> hasDueWork)
    {
        lock (_lock)
        {
            _hasDueWork = hasDueWork;
            Run();
        }
    }

    /// <summary>Reads the clocks, and completes all work that is due by then.</summary>
    /// <exception cref="InvalidOperationException">The node has failed.</exception>
    public void CatchUp()
    {
        // The test's clock may run timer callbacks when it is read, so the lock must not be held.
        long wallUnixMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        lock (_lock)
        {
            long now = Stopwatch.GetTimestamp();
            _monotonicMicroseconds += (long)Stopwatch.GetElapsedTime(_sampledAt, now).TotalMicroseconds;
            _sampledAt = now;
            if (wallUnixMs > _wallUnixMs)
            {
                _wallUnixMs = wallUnixMs;
                _loops.ForEach(loop => loop.Wake());
            }

            Run();
        }

        ThrowIfFailed();
    }

    /// <summary>Advances the monotonic clock past the interval of the node's periodic checks, and runs them.</summary>
    public void SkipPause()
    {
        lock (_lock)
        {
            _monotonicMicroseconds += 1_000_000;
            Run();
        }
    }

    /// <summary>Records a bug in the node, which every later call reports.</summary>
    public void Fail(Exception exception) => Interlocked.CompareExchange(ref _failure, exception, null);

    public void ThrowIfFailed()
    {
        if (Volatile.Read(ref _failure) is { } failure)
            throw new InvalidOperationException("The test queue has failed. This is a bug in RaftQueue.", failure);
    }

    private void Run()
    {
        using Lock.Scope scope = _lock.EnterScope();
        try
        {
            while (_hasDueWork is not null && _loops.Count > 0)
            {
                bool hasRun = false;
                foreach (Loop loop in _loops)
                    hasRun |= loop.RunIfDue();
                if (hasRun)
                    continue;
                if (!_hasDueWork())
                    return;
                _monotonicMicroseconds = _loops.Min(loop => loop.DueAtMicroseconds);
            }
        }
        catch (Exception exception)
        {
            _loops.Clear();
            Fail(exception);
        }
    }

    private sealed class Loop(SteppedLoops host, ILoopBody body) : ILoopHandle
    {
        private bool _isWoken;

        public long DueAtMicroseconds { get; private set; }

        public bool RunIfDue()
        {
            if (!Interlocked.Exchange(ref _isWoken, false) && DueAtMicroseconds > host._monotonicMicroseconds)
                return false;
            DueAtMicroseconds = body.RunOnce();
            return true;
        }

        // The caller may hold a lock that a loop needs, so the loops do not run on its thread.
        public void Wake()
        {
            if (!Interlocked.Exchange(ref _isWoken, true) && !host._lock.IsHeldByCurrentThread)
                ThreadPool.UnsafeQueueUserWorkItem(static loops => loops.Run(), host, preferLocal: false);
        }

        // A node stops all its loops together, and none of them can finish its work without the others.
        public void Stop()
        {
            lock (host._lock)
                host._loops.Clear();
        }
    }
}
