using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Statistics;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>GET /v1/stats</c> and <c>GET /v1/stats/workers</c>: the last 24 hours of queues, job types and workers.</summary>
internal static class StatisticsEndpoints
{
    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapGetAndHead("/v1/stats", server.Handle(AccessPolicy.Read, WorkLane.NewWork, GetAsync));
        routes.MapGetAndHead("/v1/stats/workers", server.Handle(AccessPolicy.ReadActivity, WorkLane.Status, GetWorkersAsync));
    }

    private static async Task<Problem?> GetAsync(RequestContext context)
    {
        var parameters = new QueryParameters(context.Http.Request);
        StatisticsQuery query = ReadQuery(parameters);
        ReadConsistency consistency = parameters.Consistency();
        if (parameters.End() is { } invalid)
            return invalid;
        (ReadOutcome[] reads, StatisticsReport? report) = await context.Services.Statistics.ReadAsync(
            context.Caller,
            query,
            consistency,
            context.Http.RequestAborted
        );
        return context.MarkRead(reads) ?? await context.WriteAsync(StatusCodes.Status200OK, Write(report!, query));
    }

    private static StatisticsQuery ReadQuery(QueryParameters parameters)
    {
        byte[]? Name(string parameter) => parameters.Text(parameter) is { } text ? Encoding.UTF8.GetBytes(text) : null;
        byte[]? queue = Name("queue");
        if (queue is not null && !QueueName.IsValid(queue))
            parameters.Errors.AddAt("?queue", "Must be a valid queue name.");
        string? period = parameters.Text("period");
        if (period is not (null or "hour" or "day"))
            parameters.Errors.AddAt("?period", "Must be hour or day.");
        if (!StatisticsQuery.Orders.TryGetValue(parameters.Text("sort") ?? "runMs", out Func<Tally, double>? order))
            parameters.Errors.AddAt("?sort", $"Must be one of {string.Join(", ", StatisticsQuery.Orders.Keys)}.");
        int limit = (int)(parameters.Integer("limit", 1, 500) ?? 50);
        return new StatisticsQuery(queue ?? [], Name("type"), period is null ? null : period == "day", order!, limit);
    }

    private static JsonObject Write(StatisticsReport report, StatisticsQuery query)
    {
        JobFigures?[] all = report.All.Steps;
        JsonObject steps = Write(all);
        steps["dead"] = all.ToJsonArray(static step => step?.Dead);
        steps["waitP50Ms"] = all.ToJsonArray(static step => step?.WaitP50Ms);
        steps["waitP95Ms"] = all.ToJsonArray(static step => step?.WaitP95Ms);
        steps["enqueued"] = query.Type is null ? all.ToJsonArray(static step => step?.Enqueued) : null;
        steps["backlog"] = report.Backlog?.ToJsonArray(static backlog => backlog);
        return new JsonObject
        {
            ["period"] = report.IsDay ? "day" : "hour",
            ["from"] = JsonReply.Time(report.Period.FromMs),
            ["stepMs"] = report.Period.StepMs,
            ["gaps"] = report.All.Gaps.ToJsonArray(static gap => new JsonObject
            {
                ["from"] = JsonReply.Time(gap.FromMs),
                ["to"] = JsonReply.Time(gap.ToMs),
            }),
            ["total"] = Write(report.All.Total),
            ["steps"] = steps,
            ["typeCount"] = report.TypeCount,
            ["types"] = report.Types.ToJsonArray(static each => new JsonObject
            {
                ["queue"] = Encoding.UTF8.GetString(each.Series.Queue),
                ["type"] = Encoding.UTF8.GetString(each.Series.Type!),
                ["lastFailedJob"] = each.Row.Total.Failed > 0 ? $"{each.Series.LastFailed}" : null,
                ["partial"] = each.Row.Gaps.Count > 0,
                ["total"] = Write(each.Row.Total),
                ["steps"] = Write(each.Row.Steps),
            }),
            ["others"] = report.Others is { } others ? Write(others) : null,
        };
    }

    private static JsonObject Write(JobFigures?[] steps) =>
        new()
        {
            ["succeeded"] = steps.ToJsonArray(static step => step?.Succeeded),
            ["failed"] = steps.ToJsonArray(static step => step?.Failed),
            ["runP50Ms"] = steps.ToJsonArray(static step => step?.RunP50Ms),
            ["runP95Ms"] = steps.ToJsonArray(static step => step?.RunP95Ms),
        };

    private static JsonObject Write(JobFigures total) =>
        new()
        {
            ["succeeded"] = total.Succeeded,
            ["failed"] = total.Failed,
            ["dead"] = total.Dead,
            ["failureRate"] = total.FailureRate,
            ["runMs"] = total.RunMs,
            ["runP50Ms"] = total.RunP50Ms,
            ["runP95Ms"] = total.RunP95Ms,
            ["waitP50Ms"] = total.WaitP50Ms,
            ["waitP95Ms"] = total.WaitP95Ms,
        };

    private static async Task<Problem?> GetWorkersAsync(RequestContext context)
    {
        if (context.RejectQuery() is { } unknown)
            return unknown;
        (ReadOutcome read, IEnumerable<WorkerActivity> workers) = await context.Services.Statistics.ReadWorkersAsync(
            context.Caller
        );
        context.Services.Access.RejectIfTokenIsMissing(context.Caller); // The read may have waited for the node to catch up.
        if (!read.Decided)
            return Outcomes.Undecided(read);
        JsonArray rows = workers.ToJsonArray(static each => new JsonObject
        {
            ["queue"] = Encoding.UTF8.GetString(each.Queue),
            ["worker"] = each.Worker.Length > 0 ? Encoding.UTF8.GetString(each.Worker) : null,
            ["lastLeasedAt"] = JsonReply.Time(each.LastLeasedMs),
            ["timeouts"] = each.Timeouts,
            ["expiredLeases"] = each.ExpiredLeases,
            ["lastLostAt"] = each.LastLostMs > 0 ? JsonReply.Time(each.LastLostMs) : null,
        });
        return await context.WriteCompressedAsync(JsonReply.Write(new JsonObject { ["workers"] = rows }));
    }
}
