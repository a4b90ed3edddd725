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
    /// <exception cref="ArgumentException">A job has no queue, or the options have a unique key.</exception>
    /// <exception cref="RaftQueueException">
    /// A request was rejected, or the cluster could not be reached in time. Nothing was enqueued unless
    /// <see cref="RaftQueueException.IsOutcomeUnknown"/> is true.
    /// </exception>
    public Task<IReadOnlyList<EnqueuedJob>> EnqueueManyAsync<T>(
        IEnumerable<T> payloads,
        NewJob? options = null,
        string? idempotencyKey = null,
        CancellationToken cancellationToken = default
    ) => new BatchSender(this).SendAsync(queue: null, payloads, options, idempotencyKey, cancellationToken);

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
        return new BatchSender(this).SendAsync(queue, payloads, options, idempotencyKey, cancellationToken);
    }

    /// <summary>
    /// Enqueues up to 10,000 jobs and a continuation job that starts when all of them have succeeded. The continuation can read
    /// their results from <see cref="JobInfo.Dependencies"/>.
    /// </summary>
    /// <remarks>
    /// <para>The call is atomic if there are fewer than 1,000 jobs, their total size is at most 7 MiB, and the continuation uses
    /// the same queue.</para> <para>Otherwise the jobs are sent in several requests, followed by the continuation. If the process
    /// crashes in between, some jobs run without a continuation. To recover, repeat the call with the same
    /// <paramref name="idempotencyKey"/>, or give every job a unique key. Jobs that finish early must be retained
    /// (<see cref="JobSettings.Keep"/>) until the continuation is enqueued.</para>
    /// </remarks>
    /// <param name="queue">The queue name. The queue is created if it does not exist.</param>
    /// <param name="jobs">The jobs, which can run concurrently.</param>
    /// <param name="continuation">
    /// The continuation. It uses the same queue unless its <see cref="NewJob.Queue"/> is set or its payload's type declares a
    /// queue. If one of the jobs dies, the continuation also dies, unless its <see cref="NewJob.OnDependencyFailure"/> specifies
    /// otherwise.
    /// </param>
    /// <param name="idempotencyKey">
    /// An optional key of at most 120 characters. Repeating the call with the same key and jobs, even from another process,
    /// resumes where the first call stopped and creates no duplicates. By default, the cluster retains the key for an hour.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. Some or all of the jobs may still be enqueued.</param>
    /// <returns>The enqueue result of the continuation.</returns>
    /// <exception cref="ArgumentException">
    /// The continuation would have more than 10,000 dependencies. Nothing was enqueued.
    /// </exception>
    /// <exception cref="RaftQueueException">
    /// A request was rejected, or the cluster could not be reached in time. Nothing was enqueued unless
    /// <see cref="RaftQueueException.IsOutcomeUnknown"/> is true.
    /// </exception>
    public Task<EnqueuedJob> BatchAsync(
        string queue,
        IReadOnlyList<NewJob> jobs,
        NewJob continuation,
        string? idempotencyKey = null,
        CancellationToken cancellationToken = default
    ) => new BatchSender(this).SendWithContinuationAsync(queue, jobs, continuation, idempotencyKey, cancellationToken);
}
