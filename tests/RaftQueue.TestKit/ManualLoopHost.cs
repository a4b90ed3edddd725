using RaftQueue.Primitives;

namespace RaftQueue.TestKit;

/// <summary>
/// Runs all event loops on the caller's thread, one slice (a single iteration of one loop) at a time. A seeded generator picks
/// the next loop from those that are due, so runs are reproducible. Exceptions propagate from <see cref="RunSlice"/> instead of
/// going to a handler.
/// </summary>
public sealed class ManualLoopHost(IClock clock, ulong seed) : ILoopHost
{
    /// <summary>A time that the virtual clock never reaches.</summary>
    public const long Forever = long.MaxValue / 4;

    private readonly SplitMix64 _random = new(seed);
    private readonly List<Loop> _loops = [];
    private Loop? _running;

    /// <summary>Gets the earliest time at which a loop is due, or <see cref="ILoopBody.Never"/> if none is scheduled.</summary>
    public long NextDueMicroseconds
    {
        get
        {
            long next = ILoopBody.Never;
            foreach (Loop loop in _loops)
            {
                next = Math.Min(next, loop.RunsAt);
            }

            return next;
        }
    }

    public string? LastLoop { get; private set; }

    /// <summary>Gets the total number of loop iterations (slices) that have run.</summary>
    public long Slices { get; private set; }

    /// <summary>Returns the number of iterations that the loops with this name have run.</summary>
    public long SlicesOf(string name)
    {
        long slices = 0;
        foreach (Loop loop in _loops)
        {
            if (loop.ToString() == name)
                slices += loop.Slices;
        }

        return slices;
    }

    /// <summary>Gets a hash of which loop ran at which time, over all iterations. Identical runs have equal digests.</summary>
    public ulong Digest { get; private set; }

    public ILoopHandle Start(string name, ILoopBody body, bool lowPriority = false)
    {
        var loop = new Loop(this, name, body, _loops.Count);
        _loops.Add(loop);
        return loop;
    }

    /// <summary>
    /// Gets or sets a callback that receives a loop's name when the loop stalls as if in the middle of an iteration (true) and
    /// when it resumes (false).
    /// </summary>
    public Action<string, bool>? StallChanged { get; set; }

    /// <summary>
    /// Stalls the loops with this name until the given time, even if they are woken. Simulates a slow disk or a busy core.
    /// </summary>
    public void Hold(string name, long untilMicroseconds)
    {
        foreach (Loop loop in _loops)
        {
            if (loop.ToString() == name)
                loop.Hold(clock.MonotonicMicroseconds, untilMicroseconds);
        }
    }

    /// <summary>Returns the time at which a loop with this name stalled, or null if none is stalled.</summary>
    public long? StalledSince(string name)
    {
        long now = clock.MonotonicMicroseconds;
        foreach (Loop loop in _loops)
        {
            if (loop.ToString() == name && loop.HeldUntil > now)
                return loop.HeldSince;
        }

        return null;
    }

    /// <summary>
    /// Until the given time, pauses the event loops with this name for <c>microsecondsPerSlice</c> after each iteration. This
    /// simulates a disk on which every call is slow.
    /// </summary>
    public void Slow(string name, long microsecondsPerSlice, long untilMicroseconds)
    {
        foreach (Loop loop in _loops)
        {
            if (loop.ToString() != name)
                continue;
            loop.SliceMicroseconds = microsecondsPerSlice;
            loop.SlowUntil = untilMicroseconds;
        }
    }

    /// <summary>
    /// Removes the end time of every stall and slowdown that is in effect, so that each lasts until another call to
    /// <see cref="Hold"/> or <see cref="Slow"/> replaces it.
    /// </summary>
    public void MakeStallsPermanent()
    {
        long now = clock.MonotonicMicroseconds;
        foreach (Loop loop in _loops)
        {
            if (loop.SlowUntil > now)
                loop.SlowUntil = Forever;
            else if (loop.HeldUntil > now)
                loop.Hold(now, Forever);
        }
    }

    /// <summary>
    /// Lets the loops with this name call <see cref="Block"/>. <see cref="StopAll"/> must be called in the end.
    /// </summary>
    public void AllowBlocking(string name)
    {
        foreach (Loop loop in _loops.Where(loop => loop.ToString() == name))
            loop.Coroutine ??= new Coroutine(loop.RunBody);
    }

    /// <summary>
    /// Blocks the calling loop in the middle of its iteration while the others run, as a slow system call does. The caller must
    /// hold no lock. A loop for which <see cref="AllowBlocking"/> was not called instead pauses after its iteration.
    /// </summary>
    public void Block(long microseconds)
    {
        if (_running is not { } loop)
            return;
        long now = clock.MonotonicMicroseconds;
        loop.Hold(now, Math.Max(now, loop.HeldUntil) + microseconds);
        loop.Coroutine?.Suspend();
    }

    /// <summary>Stops all loops, including blocked ones, as the end of the process does.</summary>
    public void StopAll()
    {
        foreach (Loop loop in _loops.ToArray())
            loop.Stop();
    }

    /// <summary>Runs one iteration of a loop that is due. Returns false if no loop is due.</summary>
    public bool RunSlice()
    {
        long now = clock.MonotonicMicroseconds;
        int due = 0;
        foreach (Loop loop in _loops)
        {
            if (loop.RunsAt <= now)
                due++;
        }

        if (due == 0)
            return false;
        int selected = due == 1 ? 0 : (int)_random.NextBelow(due);
        foreach (Loop loop in _loops)
        {
            if (loop.RunsAt > now || selected-- > 0)
                continue;
            Slices++;
            Digest = SplitMix64.Mix(Digest ^ (ulong)now) + (ulong)loop.Number;
            LastLoop = loop.ToString();
            _running = loop;
            loop.Run(now);
            _running = null;
            break;
        }

        return true;
    }

    /// <summary>
    /// Runs loop iterations until no loop is due at the current time or <paramref name="maxSlices"/> is reached. Returns the
    /// number of iterations that ran.
    /// </summary>
    public int RunUntilIdle(int maxSlices = 100_000)
    {
        int slices = 0;
        while (slices < maxSlices && RunSlice())
        {
            slices++;
        }

        return slices;
    }

    private sealed class Loop(ManualLoopHost host, string name, ILoopBody body, int number) : ILoopHandle
    {
        public int Number => number;

        public long DueAt { get; private set; }

        private bool _isStalled;

        public long HeldUntil { get; private set; }

        public long HeldSince { get; private set; }

        public long Slices { get; private set; }

        public long SliceMicroseconds { get; set; }

        public long SlowUntil { get; set; }

        public Coroutine? Coroutine { get; set; }

        public long RunsAt => _isStalled ? HeldUntil : DueAt;

        public void Run(long now)
        {
            if (_isStalled)
            {
                _isStalled = false;
                host.StallChanged?.Invoke(name, false);
                if (DueAt > now && Coroutine?.IsSuspended != true)
                    return;
            }

            Slices++;
            if (Coroutine is null)
                RunBody();
            else
                Coroutine.Run();
            if (now < SlowUntil && now + SliceMicroseconds > HeldUntil)
                Hold(now, now + SliceMicroseconds);
        }

        public void RunBody()
        {
            DueAt = ILoopBody.Never;
            long next = body.RunOnce();
            DueAt = Math.Min(DueAt, next);
        }

        public void Hold(long now, long until)
        {
            HeldUntil = until;
            if (_isStalled || until <= now)
                return;
            _isStalled = true;
            HeldSince = now;
            host.StallChanged?.Invoke(name, true);
        }

        public void Wake() => DueAt = 0;

        public void Stop()
        {
            if (host._loops.Remove(this))
                Coroutine?.Dispose();
        }

        public override string ToString() => name;
    }
}
