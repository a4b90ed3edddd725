namespace RaftQueue.Storage;

/// <summary>
/// Thrown if a data directory belongs to another node or cluster, or was created with different immutable settings. The message
/// names the setting.
/// </summary>
public sealed class NodeIdentityMismatchException(string message) : Exception(message);
