using System.Text.Json.Serialization;

namespace RaftQueue.Client.Administration;

/// <summary>A member of a shard, as seen by the responding node.</summary>
public sealed record ClusterMember
{
    /// <summary>The node id.</summary>
    public int Id { get; init; }

    /// <summary>The address that clients connect to.</summary>
    public string? Http { get; init; }

    /// <summary>The stored address at which the other nodes dial the member.</summary>
    public string? Peer { get; init; }

    /// <summary>Whether the member is reachable and its disk is full.</summary>
    [JsonPropertyName("diskFull")]
    public bool IsDiskFull { get; init; }

    /// <summary>The member's role: <c>voter</c> or <c>learner</c>.</summary>
    public string? Role { get; init; }

    [JsonInclude]
    internal long? MatchIndex { get; init; }

    /// <summary>How far the member is behind the leader, or null if the responding node does not know.</summary>
    [JsonPropertyName("lagMs")]
    public TimeSpan? Lag { get; init; }

    /// <summary>Whether the responding node can reach the member.</summary>
    public bool Reachable { get; init; }

    /// <summary>Why the member is unhealthy, such as <c>disk_stalled</c>, or null if it is healthy or not reachable.</summary>
    public string? Problem { get; init; }

    /// <summary>The release that the member runs, or null if it is not reachable.</summary>
    public string? Version { get; init; }

    /// <summary>The newest cluster version that the member supports, or null if it is not reachable.</summary>
    public int? MaxClusterVersion { get; init; }
}
