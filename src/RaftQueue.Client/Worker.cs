namespace RaftQueue.Client;

/// <summary>
/// Leases jobs and runs a handler on them with bounded concurrency; extends each lease at a third of its length while the handler
/// runs; acks, nacks or hands back by the handler's outcome.
/// </summary>
public sealed class Worker
{
    private static readonly TimeSpan ErrorPause = TimeSpan.FromMilliseconds(500);

    /// <summary>Up to this the pauses grow while the server refuses the worker.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(30);

    /// <summary>How long a worker that was told to end tries to tell of a job.</summary>
    private static readonly TimeSpan EndPatience = TimeSpan.FromSeconds(2);

    /// <summary>How long a worker that stops when nothing is left waits for a job that a limit keeps back, before it looks again.</summary>
    private static readonly TimeSpan HeldBackWait = TimeSpan.FromSeconds(1);

    private readonly RaftQueueClient _client;
    private readonly WorkerOptions _options;
    private readonly JobHandler _handler;

    /// <summary>Until the next lease request; null after one that was answered.</summary>
    private TimeSpan? _pause;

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
    /// Works until <paramref name="stop"/>, then waits for the jobs that run, and hands back those that have not begun.
    /// <paramref name="abort"/> cancels those that run and hands them back as well.
    /// </summary>
    /// <exception cref="RaftQueueException">The server refuses the lease request itself: another try would not help.</exception>
    public async Task RunAsync(CancellationToken stop, CancellationToken abort = default)
    {
        // Not on the caller's synchronization context: the next job could begin before OnFinished has been told of this one.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop, abort);
        var running = new HashSet<Task>();
        var done = new DoneJobs();
        long left = _options.MostJobs ?? long.MaxValue;
        TimeSpan wait = _options.StopWhenEmpty ? TimeSpan.Zero : _options.Wait;
        try
        {
            while (!ended.IsCancellationRequested && left > 0)
            {
                running.RemoveWhere(task => task.IsCompletedSuccessfully);
                int free = _options.Concurrency - running.Count;
                if (free <= 0) await done.WaitAsync(running).ConfigureAwait(false);
                IReadOnlyList<DoneJob> finished = done.Take();
                free += finished.Count;
                if (free <= 0 || ended.IsCancellationRequested)
                {
                    // No lease request is due. Without a stop, one more runs than should: a job that the server has not let go yet.
                    foreach (DoneJob job in finished) job.SetResult(null);
                    continue;
                }

                // The request that tells of jobs does not wait for others: that would keep back the answer. Nor does the first after a failure, which
                // shows whether all is well again.
                TimeSpan patience = finished.Count > 0 || _pause is not null ? TimeSpan.Zero : wait;
                IReadOnlyList<Job>? jobs = await LeaseAsync((int)Math.Min(free, left), patience, finished, ended.Token).ConfigureAwait(false);
                if (jobs is null) continue;
                done.Open();
                foreach (Job job in jobs) running.Add(RunJobAsync(job, done, ended.Token, abort));
                left -= jobs.Count;
                if (jobs.Count > 0 || finished.Count > 0 || !_options.StopWhenEmpty) continue;
                if (running.Count == 0)
                {
                    if (!await AreJobsHeldBackAsync(ended.Token).ConfigureAwait(false)) return;
                    wait = HeldBackWait;
                    continue;
                }

                await done.WaitAsync(running).ConfigureAwait(false);
            }
        }
        finally
        {
            foreach (DoneJob job in done.Take()) job.SetResult(null);
            await Task.WhenAll(running).ConfigureAwait(false);
        }
    }

    /// <summary>Whether a limit of a queue keeps ready jobs back for a while. A pause is no limit: nobody knows when it ends.</summary>
    private async Task<bool> AreJobsHeldBackAsync(CancellationToken ended)
    {
        try
        {
            foreach (string queue in _options.Queues)
            {
                if (await _client.GetQueueAsync(QueuesConverter.NameOf(queue), ended).ConfigureAwait(false) is { Paused: false, Counts.Ready: > 0 }) return true;
            }
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
            return false;
        }
        catch (RaftQueueException exception) when (IsWorthAnotherTry(exception))
        {
            _options.OnError?.Invoke(exception);
            await PauseAsync(ErrorPause, ended).ConfigureAwait(false);
            return true;
        }

        return false;
    }

    private static bool IsWorthAnotherTry(RaftQueueException exception) => exception.IsOutcomeUnknown || exception.Status is 0 or 429 or >= 500;

    /// <summary>Null when nothing came of it and the loop should look around.</summary>
    private async Task<IReadOnlyList<Job>?> LeaseAsync(int most, TimeSpan wait, IReadOnlyList<DoneJob> finished, CancellationToken ended)
    {
        IReadOnlyList<LeaseResult>? results = null;
        try
        {
            var request = new LeaseRequest(_options.Queues)
            {
                MaxJobs = Math.Min(most, 1000),
                Lease = _options.Lease,
                Wait = wait,
                Worker = _options.Name,
                Finish = finished.Count == 0
                    ? null
                    : new LeaseItems { Acks = Items<Ack>(finished), Nacks = Items<Nack>(finished), Reschedules = Items<Reschedule>(finished) },
            };
            LeaseReply reply = await _client.FinishAndLeaseAsync(request, ended).ConfigureAwait(false);
            results = reply.Results;
            _pause = null;
            _options.OnLeaseRequest?.Invoke(null);
            return reply.Jobs;
        }
        catch (OperationCanceledException exception) when (ended.IsCancellationRequested)
        {
            if (exception.InnerException is RaftQueueException failure) _options.OnError?.Invoke(failure);
            return null;
        }
        catch (RaftQueueException exception) when (finished.Count > 0 && !exception.IsOutcomeUnknown)
        {
            return null; // each job is told of by itself, and the next request meets what is wrong
        }
        catch (RaftQueueException exception) when (IsWorthAnotherTry(exception) || _options.OnLeaseRequest is not null)
        {
            _options.OnLeaseRequest?.Invoke(exception);
            _options.OnError?.Invoke(exception);
            _pause = IsWorthAnotherTry(exception) || _pause is null ? ErrorPause : Longer(_pause.Value);
            await PauseAsync(_pause.Value, ended).ConfigureAwait(false);
            return null;
        }
        finally
        {
            var byToken = new Dictionary<string, LeaseResult>(finished.Count, StringComparer.Ordinal);
            foreach (LeaseResult result in results ?? []) byToken[result.Token] = result;
            foreach (DoneJob job in finished) job.SetResult(byToken.GetValueOrDefault(job.Token));
        }
    }

    private static IEnumerable<T> Items<T>(IEnumerable<DoneJob> finished) => finished.Select(job => job.Item).OfType<T>();

    private static TimeSpan Longer(TimeSpan pause) => pause * 2 < LongestPause ? pause * 2 : LongestPause;

    private static async Task PauseAsync(TimeSpan length, CancellationToken ended) =>
        await Task.Delay(length, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task RunJobAsync(Job job, DoneJobs done, CancellationToken ended, CancellationToken abort)
    {
        string token = job.Lease?.Token ?? throw new RaftQueueException("bad_reply", "A leased job came without its lease.");
        var run = new JobRun(job, token);
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(abort);
        using var keeper = new LeaseKeeper(_client, run, _options.Lease ?? job.Lease.Remaining ?? TimeSpan.FromSeconds(30), cancel, _options);
        keeper.Start();

        // The handler may block before its first await; the other jobs must not wait for that.
        await Task.Yield();
        JobOutcome outcome = ended.IsCancellationRequested
            ? JobOutcome.HandBack()
            : await Telemetry.ProcessAsync(job, () => HandleAsync(run, cancel.Token, abort)).ConfigureAwait(false);
        await keeper.StopAsync().ConfigureAwait(false);
        if (!run.IsLeaseLost && !outcome.IsHandBack) await keeper.TellLastProgressAsync(abort).ConfigureAwait(false);
        (outcome, LeaseResult result) = run.IsLeaseLost
            ? (outcome, new LeaseResult { Token = token, Status = LeaseStatus.LeaseLost })
            : await FinishAsync(run, outcome, keeper, done, outcome.IsHandBack ? ended : abort).ConfigureAwait(false);
        _options.OnFinished?.Invoke(run, outcome, result);
    }

    private async Task<JobOutcome> HandleAsync(JobRun run, CancellationToken cancel, CancellationToken abort)
    {
        try
        {
            return await _client.WithFollowUpsAsync(run, await _handler(run, cancel).ConfigureAwait(false)).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (abort.IsCancellationRequested)
        {
            return JobOutcome.HandBack();
        }
        catch (Exception exception)
        {
            string error = run.IsCancelRequested ? "cancelled" : exception.ToString();
            var failure = new JobOutcome.Failure(error, Delay: null, Final: false) { Exception = exception };
            return await _client.WithFollowUpsAsync(run, failure).ConfigureAwait(false);
        }
    }

    /// <summary>Tells the cluster, again and again until the lease is given up: the work is done, so ending early would waste it.</summary>
    /// <returns>
    /// The outcome that was reported, which differs from the handler's if its follow-ups were refused, and the response.
    /// </returns>
    private async Task<(JobOutcome Outcome, LeaseResult Result)> FinishAsync(
        JobRun run, JobOutcome outcome, LeaseKeeper keeper, DoneJobs done, CancellationToken hurry)
    {
        using var patience = new CancellationTokenSource();
        using CancellationTokenRegistration hurried = hurry.Register(() => patience.CancelAfter(EndPatience));
        TimeSpan pause = ErrorPause;
        while (true)
        {
            object item = ItemOf(run.Token, outcome);
            LeaseResult result = (outcome.IsHandBack ? null : await done.TellAsync(run.Token, item).ConfigureAwait(false))
                ?? await TellAsync(run.Token, item, patience.Token).ConfigureAwait(false);
            bool isFollowUpRefused = outcome.FollowUps is not null && result.Detail?.StartsWith("result", StringComparison.Ordinal) != true;
            if (result.Status == LeaseStatus.Invalid && isFollowUpRefused)
            {
                outcome = await _client.WithRefusedFollowUpsAsync(run, outcome, $"{result.Code}: {result.Detail}")
                    .ConfigureAwait(false);
                continue;
            }

            if (result.Status == LeaseStatus.Invalid && outcome is JobOutcome.Success { Result: not null })
            {
                // The work is done, and must not be done again because of what it returned.
                _options.OnError?.Invoke(new RaftQueueException(result.Code ?? "invalid_request", $"Job {run.Job.Id}: its result is left out: {result.Detail}"));
                outcome = JobOutcome.Done() with { FollowUps = outcome.FollowUps };
                continue;
            }

            bool isOpen = result.Status is LeaseStatus.NotApplied or LeaseStatus.Unknown;
            if (!isOpen || keeper.IsGivenUp || patience.IsCancellationRequested) return (outcome, result);
            await PauseAsync(pause, patience.Token).ConfigureAwait(false);
            if (IsLockedOut(result.Code)) pause = Longer(pause);
        }
    }

    private async Task<LeaseResult> TellAsync(string token, object item, CancellationToken cancel)
    {
        try
        {
            return await SendAsync(item, cancel).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancel.IsCancellationRequested)
        {
            return new LeaseResult { Token = token, Status = LeaseStatus.Unknown };
        }
        catch (RaftQueueException exception)
        {
            _options.OnError?.Invoke(exception);
            bool isRefused = !exception.IsOutcomeUnknown && exception.Status is >= 400 and < 500 and not 429;
            if (_options.OnLeaseRequest is not null && IsLockedOut(exception.Code)) isRefused = false;
            return new LeaseResult { Token = token, Status = isRefused ? LeaseStatus.Invalid : LeaseStatus.Unknown, Code = exception.Code, Detail = exception.Message };
        }
    }

    /// <summary>Tokens change: a worker that goes on when it is refused must not lose what it has done because of that.</summary>
    private static bool IsLockedOut(string? code) => code is "unauthorized" or "forbidden";

    private static object ItemOf(string token, JobOutcome outcome) => outcome switch
    {
        JobOutcome.Success success => new Ack(token, success.Result) { Then = outcome.FollowUps },
        JobOutcome.Failure failure => new Nack(token, failure.Error) { Delay = failure.Delay, Dead = failure.Final ? true : null, Then = outcome.FollowUps },
        JobOutcome.Return back => new Release(token) { Delay = back.Delay },
        JobOutcome.Repeat again => new Reschedule(token) { Delay = again.Delay, Payload = again.Payload, Then = outcome.FollowUps },
        _ => throw new InvalidOperationException($"No such outcome: {outcome}."),
    };

    private Task<LeaseResult> SendAsync(object item, CancellationToken cancel) => item switch
    {
        Ack ack => _client.AckAsync(ack, cancel),
        Nack nack => _client.NackAsync(nack, cancel),
        Release release => _client.ReleaseAsync(release, cancel),
        _ => _client.RescheduleAsync((Reschedule)item, cancel),
    };
}
