using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks that cluster time, the clock with which leaders timestamp log entries, advances steadily (property P5). O(1) per entry.
/// </summary>
/// <remarks>
/// At the start of a term, cluster time jumps once to the last timestamp or, if that is later, to the median of a majority's wall
/// clocks. After that, the offset added to the leader's monotonic clock changes by at most 10% of the elapsed time, regardless of
/// a minority's wall clocks. Between any two entries of a term, timestamps therefore advance by 0.9 to 1.1 times the elapsed
/// monotonic time. Cluster time jumps forward if and only if a majority's clocks agree that it is far behind. Timestamps never
/// decrease along a log.
/// </remarks>
public sealed class TimeChecker
{
    private const long SlewPercent = 10;
    private const long Millisecond = 1_000;

    /// <summary>
    /// The tolerance for a clock correction that is due but not yet applied, in microseconds. A leader corrects its time only
    /// about ten times per second.
    /// </summary>
    private const long DueCorrection = 120_000 * SlewPercent / 100;

    /// <summary>
    /// If cluster time is behind a majority's clocks by less than this many ms, the leader must correct it gradually (slew)
    /// instead of jumping forward (step).
    /// </summary>
    public const long StepMs = 2_000;

    /// <summary>
    /// A leader whose cluster time is within this many ms of the median of a majority's clocks does not have to converge further.
    /// </summary>
    private const long NearMs = 100;

    /// <summary>
    /// The minimum rate, in percent of elapsed time, at which a leader must correct a cluster time that is off the median of a
    /// majority's clocks. The maximum is 10%.
    /// </summary>
    private const long MinSlewPercent = 4;

    /// <summary>
    /// The check fails if a leader's cluster time does not move toward the median of a majority's clocks in this many consecutive
    /// samples. Fewer are tolerated, because a leader that has just heard from a majority, or was paused, may not have started to
    /// correct its time yet.
    /// </summary>
    private const int MaxStalledSamples = 3;

    private readonly Dictionary<ShardId, TermClock> _termClocks = [];
    private readonly Dictionary<ShardId, ConvergenceSample> _samples = [];

    /// <summary>Checks the timestamp of the first entry of a leader's term.</summary>
    /// <param name="ownMicroseconds">The leader's monotonic clock.</param>
    /// <param name="lastStampMs">The timestamp of the preceding entry, or null if unknown.</param>
    /// <param name="minMs">The earliest possible median of the wall clocks.</param>
    /// <param name="maxMs">The latest possible median.</param>
    public void OnTermStart(
        ShardId shard,
        long term,
        NodeId leader,
        long stampMs,
        long ownMicroseconds,
        long? lastStampMs,
        long minMs,
        long maxMs
    )
    {
        string prefix = $"P5: node {leader} begins term {term} of shard {shard} at {stampMs}";
        Require.That(stampMs >= (lastStampMs ?? 0), $"{prefix}, {lastStampMs - stampMs} ms before the last stamp");
        Require.That(stampMs >= minMs, $"{prefix}, {minMs - stampMs} ms before what a majority's clocks show");
        bool isHeld = lastStampMs is null || stampMs == lastStampMs;
        Require.That(isHeld || stampMs <= maxMs, $"{prefix}, {stampMs - maxMs} ms after what a majority's clocks show");
        _termClocks[shard] = new TermClock(term, leader, ownMicroseconds, stampMs, Min(stampMs), Max(stampMs));
    }

    /// <summary>Checks the timestamp of a subsequent entry of a leader's term.</summary>
    /// <param name="ownMicroseconds">The leader's monotonic clock.</param>
    /// <param name="isCorrected">
    /// Whether the leader applied all pending clock corrections before it assigned the timestamp. False for a membership entry:
    /// if the leader was paused, a correction of up to 10% of the pause may still be pending.
    /// </param>
    /// <param name="agreedMs">Returns the latest time that a majority's clocks may have reached.</param>
    public void OnTimestamp(
        ShardId shard,
        long term,
        NodeId leader,
        long stampMs,
        long ownMicroseconds,
        bool isCorrected,
        Func<long> agreedMs
    )
    {
        ArgumentNullException.ThrowIfNull(agreedMs);
        // Skip a term whose start was not observed.
        if (!_termClocks.TryGetValue(shard, out TermClock clock) || clock.Term != term || clock.Leader != leader)
            return;
        long elapsed = ownMicroseconds - clock.At;
        long min = clock.Min + Slowest(elapsed);
        long max = clock.Max + Fastest(elapsed);
        string Prefix() =>
            $"P5: node {leader} leads term {term} of shard {shard} and assigns timestamp {stampMs}, "
            + $"{stampMs - clock.StampMs} ms after the last one, {elapsed / Millisecond} ms later";
        Require.That(stampMs >= clock.StampMs, $"{Prefix()}: time goes back");
        if (MayStep(stampMs, min, max, agreedMs))
            (min, max) = (Min(stampMs), Max(stampMs));
        Require.That(
            stampMs * Millisecond <= max,
            $"{Prefix()}: {stampMs - (max / Millisecond)} ms more than corrections may add"
        );
        Require.That(
            (stampMs + 1) * Millisecond > min,
            $"{Prefix()}: {(min / Millisecond) - stampMs} ms less than corrections may leave"
        );
        if (isCorrected)
        {
            max = Math.Min(max, Max(stampMs));
            // Only a timestamp that has advanced raises the lower bound. If a clock correction sets the leader's clock back, the
            // leader repeats its last timestamp until the clock catches up.
            if (stampMs > clock.StampMs)
                min = Math.Max(min, Min(stampMs));
        }

        _termClocks[shard] = new TermClock(term, leader, ownMicroseconds, stampMs, min, max);
    }

    /// <summary>
    /// Records a leader's cluster time after each of its actions, so that a forward jump of that time is checked against the wall
    /// clocks when it happens. The clocks may change again before the next entry's timestamp reveals the jump.
    /// </summary>
    /// <param name="timeMs">The leader's cluster time.</param>
    /// <param name="ownMicroseconds">The leader's monotonic clock.</param>
    /// <param name="agreedMs">Returns the latest time that a majority's clocks may have reached.</param>
    public void OnClusterTime(ShardId shard, long term, NodeId leader, long timeMs, long ownMicroseconds, Func<long> agreedMs)
    {
        ArgumentNullException.ThrowIfNull(agreedMs);
        if (!_termClocks.TryGetValue(shard, out TermClock clock) || clock.Term != term || clock.Leader != leader)
            return;
        long slowest = Slowest(ownMicroseconds - clock.At);
        long fastest = Fastest(ownMicroseconds - clock.At);
        if (!MayStep(timeMs, clock.Min + slowest, clock.Max + fastest, agreedMs))
            return;
        // Cluster time has made a permitted forward jump. Shift the bounds that were recorded for the last log entry by that
        // jump, so that the next entry's timestamp is checked against the new time.
        _termClocks[shard] = clock with { Min = Min(timeMs) - slowest, Max = Max(timeMs) - fastest };
    }

    /// <summary>
    /// Checks that a leader's time converges to the median of a majority's clocks, and neither keeps its offset nor diverges.
    /// Called periodically while the leader knows those clocks.
    /// </summary>
    /// <param name="timeMs">The leader's cluster time.</param>
    /// <param name="ownMicroseconds">The leader's monotonic clock.</param>
    /// <param name="minMs">The earliest possible median of the wall clocks.</param>
    /// <param name="maxMs">The latest possible median.</param>
    /// <param name="agreedMs">
    /// The time that a majority's clocks have definitely reached. The leader must not stay far behind it.
    /// </param>
    public void CheckConvergence(
        ShardId shard,
        long term,
        NodeId leader,
        long timeMs,
        long ownMicroseconds,
        long minMs,
        long maxMs,
        long agreedMs
    )
    {
        int side =
            timeMs + NearMs < minMs ? 1
            : timeMs - NearMs > maxMs ? -1
            : 0;
        _samples.TryGetValue(shard, out ConvergenceSample last);
        bool isSameSide = side != 0 && last.Side == side && last.Term == term && last.Leader == leader;
        long elapsedMs = (ownMicroseconds - last.At) / Millisecond;
        long gainedMs = timeMs - last.TimeMs - elapsedMs;
        bool shouldStep = timeMs + NearMs + StepMs < agreedMs;
        int times = isSameSide && (shouldStep || gainedMs * side < elapsedMs * MinSlewPercent / 100) ? last.Times + 1 : 0;
        _samples[shard] = new ConvergenceSample(term, leader, ownMicroseconds, timeMs, side, times);
        Require.That(
            times < MaxStalledSamples,
            $"P5: node {leader} leads term {term} of shard {shard}, its time is "
                + $"{(side > 0 ? minMs - timeMs : timeMs - maxMs)} ms {(side > 0 ? "behind" : "ahead of")} the median of a "
                + $"majority's clocks, and it gained {gainedMs} ms in {elapsedMs}"
        );
    }

    /// <summary>
    /// Records that the leader has no clock readings from a majority, so its cluster time is not required to move toward their
    /// median for now.
    /// </summary>
    public void ResetConvergence(ShardId shard) => _samples.Remove(shard);

    /// <summary>
    /// Returns whether cluster time has legitimately jumped forward to this time: gradual correction cannot explain it, the jump
    /// exceeds the threshold <c>StepMs</c>, and a majority's clocks have reached that time.
    /// </summary>
    private static bool MayStep(long timeMs, long min, long max, Func<long> agreedMs) =>
        timeMs * Millisecond > max && (timeMs - StepMs) * Millisecond > min && timeMs <= agreedMs();

    /// <summary>
    /// Returns the least that cluster time may advance during <c>elapsed</c>, given that clock corrections may slow it by up to
    /// <c>SlewPercent</c>.
    /// </summary>
    private static long Slowest(long elapsed) => elapsed * (100 - SlewPercent) / 100;

    /// <summary>
    /// Returns the maximum advance of cluster time during the elapsed time. Rounds up, because truncating a fraction of a
    /// microsecond for each of thousands of entries would add up to milliseconds.
    /// </summary>
    private static long Fastest(long elapsed) => ((elapsed * (100 + SlewPercent)) + 99) / 100;

    private static long Min(long stampMs) => (stampMs * Millisecond) - DueCorrection;

    private static long Max(long stampMs) => ((stampMs + 1) * Millisecond) + DueCorrection;

    /// <summary>The most recent observation of cluster time in a term.</summary>
    /// <param name="Min">The lower bound of cluster time at that observation, in microseconds.</param>
    /// <param name="Max">The upper bound.</param>
    private readonly record struct TermClock(long Term, NodeId Leader, long At, long StampMs, long Min, long Max);

    /// <summary>The most recent comparison of a leader's cluster time with the median of a majority's clocks.</summary>
    /// <param name="Side">1 if behind the median, -1 if ahead of it, 0 if near it.</param>
    /// <param name="Times">The number of consecutive samples in which the time did not converge.</param>
    private readonly record struct ConvergenceSample(long Term, NodeId Leader, long At, long TimeMs, int Side, int Times);
}
