using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary>
/// <c>GET /v1/throughput</c>: the number of jobs enqueued and finished across all queues in each 5 s interval of the last hour.
/// It covers only what this node has applied since it started.
/// </summary>
internal static class ThroughputEndpoint
{
    public static void Map(IEndpointRouteBuilder routes, ServerContext server) =>
        routes.MapGetAndHead("/v1/throughput", server.Handle(AccessPolicy.ReadActivity, WorkLane.Status, GetAsync));

    private static async Task<Problem?> GetAsync(RequestContext context)
    {
        if (context.RejectQuery() is { } unknown)
            return unknown;
        long now = context.Server.Clock.WallUnixMs;
        long until = now - (now % JobCounts.StepMs);
        ReadOutcome[] reads = await context.Services.Activity.ReadThroughputAsync(context.Caller, until);
        if (context.MarkRead(reads) is { } undecided)
            return undecided;
        JobCounts[] steps = Throughput.Sum(reads);
        return await context.WriteAsync(
            StatusCodes.Status200OK,
            new JsonObject
            {
                ["from"] = JsonReply.Time(until - ((long)steps.Length * JobCounts.StepMs)),
                ["stepMs"] = JobCounts.StepMs,
                ["enqueued"] = steps.ToJsonArray(static step => step.Enqueued),
                ["succeeded"] = steps.ToJsonArray(static step => step.Succeeded),
                ["failed"] = steps.ToJsonArray(static step => step.Failed),
            }
        );
    }
}
