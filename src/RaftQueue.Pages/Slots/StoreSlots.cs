namespace RaftQueue.Pages;

/// <summary>
/// The 4 KiB slots of a checkpoint file that one page store uses outside of the retained checkpoints, such as for evicted pages.
/// <see cref="SlotFile"/> modifies them under its lock.
/// </summary>
internal sealed class StoreSlots
{
    /// <summary>The slots of pages that were evicted from memory after the last snapshot for a checkpoint was taken.</summary>
    public SlotMap Evicted { get; set; } = new();

    /// <summary>The slots of page copies that are being written ahead of their eviction.</summary>
    public SlotMap WriteBehind { get; } = new();

    /// <summary>The slots of pages that belong to the snapshot being checkpointed and are already in the file.</summary>
    public SlotMap Frozen { get; set; } = new();

    /// <summary>
    /// The number of pages in the state, as of the last checkpoint snapshot or eviction. The owning page store writes it, and any
    /// thread may read it.
    /// </summary>
    public long LivePages
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Checkpoints that the file no longer retains but that the store still reads.</summary>
    public List<SlotMap> Held { get; } = [];
}
