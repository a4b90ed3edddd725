namespace RaftQueue.Simulation;

/// <summary>The ways in which a second cluster with the same name appears in an <see cref="OldMachinesRun"/>.</summary>
internal enum OldMachinesCase
{
    /// <summary>A backup was restored on new machines at the same addresses, and the old machines boot.</summary>
    Restore,

    /// <summary>The cluster has moved from nodes 1 to 5 to nodes 6 to 8, and the emptied old machines start.</summary>
    Move,

    /// <summary>Like <see cref="Move"/>, but a backup is restored on the old machines, so their log indexes are higher.</summary>
    MoveAndCopy,

    /// <summary>A member is wiped, and founds a cluster alone. Only this case has a stray node among the members.</summary>
    WipedMember,
}
