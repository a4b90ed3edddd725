namespace RaftQueue.PowerLoss;

/// <summary>What the cluster is doing when the power fails. Clients send requests at every moment.</summary>
internal enum Moment
{
    /// <summary>The nodes create their data directories.</summary>
    FirstStart,

    /// <summary>The new nodes store the initial membership and elect their first leader.</summary>
    Bootstrap,

    /// <summary>The nodes only serve the clients.</summary>
    Load,

    /// <summary>The nodes write checkpoints.</summary>
    Checkpoint,

    /// <summary>A node completes a checkpoint by writing its superblock.</summary>
    Superblock,

    /// <summary>The log moves to its next segment.</summary>
    NewSegment,

    /// <summary>The nodes restart after kill -9, and can read data that their previous processes never synced.</summary>
    Crash,

    /// <summary>The nodes restart after the previous cut.</summary>
    Recovery,

    /// <summary>A node restarts with an empty directory.</summary>
    ReplacedNode,

    /// <summary>A replaced node fetches and installs a peer's checkpoint.</summary>
    Transfer,
}
