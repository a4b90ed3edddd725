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

/// <summary><c>/v1/quotas</c>: lists, reads, sets and deletes quotas.</summary>
internal static class QuotaEndpoints
{
    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapGetAndHead("/v1/quotas", server.Handle(AccessPolicy.Read, WorkLane.NewWork, ListAsync));
        routes.MapGetAndHead("/v1/quotas/{pattern}", server.Handle(AccessPolicy.Read, WorkLane.NewWork, GetAsync));
        routes.MapPut("/v1/quotas/{pattern}", server.Handle(AccessPolicy.Admin, WorkLane.Finishing, PutAsync));
        routes.MapDelete("/v1/quotas/{pattern}", server.Handle(AccessPolicy.Admin, WorkLane.Finishing, DeleteAsync));
    }

    private static Problem NotFound => Outcomes.Rejected(ResultCode.QuotaNotFound)!;

    /// <summary>Returns null if the pattern is not valid.</summary>
    private static string? PatternOf(RequestContext context) =>
        context.Http.Request.RouteValues["pattern"] is string pattern
        && QueuePatterns.IsValidPattern(Encoding.UTF8.GetBytes(pattern))
            ? pattern
            : null;

    private static async Task<Problem?> ListAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        int limit = query.Limit();
        string after = Encoding.ASCII.GetString(NameListing.ReadCursor(query));
        ReadConsistency consistency = query.Consistency();
        if (query.End() is { } error)
            return error;
        (ReadOutcome[] reads, List<QuotaStatus> quotas) = await context.Services.Quotas.ListAsync(context.Caller, consistency);
        if (context.MarkRead(reads) is { } undecided)
            return undecided;
        quotas.RemoveAll(each => string.CompareOrdinal(each.Quota.Pattern, after) <= 0);
        string? last = quotas.Count > limit ? quotas[limit - 1].Quota.Pattern : null;
        return await context.WriteAsync(
            StatusCodes.Status200OK,
            new JsonObject
            {
                ["quotas"] = quotas.Take(limit).ToJsonArray(ToJson),
                ["next"] = last is null ? null : Base64Url.EncodeToString(Encoding.ASCII.GetBytes(last)),
            }
        );
    }

    private static async Task<Problem?> GetAsync(RequestContext context)
    {
        if (context.ReadConsistency(out ReadConsistency consistency) is { } error)
            return error;
        if (PatternOf(context) is not { } pattern)
            return NotFound;
        if (!QuotaService.IsVisible(context.Caller, pattern))
            return new Problem(ProblemCode.Forbidden, $"No queue of the token '{context.Caller.Name}' matches '{pattern}'.");
        (ReadOutcome[] reads, List<QuotaStatus> quotas) = await context.Services.Quotas.ListAsync(context.Caller, consistency);
        if (context.MarkRead(reads) is { } undecided)
            return undecided;
        return quotas.Find(each => each.Quota.Pattern == pattern) is { } found
            ? await context.WriteAsync(StatusCodes.Status200OK, ToJson(found))
            : NotFound;
    }

    private static async Task<Problem?> PutAsync(RequestContext context)
    {
        if (await context.ReceiveAsync() is { } receiveError)
            return receiveError;
        if (PatternOf(context) is not { } pattern)
            return Problem.Invalid("A quota's pattern must be a queue name, a prefix followed by '*', or only '*'.");
        var request = new QuotaRequest(pattern, context.Scratch.Errors);
        if (context.Parse(request) is { } invalid)
            return invalid;
        Quota quota = request.Quota;
        return await context.RespondAsync(context.Services.Quotas.PutAsync(context.Caller, quota), (context, result) =>
            context.WriteAsync(
                result.IsCreated() ? StatusCodes.Status201Created : StatusCodes.Status200OK,
                ToJson(new QuotaStatus(quota, context.Services.Quotas.UsageOf(context.Caller, quota)))
            )
        );
    }

    private static async Task<Problem?> DeleteAsync(RequestContext context)
    {
        if (context.RejectQuery() is { } unknown)
            return unknown;
        if (PatternOf(context) is not { } pattern)
            return NotFound;
        var withoutBounds = new Quota(pattern, null, null);
        return await context.RespondAsync(context.Services.Quotas.PutAsync(context.Caller, withoutBounds), static (context, _) =>
        {
            context.Http.Response.StatusCode = StatusCodes.Status204NoContent;
            return Task.FromResult<Problem?>(null);
        });
    }

    private static JsonObject ToJson(QuotaStatus status) =>
        new()
        {
            ["pattern"] = status.Quota.Pattern,
            ["maxQueues"] = status.Quota.MaxQueues,
            ["maxBytes"] = status.Quota.MaxBytes,
            ["used"] = new JsonObject { ["queues"] = status.Used.Queues, ["bytes"] = status.Used.Bytes },
        };
}
