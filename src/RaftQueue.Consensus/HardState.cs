using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// The Raft state that a node must persist for a shard: the highest term that it has seen, and its vote in that term.
/// </summary>
public readonly record struct HardState(Term Term, NodeId Vote);
