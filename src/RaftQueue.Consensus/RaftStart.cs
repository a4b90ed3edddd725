using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// The persistent state from which a Raft node starts, as recovered from disk. All entries in the stored log are durable at this
/// point.
/// </summary>
public sealed record RaftStart
{
    /// <summary>
    /// The stored term and vote, or the default value on a new node. Null if both on-disk copies are corrupt. The node must then
    /// not participate until it has a new incarnation (data directory id) and the leader has put that into the membership.
    /// </summary>
    public HardState? HardState { get; init; } = default(HardState);

    /// <summary>The index of the latest durable checkpoint, or zero if there is none.</summary>
    public LogIndex CheckpointIndex { get; init; }

    /// <summary>The term of the entry at <see cref="CheckpointIndex"/>.</summary>
    public Term CheckpointTerm { get; init; }

    /// <summary>
    /// The membership at the checkpoint. Null if there is no checkpoint, or if it comes from a backup, in which case the new
    /// cluster's log starts after it.
    /// </summary>
    public MembershipRecord? CheckpointMembership { get; init; }

    /// <summary>
    /// If the log lost entries to corruption, the last entry that it may have held, otherwise null. Until the log is at least
    /// that up to date again (Raft thesis 3.6.1), the node does not campaign, and only votes for candidates whose logs reach this
    /// entry.
    /// </summary>
    public (Term Term, LogIndex Index)? VoteFloor { get; init; }
}
