namespace RaftQueue.Pages;

/// <summary>
/// A complete checkpoint in a file: its superblock, the slot that holds the superblock, and the slots that the checkpoint uses.
/// </summary>
internal sealed record CheckpointState(Superblock Superblock, int SuperblockSlot, SlotMap Map)
{
    /// <summary>The number of slots used by the pages and the table.</summary>
    public long Slots { get; } = Map.Count();
}
