using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Administration;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>/v1/limits</c>: lists, reads, sets and deletes named concurrency and rate limits.</summary>
internal static class LimitEndpoints
{
    private const string NameRule =
        "A limit name must have 1 to 128 ASCII letters, digits, '.', '_', ':' or '-', and may end in '*'";

    /// <summary>
    /// Lists the limits. Rows from different shards are combined, because every shard stores each limit but counts only its own
    /// leased jobs.
    /// </summary>
    private static readonly NameListing Listing = new(
        "limits",
        static (context, consistency, after, limit) =>
            context.Services.Limits.ListAsync(context.Caller, consistency, after, limit),
        static (ReplyWriter reply, Caller _, ShardId _, scoped ref MessagePackReader row, long _) =>
            LimitReplies.TryWrite(reply, ref row),
        LimitService.Combine
    );

    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapGetAndHead("/v1/limits", server.Handle(AccessPolicy.Read, WorkLane.NewWork, Listing.ListAsync));
        routes.MapGetAndHead("/v1/limits/{name}", server.Handle(AccessPolicy.Read, WorkLane.NewWork, GetAsync));
        routes
            .MapPut("/v1/limits/{name}", server.Handle(AccessPolicy.Operate, WorkLane.Finishing, PutAsync))
            .WithMetadata(Preconditions.IfMatchOrNoneMatch);
        routes.MapDelete("/v1/limits/{name}", server.Handle(AccessPolicy.Operate, WorkLane.Finishing, DeleteAsync));
    }

    private static Problem NotFound => Outcomes.Rejected(ResultCode.LimitNotFound)!;

    private static byte[] NameOf(RequestContext context) =>
        Encoding.UTF8.GetBytes(context.Http.Request.RouteValues["name"] as string ?? "");

    private static async Task<Problem?> GetAsync(RequestContext context)
    {
        if (context.ReadConsistency(out ReadConsistency consistency) is { } error)
            return error;
        ReadOutcome[] reads = await context.Services.Limits.ReadAsync(context.Caller, NameOf(context), consistency);
        if (context.MarkRead(reads) is { } undecided)
            return undecided;
        if (!Array.Exists(reads, read => read.Found))
            return NotFound;
        ReadOutcome limit = LimitService.Combine(reads)[0];
        SetTag(context.Http.Response, new MessagePackReader(limit.Result.Span));
        return await Listing.WriteAsync(context, limit);
    }

    private static void SetTag(HttpResponse response, MessagePackReader limit)
    {
        Invariant.That(LimitView.TryRead(ref limit, out LimitView view), "a limit can be read");
        EntityTags.SetHeader(response, WriteCondition.TagOf(view.Limit));
    }

    private static async Task<Problem?> PutAsync(RequestContext context)
    {
        if (await context.ReceiveAsync() is { } receiveError)
            return receiveError;
        byte[] name = NameOf(context);
        if (!LimitName.IsValidSettingName(name))
            return Problem.Invalid($"{NameRule}.");
        var request = new LimitRequest(context.Scratch.Errors);
        if (context.Parse(request) is { } invalid)
            return invalid;
        context.ReleaseScratch();
        if (EntityTags.ReadCondition(context.Http.Request, out WriteCondition condition) is { } invalidCondition)
            return invalidCondition;
        if (
            !condition.IsNone
            && await ClusterVersionCheck.RequireAsync(context, VersionGates.SafeDefaultsVersion, "A conditional write of a limit")
                is { } tooOld
        )
            return tooOld;
        ShardOutcomes outcomes = await context.Services.Limits.PutAsync(context.Caller, name, request.Limit, condition);
        context.MarkDecided(outcomes.Decided);
        if (Outcomes.Rejected(outcomes) is { } rejected)
            return rejected.Code == ProblemCode.VersionMismatch ? EntityTags.Mismatch(condition, "limit") : rejected;
        int status = new ResourceOutcome(outcomes.Overall).IsCreated() ? StatusCodes.Status201Created : StatusCodes.Status200OK;
        return await context.WriteAsync(status, context.Server.Clock.WallUnixMs, (reply, _) =>
        {
            var row = new MessagePackReader(LimitService.ViewAfterPut(outcomes));
            return LimitReplies.TryWrite(reply, ref row);
        });
    }

    private static async Task<Problem?> DeleteAsync(RequestContext context)
    {
        if (context.RejectQuery() is { } unknown)
            return unknown;
        byte[] name = NameOf(context);
        if (!LimitName.IsValidSettingName(name))
            return NotFound;
        ShardOutcomes outcomes = await context.Services.Limits.PutAsync(context.Caller, name, null);
        context.MarkDecided(outcomes.Decided);
        if (Outcomes.Rejected(outcomes) is { } rejected)
            return rejected;
        context.Http.Response.StatusCode = StatusCodes.Status204NoContent;
        return null;
    }
}
