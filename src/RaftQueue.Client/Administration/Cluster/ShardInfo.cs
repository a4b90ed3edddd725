using System.Text.Json.Serialization;

namespace RaftQueue.Client.Administration;

/// <summary>A shard (Raft group), as seen by the responding node.</summary>
public sealed record ShardInfo
{
    public int Id { get; init; }

    /// <summary>The role of the responding node: <c>leader</c>, <c>follower</c>, <c>candidate</c> or <c>learner</c>.</summary>
    public string? Role { get; init; }

    public long Term { get; init; }

    /// <summary>The id of the leader, or null if it is unknown.</summary>
    public int? Leader { get; init; }

    public long CommitIndex { get; init; }

    public long AppliedIndex { get; init; }

    public long LastIndex { get; init; }

    public StateHash? StateHash { get; init; }

    public IReadOnlyList<ClusterMember> Members { get; init; } = [];

    /// <summary>
    /// The responding node's progress in fetching the shard's state from another node, or null if it is not fetching.
    /// </summary>
    public StateTransfer? Transfer { get; init; }

    /// <summary>
    /// Whether the node has stopped serving requests because its state hash differs from a voter's, and it does not yet know
    /// which state a majority agrees on.
    /// </summary>
    [JsonPropertyName("inDoubt")]
    public bool IsStateUnconfirmed { get; init; }

    /// <summary>
    /// Whether the node lost log entries to corruption and has not recovered them yet. Until then, it cannot become the leader.
    /// </summary>
    [JsonPropertyName("logIncomplete")]
    public bool IsLogIncomplete { get; init; }

    /// <summary>The progress of repairing corrupt pages from other nodes, or null if no corruption is known.</summary>
    public StateTransfer? Repair { get; init; }
}
