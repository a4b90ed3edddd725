using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary>
/// <c>GET /v1/stats/dependents</c> and <c>GET /v1/stats/schedules</c>: the counts that Hangfire's statistics need besides those
/// of the queues.
/// </summary>
internal static class CountEndpoints
{
    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapGetAndHead("/v1/stats/dependents", server.Handle(AccessPolicy.Read, WorkLane.NewWork, CountDependentsAsync));
        routes.MapGetAndHead("/v1/stats/schedules", server.Handle(AccessPolicy.Read, WorkLane.NewWork, CountSchedulesAsync));
    }

    private static async Task<Problem?> CountDependentsAsync(RequestContext context)
    {
        if (context.ReadConsistency(out ReadConsistency consistency) is { } error)
            return error;
        var (reads, queues) = await context.Services.Counter.CountDeadDependentsAsync(
            context.Caller,
            consistency,
            context.Http.RequestAborted
        );
        if (context.MarkRead(reads) is { } undecided)
            return undecided;
        if (queues is null)
            return Outcomes.WithoutState;
        JsonArray rows = queues.ToJsonArray(static each => new JsonObject
        {
            ["name"] = each.Queue,
            ["dead"] = each.Dead,
            ["orphaned"] = each.Orphaned,
        });
        return await context.WriteAsync(StatusCodes.Status200OK, new JsonObject { ["queues"] = rows });
    }

    private static async Task<Problem?> CountSchedulesAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        ReadConsistency consistency = query.Consistency();
        byte[] prefix = ScheduleEndpoints.ReadName(query, "prefix");
        if (query.End() is { } error)
            return error;
        (ReadOutcome[] reads, int count) = await context.Services.Schedules.CountAsync(context.Caller, consistency, prefix);
        return context.MarkRead(reads) ?? await context.WriteAsync(StatusCodes.Status200OK, new JsonObject { ["count"] = count });
    }
}
