using System.Text;
using Microsoft.AspNetCore.Http;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>POST /v1/queues/{queue}/jobs</c>: enqueues one job or a batch.</summary>
internal static class EnqueueEndpoint
{
    private const int TraceParentLength = 55;
    private const long DefaultWaitMs = 10_000;

    public static async Task<Problem?> EnqueueAsync(RequestContext context)
    {
        if (await context.ReceiveBodyAsync(allowMessagePack: true).ConfigureAwait(false) is { } receiveError)
            return receiveError;
        if (context.TryReadKey(out IdempotencyKey? key) is { } keyError)
            return keyError;
        if (TryReadWait(context, out long waitMs) is { } queryError)
            return queryError;
        if (context.TryReadQueue(out byte[] queue) is { } nameError)
            return nameError;
        ReadOnlyMemory<byte> trace = TraceParent(context.Http.Request);
        var request = new EnqueueRequest(context.Server.Limits, context.Scratch, queue, key, trace);
        if (context.Parse(request) is { } invalid)
            return invalid;

        ShardId shard = QueueName.ShardOf(queue, context.Server.Shards);
        List<(int Job, JobId Id)> missing = [];
        if (
            request.Dependencies.Count > 0
            && await EnqueueRefusals.FindMissingAsync(context, request, shard, missing).ConfigureAwait(false) is { } undecided
        )
            return undecided;
        if (missing.Count > 0)
        {
            // Some of the job's dependencies do not exist. Submit the command with placeholders for them instead of rejecting the
            // request here, because only the shard knows whether the request is a retry of a successful one or a duplicate of an
            // existing unique job.
            context.Parse(
                new EnqueueRequest(
                    context.Server.Limits,
                    context.Scratch,
                    queue,
                    key,
                    trace,
                    missing.Select(one => one.Id).ToHashSet()
                )
            );
        }

        // A request that waits on a full queue keeps its body in memory. If there is no capacity for the body, the request does
        // not wait.
        if (context.Node.WaitsWhenFull(shard, queue) && !context.TryRetainBody())
            waitMs = 0;
        ValueTask<CommandOutcome> sent = context.Node.EnqueueAsync(
            shard,
            queue,
            context.Scratch.Command.Detach(),
            waitMs,
            context.Http.RequestAborted
        );
        context.ReleaseScratch();
        CommandOutcome outcome = await sent.ConfigureAwait(false);
        if (Outcomes.Undecided(outcome) is { } unresolved)
            return unresolved;
        context.MarkDecided(outcome);
        return EnqueueRefusals.Of(request.IsSingle, outcome, missing)
            ?? await WriteAsync(context, request.IsSingle, outcome).ConfigureAwait(false);
    }

    /// <summary>Writes the result of an enqueue, which for a single job is the job itself.</summary>
    public static async Task<Problem?> WriteAsync(RequestContext context, bool isSingle, CommandOutcome outcome)
    {
        ReplyWriter reply = context.Server.Replies.Get();
        try
        {
            reply.Start(context.ReplyFormat);
            JobId id = default;
            bool created = false;
            bool isRead =
                CommandResultReader.TryRead(outcome.Result.Span, out CommandResultReader result)
                && (
                    isSingle
                        ? JobReplies.TryWriteSingle(reply, outcome.Shard, ref result.Body, out id, out created)
                        : JobReplies.TryWriteBatch(reply, outcome.Shard, ref result.Body, out created)
                );
            Invariant.That(isRead, "the result of an enqueue can be read");
            reply.Finish();
            if (isSingle && created)
                context.Http.Response.Headers.Location = $"/v1/jobs/{id}";
            await ReplySender
                .SendAsync(context.Http.Response, created ? StatusCodes.Status201Created : StatusCodes.Status200OK, reply)
                .ConfigureAwait(false);
            return null;
        }
        finally
        {
            context.Server.Replies.Return(reply);
        }
    }

    private static Problem? TryReadWait(RequestContext context, out long waitMs)
    {
        waitMs = Math.Min(DefaultWaitMs, context.Server.Limits.WaitMs);
        if (!context.Http.Request.QueryString.HasValue)
            return null;
        var query = new QueryParameters(context.Http.Request);
        waitMs = query.Integer("waitMs", 0, context.Server.Limits.WaitMs) ?? waitMs;
        return query.End();
    }

    /// <summary>Returns the request's W3C trace context, or an empty value if it is missing or malformed.</summary>
    private static ReadOnlyMemory<byte> TraceParent(HttpRequest request)
    {
        string? text = request.Headers.TraceParent;
        if (text is not { Length: TraceParentLength } || text[2] != '-' || text[35] != '-' || text[52] != '-')
            return default;
        return text.All(c => c is '-' or (>= '0' and <= '9') or (>= 'a' and <= 'f')) ? Encoding.ASCII.GetBytes(text) : default;
    }
}
