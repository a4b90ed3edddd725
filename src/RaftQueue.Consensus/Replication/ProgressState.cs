namespace RaftQueue.Consensus;

/// <summary>The mode in which a leader replicates to a follower.</summary>
public enum ProgressState
{
    /// <summary>The point where the logs diverge is unknown, so one Append is sent at a time.</summary>
    Probe,

    /// <summary>
    /// The follower's log matches the leader's, so Appends are pipelined, up to the limits on unacknowledged messages and bytes.
    /// </summary>
    Replicate,

    /// <summary>The follower needs entries that the leader no longer has, so it is offered a checkpoint.</summary>
    Checkpoint,
}
