namespace RaftQueue.Pages;

/// <summary>What a 4 KiB slot of the checkpoint file is used for while it is not part of a completed checkpoint.</summary>
internal enum SlotUse
{
    /// <summary>The slot belongs to the checkpoint being written.</summary>
    Checkpoint,

    /// <summary>The slot holds a page that was evicted from memory after the last snapshot for a checkpoint was taken.</summary>
    Evicted,

    /// <summary>
    /// The slot holds a copy of a page that was written ahead of its eviction, and that the store does not reference yet.
    /// </summary>
    WriteBehind,

    /// <summary>
    /// The slot holds a page of the snapshot that is being checkpointed, and will become part of that checkpoint.
    /// </summary>
    Frozen,
}
