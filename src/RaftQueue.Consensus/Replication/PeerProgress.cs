using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// A leader's view of a follower, for display. <see cref="LastHeardMs"/> is a monotonic time, or -1 before the first reply.
/// <see cref="IsUnfit"/> means that the follower should not lead because its log disk is stalled or full.
/// </summary>
public readonly record struct PeerProgress(
    NodeId Id,
    Incarnation Incarnation,
    LogIndex Match,
    LogIndex Next,
    ProgressState State,
    long LastHeardMs,
    bool IsLearner,
    long InflightBytes,
    bool IsUnfit
);
