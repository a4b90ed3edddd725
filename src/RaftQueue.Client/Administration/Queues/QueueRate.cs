using System.Text.Json.Serialization;

namespace RaftQueue.Client.Administration;

/// <summary>
/// A rate limit: at most <paramref name="Permits"/> jobs are leased in any interval of length <paramref name="Per"/>.
/// </summary>
public sealed record QueueRate(long Permits, [property: JsonPropertyName("perMs")] TimeSpan Per)
{
    /// <summary>The maximum number of jobs that can start at the same instant, or null for the server's default.</summary>
    public long? Burst { get; init; }
}
