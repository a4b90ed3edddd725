namespace RaftQueue.Pages;

/// <summary>The purpose for which a slot is taken, other than belonging to a retained checkpoint.</summary>
internal enum SlotUse
{
    /// <summary>The checkpoint being written.</summary>
    Checkpoint,

    /// <summary>A page evicted since the last freeze.</summary>
    Evicted,

    /// <summary>A write-behind copy of a page, which is not read from the file yet.</summary>
    WriteBehind,

    /// <summary>A frozen page that is already in the file and will become part of the checkpoint in progress.</summary>
    Frozen,
}
