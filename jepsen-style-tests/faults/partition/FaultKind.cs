namespace RaftQueue.Partition;

/// <summary>What can happen to a cluster's cables and machines.</summary>
internal enum FaultKind
{
    /// <summary>The largest minority that holds the node is cut off from the others.</summary>
    Cut,

    /// <summary>What the node sends does not arrive, or what is sent to it.</summary>
    OneWay,

    /// <summary>Two halves that hear each other only by way of one node between them.</summary>
    Bridge,

    /// <summary>Of five nodes each hears its two neighbours: every one has a majority, and no two have the same.</summary>
    Ring,

    /// <summary>The process is killed and started again.</summary>
    Kill,

    /// <summary>The process is stopped and goes on later, as a machine that swaps or moves does.</summary>
    Pause,
}
