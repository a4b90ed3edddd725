namespace RaftQueue.Simulation;

/// <summary>A single <see cref="FaultKind"/> or a sequence of them. Each seed picks patterns at random, by weight.</summary>
internal enum FaultPattern
{
    Isolate,
    OneWay,
    CutPair,

    /// <summary>Splits the cluster into two sides that cannot reach each other.</summary>
    Halves,

    /// <summary>Splits the cluster into two sides that have one node in common.</summary>
    Bridge,

    /// <summary>
    /// Arranges the nodes in a ring in which each reaches only its neighbors, so that every node sees a different majority. The
    /// links are one-way with three nodes, and sometimes with five.
    /// </summary>
    Ring,
    Disconnect,
    Clog,
    BreakTransfers,
    CorruptTransfers,
    Die,
    LosePower,
    CrashInDisk,

    /// <summary>The process dies, and the machine loses power while it is down or shortly after it restarts.</summary>
    DieThenLosePower,

    /// <summary>All nodes lose power, one after the other.</summary>
    PowerRound,

    /// <summary>All nodes die or lose power at the same time.</summary>
    AllCrash,
    Pause,
    Stop,

    /// <summary>All nodes are restarted gracefully, one after the other.</summary>
    RollingRestart,
    HandOver,
    JumpWall,

    /// <summary>A wall clock jumps back and forth.</summary>
    StrobeWall,
    HangLog,
    HangCheckpoint,
    SlowDisk,
    DiskError,
    FullDisk,

    /// <summary>Corrupts data on disk, usually followed by a crash so that the node has to read that data.</summary>
    CorruptDisk,
    Wipe,
    HangApply,
    SlowApply,

    /// <summary>The apply loops of all nodes are slow at the same time.</summary>
    SlowApplies,

    /// <summary>Makes the less common disk operations fail, including during startup.</summary>
    RareDiskError,
    BreakDisk,
    CutClients,

    /// <summary>The monotonic clock of one node, or of all nodes, runs at the wrong rate.</summary>
    DriftClock,

    /// <summary>Removes a voter from a shard and adds it back later, as an operator would.</summary>
    ChangeMembers,

    /// <summary>Suspends one machine, or all machines, for a while.</summary>
    Sleep,

    /// <summary>Sets all wall clocks back and corrects them later.</summary>
    SetWalls,
}
