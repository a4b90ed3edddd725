using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>Configures the delay before a failed job is retried. Properties that are null use the server's defaults.</summary>
public sealed record RetryOptions
{
    public Backoff? Backoff { get; init; }

    /// <summary>The delay before the first retry.</summary>
    [JsonPropertyName("baseMs")]
    public TimeSpan? Base { get; init; }

    /// <summary>The maximum delay, before jitter is added.</summary>
    [JsonPropertyName("maxMs")]
    public TimeSpan? Max { get; init; }

    /// <summary>The maximum random fraction that is added to the delay. For example, 0.2 adds up to 20%.</summary>
    public double? Jitter { get; init; }
}
