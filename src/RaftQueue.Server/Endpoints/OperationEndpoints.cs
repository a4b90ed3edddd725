using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Runtime;
using RaftQueue.Server.Administration;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary>
/// <c>POST /v1/queues/{queue}/purge</c> and <c>/redrive</c>, <c>POST /v1/jobs/bulk</c>, and <c>GET /v1/operations/{id}</c>, which
/// reports their progress.
/// </summary>
internal static class OperationEndpoints
{
    private static readonly AccessPolicy ReadProgress = new(Roles.Read | Roles.Operate);

    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapPost(
            "/v1/queues/{queue}/purge",
            server.Handle(AccessPolicy.Operate, WorkLane.Finishing, context =>
                BeginAsync(context, server.Services.Operations.PurgeAsync)
            )
        );
        routes.MapPost(
            "/v1/queues/{queue}/redrive",
            server.Handle(AccessPolicy.Operate, WorkLane.NewWork, context =>
                BeginAsync(context, server.Services.Operations.RedriveAsync)
            )
        );
        routes.MapPost("/v1/jobs/bulk", server.Handle(AccessPolicy.Operate, WorkLane.Finishing, BeginBulkAsync));
        routes.MapGetAndHead("/v1/operations/{id}", server.Handle(ReadProgress, WorkLane.Finishing, GetAsync));
    }

    private static async Task<Problem?> BeginAsync(
        RequestContext context,
        Func<Caller, byte[], IdempotencyKey?, Task<ShardOutcomes>> begin
    )
    {
        if (context.ReadQueue(out byte[] queue) is { } nameError)
            return nameError;
        if (await context.ReceiveNoFieldsAsync() is { } receiveError)
            return receiveError;
        if (context.ReadKey(out IdempotencyKey? key) is { } keyError)
            return keyError;
        return await RespondAsync(context, begin(context.Caller, queue, key));
    }

    private static async Task<Problem?> BeginBulkAsync(RequestContext context)
    {
        if (await context.ReceiveAsync() is { } receiveError)
            return receiveError;
        if (context.ReadKey(out IdempotencyKey? key) is { } keyError)
            return keyError;
        var request = new BulkRequest(context.Server.Limits, context.Scratch, key);
        if (context.Parse(request) is { } invalid)
            return invalid;
        if (await AdaptToVersionAsync(context, request) is { } tooOld)
            return tooOld;
        if (request.Change!.Tree?.Shard.Value >= context.Server.Shards)
            return Outcomes.Rejected(ResultCode.JobNotFound);
        return await RespondAsync(context, context.Services.Operations.ChangeAsync(context.Caller, request.Change));
    }

    /// <summary>
    /// Rejects a criterion that the cluster version lacks. <c>countedAt</c> is accepted at every version, so that a confirmed
    /// change works there. An older cluster cannot test failure times, and only excludes the jobs that were created later.
    /// </summary>
    private static async Task<Problem?> AdaptToVersionAsync(RequestContext context, BulkRequest request)
    {
        if (
            request.Filter.GatedBulkCriterion is var (name, version)
            && await ClusterVersionCheck.RequireAsync(context, version, $"The filter \"{name}\"") is { } tooOld
        )
            return tooOld;
        if (!request.HasCountedAt)
            return null;
        Problem? problem = await ClusterVersionCheck.RequireAsync(context, VersionGates.SafeDefaultsVersion, "countedAt");
        if (problem?.Code != ProblemCode.UpgradeRequired)
            return problem;
        request.EncodeFor(VersionGates.SafeDefaultsVersion - 1);
        return null;
    }

    private static async Task<Problem?> RespondAsync(RequestContext context, Task<ShardOutcomes> sent)
    {
        context.ReleaseScratch();
        ShardOutcomes begun = await sent;
        context.MarkDecided(begun.Decided);
        if (Outcomes.Rejected(begun) is { } rejected)
            return rejected;
        return await context.WriteAsync(
            StatusCodes.Status202Accepted,
            new JsonObject { ["operation"] = $"{OperationService.NameOf(begun)}" }
        );
    }

    private static async Task<Problem?> GetAsync(RequestContext context)
    {
        if (context.ReadConsistency(out ReadConsistency consistency) is { } error)
            return error;
        string text = context.Http.Request.RouteValues["id"] as string ?? "";
        if (OperationName.Parse(text, context.Server.Shards) is not { } name)
            return NotFound;
        ReadOutcome[] reads = await context.Services.Operations.ReadAsync(context.Caller, name, consistency);
        if (context.MarkRead(reads) is { } undecided)
            return undecided;
        if (OperationService.Sum(reads) is not { } operation)
            return NotFound;
        string state = operation.Done ? "done" : "running";
        return await context.WriteAsync(
            StatusCodes.Status200OK,
            new JsonObject
            {
                ["state"] = state,
                ["matched"] = operation.Matched,
                ["changed"] = operation.Changed,
                ["skipped"] = operation.Skipped,
                ["skippedBy"] = operation.SkippedBy is { } reasons ? new JsonObject(reasons.Select(MemberOf)) : null,
            }
        );
    }

    private static KeyValuePair<string, JsonNode?> MemberOf((SkipReason Reason, long Jobs) skipped) =>
        new(JsonNamingPolicy.CamelCase.ConvertName(skipped.Reason.ToString()), skipped.Jobs);

    private static Problem NotFound =>
        new(
            ProblemCode.OperationNotFound,
            "No operation with this id exists, or it finished long ago and is no longer retained."
        );
}
