using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>The recovered state of one shard.</summary>
/// <param name="HardState">Null if both copies are corrupt, in which case this incarnation must never vote.</param>
/// <param name="VoteFloor">
/// The end of the log before it was corrupted. The node must not campaign until its log is at least as up to date again, and may
/// vote only for candidates whose log is.
/// </param>
/// <param name="FirstIndex">The first stored entry, or the one after the last released entry.</param>
/// <param name="LastIndex">The last stored entry, or the last released entry.</param>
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
