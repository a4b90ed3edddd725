using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>/v1/session</c>: signs a browser in and out, and reports what the caller may do.</summary>
internal static class SessionEndpoints
{
    private const string Address = "/v1/session";

    /// <summary>Accepts only the token itself, so that a session cookie cannot be used to renew the session.</summary>
    private static readonly ClientProtocol TokenOnly = ClientProtocol.Api with { AcceptsSessions = false };

    /// <summary>An operator must be able to sign in during an outage.</summary>
    private static readonly AccessPolicy Policy = new(Roles.Any, RevocationCheck.LeaderIfAvailable);

    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapPost(
            Address,
            server.Handle(
                TokenOnly,
                Policy with
                {
                    IsAudited = true,
                },
                static context => ValueTask.FromResult(RequestClass.Of(context.Http, WorkLane.Status)),
                SignInAsync
            )
        );
        routes.MapDelete(Address, server.Handle(Policy, WorkLane.Status, SignOutAsync));
        routes.MapGetAndHead(Address, server.Handle(Policy, WorkLane.Status, GetAsync));
    }

    /// <summary>
    /// Starts a session of the token that the browser presented. During a rotation, the session is therefore valid on exactly the
    /// nodes that accept that token, including those that do not know the new one yet. The session of an access token takes
    /// precedence over that of the AdminToken, so each kind of sign-in ends the other.
    /// </summary>
    private static Task<Problem?> SignInAsync(RequestContext context)
    {
        (HttpContext http, ServerContext server) = (context.Http, context.Server);
        if (context.Caller.User is not null)
            return Task.FromResult<Problem?>(new Problem(ProblemCode.Forbidden, "A session would have all rights of the token."));
        ReadOnlySpan<char> token = TokenOnly.TokenOf(http.Request);
        if (context.Caller.Token is not null)
        {
            foreach (AcceptedToken accepted in server.Tokens.Where(accepted => accepted.Sessions.IsValid(http.Request)))
                accepted.Sessions.End(http);
            server.TokenSessions.Begin(http, context.Caller, token);
        }
        else
        {
            EndTokenSession(context);
            Authentication.FindConfigured(server, token)?.Sessions.Begin(http);
        }

        http.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.FromResult<Problem?>(null);
    }

    private static Task<Problem?> SignOutAsync(RequestContext context)
    {
        EndTokenSession(context);
        // The names of these cookies are derived from the AdminToken, so they are not revealed to other callers.
        foreach (AcceptedToken accepted in context.Server.Tokens)
        {
            if (context.Caller.Token is null || accepted.Sessions.IsValid(context.Http.Request))
                accepted.Sessions.End(context.Http);
        }

        context.Http.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.FromResult<Problem?>(null);
    }

    private static void EndTokenSession(RequestContext context)
    {
        if (context.Server.TokenSessions.HasCookie(context.Http.Request))
            context.Server.TokenSessions.End(context.Http);
    }

    /// <summary>Also reports whether the request has a valid session cookie, which the dashboard's scripts cannot read.</summary>
    private static Task<Problem?> GetAsync(RequestContext context)
    {
        (HttpRequest request, Caller caller) = (context.Http.Request, context.Caller);
        bool isSignedIn =
            context.Server.TokenSessions.Find(request) is not null
            || context.Server.Tokens.Any(accepted => accepted.Sessions.IsValid(request));
        var body = new JsonObject
        {
            ["signedIn"] = isSignedIn,
            ["token"] = caller.Name.Length > 0 ? caller.Name : null,
            ["user"] = caller.User,
        };
        TokenReplies.AddPermissions(body, caller.Roles, caller.Queues, caller.ReadsPayloads);
        return context.WriteAsync(StatusCodes.Status200OK, body);
    }
}
