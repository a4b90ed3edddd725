using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Runtime;
using RaftQueue.Server.Administration;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>POST /v1/leases</c>: leases jobs to a worker, optionally finishing earlier ones first.</summary>
internal static class LeaseEndpoints
{
    public static void Map(IEndpointRouteBuilder routes, ServerContext server) =>
        routes.MapPost("/v1/leases", server.Handle(AccessPolicy.Work, WorkLane.NewWork, LeaseAsync));

    private static async Task<Problem?> LeaseAsync(RequestContext context)
    {
        if (await context.ReceiveAsync(allowMessagePack: true) is { } receiveError)
            return receiveError;
        if (context.ReadKey(out IdempotencyKey? key) is { } keyError)
            return keyError;
        using var request = new LeaseRequest(context.Server.Limits, context.Scratch, context.Server.Shards, key);
        if (context.Parse(request) is { } invalid)
            return invalid;
        if (!await context.TryEnterAsync(request.Finish is null or [] ? RequestClass.Lease : RequestClass.Outcomes))
            return NodeAdmission.Rejection;
        if (await RequireVersionAsync(context, request) is { } tooOld)
            return tooOld;
        if (request.Finish?.Any(static verb => verb.Batch.HasDeadJobs) == true)
            RequestAudit.NoteDeadJobs(context);
        // While this node is stopping, send lease requests to another node. A request with an idempotency key is still served,
        // because it may be a retry of one that was already granted jobs.
        if (key is null && context.Server.Stopping.IsCancellationRequested)
            return Outcomes.NotApplied(NotAppliedReason.Stopping);

        if (context.Admission is { HasCallerLeft: true })
            return await FinishOnlyAsync(context, request);

        long waitMs = request.Finish is null || context.TryRetainBody() ? request.WaitMs : 0;
        CancellationToken clientLeft = context.Http.RequestAborted;
        Task<LeaseOutcome> sent = context.Services.Leases.LeaseAsync(
            context.Caller,
            request.ToOrder(context.Server.Limits.LeaseBytes, waitMs),
            clientLeft
        );
        context.ReleaseScratch();
        LeaseOutcome outcome = await sent;
        if (outcome.Finished.Any(static verb => verb.HasForbidden))
            RequestAudit.NoteForbiddenLeases(context);
        clientLeft.ThrowIfCancellationRequested();

        CommandOutcome leased = outcome.Leased;
        context.MarkDecided([
            .. outcome.Finished.SelectMany(verb => verb.Decided),
            .. leased.Kind == OutcomeKind.Applied ? [leased] : Array.Empty<CommandOutcome>(),
        ]);
        Problem? rejected = Outcomes.Undecided(leased) ?? Outcomes.Rejected(leased.Code);
        if (!outcome.IsGrant && RequestProblem(outcome.Finished, rejected) is { } problem)
            return problem;
        return await context.WriteAsync(
            StatusCodes.Status200OK,
            new LeaseResponseBody(outcome, request.Finish, rejected?.RetryAfterMs),
            TryWrite
        );
    }

    private static async ValueTask<Problem?> RequireVersionAsync(RequestContext context, LeaseRequest request)
    {
        (byte version, string field) =
            request.OrderedBatchSize > 0
                ? (VersionGates.OrderedBatchSizeVersion, "orderedBatchSize")
                : (VersionGates.OrderedBatchesVersion, "orderedBatchTypes");
        Problem? problem = request.UsesOrderedBatches ? await ClusterVersionCheck.RequireAsync(context, version, field) : null;
        for (int i = 0; i < request.Finish?.Count; i++)
            problem ??= await LeaseVerbEndpoints.RequireVersionAsync(context, request.Finish[i].Batch);
        return problem;
    }

    /// <summary>Applies the outcomes of a caller that has left, and leases it no jobs.</summary>
    private static async Task<Problem?> FinishOnlyAsync(RequestContext context, LeaseRequest request)
    {
        context.Server.Admission.CountAbandoned();
        LeaseVerbResults[] finished = await Task.WhenAll(
            (request.Finish ?? []).Select(verb => context.Services.Leases.FinishAsync(context.Caller, verb.Batch))
        );
        if (finished.Any(static verb => verb.HasForbidden))
            RequestAudit.NoteForbiddenLeases(context);
        context.Http.Abort();
        return null;
    }

    /// <summary>
    /// Decides whether a lease request that was granted no jobs fails as a whole. Returns the problem, or null to respond with
    /// 200, for example because the results of its <c>finish</c> tokens must be reported.
    /// </summary>
    private static Problem? RequestProblem(IReadOnlyList<LeaseVerbResults> finished, Problem? rejected)
    {
        // If the outcome of leasing is unknown, fail the whole request. The results of its `finish` items, such as acks, are not
        // lost, because a retry with the same idempotency key returns them.
        if (rejected?.Code == ProblemCode.OutcomeUnknown)
            return rejected;
        if (rejected?.Code == ProblemCode.IdempotencyConflict && finished.All(verb => verb.AreReplayed))
            return rejected;
        return finished.All(verb => verb.CommonFailure is not null)
            ? finished.Select(Outcomes.Rejected).FirstOrDefault() ?? rejected
            : null;
    }

    private static bool TryWrite(ReplyWriter reply, LeaseResponseBody response)
    {
        reply.BeginObject();
        CommandOutcome leased = response.Outcome.Leased;
        if (response.Outcome.IsGrant)
        {
            MessagePackReader grants = response.Outcome.OpenGrants();
            if (!JobReplies.TryWriteGrants(reply, leased.Shard, response.Outcome.Gates, ref grants))
                return false;
        }
        else
        {
            reply.BeginArray("jobs"u8);
            reply.EndArray();
        }

        if (response.Finish is { } requests)
            LeaseVerbReplies.Write(reply, requests.Zip(response.Outcome.Finished));
        if (response.RetryAfterMs is { } milliseconds)
            reply.Member("retryAfterMs"u8, milliseconds);
        reply.EndObject();
        return true;
    }

    /// <summary>The data for a lease response.</summary>
    /// <param name="Finish">The acks, nacks and reschedules that the request included, or null if it had none.</param>
    /// <param name="RetryAfterMs">The delay to suggest to the client if leasing was temporarily rejected.</param>
    private readonly record struct LeaseResponseBody(
        LeaseOutcome Outcome,
        IReadOnlyList<LeaseVerbRequest>? Finish,
        long? RetryAfterMs
    );
}
