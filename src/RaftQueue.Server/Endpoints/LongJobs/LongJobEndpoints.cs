using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>POST /v1/jobs/{id}/complete</c>.</summary>
internal static class LongJobEndpoints
{
    private static readonly Problem NotWaiting = new(
        ProblemCode.WrongState,
        "The job is not waiting for an event: it is not external, was completed with another outcome, has expired, "
            + "or was cancelled or moved. Retrying an external job by its id makes it wait again."
    );

    public static void Map(IEndpointRouteBuilder routes, ServerContext server) =>
        routes.MapPost("/v1/jobs/{id}/complete", server.Handle(AccessPolicy.Complete, WorkLane.Finishing, CompleteAsync));

    /// <summary>
    /// Events and messages can be as frequent as enqueues, so only those that rely on another role are audited.
    /// </summary>
    public static void AuditUnlessCompleter(RequestContext context)
    {
        if (context.Caller != Caller.Anonymous && !context.Caller.Roles.HasFlag(Roles.Complete))
            context.Audit = new RequestAudit(context, AccessPolicy.Operate, ClientProtocol.Api);
    }

    private static async Task<Problem?> CompleteAsync(RequestContext context)
    {
        AuditUnlessCompleter(context);
        bool hasBody = RequestContext.HasBody(context.Http);
        if ((hasBody ? await context.ReceiveAsync() : context.RejectQuery()) is { } receiveError)
            return receiveError;
        if (context.ReadKey(out IdempotencyKey? key) is { } keyError)
            return keyError;
        if (!JobEndpoints.TryReadId(context, out JobId id))
            return Outcomes.Rejected(ResultCode.JobNotFound);
        var request = new CompleteRequest(context.Server.Limits, context.Scratch, context.Caller, id, key);
        if (context.Scratch.Body.Length > 0 && context.Parse(request) is { } invalid)
            return invalid;
        JobCompletion completion = request.Completion
            ?? new(context.Scratch.Command, context.Caller, key, id, result: default, error: default);
        return await context.RespondAsync(
            context.Services.Jobs.CompleteAsync(context.Caller, completion),
            JobEndpoints.WriteJobAsync,
            static code => code == ResultCode.WrongState ? NotWaiting : null
        );
    }
}
