using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>P5 for cluster time, checked online against the timestamps that leaders assign. O(1) per entry.</summary>
/// <remarks>
/// A term starts with a single step to the last timestamp or, if that is later, to the median of a majority's wall clocks. After
/// that, the offset added to the leader's monotonic clock changes by at most 10% of the elapsed time, regardless of a minority's
/// wall clocks. Between any two entries of a term, timestamps therefore advance by 0.9 to 1.1 times the elapsed monotonic time.
/// The leader steps forward if and only if a majority's clocks agree that it is far behind. Timestamps never decrease along a
/// log.
/// </remarks>
public sealed class TimeChecker
{
    private const long SlewPercent = 10;
    private const long Millisecond = 1_000;

    /// <summary>
    /// The maximum size of the next pending correction, in microseconds. A leader corrects its time ten times per second, when
    /// its loop gets to it.
    /// </summary>
    private const long DueCorrection = 120_000 * SlewPercent / 100;

    /// <summary>A lag below this threshold is slewed instead of stepped.</summary>
    public const long StepMs = 2_000;

    /// <summary>A leader within this distance of the median does not have to converge further.</summary>
    private const long NearMs = 100;

    /// <summary>The minimum slew rate, out of the permitted 10%, for a leader whose time is measurably off the median.</summary>
    private const long LeastSlewPercent = 4;

    /// <summary>
    /// The number of consecutive samples without convergence that is a violation. A leader that has just heard from a majority,
    /// or was paused, may not have started to correct its time yet.
    /// </summary>
    private const int MostLooks = 3;

    private readonly Dictionary<ShardId, Course> _courses = [];
    private readonly Dictionary<ShardId, Look> _looks = [];

    /// <summary>Checks the timestamp of the first entry of a leader's term.</summary>
    /// <param name="ownMicroseconds">The leader's monotonic clock.</param>
    /// <param name="lastStampMs">The timestamp of the preceding entry, or null if unknown.</param>
    /// <param name="leastMs">The earliest possible median of the wall clocks.</param>
    /// <param name="mostMs">The latest possible median.</param>
    public void Begins(ShardId shard, long term, NodeId leader, long stampMs, long ownMicroseconds, long? lastStampMs, long leastMs, long mostMs)
    {
        string who = $"P5: node {leader} begins term {term} of shard {shard} at {stampMs}";
        Require.That(stampMs >= (lastStampMs ?? 0), $"{who}, {lastStampMs - stampMs} ms before the last stamp");
        Require.That(stampMs >= leastMs, $"{who}, {leastMs - stampMs} ms before what a majority's clocks show");
        bool isHeld = lastStampMs is null || stampMs == lastStampMs;
        Require.That(isHeld || stampMs <= mostMs, $"{who}, {stampMs - mostMs} ms after what a majority's clocks show");
        _courses[shard] = new Course(term, leader, ownMicroseconds, stampMs, Least(stampMs), Most(stampMs));
    }

    /// <summary>Checks the timestamp of a subsequent entry of a leader's term.</summary>
    /// <param name="ownMicroseconds">The leader's monotonic clock.</param>
    /// <param name="isCorrected">
    /// Whether the leader has applied the corrections that were due. Before a membership entry, a correction of 10% of a pause
    /// may still be pending.
    /// </param>
    /// <param name="agreedMs">Returns the latest time that a majority's clocks may have reached.</param>
    public void Stamps(ShardId shard, long term, NodeId leader, long stampMs, long ownMicroseconds, bool isCorrected, Func<long> agreedMs)
    {
        ArgumentNullException.ThrowIfNull(agreedMs);
        // Skip a term whose start was not observed.
        if (!_courses.TryGetValue(shard, out Course course) || course.Term != term || course.Leader != leader) return;
        long passed = ownMicroseconds - course.At;
        long least = course.Least + Slowest(passed);
        long most = course.Most + Fastest(passed);
        string Who() => $"P5: node {leader} leads term {term} of shard {shard} and assigns timestamp {stampMs}, {stampMs - course.StampMs} ms after the last one, {passed / Millisecond} ms later";
        Require.That(stampMs >= course.StampMs, $"{Who()}: time goes back");
        if (MayStep(stampMs, least, most, agreedMs)) (least, most) = (Least(stampMs), Most(stampMs));
        Require.That(stampMs * Millisecond <= most, $"{Who()}: {stampMs - (most / Millisecond)} ms more than corrections may add");
        Require.That((stampMs + 1) * Millisecond > least, $"{Who()}: {(least / Millisecond) - stampMs} ms less than corrections may leave");
        if (isCorrected)
        {
            most = Math.Min(most, Most(stampMs));
            // A repeated timestamp may have been held because a correction moved the clock behind it, so it does not raise the
            // lower bound.
            if (stampMs > course.StampMs) least = Math.Max(least, Least(stampMs));
        }

        _courses[shard] = new Course(term, leader, ownMicroseconds, stampMs, least, most);
    }

    /// <summary>
    /// Records a leader's cluster time after each of its actions, so that a forward step is checked against the wall clocks at
    /// the time of the step. The clocks may change again before the next entry reveals the step.
    /// </summary>
    /// <param name="timeMs">The leader's cluster time.</param>
    /// <param name="ownMicroseconds">The leader's monotonic clock.</param>
    /// <param name="agreedMs">Returns the latest time that a majority's clocks may have reached.</param>
    public void Shows(ShardId shard, long term, NodeId leader, long timeMs, long ownMicroseconds, Func<long> agreedMs)
    {
        ArgumentNullException.ThrowIfNull(agreedMs);
        if (!_courses.TryGetValue(shard, out Course course) || course.Term != term || course.Leader != leader) return;
        long slowest = Slowest(ownMicroseconds - course.At);
        long fastest = Fastest(ownMicroseconds - course.At);
        if (!MayStep(timeMs, course.Least + slowest, course.Most + fastest, agreedMs)) return;
        // Treat the step as if it had happened at the last entry.
        _courses[shard] = course with { Least = Least(timeMs) - slowest, Most = Most(timeMs) - fastest };
    }

    /// <summary>
    /// Checks that a leader's time converges to the median of a majority's clocks, and neither keeps its offset nor diverges.
    /// Called periodically while the leader knows those clocks.
    /// </summary>
    /// <param name="timeMs">The leader's cluster time.</param>
    /// <param name="ownMicroseconds">The leader's monotonic clock.</param>
    /// <param name="leastMs">The earliest possible median of the wall clocks.</param>
    /// <param name="mostMs">The latest possible median.</param>
    /// <param name="agreedMs">
    /// The time that a majority's clocks have definitely reached. The leader must not stay far behind it.
    /// </param>
    public void Looks(ShardId shard, long term, NodeId leader, long timeMs, long ownMicroseconds, long leastMs, long mostMs, long agreedMs)
    {
        int side = timeMs + NearMs < leastMs ? 1 : timeMs - NearMs > mostMs ? -1 : 0;
        _looks.TryGetValue(shard, out Look last);
        bool goesOn = side != 0 && last.Side == side && last.Term == term && last.Leader == leader;
        long passedMs = (ownMicroseconds - last.At) / Millisecond;
        long gainedMs = timeMs - last.TimeMs - passedMs;
        bool shouldStep = timeMs + NearMs + StepMs < agreedMs;
        int times = goesOn && (shouldStep || gainedMs * side < passedMs * LeastSlewPercent / 100) ? last.Times + 1 : 0;
        _looks[shard] = new Look(term, leader, ownMicroseconds, timeMs, side, times);
        Require.That(
            times < MostLooks,
            $"P5: node {leader} leads term {term} of shard {shard}, its time is {(side > 0 ? leastMs - timeMs : timeMs - mostMs)} ms {(side > 0 ? "behind" : "ahead of")} the median of a majority's clocks, and it gained {gainedMs} ms in {passedMs}");
    }

    /// <summary>Records that the leader does not know a majority's clocks, so its time does not have to converge.</summary>
    public void LooksAway(ShardId shard) => _looks.Remove(shard);

    /// <summary>
    /// Returns whether a time is a legitimate forward step: it is beyond the reach of slewing, the jump exceeds the step
    /// threshold, and a majority's clocks have reached that time.
    /// </summary>
    private static bool MayStep(long timeMs, long least, long most, Func<long> agreedMs) =>
        timeMs * Millisecond > most && (timeMs - StepMs) * Millisecond > least && timeMs <= agreedMs();

    /// <summary>Returns the minimum advance of cluster time during the elapsed time.</summary>
    private static long Slowest(long passed) => passed * (100 - SlewPercent) / 100;

    /// <summary>
    /// Returns the maximum advance of cluster time during the elapsed time. Rounds up, because truncating a fraction of a
    /// microsecond for each of thousands of entries would add up to milliseconds.
    /// </summary>
    private static long Fastest(long passed) => ((passed * (100 + SlewPercent)) + 99) / 100;

    private static long Least(long stampMs) => (stampMs * Millisecond) - DueCorrection;

    private static long Most(long stampMs) => ((stampMs + 1) * Millisecond) + DueCorrection;

    /// <summary>The most recent observation of cluster time in a term.</summary>
    /// <param name="Least">The lower bound of cluster time at that observation, in microseconds.</param>
    /// <param name="Most">The upper bound.</param>
    private readonly record struct Course(long Term, NodeId Leader, long At, long StampMs, long Least, long Most);

    /// <summary>The most recent convergence sample of a leader's time.</summary>
    /// <param name="Side">1 if behind the median, -1 if ahead of it, 0 if near it.</param>
    /// <param name="Times">The number of consecutive samples in which the time did not converge.</param>
    private readonly record struct Look(long Term, NodeId Leader, long At, long TimeMs, int Side, int Times);
}
