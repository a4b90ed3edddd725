namespace RaftQueue.Pages;

/// <summary>
/// The slots of a checkpoint file that one store uses in addition to the retained checkpoints. <see cref="SlotFile"/> modifies
/// them under its lock.
/// </summary>
internal sealed class StoreSlots
{
    /// <summary>The slots of pages that were evicted since the last freeze.</summary>
    public SlotMap Evicted { get; set; } = new();

    /// <summary>The slots of page copies that are being written ahead of their eviction.</summary>
    public SlotMap WriteBehind { get; } = new();

    /// <summary>The slots of pages that belong to the frozen snapshot and are already in the file.</summary>
    public SlotMap Frozen { get; set; } = new();

    /// <summary>
    /// The number of pages in the state, as of its last freeze or eviction. The owning store writes it, and any thread may read
    /// it.
    /// </summary>
    public long LivePages
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Checkpoints that the file no longer retains but that the store still reads.</summary>
    public List<SlotMap> Held { get; } = [];
}
