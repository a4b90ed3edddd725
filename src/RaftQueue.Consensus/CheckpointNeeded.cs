using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// A request to fetch a checkpoint at or above <see cref="Index"/> from node <see cref="From"/>. It is raised when the leader no
/// longer has the log entries that this node needs.
/// </summary>
public readonly record struct CheckpointNeeded(NodeId From, LogIndex Index);
