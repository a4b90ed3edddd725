using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary>
/// <c>GET /v1/queues</c>, <c>GET|PUT|PATCH|DELETE /v1/queues/{queue}</c>, and <c>POST</c> to its <c>/pause</c> and
/// <c>/resume</c>.
/// </summary>
internal static class QueueEndpoints
{
    private static readonly NameListing Listing = new(
        "queues",
        new NamedRows(static (store, after, limit, maxBytes, into) => store.WriteQueues(after, limit, maxBytes, into)),
        static (ReplyWriter reply, ShardId _, scoped ref MessagePackReader row, long nowMs) =>
            QueueReplies.TryWriteQueue(reply, ref row, nowMs)
    );

    private static readonly CommandEndpoint<bool> Delete = new(CommandType.DeleteQueue, BodyKind.None)
    {
        Parse = static (RequestContext context, IdempotencyKey? _, out ShardId shard, out bool isForced) =>
        {
            shard = default;
            var query = new QueryParameters(context.Http.Request);
            isForced = query.Bool("force");
            if (query.End() is { } error)
                return error;
            if (context.TryReadQueue(out byte[] queue) is not null)
                return Outcomes.Refused(ResultCode.QueueNotFound);
            shard = QueueName.ShardOf(queue, context.Server.Shards);
            DeleteQueueCommand.Write(new MessagePackWriter(context.Scratch.Command), default, queue, isForced);
            return null;
        },
        Refusal = static (_, outcome) =>
            outcome.Code == ResultCode.WrongState
                ? new Problem(ProblemCode.WrongState, "The queue has unfinished jobs. Use ?force=true to delete them too.")
                : Outcomes.Refused(outcome.Code),
        Write = static (context, _, _) =>
        {
            context.Http.Response.StatusCode = StatusCodes.Status204NoContent;
            return Task.FromResult<Problem?>(null);
        },
    };

    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapGetAndHead("/v1/queues", server.Handle(WorkLane.NewWork, Listing.ListAsync));
        routes.MapGetAndHead("/v1/queues/{queue}", server.Handle(WorkLane.NewWork, GetAsync));
        routes.MapPut("/v1/queues/{queue}", Set(replaceAll: true).For(server));
        routes.MapPatch("/v1/queues/{queue}", Set(replaceAll: false).For(server));
        routes.MapDelete("/v1/queues/{queue}", Delete.For(server));
        routes.MapPost("/v1/queues/{queue}/pause", Pause(CommandType.Pause).For(server));
        routes.MapPost("/v1/queues/{queue}/resume", Pause(CommandType.Resume).For(server));
    }

    private static async Task<Problem?> GetAsync(RequestContext context)
    {
        if (context.TryReadConsistency(out ReadConsistency consistency) is { } error)
            return error;
        if (context.TryReadQueue(out byte[] queue) is not null)
            return Outcomes.Refused(ResultCode.QueueNotFound);
        ReadOutcome read = await context
            .Node.ReadAsync(QueueName.ShardOf(queue, context.Server.Shards), consistency, queue, static (store, name, into) =>
                store.TryWriteQueue(name, new MessagePackWriter(into))
            )
            .ConfigureAwait(false);
        if (context.MarkRead(read) is { } undecided)
            return undecided;
        if (!read.Found)
            return Outcomes.Refused(ResultCode.QueueNotFound);
        return await Listing.WriteAsync(context, read).ConfigureAwait(false);
    }

    private static CommandEndpoint<bool> Set(bool replaceAll) =>
        new(CommandType.PutQueue, BodyKind.Json)
        {
            Parse = (RequestContext context, IdempotencyKey? _, out ShardId shard, out bool mayCreate) =>
            {
                mayCreate = replaceAll;
                shard = default;
                if (context.TryReadQueue(out byte[] queue) is { } problem)
                    return problem;
                shard = QueueName.ShardOf(queue, context.Server.Shards);
                return context.Parse(new QueueSettingsRequest(context.Server.Limits, context.Scratch, queue, replaceAll));
            },
            Refusal = static (_, outcome) =>
                outcome.Code == ResultCode.InvalidCommand
                    ? Problem.Invalid(
                        "The queue's resulting settings would be invalid: rate needs both permits and perMs, "
                            + "and all settings together must not exceed 256 KiB."
                    )
                    : Outcomes.Refused(outcome.Code),
            Write = WriteQueueAsync,
        };

    private static CommandEndpoint<bool> Pause(CommandType type) =>
        new(type, BodyKind.NoFields)
        {
            Parse = (RequestContext context, IdempotencyKey? key, out ShardId shard, out bool mayCreate) =>
            {
                mayCreate = false;
                shard = default;
                if (context.TryReadQueue(out byte[] queue) is { } problem)
                    return problem;
                shard = QueueName.ShardOf(queue, context.Server.Shards);
                QueueCommand.Write(new MessagePackWriter(context.Scratch.Command), key is null ? default : key.Envelope, queue);
                return null;
            },
            Write = WriteQueueAsync,
        };

    private static Task<Problem?> WriteQueueAsync(RequestContext context, bool mayCreate, CommandOutcome outcome) =>
        Listing.WriteAsync(
            context,
            mayCreate && NameListing.IsCreated(outcome) ? StatusCodes.Status201Created : StatusCodes.Status200OK,
            outcome
        );
}
