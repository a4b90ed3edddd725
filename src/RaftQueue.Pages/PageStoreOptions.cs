namespace RaftQueue.Pages;

/// <summary>Options for how a shard's pages are kept in memory. None of them affects the pages' content.</summary>
public sealed record PageStoreOptions
{
    /// <summary>
    /// The memory budget in pages: at least <see cref="PageStore.MinResidentPages"/>, or 0 for no limit. Per-page bookkeeping
    /// (see <see cref="PageStore.TableBytesPerPage"/>) counts against the budget, and pages that do not fit in the rest are
    /// evicted to the checkpoint file.
    /// </summary>
    public int MaxResidentPages { get; init; }

    /// <summary>
    /// The number of pages by which memory may exceed <see cref="MaxResidentPages"/> while the disk is full and no dirty page can
    /// be evicted. Beyond that, the store throws <see cref="StateSpaceException"/>.
    /// </summary>
    public int OvershootPages { get; init; } = 16 * 1024;

    /// <summary>
    /// The approximate number of pages processed per step of incremental cleanup, such as after an aborted checkpoint or a mass
    /// deletion.
    /// </summary>
    public int StepPages { get; init; } = 1024;

    /// <summary>A monotonic clock that is used only to measure eviction stalls, or null to disable the measurement.</summary>
    public Func<long>? Microseconds { get; init; }

    /// <summary>Called just before a pin throws because a page is corrupt or unreadable.</summary>
    public Action<Exception>? OnUnreadable { get; init; }

    /// <summary>
    /// Whether to verify, on unpin, that a page pinned for reading has not changed. This is slow and intended for tests.
    /// </summary>
    public bool CheckReads { get; init; }
}
