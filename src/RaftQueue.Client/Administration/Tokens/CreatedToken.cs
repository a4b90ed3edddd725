using System.Text.Json.Serialization;

namespace RaftQueue.Client.Administration;

/// <summary>A new secret of a token. The cluster stores only its hash, so it cannot be retrieved again.</summary>
public sealed record CreatedToken : SecretInfo
{
    public required string Name { get; init; }

    /// <summary>The value to use as <see cref="RaftQueueClientOptions.Token"/>.</summary>
    [JsonPropertyName("token")]
    public required string Secret { get; init; }

    /// <summary>Returns a description without the secret, so that the record is safe to log.</summary>
    public override string ToString() => $"{nameof(CreatedToken)} {{ {nameof(Name)} = {Name} }}";
}
