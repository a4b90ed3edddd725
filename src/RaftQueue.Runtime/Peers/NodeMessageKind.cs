namespace RaftQueue.Runtime;

/// <summary>
/// The first byte of a non-Raft message between nodes. The numeric values are part of the wire format, and
/// <see cref="NodeMessageCodec"/> describes how a payload's numbers and data are encoded.
/// </summary>
internal enum NodeMessageKind : byte
{
    /// <summary>
    /// To the leader: commands that the sender's clients submitted, to be appended to the log. A lease command among them is a
    /// request without a wait that follows its worker's outcomes.
    /// </summary>
    Commands = 1,

    /// <summary>
    /// To the node that forwarded a request: it was not proposed. Payload: reason u64, request number u64.
    /// </summary>
    Rejected = 2,

    /// <summary>
    /// To the leader: a request for a read index, for which the leader must confirm its leadership. Payload: the id u64 of the
    /// batch of reads.
    /// </summary>
    ReadIndex = 3,

    /// <summary>
    /// From the leader: the response to a read index request. Payload: the id u64 of the batch of reads, granted u64, index i64.
    /// </summary>
    ReadIndexReply = 4,

    /// <summary>To the leader: a lease request. Payload: number u64, wait in ms i64, body.</summary>
    Lease = 5,

    /// <summary>From the leader: no job became available before the wait expired. Payload: number u64, index i64.</summary>
    LeaseEmpty = 6,

    /// <summary>To the leader: the client of a lease request is no longer waiting. Payload: request number u64.</summary>
    LeaseCancel = 7,

    /// <summary>
    /// To all voters: the sender's state hash at an index, which also requests theirs for comparison. Payload: index i64, hash
    /// u64.
    /// </summary>
    HashWitness = 8,

    /// <summary>To the requester: the sender's state hash at the requested index. Payload: index i64, hash u64.</summary>
    HashReply = 9,

    /// <summary>
    /// To the leader: identifies the membership entry that lists the sender, so that the leader can add the sender again if that
    /// entry was lost. Sent until the sender knows that the entry is committed. Payload: the entry's term u64 and index i64, both
    /// zero if no entry lists the sender.
    /// </summary>
    Named = 10,

    /// <summary>
    /// To all voters: the root hashes of the sender's newest checkpoints. Payload: up to 8 pairs of index i64 and hash u64.
    /// </summary>
    CheckpointRoots = 11,

    /// <summary>To all peers: asks for the lease requests that are waiting on each peer. Payload: request number u64.</summary>
    Waiting = 12,

    /// <summary>
    /// The reply to a <c>Waiting</c> query: the open lease requests of the sender's clients. Payload: the query's number u64,
    /// then the concatenated lease command bodies.
    /// </summary>
    WaitingReply = 13,

    /// <summary>
    /// To the leader: an operator's cluster change. Payload: number u64, kind u64, node u64, then a new node's peer and HTTP
    /// addresses separated by a line feed.
    /// </summary>
    Change = 14,

    /// <summary>To the requester: the status of a cluster change. Payload: number u64, result u64.</summary>
    ChangeReply = 15,

    /// <summary>
    /// From the leader to a non-member. Payload: the index i64 of the committed membership that does not list the receiver.
    /// </summary>
    Removed = 16,

    /// <summary>To the leader: the sender applied a step of background work, and more remains. Payload: index i64.</summary>
    StepApplied = 17,

    /// <summary>From the leader before an upgrade: checks that the receiver is still running. Payload: number u64.</summary>
    UpgradePoll = 18,

    /// <summary>To the leader: the response to an <c>UpgradePoll</c>. Payload: its number u64.</summary>
    UpgradePollReply = 19,

    /// <summary>
    /// To all peers, periodically. Payload: the <see cref="NodeProblem"/> u64, disk full u64 (optional), a leader's cluster
    /// time in Unix ms u64 or else 0 (optional), short of CPU time u64 (optional), then each shard's applied index i64.
    /// </summary>
    Health = 20,

    /// <summary>To all peers: the sender is giving up its leadership because it is slow. Payload: its term i64.</summary>
    SlowLeader = 21,

    /// <summary>To a peer, after connecting and after each change. Payload: a <see cref="ConfigurationReport"/>.</summary>
    Configuration = 22,
}
