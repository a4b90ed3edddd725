namespace RaftQueue.Pages;

/// <summary>
/// The 4 KiB slots of a checkpoint file that one page store uses outside of the retained checkpoints, such as for evicted pages.
/// <see cref="SlotFile"/> modifies them under its lock.
/// </summary>
internal sealed class StoreSlots
{
    /// <summary>The slots of pages that were evicted from memory after the last snapshot for a checkpoint was taken.</summary>
    public SlotMap Evicted { get; set; } = new();

    /// <summary>
    /// The slots that receive copies of changed pages, which are written in the background so that the pages can later be evicted
    /// without a write.
    /// </summary>
    public SlotMap WriteBehind { get; } = new();

    /// <summary>The slots of pages that belong to the snapshot being checkpointed and are already in the file.</summary>
    public SlotMap Frozen { get; set; } = new();

    /// <summary>
    /// The number of pages in the state, as of the last checkpoint snapshot, eviction or raise of the reserve. The owning page
    /// store writes it, and any thread may read it.
    /// </summary>
    public long LivePages
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// The slots of checkpoints that the file no longer retains, but from which this page store still reads pages. They must not
    /// be reused yet.
    /// </summary>
    public List<SlotMap> Held { get; } = [];

    /// <summary>
    /// Sizes the file's reserve for a small state that has grown, because its first checkpoint may be far off. Returns whether
    /// <see cref="PageStore.MaintainFile"/> should be called to preallocate that reserve.
    /// </summary>
    public bool TryRaiseReserve(long pages)
    {
        const long StepPages = (1 << 20) / PageStore.PageSize;
        const long MaxPages = (64 << 20) / PageStore.PageSize; // A larger state has checkpoints, which renew the reserve.
        if (pages > MaxPages || pages < LivePages + StepPages)
            return false;
        LivePages = pages;
        return true;
    }
}
