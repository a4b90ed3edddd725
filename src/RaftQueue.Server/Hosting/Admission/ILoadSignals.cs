namespace RaftQueue.Server.Hosting;

/// <summary>What the admission of one route needs to know about the whole node. Thread-safe.</summary>
internal interface ILoadSignals
{
    /// <summary>The monotonic time.</summary>
    long NowMs { get; }

    /// <summary>The requests of all routes since the node started.</summary>
    long RequestCount { get; }

    /// <summary>How long a commit takes without queueing.</summary>
    long CommitMs { get; }

    /// <summary>How long this node's disk takes to sync the log.</summary>
    long SyncMs { get; }

    bool IsReady { get; }

    /// <summary>Whether this node or a peer lacks CPU time. A follower can be idle while it forwards a flood.</summary>
    bool IsShortOfCpu { get; }

    /// <summary>Adds to the work that all routes were offered since the node started, and returns the sum.</summary>
    long AddOfferedCost(int cost);
}
