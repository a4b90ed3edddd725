namespace RaftQueue.Primitives;

/// <summary>
/// The log or the state was written for a cluster version that this release does not support. The data is intact, so the node
/// must stop without repairing or discarding anything.
/// </summary>
public sealed class UnsupportedVersionException(string message) : Exception(message);
