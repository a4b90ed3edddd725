using System.Net.Sockets;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Http;

/// <summary>Identifies a request's caller, and bounds the memory that a client without a token can occupy.</summary>
internal static class Authentication
{
    /// <summary>The send buffer for a client without a token. Linux would otherwise grow it to 4 MiB.</summary>
    private const int AnonymousSendBufferBytes = 8 * 1024;

    private static readonly Problem NoToken = new(
        ProblemCode.Unauthorized,
        "Authentication is required. Send the header 'Authorization: Bearer TOKEN', "
            + "where TOKEN is an access token or the AdminToken setting of the cluster's nodes."
    );

    private static readonly Problem WrongToken = new(
        ProblemCode.Unauthorized,
        "The token in 'Authorization: Bearer TOKEN' is neither a valid access token nor this node's AdminToken setting. "
            + "It may have expired or been revoked."
    );

    private static readonly Problem NoAdminToken = new(ProblemCode.Unauthorized, AccessDeniedException.MissingAdminTokenMessage);

    /// <summary>The response if only a leader could confirm a token, or that none is needed, and there is no leader.</summary>
    public static Problem Unconfirmed { get; } =
        new(ProblemCode.NoLeader, "No leader was found in time to check access; nothing was applied. Try again.")
        {
            RetryAfterMs = 500,
        };

    /// <summary>
    /// Sets the request's caller, or returns the problem to respond with. If a token is required, the response to any request
    /// without a valid one is the last on its connection and is sent through a small buffer, because the client may not read it.
    /// </summary>
    public static async ValueTask<Problem?> IdentifyAsync(RequestContext context, ClientProtocol protocol, AccessPolicy policy)
    {
        (HttpContext http, ServerContext server) = (context.Http, context.Server);
        // A node that has not caught up would take the holder of a valid token for an anonymous client, and reject it later.
        bool mayAskLeader = policy.Check != RevocationCheck.Local && MayHaveNewToken(http.Request, server, protocol);
        if (mayAskLeader && !server.RequiresToken && !await server.Services.Access.TryCatchUpOnceAsync())
            return Unconfirmed;
        if (!server.RequiresToken)
            return CheckHost(http.Request, server);
        Caller? caller = Find(http, server, protocol);
        // The real cluster may know the token. A browser still gets its 401, so that an operator can sign in with the AdminToken.
        bool mayBeTokenOfRealCluster = server.Services.IsStray && TokenSecret.IsWellFormed(protocol.TokenOf(http.Request));
        if (caller is null && mayBeTokenOfRealCluster && policy.Roles != Roles.None)
        {
            http.Response.Headers.Connection = "close";
            return Outcomes.Stray;
        }

        // A token that was just created through another node is valid before this node has applied it.
        if (caller is null && mayAskLeader)
        {
            if (!await server.Services.Access.TryCatchUpAsync())
            {
                http.Response.Headers.Connection = "close";
                return Unconfirmed;
            }

            caller = Find(http, server, protocol);
        }

        if (caller is not null)
        {
            context.Caller = caller;
            return null;
        }

        http.Response.Headers.Connection = "close";
        if (policy.Roles == Roles.None)
        {
            ShrinkSendBuffer(http);
            return null;
        }

        bool isTokenMissing = http.Request.Headers.Authorization.Count == 0;
        server.AuthenticationLog.Failed(protocol.Name, http.Connection.RemoteIpAddress, isTokenMissing);
        return server.Tokens.Length == 0 ? NoAdminToken
            : isTokenMissing ? NoToken
            : WrongToken;
    }

    /// <summary>
    /// Returns the configured token that equals the text, or null. All are compared, so that the time taken does not reveal which
    /// one matched.
    /// </summary>
    public static AcceptedToken? FindConfigured(ServerContext server, ReadOnlySpan<char> text)
    {
        AcceptedToken? found = null;
        foreach (AcceptedToken accepted in server.Tokens)
        {
            if (accepted.Token.Matches(text))
                found ??= accepted;
        }

        return found;
    }

    private static Problem? CheckHost(HttpRequest request, ServerContext server) =>
        server.HostNames.Allows(request) || request.Path.StartsWithSegments("/healthz", StringComparison.Ordinal)
            ? null
            : new Problem(
                ProblemCode.Forbidden,
                $"The host name '{request.Host.Host}' is not allowed. To allow it, add it to this node's AllowedHosts setting."
            );

    /// <summary>Looks at the token first, and at session cookies only if there is no valid token.</summary>
    private static Caller? Find(HttpContext http, ServerContext server, ClientProtocol protocol)
    {
        ReadOnlySpan<char> token = protocol.TokenOf(http.Request);
        if (server.Services.Access.FindBySecret(token) is { } caller)
            return caller;
        AcceptedToken? accepted = FindConfigured(server, token);
        if (accepted is null && protocol.AcceptsSessions)
        {
            if (server.TokenSessions.Find(http.Request) is { } signedIn)
                return signedIn;
            accepted = server.Tokens.FirstOrDefault(each => each.Sessions.IsValid(http.Request));
        }

        if (accepted is { IsPrevious: true })
            server.AuthenticationLog.PreviousTokenUsed(protocol.Name, http.Connection.RemoteIpAddress);
        return accepted is null ? null : Caller.Administrator;
    }

    private static bool MayHaveNewToken(HttpRequest request, ServerContext server, ClientProtocol protocol) =>
        TokenSecret.IsWellFormed(protocol.TokenOf(request))
        || (protocol.AcceptsSessions && server.TokenSessions.HasCookie(request));

    private static void ShrinkSendBuffer(HttpContext http)
    {
        try
        {
            if (http.Features.Get<IConnectionSocketFeature>() is { } connection)
                connection.Socket.SendBufferSize = AnonymousSendBufferBytes;
        }
        catch (Exception exception) when (exception is ObjectDisposedException or SocketException)
        {
            // The client has already disconnected.
            http.Abort();
        }
    }
}
