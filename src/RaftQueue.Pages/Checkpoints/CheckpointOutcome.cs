namespace RaftQueue.Pages;

/// <summary>The progress or final result of writing or installing a checkpoint.</summary>
public enum CheckpointOutcome
{
    /// <summary>The checkpoint is not completely written yet.</summary>
    Writing,

    /// <summary>The checkpoint is written and synced. <see cref="CheckpointWriter.Commit"/> makes it the newest one.</summary>
    Ready,

    /// <summary>The checkpoint is durable and is the newest one.</summary>
    Committed,

    /// <summary>The checkpoint was abandoned because the disk is full. Earlier checkpoints are intact.</summary>
    DiskFull,

    /// <summary>The caller aborted the checkpoint. Earlier checkpoints are intact.</summary>
    Aborted,

    /// <summary>The received data is not the complete checkpoint that was announced. Nothing was replaced.</summary>
    Corrupt,
}
