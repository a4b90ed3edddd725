namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>A fault that is injected into a cluster under load.</summary>
internal enum Fault
{
    /// <summary>The leader is killed with SIGKILL and restarted once the other nodes have confirmed a write.</summary>
    LeaderKilled,

    /// <summary>All nodes are killed with SIGKILL simultaneously and restarted immediately.</summary>
    AllKilled,

    /// <summary>The leader is suspended and later resumed.</summary>
    LeaderFrozen,
}
