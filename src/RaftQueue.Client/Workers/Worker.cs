namespace RaftQueue.Client.Workers;

/// <summary>
/// Leases jobs and runs a handler on them with bounded concurrency. While a handler runs, the worker extends its lease at
/// intervals of a third of the lease duration. It then acks, nacks, releases or reschedules the job according to the handler's
/// outcome.
/// </summary>
/// <remarks>
/// Leases are received and extended on dedicated threads, so handlers that exhaust the thread pool do not lose them, unless the
/// client has a custom <see cref="RaftQueueClientOptions.HttpMessageHandler"/>.
/// </remarks>
public sealed class Worker
{
    internal static readonly TimeSpan ErrorDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>The maximum backoff while the server rejects the worker's requests.</summary>
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);

    private readonly RaftQueueClient _client;
    private readonly WorkerOptions _options;
    private readonly JobHandler _handler;

    /// <summary>Creates a worker that passes one job to each call of its handler.</summary>
    /// <exception cref="ArgumentException">An option is invalid. The message names it.</exception>
    public Worker(RaftQueueClient client, WorkerOptions options, JobHandler handler)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(handler);
        if (options.FindErrors().FirstOrDefault() is { } error)
            throw new ArgumentException($"{error}.", nameof(options));
        _client = client;
        _options = options with { }; // The copy identifies this worker's jobs.
        _handler = handler;
    }

    /// <summary>Creates a worker that passes several jobs to each call of its handler.</summary>
    /// <exception cref="ArgumentException">The concurrency is set, and is less than the size of a batch.</exception>
    public Worker(RaftQueueClient client, WorkerOptions options, BatchHandlerOptions batchOptions, BatchHandler handler)
        : this(client, WithRoomFor(options, batchOptions), ToJobHandler(batchOptions, handler)) { }

    /// <summary>
    /// The jobs whose handlers are still running 5 seconds after a job's or a step's timeout, a lost lease or a cancellation
    /// request. They keep their slots, so a liveness check should fail while there are any.
    /// </summary>
    public IReadOnlyList<JobInfo> StuckJobs => JobRun.StuckJobsOf(_options);

    /// <summary>
    /// Processes jobs until <paramref name="stoppingToken"/> is signaled, then waits for running jobs and releases those that
    /// have not started. A job with steps or cursors is released at the next one. Signaling <paramref name="abortToken"/> also
    /// cancels and releases the running jobs. A job whose follow-up jobs wait for a quota counts as running.
    /// </summary>
    /// <exception cref="RaftQueueException">
    /// The server rejected the lease request with an error that a retry cannot fix, for example because the token was revoked
    /// (<c>unauthorized</c>) or lacks the <c>work</c> role or one of the queues (<c>forbidden</c>).
    /// </exception>
    public async Task RunAsync(CancellationToken stoppingToken, CancellationToken abortToken = default)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, abortToken);
        bool mayPrefetch = _options.MaxJobs is null && _options.Queues.All(queue => QueuesConverter.NameOf(queue) == queue);
        var slots = new WorkerSlots(_options.Queues, _options.Concurrency, mayPrefetch ? _options.MaxPrefetch : 0);
        using var runner = new JobRunner(_client, _options, _handler, slots, ended.Token, abortToken);
        var loop = new LeaseLoop(_client, _options, slots, runner, ended.Token);
        const TaskCreationOptions OwnThread =
            TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously;
        await Task.Factory.StartNew(loop.Run, CancellationToken.None, OwnThread, TaskScheduler.Default).ConfigureAwait(false);
        runner.Failure?.Throw();
    }

    /// <summary>Runs one job that the caller has leased, and reports its outcome.</summary>
    internal async Task RunLeasedAsync(JobInfo job, CancellationToken abortToken)
    {
        using var runner = new JobRunner(_client, _options, _handler, slots: null, abortToken, abortToken);
        await runner.RunAsync(runner.Keep([job])[0]).ConfigureAwait(false);
        runner.Failure?.Throw();
    }

    internal static TimeSpan NextBackoff(TimeSpan pause) => pause * 2 < MaxBackoff ? pause * 2 : MaxBackoff;

    private static WorkerOptions WithRoomFor(WorkerOptions options, BatchHandlerOptions batchOptions)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(batchOptions);
        if (batchOptions.Ordered)
            options = options with { OrderedBatchTypes = ["*"], OrderedBatchSize = batchOptions.MaxSize };
        if (!options.HasConcurrency)
            return options with { Concurrency = Math.Max(options.Concurrency, batchOptions.MaxSize) };
        options.RequireRoomFor(batchOptions.MaxSize);
        return options;
    }

    private static JobHandler ToJobHandler(BatchHandlerOptions batchOptions, BatchHandler handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        bool mayStop = batchOptions.Ordered;
        var batcher = new JobBatcher<BatchItem>(batchOptions with { }, async (items, cancellationToken) =>
        {
            IReadOnlyList<JobOutcome> outcomes = await handler([.. items.Select(item => item.RunningJob)], cancellationToken)
                .ConfigureAwait(false);
            if (mayStop && outcomes is [.., { IsSuccess: false }] && outcomes.Count < items.Count)
                outcomes = [.. outcomes, .. Enumerable.Repeat(JobSequence.Unhandled, items.Count - outcomes.Count)];
            if (outcomes?.Count != items.Count || outcomes.Contains(null))
                throw new InvalidOperationException($"The handler must return one outcome for each of its {items.Count} jobs.");
            foreach ((BatchItem item, JobOutcome outcome) in items.Zip(outcomes))
                item.Outcome = outcome;
        });
        return async (running, cancellationToken) =>
        {
            var item = new BatchItem(running);
            await batcher.RunAsync(item, running, cancellationToken).ConfigureAwait(false);
            return item.Outcome!;
        };
    }

    private sealed class BatchItem(RunningJob running) : IBatchItem
    {
        public RunningJob RunningJob => running;

        public JobOutcome? Outcome { get; set; }
    }
}
