namespace RaftQueue.Client;

/// <summary>The cluster status as seen by one node.</summary>
public sealed record ClusterInfo
{
    public required string ClusterId { get; init; }

    /// <summary>The id of the node that responded.</summary>
    public int NodeId { get; init; }

    public string? Version { get; init; }

    /// <summary>The node's <c>Durability</c> setting, which determines what an acknowledgment guarantees.</summary>
    public string? Durability { get; init; }

    public IReadOnlyList<ShardInfo> Shards { get; init; } = [];
}
