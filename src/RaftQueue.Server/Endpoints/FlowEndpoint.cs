using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>GET /v1/jobs/{id}/flow</c>: the jobs that are connected to a job through parents and dependencies.</summary>
internal static class FlowEndpoint
{
    public static async Task<Problem?> GetAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        ReadConsistency consistency = query.Consistency();
        if (query.End() is { } error)
            return error;
        if (!JobEndpoints.TryReadId(context, out JobId id))
            return Outcomes.Rejected(ResultCode.JobNotFound);
        (ReadOutcome[] reads, List<FlowJob> jobs, bool isTruncated) = await context.Services.Flows.ReadAsync(
            context.Caller,
            id,
            consistency,
            context.Http.RequestAborted
        );
        if (context.MarkRead(reads) is { } undecided)
            return undecided;
        if (jobs.Count == 0)
            return Outcomes.Rejected(ResultCode.JobNotFound);
        return await context.WriteAsync(
            StatusCodes.Status200OK,
            new JsonObject { ["jobs"] = jobs.ToJsonArray(ToJson), ["truncated"] = isTruncated ? true : null }
        );
    }

    private static JsonObject ToJson(FlowJob job) =>
        new()
        {
            ["id"] = job.Id.ToString(),
            ["queue"] = job.Queue,
            ["type"] = job.Type,
            ["state"] = JsonNames.Of(job.State).ToString(),
            ["reason"] = job.Reason == JobReason.None ? null : job.Reason.Text(),
            ["parent"] = job.Parent?.ToString(),
            ["dependsOn"] = job.DependsOn.Count == 0 ? null : job.DependsOn.ToJsonArray(static id => id.ToString()),
            ["copy"] = job.Copy?.ToString(),
            ["awaitsMessage"] = job.AwaitsMessage ? true : null,
        };
}
