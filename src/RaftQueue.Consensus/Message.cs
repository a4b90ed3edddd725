using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// A Raft message between two nodes of a shard. All kinds share this class, and unused fields keep their defaults. From, To,
/// Shard and Term are always set. A message is not modified after it is emitted, except that the runtime sets
/// <see cref="WallUnixMs"/>.
/// </summary>
public sealed class Message
{
    public Message() { }

    /// <summary>Creates a message from this node in its current term.</summary>
    internal Message(NodeState sender, MessageKind kind, NodeId to)
    {
        (Kind, Shard, From, To, Term) = (kind, sender.Options.Shard, sender.Self, to, sender.Term);
    }

    public MessageKind Kind { get; init; }

    public ShardId Shard { get; init; }

    public NodeId From { get; init; }

    public NodeId To { get; init; }

    /// <summary>
    /// The sender's term. In a PreVote or a granting PreVoteReply, it is the term that the candidate would start.
    /// </summary>
    public Term Term { get; init; }

    /// <summary>
    /// Depends on the kind:
    /// Append: the entry that precedes the first one sent.
    /// Heartbeat: the last entry that the receiver acknowledged.
    /// PreVote and Vote: the candidate's last entry.
    /// AppendReply: the last durable matching entry or, in a rejection, the rejected index.
    /// CheckpointOffer: the last entry that the leader's checkpoint covers.
    /// </summary>
    public LogIndex Index { get; init; }

    /// <summary>
    /// The term of the log entry at <see cref="Index"/>. Set in Raft requests, such as <c>Append</c> and <c>Vote</c>, and in a
    /// <c>CheckpointOffer</c>.
    /// </summary>
    public Term LogTerm { get; init; }

    /// <summary>The leader's commit index (Append, Heartbeat).</summary>
    public LogIndex Commit { get; init; }

    /// <summary>
    /// In a reply, whether the request was rejected. In a HeartbeatReply, whether the sender's log writes are stalled; see
    /// <see cref="RaftNode.IsLogStalled"/>.
    /// </summary>
    public bool Reject { get; init; }

    /// <summary>In a rejecting AppendReply, the follower's last entry that may match.</summary>
    public LogIndex HintIndex { get; init; }

    /// <summary>The term of the entry at <see cref="HintIndex"/>.</summary>
    public Term HintTerm { get; init; }

    /// <summary>
    /// In a Vote, marks a leadership transfer, so that the receiver considers the request even if it has a live leader. In a
    /// HeartbeatReply, asks the leader to start a new checkpoint.
    /// </summary>
    public bool Force { get; init; }

    /// <summary>In a HeartbeatReply, whether the sender should not lead. See <see cref="RaftNode.IsUnfit"/>.</summary>
    public bool Unfit { get; init; }

    /// <summary>
    /// In a HeartbeatReply, how long the sender's apply loop has been stalled (see <see cref="RaftNode.ApplyStuckSinceMs"/>), or
    /// 0 if it is progressing or idle. Null if the sender's version does not report this.
    /// </summary>
    public long? ApplyStuckMs { get; init; }

    /// <summary>
    /// In an Append or Heartbeat, the number of the leader's latest heartbeat round. Replies echo it, so that the leader can
    /// confirm its leadership for linearizable reads. A Heartbeat with round 0 only carries the commit index and gets no reply.
    /// </summary>
    public ulong Context { get; init; }

    /// <summary>In an Append, the contiguous entries that follow <see cref="Index"/>. Never null.</summary>
    public IReadOnlyList<LogEntry> Entries { get; init; } = [];

    /// <summary>
    /// The sender's wall clock in Unix milliseconds. The consensus code has no wall clock and leaves it at 0, and the runtime
    /// sets it when sending.
    /// </summary>
    public long WallUnixMs { get; set; }

    /// <summary>
    /// The sender's incarnation: the random id of its data directory, which changes if the directory is wiped. The receiver
    /// copies it from the frame header. It must be set for replies: a reply from an incarnation that is not in the membership is
    /// ignored, because a wiped node could otherwise act as the voter that it replaced. Requests are accepted from any
    /// incarnation, because a lagging node's membership may not list the current leader's. None means that the incarnation was
    /// already checked.
    /// </summary>
    public Incarnation FromIncarnation { get; set; }
}
