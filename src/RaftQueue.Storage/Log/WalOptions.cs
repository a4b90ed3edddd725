using System.Diagnostics.Metrics;

namespace RaftQueue.Storage;

/// <summary>Configures the disk and memory usage of a node's write-ahead log.</summary>
public sealed record WalOptions
{
    /// <summary>
    /// Gets the size of a segment file, a multiple of 4 KiB. Every entry must fit in one segment together with its batch header.
    /// </summary>
    public long SegmentBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// Gets the number of zero-filled segments held in reserve, so that jobs can still finish and the log can be trimmed when the
    /// disk is full.
    /// </summary>
    public int ReserveSegments { get; init; } = 2;

    /// <summary>
    /// Gets the number of additional spare segments that only recovery may use, so that the node can restart on a full disk.
    /// Recovery frees one segment for each that it takes.
    /// </summary>
    public int StartSegments { get; init; } = 1;

    /// <summary>
    /// Gets the total number of segment files, in use or spare, up to which freed segments are reused instead of deleted. Reuse
    /// avoids deleting and zero-filling files, which delays log writes. The log may exceed this number while it needs the space.
    /// </summary>
    public int KeepSegments { get; init; } = 10;

    /// <summary>
    /// Gets the number of bytes of recent entries cached in memory per shard. Older entries are read from the segments.
    /// </summary>
    public long CacheBytesPerShard { get; init; } = 16 * 1024 * 1024;

    /// <summary>Gets whether a log that has lost entries is rejected unchanged, because no peer could repair it.</summary>
    public bool IsOnlyCopy { get; init; }

    /// <summary>Gets the meter for the duration of syncs, or null for the process-wide one.</summary>
    public Meter? Meter { get; init; }

    public int Shards { get; init; } = 1;

    /// <summary>
    /// Gets whether entries are synced before they are reported as persisted. If false (quorum-memory), they are reported once
    /// written and are synced within 50 ms. Hard state is always synced.
    /// </summary>
    public bool SyncBeforeReply { get; init; } = true;
}
