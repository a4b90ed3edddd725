namespace RaftQueue.Pages;

/// <summary>Options for how a checkpoint file allocates space and writes. Sizes are in bytes.</summary>
public sealed record CheckpointOptions
{
    /// <summary>The amount by which the file grows at a time. It must be a multiple of 4 KiB.</summary>
    public int ExtentBytes { get; init; } = 4 << 20;

    /// <summary>
    /// The approximate amount written between two fsyncs, which keeps the log's fsync from waiting long. If evictions outpace the
    /// checkpoint loop's syncs, the evicting thread waits for an fsync at sixteen times this amount.
    /// </summary>
    public int SyncBytes { get; init; } = 4 << 20;

    /// <summary>
    /// The approximate amount that one <see cref="CheckpointWriter.RunOnce"/> call writes. It must be a multiple of 4 KiB.
    /// </summary>
    public int SliceBytes { get; init; } = 256 << 10;

    /// <summary>
    /// The disk space to leave for the log, in addition to one checkpoint's worth. With less free disk space, the checkpoint file
    /// grows only when it is full, and not merely so that pages can be written contiguously.
    /// </summary>
    public long LogReserveBytes { get; init; } = 128 << 20;

    /// <summary>The number of checkpoint files that share the disk.</summary>
    public int Shards { get; init; } = 1;
}
