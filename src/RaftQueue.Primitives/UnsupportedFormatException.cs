namespace RaftQueue.Primitives;

/// <summary>
/// Thrown when a file has a valid checksum but a format that this release cannot read. Such a file is not corrupt, so it must
/// not be repaired or overwritten.
/// </summary>
public sealed class UnsupportedFormatException : IOException
{
    /// <param name="subject">The file or structure, as the subject of the message.</param>
    public UnsupportedFormatException(string subject)
        : base($"{subject} was written by a newer release of raftqueue. Use that release or a later one.") { }
}
