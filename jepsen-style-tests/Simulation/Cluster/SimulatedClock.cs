using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// One node's clocks, derived from the simulator's shared clock ("true time"). The monotonic clock may run faster or slower than
/// true time. The wall clock does not drift, but it may have an offset.
/// </summary>
internal sealed class SimulatedClock(FakeClock shared) : IClock
{
    private const long Million = 1_000_000;

    private long _trueBase;
    private long _ownBase;

    public long WallOffsetMs { get; set; }

    /// <summary>The drift of the monotonic clock, in parts per million; negative if it is slow.</summary>
    public long DriftPpm { get; private set; }

    /// <summary>The correct wall clock time, ignoring this node's clock error (<see cref="WallOffsetMs"/>).</summary>
    public long TrueUnixMs => shared.WallUnixMs;

    public long MonotonicMicroseconds => Math.Max(_ownBase, ToOwn(shared.MonotonicMicroseconds));

    public long WallUnixMs => shared.WallUnixMs + WallOffsetMs;

    /// <summary>Changes the rate of the monotonic clock from now on.</summary>
    public void Drift(long ppm)
    {
        long now = shared.MonotonicMicroseconds;
        (_ownBase, _trueBase, DriftPpm) = (MonotonicMicroseconds, Math.Max(now, _trueBase), ppm);
    }

    /// <summary>
    /// Simulates system sleep: the monotonic clock stops until the given time, while the wall clock keeps running.
    /// </summary>
    public void SleepUntil(long trueMicroseconds) => (_ownBase, _trueBase) = (MonotonicMicroseconds, trueMicroseconds);

    /// <summary>
    /// Converts a time on the simulator's shared monotonic clock ("true time") to the time that this node's drifting clock shows
    /// then.
    /// </summary>
    public long ToOwn(long trueMicroseconds) =>
        trueMicroseconds > long.MaxValue / 4
            ? trueMicroseconds
            : _ownBase + Scaled(trueMicroseconds - _trueBase, Million + DriftPpm, Million);

    /// <summary>
    /// Returns the earliest time on the simulator's shared clock ("true time") at which this node's clock reaches the given time.
    /// Values that mean "never" are unchanged.
    /// </summary>
    public long ToTrue(long ownMicroseconds) =>
        ownMicroseconds > long.MaxValue / 4
            ? ownMicroseconds
            : _trueBase + -Scaled(_ownBase - ownMicroseconds, Million, Million + DriftPpm);

    /// <summary>Returns <c>value * by / over</c>, rounded toward negative infinity, without intermediate overflow.</summary>
    private static long Scaled(long value, long by, long over) =>
        by == over ? value : (long)(((Int128)value * by) / over) - (value < 0 && (Int128)value * by % over != 0 ? 1 : 0);
}
