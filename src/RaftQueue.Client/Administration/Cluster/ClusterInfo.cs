namespace RaftQueue.Client.Administration;

/// <summary>The cluster status as seen by one node.</summary>
public sealed record ClusterInfo
{
    public required string ClusterId { get; init; }

    /// <summary>The id of the node that responded.</summary>
    public int NodeId { get; init; }

    /// <summary>The release that the responding node runs.</summary>
    public string? Version { get; init; }

    /// <summary>
    /// The version at which the node applies the log, or null while it has no state. See
    /// <see cref="RaftQueueAdministrationClient.UpgradeClusterAsync"/>.
    /// </summary>
    public int? ClusterVersion { get; init; }

    /// <summary>
    /// The node's <c>Durability</c> setting: <c>quorum-fsync</c> if a write is acknowledged once a majority has synced it to
    /// disk, or <c>quorum-memory</c> if it is acknowledged once a majority has received it.
    /// </summary>
    public string? Durability { get; init; }

    /// <summary>The misconfigurations of the responding node and of the members that it reaches.</summary>
    public IReadOnlyList<ClusterWarning> Warnings
    {
        get => field ?? [];
        init;
    }

    /// <summary>The shards. A later release may add shards to a running cluster.</summary>
    public IReadOnlyList<ShardInfo> Shards { get; init; } = [];
}
