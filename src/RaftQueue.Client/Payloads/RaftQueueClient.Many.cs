namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <summary>
    /// Enqueues one job for each object, in the queue that its type declares: <c>await client.EnqueueManyAsync(mails)</c>.
    /// </summary>
    /// <remarks>
    /// The call is atomic for up to 1,000 jobs and 7 MiB in one queue. Otherwise it sends several requests, which keep the order
    /// within each queue. All payloads are serialized before the first request.
    /// </remarks>
    /// <param name="payloads">The payloads, which can have different types.</param>
    /// <param name="options">Settings for every job, which take precedence over those of its type.</param>
    /// <param name="idempotencyKey">
    /// An optional key of at most 120 characters. Repeating the call with the same key and payloads enqueues only the jobs that
    /// are missing. By default, the cluster retains the key for an hour.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. Some or all of the jobs may still be enqueued.</param>
    /// <returns>One result for each payload, in the same order.</returns>
    /// <exception cref="ArgumentException">A job has no queue, or the options have a unique key. Nothing was enqueued.</exception>
    /// <exception cref="RaftQueueException">
    /// A request was rejected, or the cluster could not be reached in time. Nothing was enqueued unless
    /// <see cref="RaftQueueException.IsOutcomeUnknown"/> is true.
    /// </exception>
    public Task<IReadOnlyList<EnqueuedJob>> EnqueueManyAsync<T>(
        IEnumerable<T> payloads,
        NewJob? options = null,
        string? idempotencyKey = null,
        CancellationToken cancellationToken = default
    ) => SendManyAsync(RouteMany(queue: null, payloads, options), idempotencyKey, cancellationToken);

    /// <summary>Enqueues one job for each object in the given queue, which is created if it does not exist.</summary>
    /// <inheritdoc cref="EnqueueManyAsync{T}(IEnumerable{T}, NewJob?, string?, CancellationToken)"/>
    public Task<IReadOnlyList<EnqueuedJob>> EnqueueManyAsync<T>(
        string queue,
        IEnumerable<T> payloads,
        NewJob? options = null,
        string? idempotencyKey = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(queue);
        return SendManyAsync(RouteMany(queue, payloads, options), idempotencyKey, cancellationToken);
    }

    private List<(string Queue, NewJob Job)> RouteMany<T>(string? queue, IEnumerable<T> payloads, NewJob? options)
    {
        ArgumentNullException.ThrowIfNull(payloads);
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
            NewJob job = ItemToJob(payload, options);
            routed.Add(queue is null ? TypedJobs.Route(job, JobTypes.TypeOf(payload)) : (queue, job));
        }

        return routed;
    }

    private async Task<IReadOnlyList<EnqueuedJob>> SendManyAsync(
        List<(string Queue, NewJob Job)> jobs,
        string? idempotencyKey,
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
                    string? key = idempotencyKey is null ? null : $"{idempotencyKey}:{requests++}";
                    IReadOnlyList<EnqueuedJob> sent = await EnqueueBatchAsync(queue.Key, part, key, wait: null, cancellationToken)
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
