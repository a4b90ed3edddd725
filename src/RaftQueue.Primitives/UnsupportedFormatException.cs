namespace RaftQueue.Primitives;

/// <summary>
/// Thrown when a file has a valid checksum but a format that this release cannot read. Such a file is not corrupt, so it must
/// not be repaired or overwritten.
/// </summary>
public sealed class UnsupportedFormatException : IOException
{
    /// <param name="subject">The file or structure, as the subject of the message.</param>
    /// <param name="isPrerelease">Whether the format is older than that of release 1.0, instead of newer than this one's.</param>
    public UnsupportedFormatException(string subject, bool isPrerelease = false)
        : base(
            isPrerelease
                ? $"{subject} was written by an incompatible prerelease of raftqueue, and has not been changed. "
                    + "Use that prerelease to finish its jobs, and start a separate, new cluster with this release."
                : $"{subject} was written by a newer release of raftqueue. Use that release or a later one."
        ) { }
}
