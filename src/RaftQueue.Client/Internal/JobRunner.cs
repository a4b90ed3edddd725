using System.Runtime.InteropServices;

namespace RaftQueue.Client;

/// <summary>
/// Runs the jobs that a <see cref="Worker"/> has leased and reports their outcomes. <see cref="RunAsync"/> waits for
/// the report itself instead of calling another asynchronous method, which would allocate its state for every job.
/// </summary>
/// <param name="ended">Signaled when the worker is stopped or aborted. Jobs that have not started are then released.</param>
/// <param name="abortToken">Signaled when the running jobs must be cancelled too.</param>
internal sealed class JobRunner(
    RaftQueueClient client,
    WorkerOptions options,
    JobHandler handler,
    PendingOutcomes done,
    CancellationToken ended,
    CancellationToken abortToken
) : IDisposable
{
    /// <summary>The timeout for all outcomes that are already being reported when the worker is aborted.</summary>
    private readonly ShutdownTimeout _abortTimeout = new(abortToken);

    private readonly Dictionary<string, LeaseKeeper> _keepers = new(StringComparer.Ordinal);

    public void Dispose()
    {
        _abortTimeout.Dispose();
        foreach (LeaseKeeper keeper in _keepers.Values)
            keeper.Dispose();
    }

    /// <summary>
    /// Starts to keep the leases of one lease response. Call this on the thread that received the response, because a thread of
    /// the pool may not become available before the leases expire.
    /// </summary>
    public RunningJob[] Keep(IReadOnlyList<Job> jobs)
    {
        if (jobs.Any(job => job.Lease?.Token is null))
            throw new RaftQueueException("bad_reply", "The server returned a leased job without a lease.");
        return
        [
            .. jobs.Select(job => new RunningJob(new JobRun(job, job.Lease!.Token!), client, options, KeeperOf(job), abortToken)),
        ];
    }

    /// <summary>Starts the handlers, and adds a task for each job to <paramref name="running"/>.</summary>
    public void Start(RunningJob[] jobs, HashSet<Task> running)
    {
        foreach (RunningJob job in jobs)
            running.Add(RunAsync(job));
    }

    private LeaseKeeper KeeperOf(Job job) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_keepers, job.Queue, out _) ??= new LeaseKeeper(client);

    /// <summary>
    /// Runs a job and reports its outcome. Because giving up would waste completed work, the report is retried until the lease is
    /// considered abandoned: the lease has expired, and no node has responded for a further lease duration.
    /// </summary>
    private async Task RunAsync(RunningJob job)
    {
        ShutdownTimeout timeout = _abortTimeout;
        try
        {
            // The handler may block before its first await, which must not delay the other jobs.
            await Task.Yield();
            await ProcessAsync(job).ConfigureAwait(false);
            if (job.Run.IsLeaseLost)
            {
                options.OnFinished?.Invoke(
                    job.Run,
                    job.Outcome!,
                    new LeaseResult { Token = job.Run.Token, Status = LeaseStatus.LeaseLost }
                );
                return;
            }

            if (job.Outcome!.IsRelease || abortToken.IsCancellationRequested)
                timeout = new ShutdownTimeout(job.Outcome.IsRelease ? ended : abortToken);
            for (TimeSpan pause = Worker.ErrorDelay; ; )
            {
                LeaseResult result;
                try
                {
                    object item = ItemOf(job.Run.Token, job.Outcome, job.Run.Logs?.FinalBatch());
                    result = (job.Outcome.IsRelease ? null : await done.ReportAsync(job.Run.Token, item).ConfigureAwait(false))
                        ?? await SendAsync(item, timeout.Token).ConfigureAwait(false);
                }
                catch (OperationCanceledException) when (timeout.Token.IsCancellationRequested)
                {
                    result = new LeaseResult { Token = job.Run.Token, Status = LeaseStatus.Unknown };
                }
                catch (RaftQueueException exception)
                {
                    result = OnReportFailed(job.Run.Token, exception);
                }

                if (!TryPrepareRetry(job, result, ref pause, timeout.Token, out Task prepared))
                {
                    options.OnFinished?.Invoke(job.Run, job.Outcome, result);
                    return;
                }

                await prepared.ConfigureAwait(false);
            }
        }
        finally
        {
            job.Dispose();
            if (timeout != _abortTimeout)
                timeout.Dispose();
        }
    }

    /// <summary>Runs the handler and sets the job's outcome.</summary>
    private async Task ProcessAsync(RunningJob job)
    {
        JobOutcome outcome =
            ended.IsCancellationRequested || job.Run.IsLeaseLost ? JobOutcome.ReleaseUnstarted()
            : Telemetry.RecordsHandlers ? await HandleAndRecordAsync(job.Run, job.HandlerToken).ConfigureAwait(false)
            : await HandleAsync(job.Run, job.HandlerToken).ConfigureAwait(false);
        await job.OnHandledAsync(outcome).ConfigureAwait(false);
        await job.ReportFinalStateAsync(outcome.IsRelease ? _abortTimeout.Token : abortToken).ConfigureAwait(false);
    }

    private ValueTask<JobOutcome> HandleAndRecordAsync(JobRun run, CancellationToken cancellationToken) =>
        Telemetry.ProcessAsync(run.Job, () => HandleAsync(run, cancellationToken));

    private async ValueTask<JobOutcome> HandleAsync(JobRun run, CancellationToken cancellationToken)
    {
        try
        {
            return await client
                .WithFollowUpsAsync(run, await handler(run, cancellationToken).ConfigureAwait(false))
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
            return await client.WithFollowUpsAsync(run, failure).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns false if the result of a report is final. Otherwise <paramref name="prepared"/> completes when the job's outcome,
    /// which may have been replaced, should be reported again.
    /// </summary>
    private bool TryPrepareRetry(
        RunningJob job,
        LeaseResult result,
        ref TimeSpan pause,
        CancellationToken timeout,
        out Task prepared
    )
    {
        prepared = Task.CompletedTask;
        JobOutcome outcome = job.Outcome!;

        // The server may reject either the job's result or its follow-up jobs. Only an error message about the result starts with
        // "result".
        bool isFollowUpRejected =
            outcome.FollowUps is not null && result.Detail?.StartsWith("result", StringComparison.Ordinal) != true;

        // A rejected token is unrelated to the outcome, and a missing permission can only concern the follow-up jobs.
        bool isInvalid = result is { Status: LeaseStatus.Invalid, Code: not "unauthorized" };
        if (isInvalid && isFollowUpRejected)
        {
            prepared = DropFollowUpsAsync(job, $"{result.Code}: {result.Detail}");
            return true;
        }

        if (isInvalid && !result.IsForbidden && outcome is JobOutcome.Success { Result: not null } success)
        {
            // The server rejected the job's result as invalid. Report the error and ack again without the result, so that the
            // completed work is not repeated.
            options.OnError?.Invoke(
                new RaftQueueException(
                    result.Code ?? "invalid_request",
                    $"The result of job {job.Run.Job.Id} was discarded: {result.Detail}"
                )
            );
            job.Outcome = JobOutcome.Done(success.FallbackResult) with { FollowUps = outcome.FollowUps };
            return true;
        }

        bool isUnresolved = result.Status is LeaseStatus.NotApplied or LeaseStatus.Unknown;
        if (!isUnresolved || job.IsAbandoned || timeout.IsCancellationRequested)
            return false;
        prepared = Worker.DelayAsync(pause, timeout);
        if (result.Code is "unauthorized" or "forbidden")
            pause = Worker.NextBackoff(pause);
        return true;
    }

    private async Task DropFollowUpsAsync(RunningJob job, string reason) =>
        job.Outcome = await client.WithRejectedFollowUpsAsync(job.Run, job.Outcome!, reason).ConfigureAwait(false);

    private LeaseResult OnReportFailed(string token, RaftQueueException exception)
    {
        options.OnError?.Invoke(exception);
        bool isRejected = !exception.IsOutcomeUnknown && exception.Status is >= 400 and < 500 and not 429;

        // A node may reject the AdminToken temporarily during a rotation, and a worker that keeps running must not discard
        // completed work because of that. In contrast, the permissions of a secret never change.
        if (options.OnLeaseRequest is not null && exception.Code == "unauthorized")
            isRejected = false;
        return new LeaseResult
        {
            Token = token,
            Status = isRejected ? LeaseStatus.Invalid : LeaseStatus.Unknown,
            Code = exception.Code,
            Detail = exception.Message,
        };
    }

    private static object ItemOf(string token, JobOutcome outcome, IReadOnlyList<NewLogLine>? logs) =>
        outcome switch
        {
            JobOutcome.Success success => new Ack(token, success.Result) { Then = outcome.FollowUps, Logs = logs },
            JobOutcome.Failure failure => new Nack(token, failure.Error)
            {
                Delay = failure.Delay,
                Dead = failure.Final ? true : null,
                Logs = logs,
                Then = outcome.FollowUps,
            },
            JobOutcome.Return back => new Release(token)
            {
                Delay = back.Delay,
                Reason = back.Reason,
                Started = back.Started,
            },
            JobOutcome.Repeat again => new Reschedule(token)
            {
                Delay = again.Delay,
                Payload = again.Payload,
                Logs = logs,
                Then = outcome.FollowUps,
            },
            _ => throw new InvalidOperationException($"Unknown outcome: {outcome}."),
        };

    private Task<LeaseResult> SendAsync(object item, CancellationToken cancellationToken) =>
        item switch
        {
            Ack ack => client.AckAsync(ack, cancellationToken),
            Nack nack => client.NackAsync(nack, cancellationToken),
            Release release => client.ReleaseAsync(release, cancellationToken),
            _ => client.RescheduleAsync((Reschedule)item, cancellationToken),
        };
}
