using System.Globalization;
using System.Text.Json;

namespace RaftQueue.Client;

/// <summary>Enqueues lists of jobs that may need several requests.</summary>
internal sealed class BatchSender(RaftQueueClient client, EnqueueOptions? options)
{
    private const int MaxDependencies = 10_000;

    private readonly string? _key = options?.IdempotencyKey;
    private readonly TimeSpan? _wait = options?.WaitForCapacity;
    private readonly EnqueueOptions? _settings = options?.WithoutRequestSettings();

    /// <summary>Enqueues one job for each payload. If the queue is null, each job goes to its own.</summary>
    public Task<IReadOnlyList<EnqueuedJob>> SendAsync<T>(
        string? queue,
        IEnumerable<T> payloads,
        CancellationToken cancellationToken
    ) => SendManyAsync(RouteMany(queue, payloads, _settings), cancellationToken);

    /// <summary>Enqueues one job for each payload, and returns the job that waits for them.</summary>
    public async Task<EnqueuedJob> SendWithContinuationAsync<T, TNext>(
        string queue,
        IEnumerable<T> payloads,
        TNext next,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(payloads);
        List<NewJob> jobs = [.. payloads.Select(payload => client.ItemToJob(payload, options: null))];
        NewJob continuation = client.ToJob(next, _settings);
        List<string> dependsOn = [.. continuation.DependsOn ?? []];
        if (dependsOn.Count + jobs.Count > MaxDependencies)
            throw new ArgumentException($"A job can depend on at most {MaxDependencies} other jobs.", nameof(payloads));
        string lastQueue = continuation.Queue ?? continuation.DeclaredQueue ?? queue;
        NewJob last = continuation with { Queue = null };
        if (jobs.Count == 0)
            return await client.EnqueueJobAsync(lastQueue, last, _key, _wait, cancellationToken).ConfigureAwait(false);
        if (lastQueue == queue && SplitIntoRequests([.. jobs, last]).Count == 1)
        {
            string[] names = [.. jobs.Select((_, i) => i.ToString(CultureInfo.InvariantCulture))];
            last = last with { DependsOn = [.. dependsOn, .. names.Select(name => "#" + name)] };
            NewJob[] all = [.. jobs.Select((job, i) => job with { Ref = names[i] }), last];
            return (await client.EnqueueBatchAsync(queue, all, _key, _wait, cancellationToken).ConfigureAwait(false))[^1];
        }

        int before = dependsOn.Count;
        try
        {
            foreach ((int i, IReadOnlyList<NewJob> part) in SplitIntoRequests(jobs).Index())
            {
                string? key = _key is null ? null : $"{_key}:{i}";
                dependsOn.AddRange(
                    (await client.EnqueueBatchAsync(queue, part, key, _wait, cancellationToken).ConfigureAwait(false)).Select(
                        job => job.Id
                    )
                );
            }

            return await client
                .EnqueueJobAsync(lastQueue, last with { DependsOn = dependsOn }, _key, _wait, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (RaftQueueException exception) when (dependsOn.Count > before && !exception.IsOutcomeUnknown)
        {
            throw PartlyEnqueued(
                $"{dependsOn.Count - before} of {jobs.Count} jobs were enqueued, but the continuation was not",
                exception
            );
        }
    }

    private List<List<NewJob>> SplitIntoRequests(IReadOnlyList<NewJob> jobs)
    {
        var parts = new List<List<NewJob>>();
        long bytes = 0;
        foreach (NewJob job in jobs)
        {
            int length = JsonSerializer.SerializeToUtf8Bytes(job, ClientJson.Relaxed.NewJob).Length;
            bytes += length;
            if (parts.Count == 0 || parts[^1].Count == RaftQueueClient.MaxJobs || bytes > client.MaxBatchBytes)
            {
                parts.Add([]);
                bytes = length;
            }

            parts[^1].Add(job);
        }

        return parts;
    }

    private List<(string Queue, NewJob Job)> RouteMany<T>(string? queue, IEnumerable<T> payloads, EnqueueOptions? options)
    {
        ArgumentNullException.ThrowIfNull(payloads);
        if (payloads is string)
            throw new ArgumentException("A string would become one job per character. Use EnqueueAsync.", nameof(payloads));
        if (options?.Unique is not null)
        {
            throw new ArgumentException(
                "All jobs would have the same unique key, so only one would be enqueued. Declare UniqueUntil in [JobOptions], "
                    + "or pass a NewJob with its own key for each payload.",
                nameof(options)
            );
        }

        List<(string, NewJob)> routed = [];
        foreach (T payload in payloads)
        {
            NewJob job = client.ItemToJob(payload, options);
            routed.Add(queue is null ? TypedJobs.Route(job, JobTypes.TypeOf(payload)) : (queue, job));
        }

        return routed;
    }

    private async Task<IReadOnlyList<EnqueuedJob>> SendManyAsync(
        List<(string Queue, NewJob Job)> jobs,
        CancellationToken cancellationToken
    )
    {
        var results = new EnqueuedJob[jobs.Count];
        (int requests, int enqueued) = (0, 0);
        try
        {
            foreach (
                IGrouping<string, int> queue in Enumerable
                    .Range(0, jobs.Count)
                    .GroupBy(i => jobs[i].Queue, StringComparer.Ordinal)
            )
            {
                var positions = new Queue<int>(queue);
                foreach (List<NewJob> part in SplitIntoRequests([.. queue.Select(i => jobs[i].Job)]))
                {
                    string? key = _key is null ? null : $"{_key}:{requests++}";
                    IReadOnlyList<EnqueuedJob> sent = await client
                        .EnqueueBatchAsync(queue.Key, part, key, _wait, cancellationToken)
                        .ConfigureAwait(false);
                    foreach (EnqueuedJob result in sent)
                        results[positions.Dequeue()] = result;
                    enqueued += part.Count;
                }
            }
        }
        catch (RaftQueueException exception) when (enqueued > 0 && !exception.IsOutcomeUnknown)
        {
            throw PartlyEnqueued($"Only {enqueued} of {jobs.Count} jobs were enqueued", exception);
        }

        return results;
    }

    private static RaftQueueException PartlyEnqueued(string summary, RaftQueueException cause) =>
        new(cause.Code, $"{summary}: {cause.Message}", cause)
        {
            Status = cause.Status,
            RetryAfter = cause.RetryAfter,
            IsOutcomeUnknown = true,
        };
}
