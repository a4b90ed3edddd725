namespace RaftQueue.JobService;

/// <summary>
/// The caller may not make this request, and nothing was applied. Unlike other expected failures, a denial is an exception, so
/// that no protocol can overlook it or mistake it for a missing resource.
/// </summary>
public sealed class AccessDeniedException : Exception
{
    private AccessDeniedException(string message, bool isRevoked)
        : base(message) => IsRevoked = isRevoked;

    /// <summary>Whether the caller's token is no longer valid at all, as opposed to lacking a permission.</summary>
    public bool IsRevoked { get; }

    internal static AccessDeniedException Forbidden(string message) => new(message, isRevoked: false);

    internal static AccessDeniedException Revoked() => new("The token has expired or was revoked.", isRevoked: true);
}
