using System.Text.Json.Serialization;

namespace RaftQueue.Client.Administration;

/// <summary>The default settings for the jobs in a queue.</summary>
public sealed record JobDefaults : JobSettings
{
    /// <summary>The lease duration for workers that do not specify one.</summary>
    [JsonPropertyName("leaseMs")]
    public TimeSpan? LeaseDuration { get; init; }
}
