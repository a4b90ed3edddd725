using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>The fixed settings of a Raft node. Times are in milliseconds on the monotonic clock.</summary>
public sealed record RaftOptions
{
    public required NodeId Self { get; init; }

    public required Incarnation SelfIncarnation { get; init; }

    public required ShardId Shard { get; init; }

    /// <summary>
    /// The election timeout. A follower campaigns after one to two times this duration without a leader, and ignores candidates
    /// for this long after hearing from its leader.
    /// </summary>
    public int ElectionTimeoutMs { get; init; } = 300;

    /// <summary>The heartbeat interval. A leader uses a shorter one while a peer that needs it is connected.</summary>
    public int HeartbeatMs { get; init; } = 50;

    /// <summary>
    /// How long a leader may delay announcing a commit that no other node is waiting for, so that it can piggyback on later
    /// entries.
    /// </summary>
    public int CommitNoticeMs { get; init; } = 2;

    /// <summary>The maximum size of the unacknowledged entries sent to one follower.</summary>
    public long MaxInflightBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>The maximum number of unacknowledged Append messages sent to one follower.</summary>
    public int MaxInflightMessages { get; init; } = 256;

    /// <summary>The maximum size of the entries in one Append, unless a single entry is larger.</summary>
    public long MaxAppendBytes { get; init; } = 1024 * 1024;

    /// <summary>
    /// The maximum size of a leader's uncommitted or non-durable entries. Further proposals are rejected as full.
    /// </summary>
    public long MaxUncommittedBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>The maximum number of reads that wait for a heartbeat round. Further reads are rejected immediately.</summary>
    public int MaxPendingReads { get; init; } = 65_536;

    /// <summary>
    /// The <see cref="MemberInfo.FoundingId"/> that this node assigns as the leader if no member has one, or 0 for none.
    /// </summary>
    public ulong NewFoundingId { get; init; }

    internal void Check()
    {
        Invariant.That(Self.Value > 0 && !SelfIncarnation.IsNone, "a node has an id and an incarnation");
        Invariant.That(
            CommitNoticeMs >= 0 && CommitNoticeMs < HeartbeatMs,
            "the commit notice delay is not negative and is shorter than the heartbeat interval"
        );
        Invariant.That(
            HeartbeatMs > 0 && ElectionTimeoutMs >= 2 * HeartbeatMs,
            "an election timeout is at least two heartbeat intervals"
        );
        Invariant.That(MaxInflightBytes > 0 && MaxInflightMessages > 0 && MaxAppendBytes > 0, "the window is not empty");
        Invariant.That(MaxUncommittedBytes > 0 && MaxPendingReads > 0, "limits are positive");
    }
}
