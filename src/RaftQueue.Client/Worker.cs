namespace RaftQueue.Client;

/// <summary>
/// Leases jobs and runs a handler on them with bounded concurrency. While a handler runs, the worker extends its lease at
/// intervals of a third of the lease duration. It then acks, nacks, releases or reschedules the job according to the handler's
/// outcome.
/// </summary>
public sealed class Worker
{
    private static readonly TimeSpan ErrorDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>The maximum backoff while the server rejects the worker's requests.</summary>
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);

    /// <summary>How long a stopping worker keeps trying to report a job's outcome.</summary>
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(2);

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
    /// The server rejected the lease request with an error that a retry cannot fix.
    /// </exception>
    public async Task RunAsync(CancellationToken stoppingToken, CancellationToken abortToken = default)
    {
        // Leave the caller's synchronization context. Otherwise continuations would be posted to it, and the next job could start
        // before OnFinished is called for the previous one.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, abortToken);
        var running = new HashSet<Task>();
        var done = new PendingOutcomes();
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
                IReadOnlyList<Job>? jobs = await LeaseAsync((int)Math.Min(free, remaining), timeout, finished, ended.Token)
                    .ConfigureAwait(false);
                if (jobs is null)
                    continue;
                done.Open();
                foreach (Job job in jobs)
                    running.Add(RunJobAsync(job, done, ended.Token, abortToken));
                remaining -= jobs.Count;
                if (jobs.Count > 0 || finished.Count > 0 || !_options.StopWhenEmpty)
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

    /// <summary>
    /// Returns whether a rate or concurrency limit is temporarily keeping ready jobs from being leased. Paused queues do not
    /// count, because a pause may last indefinitely.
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

    /// <summary>
    /// Sends a lease request that also reports the outcomes of the finished jobs. Returns the leased jobs, or null if the request
    /// failed or was cancelled.
    /// </summary>
    private async Task<IReadOnlyList<Job>?> LeaseAsync(
        int maxJobs,
        TimeSpan wait,
        IReadOnlyList<PendingOutcome> finished,
        CancellationToken ended
    )
    {
        IReadOnlyList<LeaseResult>? results = null;
        try
        {
            var request = new LeaseRequest(_options.Queues)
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
            LeaseReply reply = await _client.FinishAndLeaseAsync(request, ended).ConfigureAwait(false);
            results = reply.Results;
            _backoff = null;
            _options.OnLeaseRequest?.Invoke(null);
            return reply.Jobs;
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
                byToken[result.Token] = result;
            foreach (PendingOutcome job in finished)
                job.SetResult(byToken.GetValueOrDefault(job.Token));
        }
    }

    private static IEnumerable<T> Items<T>(IEnumerable<PendingOutcome> finished) => finished.Select(job => job.Item).OfType<T>();

    private static TimeSpan NextBackoff(TimeSpan pause) => pause * 2 < MaxBackoff ? pause * 2 : MaxBackoff;

    private static async Task DelayAsync(TimeSpan length, CancellationToken ended) =>
        await Task.Delay(length, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task RunJobAsync(Job job, PendingOutcomes done, CancellationToken ended, CancellationToken abortToken)
    {
        string token = job.Lease?.Token
            ?? throw new RaftQueueException("bad_reply", "The server returned a leased job without a lease.");
        var run = new JobRun(job, token);
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(abortToken);
        using var keeper = new LeaseKeeper(
            _client,
            run,
            _options.Lease ?? job.Lease.Remaining ?? TimeSpan.FromSeconds(30),
            cancel,
            _options
        );
        keeper.Start();

        // The handler may block before its first await, which must not delay the other jobs.
        await Task.Yield();
        JobOutcome outcome = ended.IsCancellationRequested
            ? JobOutcome.Release()
            : await Telemetry.ProcessAsync(job, () => HandleAsync(run, cancel.Token, abortToken)).ConfigureAwait(false);
        await keeper.StopAsync().ConfigureAwait(false);
        if (!run.IsLeaseLost && !outcome.IsRelease)
            await keeper.ReportFinalProgressAsync(abortToken).ConfigureAwait(false);
        (outcome, LeaseResult result) = run.IsLeaseLost
            ? (outcome, new LeaseResult { Token = token, Status = LeaseStatus.LeaseLost })
            : await FinishAsync(run, outcome, keeper, done, outcome.IsRelease ? ended : abortToken).ConfigureAwait(false);
        _options.OnFinished?.Invoke(run, outcome, result);
    }

    private async Task<JobOutcome> HandleAsync(JobRun run, CancellationToken cancellationToken, CancellationToken abortToken)
    {
        try
        {
            return await _client
                .WithFollowUpsAsync(run, await _handler(run, cancellationToken).ConfigureAwait(false))
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (abortToken.IsCancellationRequested)
        {
            return JobOutcome.Release();
        }
        catch (Exception exception)
        {
            string error = run.IsCancelRequested ? "cancelled" : exception.ToString();
            var failure = new JobOutcome.Failure(error, Delay: null, Final: false) { Exception = exception };
            return await _client.WithFollowUpsAsync(run, failure).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Reports a job's outcome to the server. Because giving up would waste completed work, it retries until the lease is
    /// considered abandoned: the lease has expired, and no node has responded for a further lease duration.
    /// </summary>
    /// <returns>
    /// The outcome that was reported, which differs from the handler's if its follow-up jobs were rejected, and the server's
    /// response.
    /// </returns>
    private async Task<(JobOutcome Outcome, LeaseResult Result)> FinishAsync(
        JobRun run,
        JobOutcome outcome,
        LeaseKeeper keeper,
        PendingOutcomes done,
        CancellationToken shutdownToken
    )
    {
        using var timeout = new CancellationTokenSource();
        using CancellationTokenRegistration registration = shutdownToken.Register(() => timeout.CancelAfter(ShutdownTimeout));
        TimeSpan pause = ErrorDelay;
        while (true)
        {
            object item = ItemOf(run.Token, outcome);
            LeaseResult result = (outcome.IsRelease ? null : await done.ReportAsync(run.Token, item).ConfigureAwait(false))
                ?? await ReportAsync(run.Token, item, timeout.Token).ConfigureAwait(false);
            // The server may reject either the job's result or its follow-up jobs. Only an error message about the result starts
            // with "result".
            bool isFollowUpRejected =
                outcome.FollowUps is not null && result.Detail?.StartsWith("result", StringComparison.Ordinal) != true;
            if (result.Status == LeaseStatus.Invalid && isFollowUpRejected)
            {
                outcome = await _client
                    .WithRejectedFollowUpsAsync(run, outcome, $"{result.Code}: {result.Detail}")
                    .ConfigureAwait(false);
                continue;
            }

            if (result.Status == LeaseStatus.Invalid && outcome is JobOutcome.Success { Result: not null })
            {
                // The server rejected the job's result as invalid. Report the error and ack again without the result, so that the
                // completed work is not repeated.
                _options.OnError?.Invoke(
                    new RaftQueueException(
                        result.Code ?? "invalid_request",
                        $"The result of job {run.Job.Id} was discarded: {result.Detail}"
                    )
                );
                outcome = JobOutcome.Done() with { FollowUps = outcome.FollowUps };
                continue;
            }

            bool isUnresolved = result.Status is LeaseStatus.NotApplied or LeaseStatus.Unknown;
            if (!isUnresolved || keeper.IsAbandoned || timeout.IsCancellationRequested)
                return (outcome, result);
            await DelayAsync(pause, timeout.Token).ConfigureAwait(false);
            if (IsAuthError(result.Code))
                pause = NextBackoff(pause);
        }
    }

    private async Task<LeaseResult> ReportAsync(string token, object item, CancellationToken cancellationToken)
    {
        try
        {
            return await SendAsync(item, cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return new LeaseResult { Token = token, Status = LeaseStatus.Unknown };
        }
        catch (RaftQueueException exception)
        {
            _options.OnError?.Invoke(exception);
            bool isRejected = !exception.IsOutcomeUnknown && exception.Status is >= 400 and < 500 and not 429;
            if (_options.OnLeaseRequest is not null && IsAuthError(exception.Code))
                isRejected = false;
            return new LeaseResult
            {
                Token = token,
                Status = isRejected ? LeaseStatus.Invalid : LeaseStatus.Unknown,
                Code = exception.Code,
                Detail = exception.Message,
            };
        }
    }

    /// <summary>
    /// Whether the error is an authentication or authorization failure. Access tokens are rotated, so such an error may be
    /// temporary, and a worker that keeps running must not discard completed work because of it.
    /// </summary>
    private static bool IsAuthError(string? code) => code is "unauthorized" or "forbidden";

    private static object ItemOf(string token, JobOutcome outcome) =>
        outcome switch
        {
            JobOutcome.Success success => new Ack(token, success.Result) { Then = outcome.FollowUps },
            JobOutcome.Failure failure => new Nack(token, failure.Error)
            {
                Delay = failure.Delay,
                Dead = failure.Final ? true : null,
                Then = outcome.FollowUps,
            },
            JobOutcome.Return back => new Release(token) { Delay = back.Delay },
            JobOutcome.Repeat again => new Reschedule(token)
            {
                Delay = again.Delay,
                Payload = again.Payload,
                Then = outcome.FollowUps,
            },
            _ => throw new InvalidOperationException($"Unknown outcome: {outcome}."),
        };

    private Task<LeaseResult> SendAsync(object item, CancellationToken cancellationToken) =>
        item switch
        {
            Ack ack => _client.AckAsync(ack, cancellationToken),
            Nack nack => _client.NackAsync(nack, cancellationToken),
            Release release => _client.ReleaseAsync(release, cancellationToken),
            _ => _client.RescheduleAsync((Reschedule)item, cancellationToken),
        };
}
