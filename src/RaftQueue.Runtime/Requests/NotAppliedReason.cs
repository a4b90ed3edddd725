namespace RaftQueue.Runtime;

/// <summary>Why a command was definitely not applied.</summary>
public enum NotAppliedReason
{
    None,

    /// <summary>No leader was found in time.</summary>
    NoLeader,

    /// <summary>Too many requests are in flight, or the log cannot keep up with them.</summary>
    Overloaded,

    /// <summary>The leader's log disk has only its reserved space left.</summary>
    DiskFull,

    /// <summary>This node is stopping.</summary>
    Stopping,

    /// <summary>This node was removed from the cluster.</summary>
    Removed,

    /// <summary>The command exceeds the maximum entry size.</summary>
    TooLarge,

    /// <summary>
    /// This node rejected the command because it would be unable to report the outcome: it has no job state yet, or its disk is
    /// full.
    /// </summary>
    CannotRespond,

    /// <summary>The caller's token has its share of this node's pending requests. Never sent to another node.</summary>
    RequestShareUsed,

    /// <summary>The caller's token has its share of the shard's idempotency keys. Never sent to another node.</summary>
    KeyShareUsed,

    /// <summary>
    /// This node's log disk or apply loop is stalled, so it cannot follow its leader. Never sent to another node.
    /// </summary>
    Stalled,

    /// <summary>The granted jobs did not fit into the response memory and were revoked. Never sent to another node.</summary>
    ResponseMemoryFull,

    /// <summary>The request would wait, but long polls have their share of the connections. Never sent to another node.</summary>
    TooManyLongPolls,

    /// <summary>This node is <see cref="NodeProblem.Stray"/>, so workers may miss a job. Never sent to another node.</summary>
    Stray,
}
