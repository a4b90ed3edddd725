using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks timeliness (property P11): after all faults have healed, a job becomes ready promptly when it is due. O(n).
/// </summary>
/// <remarks>
/// The bound follows from the design: entries that process due work are proposed every 10 ms, each after the previous one has
/// been applied, and a leadership transfer may still occur.
/// </remarks>
public static class LateChecker
{
    private const long TickMs = 10;

    /// <summary>The round-trip time between nodes without faults.</summary>
    private const long RoundMs = 2;

    private const long RoundingMs = 1;

    /// <summary>
    /// The time allowed for a leadership transfer: an election, the first entry of the term, and the new leader's wait for a
    /// clock reading from a peer.
    /// </summary>
    private const long HandOverMs = (3 * RoundMs) + 20;

    /// <summary>
    /// The maximum time in ms by which a job may become ready after its due time, provided that no log entry had more due work
    /// than it could process.
    /// </summary>
    public const long MaxLatenessMs = TickMs + RoundMs + RoundingMs + HandOverMs;

    /// <summary>Checks the lateness of a shard's jobs that became due after all faults had healed.</summary>
    /// <param name="due">For each job, the index and cluster time at which it became ready, and how late that was.</param>
    /// <param name="healedMs">The time at which all faults had healed, in Unix ms.</param>
    /// <param name="leftDue">
    /// The number of entries that had more due work than one entry may process. Each delays the remainder by one round trip.
    /// </param>
    /// <param name="steppedMs">
    /// Returns how far cluster time jumped forward at an entry. Cluster time jumps to the time on a majority's clocks, and jobs
    /// that become due within the jump are not late.
    /// </param>
    public static void Check(
        ShardId shard,
        IEnumerable<(LogIndex Index, long StampMs, long LateMs)> due,
        long healedMs,
        long leftDue,
        Func<LogIndex, long> steppedMs
    )
    {
        ArgumentNullException.ThrowIfNull(steppedMs);
        long limitMs = MaxLatenessMs + (leftDue * RoundMs);
        foreach ((LogIndex index, long stampMs, long lateMs) in due)
        {
            Require.That(
                lateMs <= limitMs || lateMs <= limitMs + steppedMs(index) || stampMs - lateMs < healedMs,
                $"P11: a job of shard {shard} became ready {lateMs} ms late, "
                    + $"{stampMs - lateMs - healedMs} ms after all faults had healed; the limit is {limitMs} ms"
            );
        }
    }
}
