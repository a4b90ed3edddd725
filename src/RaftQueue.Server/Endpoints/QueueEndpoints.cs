using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Administration;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary>
/// <c>GET /v1/queues</c>, <c>GET|PUT|PATCH|DELETE /v1/queues/{queue}</c>, and <c>POST</c> to its <c>/pause</c> and
/// <c>/resume</c>.
/// </summary>
internal static class QueueEndpoints
{
    private static readonly NameListing Listing = CreateListing(hasHeaders: true);
    private static readonly NameListing ListingWithoutHeaders = CreateListing(hasHeaders: false);

    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapGetAndHead("/v1/queues", server.Handle(AccessPolicy.Read, WorkLane.NewWork, ListAsync));
        routes.MapGetAndHead("/v1/queues/{queue}", server.Handle(AccessPolicy.Read, WorkLane.NewWork, GetAsync));
        routes.MapPut(
            "/v1/queues/{queue}",
            server.Handle(AccessPolicy.Operate, WorkLane.Finishing, context => SetAsync(context, replaceAll: true))
        );
        routes.MapPatch(
            "/v1/queues/{queue}",
            server.Handle(AccessPolicy.Operate, WorkLane.Finishing, context => SetAsync(context, replaceAll: false))
        );
        routes.MapDelete("/v1/queues/{queue}", server.Handle(AccessPolicy.Operate, WorkLane.Finishing, DeleteAsync));
        routes.MapPost(
            "/v1/queues/{queue}/pause",
            server.Handle(AccessPolicy.Operate, WorkLane.Finishing, context =>
                ControlAsync(context, server.Services.Queues.PauseAsync)
            )
        );
        routes.MapPost(
            "/v1/queues/{queue}/resume",
            server.Handle(AccessPolicy.Operate, WorkLane.Finishing, context =>
                ControlAsync(context, server.Services.Queues.ResumeAsync)
            )
        );
    }

    /// <summary>Default headers are the only settings that can hold secrets.</summary>
    private static NameListing CreateListing(bool hasHeaders) =>
        new(
            "queues",
            static (context, consistency, after, limit) =>
                context.Services.Queues.ListAsync(context.Caller, consistency, after, limit),
            (ReplyWriter reply, Caller caller, ShardId _, scoped ref MessagePackReader row, long nowMs) =>
                QueueReplies.TryWriteQueue(reply, hasHeaders && caller.ReadsPayloads, ref row, nowMs)
        )
        {
            IsCompressed = !hasHeaders,
        };

    private static Task<Problem?> ListAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        return (query.Bool("hideHeaders") ? ListingWithoutHeaders : Listing).ListAsync(context, query);
    }

    private static async Task<Problem?> GetAsync(RequestContext context)
    {
        if (context.ReadConsistency(out ReadConsistency consistency) is { } error)
            return error;
        if (context.ReadQueue(out byte[] queue) is not null)
            return Outcomes.Rejected(ResultCode.QueueNotFound);
        ReadOutcome read = await context.Services.Queues.GetAsync(context.Caller, queue, consistency, CancellationToken.None);
        if (context.MarkRead(read) is { } undecided)
            return undecided;
        if (!read.Found)
            return Outcomes.Rejected(ResultCode.QueueNotFound);
        return await Listing.WriteAsync(context, read);
    }

    private static async Task<Problem?> SetAsync(RequestContext context, bool replaceAll)
    {
        if (await context.ReceiveAsync() is { } receiveError)
            return receiveError;
        if (context.ReadKey(out _) is { } keyError)
            return keyError;
        if (context.ReadQueue(out byte[] queue) is { } nameError)
            return nameError;
        var request = new QueueSettingsRequest(context.Server.Limits, context.Scratch, queue, replaceAll);
        if (context.Parse(request) is { } invalid)
            return invalid;
        if (request.SetsDefaultContent)
            context.Caller.RequireEditing();
        if (
            request.SetsOnDead
            && await ClusterVersionCheck.RequireAsync(context, VersionGates.SafeDefaultsVersion, "The setting onDead")
                is { } tooOld
        )
            return tooOld;
        return await context.RespondAsync(
            context.Services.Queues.ConfigureAsync(context.Caller, request.Change!),
            (_, result) =>
                Listing.WriteAsync(
                    context,
                    replaceAll && result.IsCreated() ? StatusCodes.Status201Created : StatusCodes.Status200OK,
                    result
                ),
            static code =>
                code == ResultCode.InvalidCommand
                    ? Problem.Invalid(
                        "The queue's resulting settings would be invalid: rate needs both permits and perMs, "
                            + "and all settings together must not exceed 256 KiB."
                    )
                    : null
        );
    }

    private static async Task<Problem?> ControlAsync(
        RequestContext context,
        Func<Caller, byte[], IdempotencyKey?, Task<ResourceOutcome>> control
    )
    {
        if (await context.ReceiveNoFieldsAsync() is { } receiveError)
            return receiveError;
        if (context.ReadKey(out IdempotencyKey? key) is { } keyError)
            return keyError;
        if (context.ReadQueue(out byte[] queue) is { } nameError)
            return nameError;
        return await context.RespondAsync(control(context.Caller, queue, key), (_, result) =>
            Listing.WriteAsync(context, StatusCodes.Status200OK, result)
        );
    }

    private static async Task<Problem?> DeleteAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        bool isForced = query.Bool("force");
        if (query.End() is { } error)
            return error;
        if (context.ReadQueue(out byte[] queue) is not null)
            return Outcomes.Rejected(ResultCode.QueueNotFound);
        return await context.RespondAsync(
            context.Services.Queues.DeleteAsync(context.Caller, queue, isForced),
            static (deleted, _) =>
            {
                deleted.Http.Response.StatusCode = StatusCodes.Status204NoContent;
                return Task.FromResult<Problem?>(null);
            },
            static code =>
                code == ResultCode.WrongState
                    ? new Problem(ProblemCode.WrongState, "The queue has unfinished jobs. Use ?force=true to delete them too.")
                    : null
        );
    }
}
