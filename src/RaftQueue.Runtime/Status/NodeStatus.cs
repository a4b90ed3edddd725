using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>A snapshot of what a node knows about itself and its peers.</summary>
public sealed record NodeStatus(
    string ClusterId,
    NodeId NodeId,
    Incarnation Incarnation,
    IReadOnlyList<ShardStatus> Shards,
    IReadOnlyList<LoopStatus> Loops
)
{
    /// <summary>Whether the disk has no space for the log or for state pages.</summary>
    public bool IsDiskFull { get; init; }

    public IReadOnlyList<ClusterWarning> Warnings { get; init; } = [];

    /// <summary>The number of nodes that this node rejects because their cluster was founded separately.</summary>
    public int OtherClusterNodes => Warnings.Count(static warning => warning.Code == ClusterIdentity.WarningCode);

    /// <summary>How far cluster time is ahead of this node's wall clock. Negative if it is behind.</summary>
    public long ClusterTimeOffsetMs { get; init; }

    /// <summary>
    /// The cluster version that this node has applied in every shard, or <see cref="ClusterVersions.None"/> if it has no state.
    /// </summary>
    public byte ClusterVersion { get; init; }

    /// <summary>The newest cluster version that this node supports.</summary>
    public byte MaxClusterVersion { get; init; }
}
