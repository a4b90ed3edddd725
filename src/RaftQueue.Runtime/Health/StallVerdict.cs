using RaftQueue.Consensus;

namespace RaftQueue.Runtime;

/// <summary>
/// Whether this node's log or apply loop is stalled. Whether a leader has a better successor depends on the followers' progress,
/// so <see cref="RaftNode.ShouldStepDown"/> decides that.
/// </summary>
/// <param name="IsLogStalled">Whether a log write is overdue, even if the peers' disks are no better.</param>
/// <param name="Problem">The stall that makes this node unready, or <see cref="NodeProblem.None"/>.</param>
/// <param name="IsHung">Whether the stall is so long that a leader ignores the cooldown of <see cref="SlowLeaderWatch"/>.</param>
internal readonly record struct StallVerdict(bool IsLogStalled, NodeProblem Problem, bool IsHung)
{
    /// <summary>A log write or the apply loop counts as stalled after at least this many election timeouts.</summary>
    private const long StallTimeouts = 4;

    /// <summary>A stall counts as a hang after this many election timeouts.</summary>
    private const long HangTimeouts = 10;

    public static StallVerdict Decide(StallSample sample, long electionTimeoutMs, long requestTimeoutMs)
    {
        long stallMs = StallTimeouts * electionTimeoutMs;
        bool isLogStalled = sample.LogMs > Math.Max(stallMs, RaftNode.StalledAfterWrites * sample.RecentWriteMs);
        NodeProblem problem =
            isLogStalled && IsOwnProblem(sample.LogMs, sample.LogBehindMs) ? NodeProblem.DiskStalled
            : sample.ApplyMs > stallMs && IsOwnProblem(sample.ApplyMs, sample.ApplyBehindMs) ? NodeProblem.ApplyStalled
            : NodeProblem.None;
        bool isHung = Math.Max(isLogStalled ? sample.LogMs : 0, sample.ApplyMs) > HangTimeouts * electionTimeoutMs;
        return new StallVerdict(isLogStalled, problem, isHung);

        // A stall that the peers share counts only once requests time out, because no other node would do better.
        bool IsOwnProblem(long stalledMs, long behindMs) => behindMs > electionTimeoutMs || stalledMs > requestTimeoutMs;
    }
}
