namespace RaftQueue.Client;

/// <summary>
/// Leases jobs and runs a handler on them with bounded concurrency. While a handler runs, the worker extends its lease at
/// intervals of a third of the lease duration. It then acks, nacks, releases or reschedules the job according to the handler's
/// outcome.
/// </summary>
/// <remarks>
/// Leases are received and extended on dedicated threads, so handlers that exhaust the thread pool do not lose them, unless the
/// client has a custom <see cref="RaftQueueClientOptions.Handler"/>.
/// </remarks>
public sealed class Worker
{
    internal static readonly TimeSpan ErrorDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>The maximum backoff while the server rejects the worker's requests.</summary>
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long a worker with <c>StopWhenEmpty</c> waits for a job that a rate or concurrency limit holds back, before it checks
    /// again whether its queues are empty.
    /// </summary>
    private static readonly TimeSpan HeldBackWait = TimeSpan.FromSeconds(1);

    private readonly RaftQueueClient _client;
    private readonly WorkerOptions _options;
    private readonly JobHandler _handler;

    /// <summary>The backoff before the next lease request, or null if the last request succeeded.</summary>
    private TimeSpan? _backoff;

    public Worker(RaftQueueClient client, WorkerOptions options, JobHandler handler)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(handler);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Concurrency, 1, nameof(options));
        _client = client;
        _options = options;
        _handler = handler;
    }

    /// <summary>
    /// Processes jobs until <paramref name="stoppingToken"/> is signaled, then waits for running jobs and releases those that
    /// have not started. Signaling <paramref name="abortToken"/> also cancels and releases the running jobs.
    /// </summary>
    /// <exception cref="RaftQueueException">
    /// The server rejected the lease request with an error that a retry cannot fix, for example because the token was revoked
    /// (<c>unauthorized</c>) or lacks the <c>work</c> role or one of the queues (<c>forbidden</c>).
    /// </exception>
    public async Task RunAsync(CancellationToken stoppingToken, CancellationToken abortToken = default)
    {
        // Leave the caller's synchronization context. Otherwise continuations would be posted to it, and the next job could start
        // before OnFinished is called for the previous one.
        await _client.PrepareBlockingCallsAsync().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, abortToken);
        var running = new HashSet<Task>();
        var done = new PendingOutcomes();
        using var runner = new JobRunner(_client, _options, _handler, done, ended.Token, abortToken);
        using var receiver = new DedicatedThread("RaftQueue leases");
        long remaining = _options.MaxJobs ?? long.MaxValue;
        TimeSpan wait = _options.StopWhenEmpty ? TimeSpan.Zero : _options.Wait;
        try
        {
            while (!ended.IsCancellationRequested && remaining > 0)
            {
                running.RemoveWhere(task => task.IsCompletedSuccessfully);
                int free = _options.Concurrency - running.Count;
                if (free <= 0)
                    await done.WaitAsync(running).ConfigureAwait(false);
                IReadOnlyList<PendingOutcome> finished = done.Take();
                free += finished.Count;
                if (free <= 0 || ended.IsCancellationRequested)
                {
                    // Outcomes normally travel with the next lease request, but none will be sent now, so a null result makes
                    // each finished job report its outcome separately. Either the worker is stopping, or it has no free slot
                    // because it leased a replacement for a job whose outcome the server has not yet accepted.
                    foreach (PendingOutcome job in finished)
                        job.SetResult(null);
                    continue;
                }

                // A request that reports outcomes does not long-poll, because that would delay their results. Neither does the
                // first request after a failure, which checks whether the cluster has recovered.
                TimeSpan timeout = finished.Count > 0 || _backoff is not null ? TimeSpan.Zero : wait;
                LeaseRequest request = CreateRequest((int)Math.Min(free, remaining), timeout, finished);
                RunningJob[]? jobs = await LeaseAsync(request, finished, receiver, runner, ended.Token).ConfigureAwait(false);
                if (jobs is null)
                    continue;
                done.Open();
                runner.Start(jobs, running);
                remaining -= jobs.Length;
                if (jobs.Length > 0 || finished.Count > 0 || !_options.StopWhenEmpty)
                    continue;
                if (running.Count == 0)
                {
                    if (!await AreJobsHeldBackAsync(ended.Token).ConfigureAwait(false))
                        return;
                    wait = HeldBackWait;
                    continue;
                }

                await done.WaitAsync(running).ConfigureAwait(false);
            }
        }
        finally
        {
            foreach (PendingOutcome job in done.Take())
                job.SetResult(null);
            await Task.WhenAll(running).ConfigureAwait(false);
        }
    }

    /// <summary>Runs one job that the caller has leased, and reports its outcome.</summary>
    internal async Task RunLeasedAsync(Job job, CancellationToken abortToken)
    {
        var running = new HashSet<Task>();
        using var runner = new JobRunner(_client, _options, _handler, new PendingOutcomes(), abortToken, abortToken);
        runner.Start(runner.Keep([job]), running);
        await Task.WhenAll(running).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns whether a rate or concurrency limit is temporarily keeping ready jobs from being leased. Paused queues do not
    /// count, because a pause may last indefinitely. Returns false if the token may not read the queues.
    /// </summary>
    private async Task<bool> AreJobsHeldBackAsync(CancellationToken ended)
    {
        try
        {
            foreach (string queue in _options.Queues)
            {
                if (
                    await _client.GetQueueAsync(QueuesConverter.NameOf(queue), ended).ConfigureAwait(false) is
                    { Paused: false, Counts.Ready: > 0 }
                )
                    return true;
            }
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
            return false;
        }
        catch (RaftQueueException exception) when (exception.Code == "forbidden")
        {
            return false;
        }
        catch (RaftQueueException exception) when (IsTransient(exception))
        {
            _options.OnError?.Invoke(exception);
            await DelayAsync(ErrorDelay, ended).ConfigureAwait(false);
            return true;
        }

        return false;
    }

    private static bool IsTransient(RaftQueueException exception) =>
        exception.IsOutcomeUnknown || exception.Status is 0 or 429 or >= 500;

    private LeaseRequest CreateRequest(int maxJobs, TimeSpan wait, IReadOnlyList<PendingOutcome> finished) =>
        new(_options.Queues)
        {
            MaxJobs = Math.Min(maxJobs, 1000),
            Lease = _options.Lease,
            Wait = wait,
            Worker = _options.Name,
            Finish =
                finished.Count == 0
                    ? null
                    : new LeaseItems
                    {
                        Acks = Items<Ack>(finished),
                        Nacks = Items<Nack>(finished),
                        Reschedules = Items<Reschedule>(finished),
                    },
        };

    /// <summary>
    /// Sends a lease request that also reports the outcomes of the finished jobs. Returns the leased jobs, or null if the request
    /// failed or was cancelled.
    /// </summary>
    private async Task<RunningJob[]?> LeaseAsync(
        LeaseRequest request,
        IReadOnlyList<PendingOutcome> finished,
        DedicatedThread receiver,
        JobRunner runner,
        CancellationToken ended
    )
    {
        IReadOnlyList<LeaseResult>? results = null;
        try
        {
            RunningJob[] jobs = await receiver
                .RunAsync(() =>
                {
                    LeaseReply reply = BlockingCalls.Run(() => _client.FinishAndLeaseAsync(request, ended));
                    results = reply.Results;
                    return runner.Keep(reply.Jobs);
                })
                .ConfigureAwait(false);
            _backoff = null;
            _options.OnLeaseRequest?.Invoke(null);
            return jobs;
        }
        catch (OperationCanceledException exception) when (ended.IsCancellationRequested)
        {
            if (exception.InnerException is RaftQueueException failure)
                _options.OnError?.Invoke(failure);
            return null;
        }
        catch (RaftQueueException exception) when (finished.Count > 0 && !exception.IsOutcomeUnknown)
        {
            // The lease request had no effect, so the job outcomes that it carried are sent in separate requests instead. If the
            // error persists, the next lease request reports it.
            return null;
        }
        catch (RaftQueueException exception) when (IsTransient(exception) || _options.OnLeaseRequest is not null)
        {
            _options.OnLeaseRequest?.Invoke(exception);
            _options.OnError?.Invoke(exception);
            _backoff = IsTransient(exception) || _backoff is null ? ErrorDelay : NextBackoff(_backoff.Value);
            await DelayAsync(_backoff.Value, ended).ConfigureAwait(false);
            return null;
        }
        finally
        {
            var byToken = new Dictionary<string, LeaseResult>(finished.Count, StringComparer.Ordinal);
            foreach (LeaseResult result in results ?? [])
            {
                // An outcome without a result is reported separately, which shows whether it is the forbidden one.
                if (!result.IsForbidden)
                    byToken[result.Token] = result;
            }

            foreach (PendingOutcome job in finished)
                job.SetResult(byToken.GetValueOrDefault(job.Token));
        }
    }

    private static IEnumerable<T> Items<T>(IEnumerable<PendingOutcome> finished) => finished.Select(job => job.Item).OfType<T>();

    internal static TimeSpan NextBackoff(TimeSpan pause) => pause * 2 < MaxBackoff ? pause * 2 : MaxBackoff;

    internal static async Task DelayAsync(TimeSpan length, CancellationToken ended) =>
        await Task.Delay(length, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
