namespace RaftQueue.Client;

/// <summary>Selects the secrets of a token to revoke.</summary>
public enum TokenSecrets
{
    /// <summary>All secrets, which deletes the token.</summary>
    All,

    /// <summary>The older of two secrets, which completes a rotation.</summary>
    Older,

    /// <summary>The newer of two secrets, which aborts a rotation.</summary>
    Newer,
}
