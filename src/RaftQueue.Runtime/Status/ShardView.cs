using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>The consensus state of one shard as last published by the replica loop. Immutable.</summary>
internal sealed record ShardView(
    Role Role,
    Term Term,
    NodeId Leader,
    LogIndex CommitIndex,
    LogIndex ReadinessIndex,
    LogIndex LastIndex,
    MembershipRecord? Membership,
    IReadOnlyList<PeerProgress> Peers,
    bool IsStateUnconfirmed,
    bool IsLogIncomplete,
    NodeProblem Problem,
    long LeaderChanges
);
