namespace RaftQueue.Runtime;

/// <summary>The consistency that a read requires.</summary>
public enum ReadConsistency
{
    /// <summary>The read reflects every request that completed before it began.</summary>
    Linearizable,

    /// <summary>The read uses the entries that this node has applied so far, so it may miss recent writes.</summary>
    Stale,
}
