namespace RaftQueue.Storage;

/// <summary>Thrown if another process holds the lock on a data directory.</summary>
public sealed class DirectoryInUseException(string message) : IOException(message);
