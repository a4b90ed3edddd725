using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using System.Text.Json.Serialization.Metadata;
using static RaftQueue.Client.ApiRequest;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <summary>The maximum number of jobs in one request.</summary>
    internal const int MaxJobs = 1000;
    internal int MaxBatchBytes => _options.MaxBatchBytes;

    private static readonly TimeSpan DefaultEnqueueWait = TimeSpan.FromSeconds(10);
    private readonly ConcurrentDictionary<string, RequestBatcher<NewJob, EnqueuedJob>> _enqueues = new(StringComparer.Ordinal);

    /// <summary>Enqueues a job. Concurrent calls without a key or a wait share requests, but never wait to fill one.</summary>
    internal Task<EnqueuedJob> EnqueueJobAsync(
        string queue,
        NewJob job,
        string? idempotencyKey,
        TimeSpan? wait,
        CancellationToken cancellationToken
    ) =>
        _options.EnqueueMiddleware is null
            ? SendAsync(queue, job, idempotencyKey, wait, cancellationToken)
            : SendThroughMiddlewareAsync(queue, job, idempotencyKey, wait, cancellationToken);

    private async Task<EnqueuedJob> SendThroughMiddlewareAsync(
        string queue,
        NewJob job,
        string? idempotencyKey,
        TimeSpan? wait,
        CancellationToken cancellationToken
    )
    {
        IReadOnlyList<EnqueuedJob> enqueued = await RunMiddlewareAsync(queue, [job], async context =>
                context.Enqueued = [
                    await SendAsync(queue, context.Jobs[0], idempotencyKey, wait, cancellationToken).ConfigureAwait(false),
                ]
            )
            .ConfigureAwait(false);
        return enqueued[0];
    }

    /// <summary>
    /// Attaches the follow-up jobs that the handler requested for this outcome, after passing them through the middleware.
    /// </summary>
    internal async ValueTask<JobOutcome> WithFollowUpsAsync(RunningJob running, JobOutcome outcome)
    {
        if (running.FollowUpsFor(outcome) is not { Count: > 0 } requested)
            return outcome;
        var followUps = new List<NewJob>();
        try
        {
            foreach ((NewJob job, _, ExecutionContext? context) in requested)
            {
                Task<NewJob> completing = null!;
                if (context is null)
                    completing = PrepareAsync(job);
                else
                    ExecutionContext.Run(context, _ => completing = PrepareAsync(job), null);
                followUps.Add(await completing.ConfigureAwait(false));
            }
        }
        catch (Exception exception) when (outcome is JobOutcome.Failure failure)
        {
            return failure.WithoutFollowUps($"{exception.GetType()}: {exception.Message}");
        }

        return outcome with
        {
            FollowUps = followUps,
        };
    }

    /// <summary>
    /// Runs a job through the middleware and adds the producer's name (<c>Source</c>) and the trace context, without sending
    /// the job. Used for follow-up jobs and outbox jobs, which are enqueued later.
    /// </summary>
    internal async Task<NewJob> PrepareAsync(NewJob job)
    {
        IReadOnlyList<NewJob> prepared = await RunMiddlewareAsync(job.Queue!, [job], static context =>
            {
                context.Enqueued = [];
                return Task.FromResult(context.Jobs);
            })
            .ConfigureAwait(false);
        return AddMetadata(prepared[0]) with { Queue = job.Queue };
    }

    /// <summary>Runs <paramref name="send"/> inside the middleware and returns its result.</summary>
    private async Task<IReadOnlyList<T>> RunMiddlewareAsync<T>(
        string queue,
        IReadOnlyList<NewJob> jobs,
        Func<EnqueueContext, Task<IReadOnlyList<T>>> send
    )
    {
        if (jobs.Any(static job => job.DerivedKey is not null))
            jobs = [.. jobs.Select(job => DerivedKeys.Seal(job, _options.JsonSerializerOptions))];
        var context = new EnqueueContext(queue, jobs);
        if (_options.EnqueueMiddleware is not { } around)
            return await send(context).ConfigureAwait(false);
        IReadOnlyList<T>? sent = null;
        await around(context, async () =>
            {
                int count = context.Jobs.Count;
                if (count != jobs.Count)
                    throw new InvalidOperationException(
                        $"Job middleware changed the number of jobs from {jobs.Count} to {count}."
                    );
                sent = await send(context).ConfigureAwait(false);
            })
            .ConfigureAwait(false);
        return sent
            ?? throw new InvalidOperationException(
                "Job middleware returned without enqueuing the jobs or throwing an exception."
            );
    }

    private Task<EnqueuedJob> SendAsync(
        string queue,
        NewJob job,
        string? idempotencyKey,
        TimeSpan? wait,
        CancellationToken cancellationToken
    ) =>
        Telemetry.RecordsSends
            ? SendAndRecordAsync(queue, job, idempotencyKey, wait, cancellationToken)
            : SubmitAsync(queue, job, idempotencyKey, wait, cancellationToken);

    private async Task<EnqueuedJob> SendAndRecordAsync(
        string queue,
        NewJob job,
        string? idempotencyKey,
        TimeSpan? wait,
        CancellationToken cancellationToken
    )
    {
        using Activity? span = Telemetry.StartSend(queue);
        span?.SetTag(Telemetry.JobTypeTag, job.Type);
        EnqueuedJob enqueued = await SubmitAsync(queue, job, idempotencyKey, wait, cancellationToken).ConfigureAwait(false);
        span?.SetTag("messaging.message.id", enqueued.Id);
        Telemetry.CountSent(queue, 1);
        return enqueued;
    }

    private Task<EnqueuedJob> SubmitAsync(
        string queue,
        NewJob job,
        string? idempotencyKey,
        TimeSpan? wait,
        CancellationToken cancellationToken
    )
    {
        job = AddMetadata(job, idempotencyKey);

        // A ref (the "#name" by which jobs in one request depend on each other) is scoped to its request. In a shared request it
        // could link the jobs of unrelated callers, so such jobs are not batched.
        return idempotencyKey is null && wait is null && !job.UsesRefs
            ? GetBatcher(queue).SendAsync(job, cancellationToken)
            : EnqueueOneAsync(queue, job, idempotencyKey, wait, cancellationToken);
    }

    /// <summary>
    /// Adds the producer's name (<c>Source</c>) and the trace context to a job. If the caller supplied an idempotency key, the
    /// trace context is omitted, because a retry from another span must have an identical body. The server then reads the trace
    /// context from the request header.
    /// </summary>
    private NewJob AddMetadata(NewJob job, string? idempotencyKey = null)
    {
        job = job.For(_options.JsonSerializerOptions);
        if (_options.Source is { } source && job.Source is null)
            job = job with { Source = source };
        return idempotencyKey is null ? Telemetry.WithTrace(job) : job;
    }

    private RequestBatcher<NewJob, EnqueuedJob> GetBatcher(string queue) =>
        _enqueues.GetOrAdd(
            queue,
            static (name, client) =>
                new(MaxJobs, client._options.MaxSharedBytes, client._options.MaxBatchWait, Length, (jobs, elapsed) =>
                    client.SendSharedRequestAsync(name, jobs, elapsed)
                ),
            this
        );

    private async Task<IReadOnlyList<EnqueuedJob>> SendSharedRequestAsync(
        string queue,
        IReadOnlyList<NewJob> jobs,
        TimeSpan? elapsed
    )
    {
        // The parts of a rejected batch wait for space in a full queue only for the rest of the server's default time.
        TimeSpan? wait = elapsed > DefaultEnqueueWait ? TimeSpan.Zero : DefaultEnqueueWait - elapsed;
        return jobs.Count == 1
            ? [await EnqueueOneAsync(queue, jobs[0], idempotencyKey: null, wait, CancellationToken.None).ConfigureAwait(false)]
            : await EnqueueAllAsync(queue, jobs, idempotencyKey: null, wait, CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>Estimates a job's size in a request, in bytes.</summary>
    internal static int Length(NewJob job) =>
        300
        + (job.PayloadBytes?.Length * 4 / 3 ?? BytesOf(job.Payload?.Text))
        + BytesOf(job.Type)
        + BytesOf(job.Group)
        + BytesOf(job.Unique?.Key)
        + BytesOf(job.Error)
        + (job.Headers?.Sum(static header => BytesOf(header.Key) + BytesOf(header.Value)) ?? 0)
        + (job.Tags?.Sum(BytesOf) ?? 0)
        + (job.Limits?.Sum(BytesOf) ?? 0)
        + (job.DependsOn?.Sum(BytesOf) ?? 0);

    private static int BytesOf(string? text) => text is null ? 0 : 3 + Encoding.UTF8.GetByteCount(text);

    private async Task<EnqueuedJob> EnqueueOneAsync(
        string queue,
        NewJob job,
        string? idempotencyKey,
        TimeSpan? wait,
        CancellationToken cancellationToken
    ) =>
        (
            await _api.SendAsync(EnqueueRequest(queue, job, ClientJson.Relaxed.NewJob, idempotencyKey, wait), cancellationToken)
                .ConfigureAwait(false)
        ).Consume(ClientJson.Default.EnqueuedJob);

    private async Task<IReadOnlyList<EnqueuedJob>> EnqueueAllAsync(
        string queue,
        IReadOnlyList<NewJob> jobs,
        string? idempotencyKey,
        TimeSpan? wait,
        CancellationToken cancellationToken
    )
    {
        ApiRequest request = EnqueueRequest(
            queue,
            new EnqueueBatchRequest(jobs),
            ClientJson.Relaxed.EnqueueBatchRequest,
            idempotencyKey,
            wait
        );
        return (await _api.SendAsync(request, cancellationToken).ConfigureAwait(false)).Consume(ReplyReader.Enqueued);
    }

    /// <summary>Enqueues jobs atomically and in order. A batch can contain at most 1,000 jobs and 8 MiB.</summary>
    internal Task<IReadOnlyList<EnqueuedJob>> EnqueueBatchAsync(
        string queue,
        IReadOnlyList<NewJob> jobs,
        string? idempotencyKey = null,
        TimeSpan? wait = null,
        CancellationToken cancellationToken = default
    ) =>
        RunMiddlewareAsync(queue, jobs, async context =>
            context.Enqueued = await SendBatchAsync(queue, context.Jobs, idempotencyKey, wait, cancellationToken)
                .ConfigureAwait(false)
        );

    private async Task<IReadOnlyList<EnqueuedJob>> SendBatchAsync(
        string queue,
        IReadOnlyList<NewJob> jobs,
        string? idempotencyKey,
        TimeSpan? wait,
        CancellationToken cancellationToken
    )
    {
        using Activity? span = Telemetry.StartSend(queue);
        span?.SetTag("messaging.batch.message_count", jobs.Count);
        IReadOnlyList<EnqueuedJob> enqueued = await EnqueueAllAsync(
                queue,
                [.. jobs.Select(job => AddMetadata(job, idempotencyKey))],
                idempotencyKey,
                wait,
                cancellationToken
            )
            .ConfigureAwait(false);
        Telemetry.CountSent(queue, jobs.Count);
        return enqueued;
    }

    /// <summary>
    /// Enqueues a batch that is already serialized, bypassing the middleware. Does not wait for capacity in a full queue.
    /// </summary>
    internal async Task EnqueueBatchAsync(
        string queue,
        byte[] batch,
        int count,
        string? idempotencyKey,
        CancellationToken cancellationToken
    )
    {
        string path = $"v1/queues/{Uri.EscapeDataString(queue)}/jobs?waitMs=0";
        await _api.SendAsync(
                new ApiRequest(HttpMethod.Post, path) { Body = new(batch), IdempotencyKey = idempotencyKey ?? NewKey() },
                cancellationToken
            )
            .ConfigureAwait(false);
        Telemetry.CountSent(queue, count);
    }

    private static ApiRequest EnqueueRequest<T>(
        string queue,
        T body,
        JsonTypeInfo<T> jsonTypeInfo,
        string? idempotencyKey,
        TimeSpan? wait
    )
    {
        string query = wait is { } time ? $"?waitMs={MillisecondsConverter.ToMilliseconds(time)}" : "";
        string path = $"v1/queues/{Uri.EscapeDataString(queue)}/jobs";
        return Post(path + query, body, jsonTypeInfo, idempotencyKey ?? NewKey()) with
        {
            Wait = wait ?? default,
            PathWithoutWait = wait == TimeSpan.Zero ? null : $"{path}?waitMs=0",
        };
    }
}
