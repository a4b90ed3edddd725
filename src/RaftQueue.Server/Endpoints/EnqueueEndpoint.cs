using System.Diagnostics;
using System.Text;
using Microsoft.AspNetCore.Http;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Server.Administration;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>POST /v1/queues/{queue}/jobs</c>: enqueues one job or a batch.</summary>
internal static class EnqueueEndpoint
{
    private const long DefaultWaitMs = 10_000;

    public static async Task<Problem?> EnqueueAsync(RequestContext context)
    {
        if (await context.ReceiveBodyAsync(allowMessagePack: true) is { } receiveError)
            return receiveError;
        if (context.ReadKey(out IdempotencyKey? key) is { } keyError)
            return keyError;
        if (ReadWait(context, out long waitMs) is { } queryError)
            return queryError;
        if (context.ReadQueue(out byte[] queue) is { } nameError)
            return nameError;
        ReadOnlyMemory<byte> trace = TraceParent(context.Http.Request);
        JobsService jobs = context.Services.Jobs;
        var request = new EnqueueRequest(context.Server.Limits, context.Scratch, queue, key, trace)
        {
            Outbox = new OutboxKeys(
                context.Caller,
                context.Http.Request.Path.Value ?? "",
                key is null ? null : context.Http.Request.Headers[IdempotencyKey.HeaderName][0]
            ),
        };
        if (context.Parse(request) is { } invalid)
            return invalid;
        if (
            request.HasDeduplicationKeys
            && await ClusterVersionCheck.RequireAsync(
                context,
                VersionGates.SafeDefaultsVersion,
                "The field deduplicationKey",
                QueueName.ShardOf(queue, context.Server.Shards)
            )
                is { } tooOld
        )
            return tooOld;
        if (request.Jobs!.HasDeadJobs)
            RequestAudit.NoteDeadJobs(context);

        // A request that waits on a full queue keeps its body in memory. If there is no capacity for the body, the request does
        // not wait.
        if (jobs.WaitsWhenFull(context.Caller, queue) && !context.TryRetainBody())
            waitMs = 0;
        ValueTask<EnqueueOutcome> sent = jobs.EnqueueAsync(context.Caller, request.Jobs, waitMs, context.Http.RequestAborted);
        context.ReleaseScratch();
        EnqueueOutcome result = await sent;
        if (Outcomes.Undecided(result.Outcome) is { } undecided)
            return undecided;
        context.MarkDecided(result.Outcome);
        return EnqueueRejections.Of(result) ?? await WriteAsync(context, result);
    }

    /// <summary>Writes the result of an enqueue, which for a single job is the job itself.</summary>
    public static async Task<Problem?> WriteAsync(RequestContext context, EnqueueOutcome result)
    {
        ReplyWriter reply = context.Server.Replies.Get();
        try
        {
            reply.Start(context.ReplyFormat);
            JobId id = default;
            bool created = false;
            MessagePackReader body = result.OpenJobs();
            bool isRead = result.IsSingle
                ? JobReplies.TryWriteSingle(reply, context.Caller, result.Outcome.Shard, ref body, out id, out created)
                : JobReplies.TryWriteBatch(reply, result.Outcome.Shard, ref body, out created);
            Invariant.That(isRead, "the result of an enqueue can be read");
            reply.Finish();
            if (result.IsSingle && created)
                context.Http.Response.Headers.Location = $"/v1/jobs/{id}";
            await ReplySender.SendAsync(
                context.Http.Response,
                created ? StatusCodes.Status201Created : StatusCodes.Status200OK,
                reply
            );
            return null;
        }
        finally
        {
            context.Server.Replies.Return(reply);
        }
    }

    private static Problem? ReadWait(RequestContext context, out long waitMs)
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
        // The platform does not check the separators.
        bool isValid = ActivityContext.TryParse(text, traceState: null, out _) && text.AsSpan().Count('-') == 3;
        return isValid ? Encoding.ASCII.GetBytes(text!) : default;
    }
}
