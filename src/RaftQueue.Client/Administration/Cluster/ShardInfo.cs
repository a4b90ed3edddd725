using System.Text.Json.Serialization;

namespace RaftQueue.Client.Administration;

/// <summary>A shard (Raft group), as seen by the responding node.</summary>
public sealed record ShardInfo
{
    /// <summary>The shard's number, starting at 0.</summary>
    public int Id { get; init; }

    /// <summary>The id of the leader, or null if it is unknown.</summary>
    public int? Leader { get; init; }

    /// <summary>The nodes that replicate the shard.</summary>
    public IReadOnlyList<ClusterMember> Members { get; init; } = [];

    /// <summary>The role of the responding node: <c>leader</c>, <c>follower</c>, <c>candidate</c> or <c>learner</c>.</summary>
    [JsonInclude]
    internal string? Role { get; init; }

    [JsonInclude]
    internal long Term { get; init; }

    [JsonInclude]
    internal long CommitIndex { get; init; }

    [JsonInclude]
    internal long AppliedIndex { get; init; }

    [JsonInclude]
    internal long LastIndex { get; init; }

    [JsonInclude]
    internal StateHash? StateHash { get; init; }

    /// <summary>
    /// The responding node's progress in fetching the shard's state from another node, or null if it is not fetching.
    /// </summary>
    [JsonInclude]
    internal StateTransfer? Transfer { get; init; }

    /// <summary>
    /// Whether the node has stopped serving requests because its state hash differs from a voter's, and it does not yet know
    /// which state a majority agrees on.
    /// </summary>
    [JsonPropertyName("inDoubt")]
    [JsonInclude]
    internal bool IsStateUnconfirmed { get; init; }

    /// <summary>
    /// Whether the node lost log entries to corruption and has not recovered them yet. Until then, it cannot become the leader.
    /// </summary>
    [JsonPropertyName("logIncomplete")]
    [JsonInclude]
    internal bool IsLogIncomplete { get; init; }

    /// <summary>The progress of repairing corrupt pages from other nodes, or null if no corruption is known.</summary>
    [JsonInclude]
    internal StateTransfer? Repair { get; init; }
}
