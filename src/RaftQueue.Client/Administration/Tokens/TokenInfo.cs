namespace RaftQueue.Client.Administration;

/// <summary>A token, as listed by the server. The inherited properties describe its newest secret.</summary>
public sealed record TokenInfo : SecretInfo
{
    public required string Name { get; init; }

    /// <summary>The previous secret, which stays valid during a rotation, or null if the token has only one.</summary>
    public SecretInfo? Older { get; init; }
}
