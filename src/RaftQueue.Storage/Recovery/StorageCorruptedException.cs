namespace RaftQueue.Storage;

/// <summary>
/// Thrown if the disk returns data that differs from what was written and no peer can repair it in place, or if an entry that was
/// intact at startup has become corrupt. The node stops. The message names the file and the position.
/// </summary>
public sealed class StorageCorruptedException(string message) : IOException(message);
