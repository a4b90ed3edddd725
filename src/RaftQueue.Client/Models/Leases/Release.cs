using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>Returns a leased job to its queue without counting the attempt.</summary>
public sealed record Release(string Token)
{
    [JsonPropertyName("delayMs")]
    public TimeSpan? Delay { get; init; }
}
