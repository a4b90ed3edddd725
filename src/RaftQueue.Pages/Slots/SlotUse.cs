namespace RaftQueue.Pages;

/// <summary>The purpose for which a slot is taken, other than belonging to a retained checkpoint.</summary>
internal enum SlotUse
{
    /// <summary>The slot belongs to the checkpoint being written.</summary>
    Checkpoint,

    /// <summary>The slot holds a page that was evicted since the last freeze.</summary>
    Evicted,

    /// <summary>
    /// The slot holds a copy of a page that was written ahead of its eviction, and that the store does not reference yet.
    /// </summary>
    WriteBehind,

    /// <summary>The slot holds a page of the frozen snapshot, and will become part of the checkpoint in progress.</summary>
    Frozen,
}
