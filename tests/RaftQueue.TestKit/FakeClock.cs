using RaftQueue.Primitives;

namespace RaftQueue.TestKit;

/// <summary>
/// A clock that advances only when a test moves it. Monotonic time and wall time diverge only if the test jumps the wall clock.
/// </summary>
public sealed class FakeClock : IClock
{
    private long _monotonicMicroseconds;
    private long _wallOffsetMs;

    public FakeClock(long monotonicMicroseconds = 1_000_000, long wallUnixMs = 1_700_000_000_000)
    {
        _monotonicMicroseconds = monotonicMicroseconds;
        _wallOffsetMs = wallUnixMs - (monotonicMicroseconds / 1000);
    }

    public long MonotonicMicroseconds => Volatile.Read(ref _monotonicMicroseconds);

    public long WallUnixMs => (MonotonicMicroseconds / 1000) + Volatile.Read(ref _wallOffsetMs);

    /// <summary>Advances both monotonic time and wall time.</summary>
    public void AdvanceMs(long milliseconds) => AdvanceMicroseconds(milliseconds * 1000);

    /// <summary>Advances both monotonic time and wall time.</summary>
    public void AdvanceMicroseconds(long microseconds)
    {
        Invariant.That(microseconds >= 0, "the monotonic clock never moves backward");
        Interlocked.Add(ref _monotonicMicroseconds, microseconds);
    }

    /// <summary>Advances both clocks to the given monotonic time, which must not be in the past.</summary>
    public void AdvanceTo(long monotonicMicroseconds) => AdvanceMicroseconds(monotonicMicroseconds - MonotonicMicroseconds);

    /// <summary>Moves only the wall clock, forward or backward.</summary>
    public void JumpWallMs(long milliseconds) => Interlocked.Add(ref _wallOffsetMs, milliseconds);
}
