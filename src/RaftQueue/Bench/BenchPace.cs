using System.Diagnostics;

namespace RaftQueue.Bench;

/// <summary>
/// Schedules the requests of one connection in a fixed-rate run. Start times do not depend on how long earlier requests took, so
/// a stall shows up in the latency of every request that it delayed (no coordinated omission).
/// </summary>
internal sealed class BenchPace
{
    private readonly double _ticksBetween;
    private double _next;

    /// <summary>Creates the schedule for one connection.</summary>
    /// <param name="options">The run's options. Without a rate, the connection never waits.</param>
    /// <param name="number">The connection's index, which staggers its start times.</param>
    public BenchPace(BenchOptions options, int number)
    {
        if (options.Rate is not { } rate)
            return;
        double ticksForABatch = Stopwatch.Frequency * options.Batch / rate;
        _ticksBetween = ticksForABatch * options.Connections;
        _next = Stopwatch.GetTimestamp() + (ticksForABatch * number);
    }

    /// <summary>
    /// Waits for the next request's start time and returns the timestamp from which to measure its latency. That is the scheduled
    /// time if the request is already late, and otherwise the current time.
    /// </summary>
    public long Await()
    {
        long now = Stopwatch.GetTimestamp();
        if (_ticksBetween == 0)
            return now;
        long due = (long)_next;
        _next += _ticksBetween;
        if (due < now)
            return due;
        double ms = (due - now) * 1000.0 / Stopwatch.Frequency;
        if (ms >= 0.5)
            Thread.Sleep((int)Math.Round(ms));
        return Stopwatch.GetTimestamp();
    }
}
