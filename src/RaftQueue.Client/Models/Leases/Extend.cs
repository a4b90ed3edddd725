using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>Extends a lease, so that it expires the given duration from now.</summary>
public sealed record Extend(string Token, [property: JsonPropertyName("leaseMs")] TimeSpan Lease, JsonText? Progress = null)
{
    /// <inheritdoc cref="Ack.Logs"/>
    public IReadOnlyList<NewLogLine>? Logs { get; init; }
}
