using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Server.Administration;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>POST /v1/leases/ack|nack|extend|release|reschedule</c>.</summary>
internal static class LeaseVerbEndpoints
{
    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        foreach (LeaseVerb verb in LeaseVerbRequest.Verbs)
        {
            string path = $"/v1/leases/{verb.ToString().ToLowerInvariant()}";
            routes.MapPost(path, server.Handle(AccessPolicy.Work, WorkLane.Finishing, context => HandleAsync(context, verb)));
        }
    }

    public static async ValueTask<Problem?> RequireVersionAsync(RequestContext context, LeaseVerbBatch batch) =>
        (batch.UsesMessages ? await MessageEndpoints.RequireVersionAsync(context) : null)
        ?? (batch.GatedField is null ? null : await RequireGatedFieldAsync(context, batch));

    private static async Task<Problem?> HandleAsync(RequestContext context, LeaseVerb verb)
    {
        if (await context.ReceiveAsync(allowMessagePack: true) is { } receiveError)
            return receiveError;
        if (context.ReadKey(out IdempotencyKey? key) is { } keyError)
            return keyError;
        using var request = new LeaseVerbRequest(context.Server.Limits, context.Scratch, verb, context.Server.Shards, key);
        if (context.Parse(request) is { } invalid)
            return invalid;
        if (await RequireVersionAsync(context, request.Batch) is { } tooOld)
            return tooOld;
        if (request.Batch.HasDeadJobs)
            RequestAudit.NoteDeadJobs(context);

        Task<LeaseVerbResults> submitted = context.Services.Leases.FinishForWorkerAsync(context.Caller, request.Batch);
        context.ReleaseScratch();
        LeaseVerbResults results = await submitted;
        if (results.HasForbidden)
            RequestAudit.NoteForbiddenLeases(context);
        context.MarkDecided(results.Decided);
        if (Outcomes.Rejected(results) is { } rejected)
            return rejected;
        return await context.WriteAsync(StatusCodes.Status200OK, (request, results), static (reply, done) =>
        {
            reply.BeginObject();
            LeaseVerbReplies.Write(reply, [done]);
            reply.EndObject();
            return true;
        });
    }

    /// <summary>
    /// No such field reaches another shard, and the request must not fail because one has no leader. So only the shards of its
    /// leases are checked, and one that is too old decides, because a worker then repeats the request without the field.
    /// </summary>
    private static async Task<Problem?> RequireGatedFieldAsync(RequestContext context, LeaseVerbBatch batch)
    {
        (string field, byte version) = batch.GatedField!.Value;
        Problem?[] problems = await Task.WhenAll(
            batch
                .TokenShards.OfType<ShardId>()
                .Distinct()
                .Select(shard => ClusterVersionCheck.RequireAsync(context, version, field, shard))
        );
        return problems.FirstOrDefault(static problem => problem?.Code == ProblemCode.UpgradeRequired)
            ?? problems.FirstOrDefault(static problem => problem is not null);
    }
}
