using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Endpoints;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Administration;

/// <summary><c>POST /v1/cluster/checkpoint</c>, and <c>GET /v1/cluster/backup</c>, which starts by taking a checkpoint.</summary>
internal static class BackupEndpoints
{
    private const long TimeoutMs = 10 * 60_000;
    private const long PollMs = 50;
    private const long RetryMs = 5_000;

    private static readonly Problem NoCheckpoint = new(
        ProblemCode.OutcomeUnknown,
        "A node did not write a checkpoint in time. Its disk may be full or its state in doubt. "
            + "See GET /v1/cluster on each node for details."
    );

    private static readonly Problem NoBackup = new(
        ProblemCode.Overloaded,
        "This node cannot provide a checkpoint: it is stopping, its disk is full or slow, or its state is in doubt. "
            + "Try another node."
    );

    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapPost("/v1/cluster/checkpoint", server.Handle(AccessPolicy.Admin, WorkLane.Finishing, CheckpointAsync));
        routes.MapGetAndHead("/v1/cluster/backup", server.Handle(AccessPolicy.Backup, WorkLane.Status, BackUpAsync));
    }

    private static async Task<Problem?> CheckpointAsync(RequestContext context)
    {
        Problem? error = await context.ReceiveNoFieldsAsync() ?? context.ReadKey(out _);
        if (error is not null)
            return error;
        context.ReleaseScratch();
        if (await TakeCheckpointsAsync(context) is { } problem)
            return problem;
        return await context.WriteAsync(StatusCodes.Status200OK, new JsonObject());
    }

    private static async Task<Problem?> BackUpAsync(RequestContext context)
    {
        if (context.RejectQuery() is { } error)
            return error;
        HttpResponse response = context.Http.Response;
        void SetHeaders()
        {
            response.ContentType = "application/octet-stream";
            response.Headers.CacheControl = "no-store";
        }

        if (HttpMethods.IsHead(context.Http.Request.Method))
        {
            SetHeaders();
            return null;
        }

        // If the node stops or cannot continue, it aborts the connection, and the partial backup lacks its end marker.
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(
            context.Http.RequestAborted,
            context.Server.Stopping
        );
        try
        {
            NotAppliedReason failure = await context.Server.Node.WriteBackupAsync(
                response.Body,
                positions =>
                {
                    context.SetIndexes(positions);
                    SetHeaders();
                },
                cancellation.Token
            );
            if (failure == NotAppliedReason.None && !context.Http.RequestAborted.IsCancellationRequested)
                context.Server.LastBackupAtMs = context.Server.Clock.WallUnixMs;
            return failure switch
            {
                NotAppliedReason.None => null,
                NotAppliedReason.CannotRespond => NoBackup,
                _ => Outcomes.NotApplied(failure),
            };
        }
        catch (OperationCanceledException) when (!context.Http.RequestAborted.IsCancellationRequested)
        {
            if (!response.HasStarted)
                return NoBackup;
            context.Http.Abort();
            return null;
        }
    }

    /// <summary>
    /// Requests a checkpoint in each shard and waits until it is written. The request is repeated periodically, because a node
    /// ignores it while it is still writing the previous checkpoint.
    /// </summary>
    /// <returns>Null once all checkpoints are written. Their log positions are then in the response header.</returns>
    private static async Task<Problem?> TakeCheckpointsAsync(RequestContext context)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.Http.RequestAborted, context.Server.Stopping);
        timeout.CancelAfter(TimeSpan.FromMilliseconds(TimeoutMs));
        var positions = new (ShardId Shard, LogIndex Index)[context.Server.Shards];
        try
        {
            for (int i = 0; i < positions.Length; i++)
            {
                var shard = new ShardId((ushort)i);
                CommandOutcome requested = await context.Server.Node.RequestCheckpointAsync(shard);
                if (Outcomes.Undecided(requested) is { } problem)
                    return problem;
                positions[i] = (shard, requested.Index);
            }

            foreach ((ShardId shard, LogIndex index) in positions)
            {
                Task<bool> IsWrittenAsync() => context.Server.Node.IsCheckpointedAsync(shard, index).WaitAsync(timeout.Token);
                for (long waited = PollMs; !await IsWrittenAsync(); waited += PollMs)
                {
                    await Task.Delay(TimeSpan.FromMilliseconds(PollMs), timeout.Token);
                    if (waited % RetryMs == 0)
                        await context.Server.Node.RequestCheckpointAsync(shard);
                }
            }
        }
        catch (OperationCanceledException) when (!context.Http.RequestAborted.IsCancellationRequested)
        {
            return NoCheckpoint;
        }

        context.SetIndexes(positions);
        return null;
    }
}
