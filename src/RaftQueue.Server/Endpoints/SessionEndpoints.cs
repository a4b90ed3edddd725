using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>/v1/session</c>: signs a browser in and out, and reports whether it is signed in.</summary>
internal static class SessionEndpoints
{
    private const string Address = "/v1/session";

    /// <summary>Accepts only the token itself, so that a session cookie cannot be used to renew the session.</summary>
    private static readonly ClientProtocol TokenOnly = ClientProtocol.Api with
    {
        HasToken = static (request, accepted) => accepted.Token.MatchesHeader(request.Headers.Authorization),
    };

    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapPost(Address, server.Handle(TokenOnly, static _ => ValueTask.FromResult(WorkLane.Status), SignInAsync));
        routes.MapDelete(Address, server.Handle(WorkLane.Status, SignOutAsync));
        routes.MapGetAndHead(Address, server.Handle(WorkLane.Status, GetAsync));
    }

    /// <summary>
    /// Starts a session of the token that the browser presented. During a rotation, the session is therefore valid on exactly the
    /// nodes that accept that token, including those that do not know the new one yet.
    /// </summary>
    private static Task<Problem?> SignInAsync(RequestContext context)
    {
        Authentication.FindToken(context.Http.Request, context.Server, TokenOnly)?.Sessions.Begin(context.Http);
        context.Http.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.FromResult<Problem?>(null);
    }

    private static Task<Problem?> SignOutAsync(RequestContext context)
    {
        foreach (AcceptedToken accepted in context.Server.Tokens)
            accepted.Sessions.End(context.Http);
        context.Http.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.FromResult<Problem?>(null);
    }

    /// <summary>Reports whether the request has a valid session cookie, which the dashboard's scripts cannot read.</summary>
    private static async Task<Problem?> GetAsync(RequestContext context)
    {
        bool isSignedIn = context.Server.Tokens.Any(accepted => accepted.Sessions.IsValid(context.Http.Request));
        byte[] body = (isSignedIn ? """{"signedIn":true}"""u8 : """{"signedIn":false}"""u8).ToArray();
        await ReplySender.SendAsync(context.Http.Response, StatusCodes.Status200OK, MediaTypes.Json, body);
        return null;
    }
}
