namespace RaftQueue.Client.Administration;

/// <summary>The permissions and lifetime of one secret of a token.</summary>
public record SecretInfo
{
    public required IReadOnlyList<TokenRole> Roles { get; init; }

    /// <summary>The names and patterns of the queues that the roles apply to.</summary>
    public required IReadOnlyList<string> Queues { get; init; }

    /// <inheritdoc cref="NewToken.Payloads"/>
    public bool Payloads { get; init; }

    public DateTimeOffset CreatedAt { get; init; }

    /// <inheritdoc cref="NewToken.ExpiresAt"/>
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>When the secret was last used, accurate to a minute, or null if no use is recorded.</summary>
    public DateTimeOffset? LastUsedAt { get; init; }
}
