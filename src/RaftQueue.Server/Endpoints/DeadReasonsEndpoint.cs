using System.Text;
using System.Text.Json.Nodes;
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

/// <summary>
/// <c>GET /v1/queues/{queue}/dead/reasons</c>, and <c>GET /v1/dead/reasons</c> for all queues: the number of dead jobs, grouped
/// by error or reason.
/// </summary>
internal static class DeadReasonsEndpoint
{
    private static readonly string[] Criteria =
    [
        .. JobFilterReader.Names.Where(name => name is not ("queue" or "state" or "retrying" or "tree" or "unreadMessages")),
    ];

    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapGetAndHead("/v1/queues/{queue}/dead/reasons", server.Handle(AccessPolicy.Read, WorkLane.NewWork, GetAsync));
        routes.MapGetAndHead("/v1/dead/reasons", server.Handle(AccessPolicy.Read, WorkLane.NewWork, GetAsync));
    }

    private static async Task<Problem?> GetAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        ReadConsistency consistency = query.Consistency();
        string text = query.Text("error") ?? "";
        var criteria = new JobFilterReader(context.Server.Limits, context.Scratch);
        criteria.Add("state", "dead"u8);
        JobListing.ReadCriteria(query, criteria, Criteria);
        if ((query.End() ?? await JobListing.RequireVersionAsync(context, criteria)) is { } error)
            return error;
        if (
            context.Http.Request.RouteValues["queue"] is string queue
            && criteria.Add("queue", Encoding.UTF8.GetBytes(queue)) is not null
        )
            return Outcomes.Rejected(ResultCode.QueueNotFound);
        var jobQuery = new JobQuery(criteria.Encode(), criteria.Queue, JobParts.Error);
        context.ReleaseScratch();
        JobLists lists = context.Services.Lists;
        if (context.MarkRead(await lists.CatchUpAsync(context.Caller, jobQuery, consistency)) is { } undecided)
            return undecided;
        DeadReasons? counted = await DeadReasons.CountAsync(context.Caller, lists, jobQuery, text, context.Http.RequestAborted);
        if (counted is null)
            return Outcomes.WithoutState;
        return await context.WriteAsync(
            StatusCodes.Status200OK,
            new JsonObject
            {
                ["reasons"] = counted.Reasons.ToJsonArray(static reason => new JsonObject
                {
                    ["error"] = reason.Error.Length > 0 ? reason.Error : null,
                    ["reason"] = reason.Error.Length > 0 || reason.Reason == JobReason.None ? null : reason.Reason.Text(),
                    ["count"] = reason.Count,
                    ["lastAt"] = JsonReply.Time(reason.LastAtMs),
                    ["lastJob"] = $"{reason.LastJob}",
                }),
                ["others"] = counted.Others > 0 ? counted.Others : (long?)null,
            }
        );
    }
}
