namespace RaftQueue.Runtime;

/// <summary>
/// Thrown when this node's state differs from that of a majority at the same index. The node must not continue with that state.
/// </summary>
public sealed class StateDivergedException(string message) : Exception(message);
