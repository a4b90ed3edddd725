namespace RaftQueue.Storage;

/// <summary>Constants and file naming rules of the write-ahead log's on-disk format.</summary>
internal static class WalFormat
{
    /// <summary>
    /// Batches start at multiples of this size, so that a torn write never affects a block of an earlier batch.
    /// </summary>
    public const int BlockBytes = 4096;

    /// <summary>The minimum size of a segment. A file gets a segment name only after it is fully allocated and synced.</summary>
    public const int MinSegmentBytes = 8 * BlockBytes;

    public const string SegmentSuffix = ".seg";
    public const string SpareSuffix = ".spare";

    public static long RoundUp(long bytes) => (bytes + BlockBytes - 1) / BlockBytes * BlockBytes;

    /// <summary>Returns the number that precedes the suffix in a file name, or null if the name has a different form.</summary>
    public static long? NumberIn(string name, string suffix) =>
        name.EndsWith(suffix, StringComparison.Ordinal)
        && long.TryParse(name.AsSpan(0, name.Length - suffix.Length), out long number)
            ? number
            : null;

    public static string WalDirectory(string directory) => Path.Combine(directory, "wal");
}
