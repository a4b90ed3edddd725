namespace RaftQueue.Primitives;

/// <summary>A hint to the operating system about how a file will be read.</summary>
public enum DiskAdvice
{
    /// <summary>Reads are small and at random offsets, so read-ahead would be wasted.</summary>
    RandomReads,

    /// <summary>The range will be read soon, so it may be prefetched.</summary>
    ReadSoon,

    /// <summary>The range will not be read before it is overwritten, so the page cache may drop it.</summary>
    NotReadAgain,

    /// <summary>
    /// The file may outgrow the page cache, which should then be able to keep single hot pages. This makes later writes slower.
    /// </summary>
    CachePagesSeparately,
}
