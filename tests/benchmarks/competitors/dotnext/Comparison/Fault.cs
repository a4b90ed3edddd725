namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>What is done to a cluster under load.</summary>
internal enum Fault
{
    /// <summary>The leader ends by kill -9, and is started again once others have confirmed a write.</summary>
    LeaderKilled,

    /// <summary>All nodes end by kill -9 at once, and are started again at once.</summary>
    AllKilled,

    /// <summary>The leader hangs, and goes on later as if nothing had happened.</summary>
    LeaderFrozen,
}
