using System.Diagnostics;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;

namespace RaftQueue.Client;

/// <summary>
/// Runs the jobs that a <see cref="Worker"/> has leased and reports their outcomes. <see cref="RunAsync"/> waits for
/// the report itself instead of calling another asynchronous method, which would allocate its state for every job.
/// </summary>
/// <param name="slots">The worker's slots, or null if the caller runs a single job.</param>
/// <param name="ended">Signaled when the worker is stopped or aborted. Jobs that have not started are then released.</param>
/// <param name="abortToken">Signaled when the running jobs must be cancelled too.</param>
internal sealed class JobRunner(
    RaftQueueClient client,
    WorkerOptions options,
    JobHandler handler,
    WorkerSlots? slots,
    CancellationToken ended,
    CancellationToken abortToken
) : IDisposable
{
    private const long PullAheadPauseMs = 1000;

    private static readonly TimeSpan MinPostponement = TimeSpan.FromMilliseconds(50);

    /// <summary>The timeout for all outcomes that are already being reported when the worker is aborted.</summary>
    private readonly ShutdownTimeout _abortTimeout = new(abortToken);

    private readonly Dictionary<string, LeaseKeeper> _keepers = new(StringComparer.Ordinal);

    private ExceptionDispatchInfo? _failure;
    private long _pullAheadFrom;

    /// <summary>False shortly after a release with a delay, because the worker would pull that job ahead again at once.</summary>
    public bool MayPullAhead => Environment.TickCount64 >= Volatile.Read(ref _pullAheadFrom);

    /// <summary>The first exception that a callback or a disposed client threw. It has stopped the worker.</summary>
    public ExceptionDispatchInfo? Failure => _failure;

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
    public JobRun[] Keep(IReadOnlyList<Job> jobs)
    {
        if (jobs.Any(job => job.Lease?.Token is null))
            throw new RaftQueueException("bad_reply", "The server returned a leased job without a lease.");
        CancellationToken flushBatch = slots is null ? new CancellationToken(canceled: true) : ended;
        return [.. jobs.Select(job => new JobRun(ForHandler(job), client, options, KeeperOf(job), abortToken))];

        RunningJob ForHandler(Job job) => new(job, job.Lease!.Token!) { FlushBatch = flushBatch, Stopping = ended };
    }

    /// <summary>Runs a job that has been given a slot.</summary>
    public void Start(JobRun run) => _ = RunAsync(run);

    private LeaseKeeper KeeperOf(Job job) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_keepers, job.Queue, out _) ??= new LeaseKeeper(client);

    /// <summary>
    /// Runs a job and reports its outcome. Because giving up would waste completed work, the report is retried until the lease is
    /// considered abandoned: the lease has expired, and no node has responded for a further lease duration. Never throws,
    /// but sets <see cref="Failure"/>.
    /// </summary>
    public async Task RunAsync(JobRun run)
    {
        ShutdownTimeout timeout = _abortTimeout;
        long startedAt = Stopwatch.GetTimestamp();
        bool hasSlot = true;
        try
        {
            // The handler may block before its first await, which must not delay the other jobs.
            await Task.Yield();
            await ProcessAsync(run).ConfigureAwait(false);

            // A release that may carry finished work gets as much time as an ack.
            bool isPlainRelease = run.Outcome!.IsRelease && run.RunningJob is { Resumable: null, State: null };
            if (isPlainRelease || abortToken.IsCancellationRequested)
                timeout = new ShutdownTimeout(isPlainRelease ? ended : abortToken);
            PendingOutcome? pending =
                run.RunningJob.IsLeaseLost || run.Outcome.IsRelease || slots is null
                    ? null
                    : new(run.RunningJob.Token, ItemOf(run));
            hasSlot = false;
            FreeSlot(run, pending, startedAt);
            LeaseResult? result =
                run.RunningJob.IsLeaseLost ? new LeaseResult { Token = run.RunningJob.Token, Status = LeaseStatus.LeaseLost }
                : pending is null ? null
                : await pending.Task.ConfigureAwait(false);
            for (TimeSpan pause = Worker.ErrorDelay; ; result = null)
            {
                try
                {
                    result ??= await SendAsync(ItemOf(run), timeout.Token).ConfigureAwait(false);
                }
                catch (OperationCanceledException) when (timeout.Token.IsCancellationRequested)
                {
                    result = new LeaseResult { Token = run.RunningJob.Token, Status = LeaseStatus.Unknown };
                }
                catch (RaftQueueException exception)
                {
                    result = OnReportFailed(run.RunningJob.Token, exception);
                }

                if (!TryPrepareRetry(run, result, ref pause, timeout.Token, out Task prepared))
                {
                    options.OnFinished?.Invoke(run.RunningJob, run.Outcome, result);
                    return;
                }

                await prepared.ConfigureAwait(false);
            }
        }
        catch (Exception exception)
        {
            Interlocked.CompareExchange(ref _failure, ExceptionDispatchInfo.Capture(exception), null);
            slots?.Stop();
        }
        finally
        {
            run.Dispose();
            if (timeout != _abortTimeout)
                timeout.Dispose();
            if (hasSlot)
                FreeSlot(run, outcome: null, startedAt);
            slots?.OnReported(run);
        }
    }

    private void FreeSlot(JobRun run, PendingOutcome? outcome, long startedAt)
    {
        if (run.Outcome is JobOutcome.Return { Delay.Ticks: > 0 })
            Volatile.Write(ref _pullAheadFrom, Environment.TickCount64 + PullAheadPauseMs);
        TimeSpan? duration = run.Outcome is JobOutcome.Return { Started: false } ? null : Stopwatch.GetElapsedTime(startedAt);
        if (slots?.OnHandled(outcome, duration) is { } next)
            Start(next);
    }

    /// <summary>Runs the handler and sets the job's outcome.</summary>
    private async Task ProcessAsync(JobRun run)
    {
        JobOutcome outcome =
            ended.IsCancellationRequested || run.RunningJob.IsLeaseLost ? JobOutcome.ReleaseUnstarted()
            : Telemetry.RecordsHandlers ? await HandleAndRecordAsync(run.RunningJob, run.HandlerToken).ConfigureAwait(false)
            : await HandleAsync(run.RunningJob, run.HandlerToken).ConfigureAwait(false);
        await run.OnHandledAsync(outcome).ConfigureAwait(false);
        await run.ReportFinalStateAsync(outcome.IsRelease ? _abortTimeout.Token : abortToken).ConfigureAwait(false);
    }

    private ValueTask<JobOutcome> HandleAndRecordAsync(RunningJob running, CancellationToken cancellationToken) =>
        Telemetry.ProcessAsync(running.Job, () => HandleAsync(running, cancellationToken));

    private async ValueTask<JobOutcome> HandleAsync(RunningJob running, CancellationToken cancellationToken)
    {
        JobOutcome outcome;
        try
        {
            outcome = await handler(running, cancellationToken).ConfigureAwait(false);
            if (running.Resumable is null || (running.Resumable.Outcome is null && outcome is not JobOutcome.Failure))
                return await client.WithFollowUpsAsync(running, outcome).ConfigureAwait(false);
        }
        catch (OperationCanceledException exception)
            when (abortToken.IsCancellationRequested || exception is JobInterruptedException)
        {
            // The interruption of one job also unwinds the other jobs of its batch.
            outcome = JobOutcome.Release();
        }
        catch (Exception exception)
        {
            string error = running.IsCancelRequested ? "cancelled" : exception.ToString();
            outcome = new JobOutcome.Failure(error, Delay: null, Final: false) { Exception = exception };
        }

        if (running.Resumable is { } resumable)
            outcome = await resumable.FinishAsync(outcome).ConfigureAwait(false);
        return await client.WithFollowUpsAsync(running, outcome).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns false if the result of a report is final. Otherwise <paramref name="prepared"/> completes when the job's outcome,
    /// which may have been replaced, should be reported again.
    /// </summary>
    private bool TryPrepareRetry(JobRun run, LeaseResult result, ref TimeSpan pause, CancellationToken timeout, out Task prepared)
    {
        prepared = Task.CompletedTask;
        JobOutcome outcome = run.Outcome!;
        if (result.IsPostponed && !timeout.IsCancellationRequested)
        {
            prepared = PostponeAsync(run, result);
            return true;
        }

        bool isFollowUpRejected = outcome.FollowUps is not null && result.Pointer != "/result";

        // A rejected token is unrelated to the outcome, and a missing permission can only concern the follow-up jobs.
        bool isInvalid = result is { Status: LeaseStatus.Invalid, Code: not "unauthorized" };
        if (isInvalid && TryDropWaitOrState(run, result, out prepared))
            return true;
        if (isInvalid && isFollowUpRejected)
        {
            prepared = DropFollowUpsAsync(run, $"{result.Code}: {result.Detail}");
            return true;
        }

        if (isInvalid && !result.IsForbidden && outcome is JobOutcome.Success { Result: not null } success)
        {
            // The server rejected the job's result as invalid. Report the error and ack again without the result, so that the
            // completed work is not repeated.
            options.OnError?.Invoke(
                new RaftQueueException(
                    result.Code ?? "invalid_request",
                    $"The result of job {run.RunningJob.Job.Id} was discarded: {result.Detail}"
                )
            );
            run.Outcome = JobOutcome.Done(success.FallbackResult) with { FollowUps = outcome.FollowUps };
            return true;
        }

        bool isUnresolved = result.Status is LeaseStatus.NotApplied or LeaseStatus.Unknown;
        if (!isUnresolved || run.IsAbandoned || timeout.IsCancellationRequested)
            return false;
        prepared = DelayAsync(pause, timeout);
        if (result.Code is "unauthorized" or "forbidden")
            pause = Worker.NextBackoff(pause);
        return true;
    }

    /// <summary>
    /// Returns true if the server has rejected an outcome because of its wait, which then fails the attempt, or because of its
    /// resume state, without which the outcome is reported again.
    /// </summary>
    private bool TryDropWaitOrState(JobRun run, LeaseResult result, out Task prepared)
    {
        prepared = Task.CompletedTask;
        if (run.Outcome is JobOutcome.Return { Wait: { } wait })
        {
            prepared = FailAsync(run, $"The wait \"{wait.Name}\" was rejected: {result.Code}: {result.Detail}");
            return true;
        }

        bool mayBeCause = run.Outcome!.FollowUps is null && !result.IsForbidden;
        if (!mayBeCause || run.Outcome.IsSuccess || run.RunningJob.State is not { IsPending: true } state)
            return false;
        state.Reject(new RaftQueueException(result.Code ?? "invalid_request", result.Detail ?? ""));
        options.OnError?.Invoke(state.Rejection!);
        return true;
    }

    private async Task FailAsync(JobRun run, string error) =>
        run.Outcome = await client.WithFollowUpsAsync(run.RunningJob, JobOutcome.Failed(error)).ConfigureAwait(false);

    /// <summary>
    /// Waits before a postponed outcome is reported again, while the keeper extends the lease. The outcome is replaced if the job
    /// is cancelled or the worker is aborted, because the wait has no other end.
    /// </summary>
    private async Task PostponeAsync(JobRun run, LeaseResult result)
    {
        Job waiting = run.RunningJob.Job;
        bool isFirst = !run.IsPostponed && slots?.OnPostponed(waiting.Queue) != false;
        run.IsPostponed = true;
        if (isFirst)
        {
            string message =
                $"Job {waiting.Id} in queue {waiting.Queue} has run, but cannot finish until there is room for its follow-up "
                + $"jobs. The worker keeps its lease and retries. {result.Detail}";
            options.OnError?.Invoke(
                new RaftQueueException(result.Code ?? "not_applied", message) { RetryAfter = result.RetryAfter }
            );
        }

        await DelayAsync(result.RetryAfter > MinPostponement ? result.RetryAfter.Value : MinPostponement, abortToken)
            .ConfigureAwait(false);
        if (run.RunningJob.IsCancelRequested)
        {
            run.Outcome = JobOutcome.Failed("cancelled");
        }
        else if (abortToken.IsCancellationRequested)
        {
            run.Outcome = JobOutcome.Release(reason: "The worker shut down while the job's follow-up jobs waited for a quota.");
            await run.ReportFinalStateAsync(_abortTimeout.Token).ConfigureAwait(false);
        }
    }

    private static async Task DelayAsync(TimeSpan length, CancellationToken timeout) =>
        await Task.Delay(length, timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task DropFollowUpsAsync(JobRun run, string reason) =>
        run.Outcome = await client.WithRejectedFollowUpsAsync(run.RunningJob, run.Outcome!, reason).ConfigureAwait(false);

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

    private static object ItemOf(JobRun run) => OutcomeItems.Of(run.RunningJob, run.Outcome!);

    private Task<LeaseResult> SendAsync(object item, CancellationToken cancellationToken) =>
        item switch
        {
            Ack ack => client.AckAsync(ack, cancellationToken),
            Nack nack => client.NackAsync(nack, cancellationToken),
            Release release => client.ReleaseAsync(release, cancellationToken),
            _ => client.RescheduleAsync((Reschedule)item, cancellationToken),
        };
}
