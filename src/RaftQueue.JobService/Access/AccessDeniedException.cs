namespace RaftQueue.JobService;

/// <summary>
/// The caller may not make this request, and nothing was applied. Unlike other expected failures, a denial is an exception, so
/// that no protocol can overlook it or mistake it for a missing resource.
/// </summary>
public sealed class AccessDeniedException : Exception
{
    /// <summary>Why a node without an <c>AdminToken</c> rejects anonymous clients, and the remedies.</summary>
    public const string MissingAdminTokenMessage =
        "This node has no AdminToken, but its cluster has access tokens, "
        + "so it serves only HTTP and SQS clients with a valid one. "
        + "Restart the node with the AdminToken setting, or with 'raftqueue dev --token'. "
        + "To run without tokens, then revoke them all, or use 'raftqueue restore --without-tokens'.";

    private AccessDeniedException(string message, bool isRevoked)
        : base(message) => IsRevoked = isRevoked;

    /// <summary>Whether the caller has no valid token, as opposed to lacking a permission.</summary>
    public bool IsRevoked { get; }

    internal static AccessDeniedException Forbidden(string message) => new(message, isRevoked: false);

    internal static AccessDeniedException Revoked() => new("The token has expired or was revoked.", isRevoked: true);

    internal static AccessDeniedException MissingAdminToken() => new(MissingAdminTokenMessage, isRevoked: true);
}
