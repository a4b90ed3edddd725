namespace RaftQueue.Runtime;

/// <summary>Thrown when a file is not a complete, intact backup. The message names the file and the reason.</summary>
public sealed class BackupCorruptException(string message) : IOException(message);
