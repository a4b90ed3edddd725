using System.Buffers.Text;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>/v1/tokens</c>: creates, lists and revokes access tokens.</summary>
internal static class TokenEndpoints
{
    private static readonly Problem NotFound = new(ProblemCode.NotFound, "No token with this name exists.");

    private static readonly Problem NoAdminToken = new(
        ProblemCode.WrongState,
        "This node accepts every request, so a token would restrict nothing. Set AdminToken on all nodes first."
    );

    private static readonly Problem HasTwoSecrets = new(
        ProblemCode.WrongState,
        "This token already has two secrets. First delete one with DELETE /v1/tokens/{name}?older=true or ?newer=true."
    );

    private static readonly Problem HasOneSecret = new(
        ProblemCode.WrongState,
        "This token has only one secret, which was not deleted. To delete it, omit ?older and ?newer."
    );

    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapGetAndHead("/v1/tokens", server.Handle(AccessPolicy.Admin, WorkLane.NewWork, ListAsync));
        routes.MapPost("/v1/tokens", server.Handle(AccessPolicy.Admin, WorkLane.Finishing, CreateAsync));
        routes.MapDelete("/v1/tokens/{name}", server.Handle(AccessPolicy.Admin, WorkLane.Finishing, DeleteAsync));
    }

    private static async Task<Problem?> ListAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        int limit = query.Limit();
        string after = Encoding.ASCII.GetString(NameListing.ReadCursor(query));
        ReadConsistency consistency = query.Consistency();
        if (query.End() is { } error)
            return error;
        (ReadOutcome read, IReadOnlyList<TokenUsage> secrets) = await context.Services.Tokens.ListAsync(
            context.Caller,
            consistency
        );
        if (context.MarkRead(read) is { } undecided)
            return undecided;
        IGrouping<string, TokenUsage>[] tokens =
        [
            .. secrets
                .GroupBy(static secret => secret.Token.Name, StringComparer.Ordinal)
                .Where(token => string.CompareOrdinal(token.Key, after) > 0),
        ];
        return await context.WriteAsync(
            StatusCodes.Status200OK,
            new JsonObject
            {
                ["tokens"] = tokens.Take(limit).ToJsonArray(static token => TokenReplies.Of([.. token])),
                ["next"] =
                    tokens.Length > limit ? Base64Url.EncodeToString(Encoding.ASCII.GetBytes(tokens[limit - 1].Key)) : null,
            }
        );
    }

    private static async Task<Problem?> CreateAsync(RequestContext context)
    {
        if (await context.ReceiveAsync() is { } receiveError)
            return receiveError;
        var request = new TokenRequest(context.Scratch.Errors, context.Server.Clock.WallUnixMs);
        if (context.Parse(request) is { } invalid)
            return invalid;
        if (context.Caller == Caller.Anonymous)
            return NoAdminToken;
        TokenDefinition definition = request.ToDefinition();
        if (context.Services.Audit.Redact(definition.Name) != definition.Name)
            return Problem.Invalid("/name", "Must not contain a secret or the AdminToken, because names are shown and logged.");
        CreatedToken created = await context.Services.Tokens.CreateAsync(context.Caller, definition);
        if (created.Outcome.Kind == OutcomeKind.Unknown)
            return new Problem(
                ProblemCode.OutcomeUnknown,
                "The secret may or may not have been created, and cannot be shown. List the tokens and delete it if it exists."
            );
        return await context.RespondAsync(Task.FromResult(created), WriteCreatedAsync, static code =>
            code == ResultCode.WrongState ? HasTwoSecrets : null
        );
    }

    private static Task<Problem?> WriteCreatedAsync(RequestContext context, CreatedToken created)
    {
        JsonObject body = TokenReplies.Of([new TokenUsage(created.ReadToken(), LastUsedAtMs: null)]);
        body.Insert(0, "token", created.Secret);
        context.Http.Response.Headers.CacheControl = "no-store";
        return context.WriteAsync(StatusCodes.Status201Created, body);
    }

    private static async Task<Problem?> DeleteAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        (bool older, bool newer) = (query.Bool("older"), query.Bool("newer"));
        if (older && newer)
            query.Errors.AddAt("?newer", "Cannot be combined with older. To delete both secrets, omit both parameters.");
        if (query.End() is { } error)
            return error;
        byte[] name = Encoding.UTF8.GetBytes(context.Http.Request.RouteValues["name"] as string ?? "");
        if (!QueueName.IsValid(name))
            return NotFound;
        SecretChoice choice =
            older ? SecretChoice.Older
            : newer ? SecretChoice.Newer
            : SecretChoice.All;
        return await context.RespondAsync(
            context.Services.Tokens.DeleteAsync(context.Caller, name, choice),
            static (context, _) =>
            {
                context.Http.Response.StatusCode = StatusCodes.Status204NoContent;
                return Task.FromResult<Problem?>(null);
            },
            static code =>
                code switch
                {
                    ResultCode.TokenNotFound => NotFound,
                    ResultCode.WrongState => HasOneSecret,
                    _ => null,
                }
        );
    }
}
