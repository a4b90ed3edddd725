namespace RaftQueue.Nemesis;

internal enum FaultKind
{
    /// <summary>Isolates the largest minority that includes the node.</summary>
    Cut,

    /// <summary>Blocks either the node's outgoing or its incoming traffic.</summary>
    OneWay,

    /// <summary>Splits the cluster into two halves, with one node that reaches both.</summary>
    Bridge,

    /// <summary>Each of five nodes reaches only its two neighbours, so every node sees a different majority.</summary>
    Ring,

    /// <summary>Kills the process and restarts it.</summary>
    Kill,

    /// <summary>Suspends the process and resumes it later, as happens when a machine swaps or is migrated.</summary>
    Pause,

    /// <summary>Stops the process with SIGTERM and restarts it, as a deployment does.</summary>
    Stop,
}
