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

    bool IsReady { get; }
}
