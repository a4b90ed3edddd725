using RaftQueue.Primitives;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Http;

/// <summary>A token that this node accepts.</summary>
/// <param name="Sessions">The browser sessions that were started with this token. They end when the token is removed.</param>
/// <param name="IsPrevious">Whether the token is being replaced, in which case its use is logged.</param>
internal sealed record AcceptedToken(AdminToken Token, BrowserSession Sessions, bool IsPrevious)
{
    /// <summary>Returns the configured tokens, starting with the current one.</summary>
    public static AcceptedToken[] From(ServerOptions options, IClock clock)
    {
        List<AcceptedToken> tokens = [];
        if (options.AdminToken is { } current)
            tokens.Add(new AcceptedToken(current, new BrowserSession(current, clock), IsPrevious: false));
        if (options.PreviousAdminToken is { } previous)
            tokens.Add(new AcceptedToken(previous, new BrowserSession(previous, clock), IsPrevious: true));
        return [.. tokens];
    }
}
