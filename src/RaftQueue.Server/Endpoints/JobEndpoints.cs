using System.Globalization;
using System.Text;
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

/// <summary>
/// <c>POST /v1/queues/{queue}/jobs</c>, <c>GET</c>, <c>PATCH</c> and <c>DELETE /v1/jobs/{id}</c>, <c>POST
/// /v1/jobs/{id}/retry</c>.
/// </summary>
internal static class JobEndpoints
{
    // The service decides whether the role suffices for the particular job.
    private static readonly AccessPolicy ReadJob = new(Roles.Read | Roles.Enqueue);
    private static readonly AccessPolicy ListJobs = new(Roles.Read | Roles.Complete);
    private static readonly AccessPolicy ReadDependencies = new(Roles.Read | Roles.Enqueue | Roles.Work);

    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapPost(
            "/v1/queues/{queue}/jobs",
            server.Handle(AccessPolicy.Enqueue, WorkLane.NewWork, EnqueueEndpoint.EnqueueAsync)
        );
        routes.MapGetAndHead("/v1/jobs", server.Handle(ListJobs, WorkLane.NewWork, JobListing.ListAsync));
        routes.MapGetAndHead("/v1/jobs/count", server.Handle(ListJobs, WorkLane.NewWork, JobCountEndpoint.GetAsync));
        routes.MapGetAndHead("/v1/jobs/{id}/logs", server.Handle(ReadJob, WorkLane.NewWork, JobLogEndpoint.GetAsync));
        routes.MapGetAndHead("/v1/jobs/{id}/flow", server.Handle(AccessPolicy.Read, WorkLane.NewWork, FlowEndpoint.GetAsync));
        routes.MapGetAndHead("/v1/jobs/{id}", server.Handle(ReadJob, WorkLane.NewWork, GetAsync));
        routes.MapGetAndHead(
            "/v1/jobs/{id}/dependencies",
            server.Handle(ReadDependencies, WorkLane.NewWork, ListDependenciesAsync)
        );
        routes
            .MapPatch("/v1/jobs/{id}", server.Handle(AccessPolicy.Operate, WorkLane.NewWork, ChangeAsync))
            .WithMetadata(Preconditions.IfMatch);
        routes
            .MapDelete("/v1/jobs/{id}", server.Handle(AccessPolicy.Operate, WorkLane.Finishing, CancelAsync))
            .WithMetadata(Preconditions.IfMatch);
        routes
            .MapPost("/v1/jobs/{id}/retry", server.Handle(AccessPolicy.Operate, WorkLane.NewWork, RetryAsync))
            .WithMetadata(Preconditions.IfMatch);
        LongJobEndpoints.Map(routes, server);
        MessageEndpoints.Map(routes, server);
    }

    private static async Task<Problem?> GetAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        long waitMs = query.Integer("waitMs", 0, context.Server.Limits.WaitMs) ?? 0;
        ReadConsistency consistency = query.Consistency();
        if (query.End() is { } error)
            return error;
        if (!TryReadId(context, out JobId id))
            return Outcomes.Rejected(ResultCode.JobNotFound);
        Problem? waitDenied = waitMs > 0 ? context.BeginLongPoll() : null;
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(
            context.Http.RequestAborted,
            context.Server.Stopping
        );
        ReadOutcome read = await context.Services.Jobs.GetAsync(
            context.Caller,
            id,
            context.Account.HasWaited || waitDenied is not null ? 0 : waitMs,
            consistency,
            waitMs > 0 ? cancellation.Token : default
        );
        context.Http.RequestAborted.ThrowIfCancellationRequested();
        // If the node is stopping, respond with the job's current state.
        if (cancellation.IsCancellationRequested && !read.Decided)
            read = await context.Services.Jobs.GetAsync(context.Caller, id, 0, consistency, CancellationToken.None);
        // The token may have expired or been revoked during the wait.
        AccessPolicy policy = consistency == ReadConsistency.Stale ? ReadJob with { Check = RevocationCheck.Local } : ReadJob;
        if (waitMs > 0 && !await context.Services.Access.TryAdmitAsync(context.Caller, policy))
            return Authentication.Unconfirmed;
        if (context.MarkRead(read) is { } undecided)
            return undecided;
        if (!read.Found)
            return Outcomes.Rejected(ResultCode.JobNotFound);
        if (waitDenied is not null && !JobsService.IsFinished(read))
            return waitDenied;
        return await context.WriteAsync(StatusCodes.Status200OK, (context.Caller, read), static (reply, found) =>
        {
            var body = new MessagePackReader(found.read.Result.Span);
            return JobReplies.TryWriteJob(reply, found.Caller, found.read.Shard, ref body);
        });
    }

    /// <summary>
    /// Returns one page of a job's dependencies. The cursor is the position in <c>dependsOn</c> at which the page begins.
    /// </summary>
    private static async Task<Problem?> ListDependenciesAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        int limit = query.Limit();
        int first = (int)(query.Integer("cursor", 0, JobLimits.MaxDependencies) ?? 0);
        ReadConsistency consistency = query.Consistency();
        if (query.End() is { } error)
            return error;
        if (!TryReadId(context, out JobId id))
            return Outcomes.Rejected(ResultCode.JobNotFound);
        (ReadOutcome read, bool showsResults) = await context.Services.Dependencies.ReadAsync(
            context.Caller,
            id,
            first,
            limit,
            consistency
        );
        if (context.MarkRead(read) is { } undecided)
            return undecided;
        if (!read.Found)
            return Outcomes.Rejected(ResultCode.JobNotFound);
        return await context.WriteAsync(StatusCodes.Status200OK, (read, first, showsResults), static (reply, page) =>
            JobReplies.TryWriteDependencyPage(reply, page.read.Result.Span, page.first, page.showsResults)
        );
    }

    private static async Task<Problem?> CancelAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        bool force = query.Bool("force");
        if (query.End() is { } error)
            return error;
        if (ReadVersion(context.Http.Request, out long? version) is { } problem)
            return problem;
        if (!TryReadId(context, out JobId id))
            return Outcomes.Rejected(ResultCode.JobNotFound);
        Task<JobOutcome> cancelling = context.Services.Jobs.CancelAsync(context.Caller, id, version, force);
        Problem? rejection = await context.RespondAsync(cancelling, WriteJobAsync);
        if (rejection?.Code != ProblemCode.WrongState)
            return rejection;
        string state = await context.Services.Jobs.PeekStateAsync(context.Caller, id) switch
        {
            JobState.Succeeded => "has succeeded",
            JobState.Dead => "is dead",
            _ => "has finished",
        };
        return new Problem(ProblemCode.WrongState, $"Job {id} {state}, so it cannot be cancelled.");
    }

    private static async Task<Problem?> RetryAsync(RequestContext context)
    {
        RetryRequest? request = null;
        if (await context.ReceiveOptionalAsync(scratch => request = new RetryRequest(scratch)) is { } receiveError)
            return receiveError;
        if (context.ReadKey(out IdempotencyKey? key) is { } keyError)
            return keyError;
        if (ReadVersion(context.Http.Request, out long? version) is { } problem)
            return problem;
        if (request?.ResumeState is not null && version is null)
            return Problem.Invalid("resumeState needs the job's version in If-Match, so that it cannot replace a newer state.");
        if (!TryReadId(context, out JobId id))
            return Outcomes.Rejected(ResultCode.JobNotFound);
        (bool force, MessageChoice messages) = (request?.Force ?? false, request?.Messages ?? MessageChoice.None);
        if (await RequireVersionAsync(context, messages) is { } tooOld)
            return tooOld;
        ResultCode code = ResultCode.Ok;
        Problem? rejection = await context.RespondAsync(
            context.Services.Jobs.RetryAsync(context.Caller, id, version, key, force, request?.ResumeState, messages),
            WriteJobAsync,
            rejected => Outcomes.Rejected(code = rejected)
        );
        if (code is not (ResultCode.WrongState or ResultCode.UniqueConflict))
            return rejection;
        RetryObstacle? obstacle = await context.Services.Jobs.FindRetryObstacleAsync(context.Caller, id, code, force);
        return RetryRejections.Explain(code, obstacle);
    }

    private static async Task<Problem?> ChangeAsync(RequestContext context)
    {
        if (await context.ReceiveAsync() is { } receiveError)
            return receiveError;
        if (context.ReadKey(out IdempotencyKey? key) is { } keyError)
            return keyError;
        if (ReadVersion(context.Http.Request, out long? version) is { } problem)
            return problem;
        if (!TryReadId(context, out JobId id))
            return Outcomes.Rejected(ResultCode.JobNotFound);
        var request = new JobChangeRequest(context.Server.Limits, context.Scratch, id, version, key);
        if (context.Parse(request) is { } invalid)
            return invalid;
        if (await RequireVersionAsync(context, request.Messages) is { } tooOld)
            return tooOld;
        return await context.RespondAsync(
            context.Services.Jobs.ChangeAsync(context.Caller, request.Change!),
            WriteJobAsync,
            code => Rejection(request.Changed, code)
        );
    }

    private static async Task<Problem?> RequireVersionAsync(RequestContext context, MessageChoice messages) =>
        messages == MessageChoice.None
            ? null
            : await ClusterVersionCheck.RequireAsync(context, VersionGates.MessageChoiceVersion, "The field messages");

    /// <summary>
    /// Returns the problem for a rejected change. A leased job cannot be changed, and a finished job cannot be rescheduled.
    /// </summary>
    private static Problem? Rejection(ChangedFields changed, ResultCode code)
    {
        if (code != ResultCode.WrongState)
            return Outcomes.Rejected(code);
        return new Problem(
            ProblemCode.WrongState,
            changed.HasFlag(ChangedFields.Schedule)
                ? "Only a waiting job can be rescheduled. A leased job can be changed when its lease has ended. "
                    + "To run a finished job again, use POST /v1/jobs/{id}/retry."
                : "The job is leased. Change it when its lease has ended, or cancel it and enqueue a new one."
        );
    }

    internal static Task<Problem?> WriteJobAsync(RequestContext context, JobOutcome result) =>
        context.WriteAsync(StatusCodes.Status200OK, result, (reply, done) =>
        {
            MessagePackReader job = done.OpenJob();
            return JobReplies.TryWriteJob(reply, context.Caller, done.Outcome.Shard, ref job);
        });

    internal static bool TryReadId(RequestContext context, out JobId id)
    {
        byte[] text = Encoding.UTF8.GetBytes(context.Http.Request.RouteValues["id"] as string ?? "");
        return JobId.TryParse(text, out id) && id.Shard.Value < context.Server.Shards;
    }

    /// <summary>Reads the job version from <c>If-Match</c>, with or without quotes.</summary>
    private static Problem? ReadVersion(HttpRequest request, out long? version)
    {
        version = null;
        if (request.Headers.IfMatch.Count == 0)
            return null;
        string text = request.Headers.IfMatch.ToString();
        if (text is "*")
            return null;
        if (!long.TryParse(text.Trim('"'), NumberStyles.None, CultureInfo.InvariantCulture, out long number))
            return Problem.Invalid("If-Match must be a single job version, as shown in the job's version field.");
        version = number;
        return null;
    }
}
