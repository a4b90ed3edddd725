using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>The recovered state of one shard.</summary>
/// <param name="HardState">
/// The term and vote. Null if both copies are corrupt, in which case the node must never vote with this data directory.
/// </param>
/// <param name="VoteFloor">
/// The end of the log before it was corrupted. The node must not campaign until its log is at least as up to date again, and may
/// vote only for candidates whose log is.
/// </param>
/// <param name="FirstIndex">
/// The first stored entry or, if there is none, the index after the last one discarded for a checkpoint.
/// </param>
/// <param name="LastIndex">The last stored entry or, if there is none, the last one discarded for a checkpoint.</param>
/// <param name="LastTerm">The term of the last entry.</param>
/// <param name="CorruptionReport">A description of the corruption and its location, or null if there was none.</param>
public sealed record RecoveredShard(
    HardState? HardState,
    (Term Term, LogIndex Index)? VoteFloor,
    LogIndex FirstIndex,
    LogIndex LastIndex,
    Term LastTerm,
    string? CorruptionReport
);
