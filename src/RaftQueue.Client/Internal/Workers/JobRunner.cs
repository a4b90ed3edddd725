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
        return [.. jobs.Select(job => new JobRun(CreateRun(job), client, options, KeeperOf(job), abortToken))];

        RunningJob CreateRun(Job job) => new(job, job.Lease!.Token!) { FlushBatch = flushBatch, Stopping = ended };
    }

    /// <summary>Runs a job that has been given a slot.</summary>
    public void Start(JobRun job) => _ = RunAsync(job);

    private LeaseKeeper KeeperOf(Job job) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_keepers, job.Queue, out _) ??= new LeaseKeeper(client);

    /// <summary>
    /// Runs a job and reports its outcome. Because giving up would waste completed work, the report is retried until the lease is
    /// considered abandoned: the lease has expired, and no node has responded for a further lease duration. Never throws,
    /// but sets <see cref="Failure"/>.
    /// </summary>
    public async Task RunAsync(JobRun job)
    {
        ShutdownTimeout timeout = _abortTimeout;
        long startedAt = Stopwatch.GetTimestamp();
        bool hasSlot = true;
        try
        {
            // The handler may block before its first await, which must not delay the other jobs.
            await Task.Yield();
            await ProcessAsync(job).ConfigureAwait(false);

            // A release that may carry finished work gets as much time as an ack.
            bool isPlainRelease = job.Outcome!.IsRelease && job.Run is { Resumable: null, State: null };
            if (isPlainRelease || abortToken.IsCancellationRequested)
                timeout = new ShutdownTimeout(isPlainRelease ? ended : abortToken);
            PendingOutcome? pending =
                job.Run.IsLeaseLost || job.Outcome.IsRelease || slots is null ? null : new(job.Run.Token, ItemOf(job));
            hasSlot = false;
            FreeSlot(job, pending, startedAt);
            LeaseResult? result =
                job.Run.IsLeaseLost ? new LeaseResult { Token = job.Run.Token, Status = LeaseStatus.LeaseLost }
                : pending is null ? null
                : await pending.Task.ConfigureAwait(false);
            for (TimeSpan pause = Worker.ErrorDelay; ; result = null)
            {
                try
                {
                    result ??= await SendAsync(ItemOf(job), timeout.Token).ConfigureAwait(false);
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
        catch (Exception exception)
        {
            Interlocked.CompareExchange(ref _failure, ExceptionDispatchInfo.Capture(exception), null);
            slots?.Stop();
        }
        finally
        {
            job.Dispose();
            if (timeout != _abortTimeout)
                timeout.Dispose();
            if (hasSlot)
                FreeSlot(job, outcome: null, startedAt);
            slots?.OnReported(job);
        }
    }

    private void FreeSlot(JobRun job, PendingOutcome? outcome, long startedAt)
    {
        if (job.Outcome is JobOutcome.Return { Delay.Ticks: > 0 })
            Volatile.Write(ref _pullAheadFrom, Environment.TickCount64 + PullAheadPauseMs);
        TimeSpan? duration = job.Outcome is JobOutcome.Return { Started: false } ? null : Stopwatch.GetElapsedTime(startedAt);
        if (slots?.OnHandled(outcome, duration) is { } next)
            Start(next);
    }

    /// <summary>Runs the handler and sets the job's outcome.</summary>
    private async Task ProcessAsync(JobRun job)
    {
        JobOutcome outcome =
            ended.IsCancellationRequested || job.Run.IsLeaseLost ? JobOutcome.ReleaseUnstarted()
            : Telemetry.RecordsHandlers ? await HandleAndRecordAsync(job.Run, job.HandlerToken).ConfigureAwait(false)
            : await HandleAsync(job.Run, job.HandlerToken).ConfigureAwait(false);
        await job.OnHandledAsync(outcome).ConfigureAwait(false);
        await job.ReportFinalStateAsync(outcome.IsRelease ? _abortTimeout.Token : abortToken).ConfigureAwait(false);
    }

    private ValueTask<JobOutcome> HandleAndRecordAsync(RunningJob run, CancellationToken cancellationToken) =>
        Telemetry.ProcessAsync(run.Job, () => HandleAsync(run, cancellationToken));

    private async ValueTask<JobOutcome> HandleAsync(RunningJob run, CancellationToken cancellationToken)
    {
        JobOutcome outcome;
        try
        {
            outcome = await handler(run, cancellationToken).ConfigureAwait(false);
            if (run.Resumable is null || (run.Resumable.Outcome is null && outcome is not JobOutcome.Failure))
                return await client.WithFollowUpsAsync(run, outcome).ConfigureAwait(false);
        }
        catch (OperationCanceledException exception)
            when (abortToken.IsCancellationRequested || exception is JobInterruptedException)
        {
            // The interruption of one job also unwinds the other jobs of its batch.
            outcome = JobOutcome.Release();
        }
        catch (Exception exception)
        {
            string error = run.IsCancelRequested ? "cancelled" : exception.ToString();
            outcome = new JobOutcome.Failure(error, Delay: null, Final: false) { Exception = exception };
        }

        if (run.Resumable is { } resumable)
            outcome = await resumable.FinishAsync(outcome).ConfigureAwait(false);
        return await client.WithFollowUpsAsync(run, outcome).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns false if the result of a report is final. Otherwise <paramref name="prepared"/> completes when the job's outcome,
    /// which may have been replaced, should be reported again.
    /// </summary>
    private bool TryPrepareRetry(JobRun job, LeaseResult result, ref TimeSpan pause, CancellationToken timeout, out Task prepared)
    {
        prepared = Task.CompletedTask;
        JobOutcome outcome = job.Outcome!;
        if (result.IsPostponed && !timeout.IsCancellationRequested)
        {
            prepared = PostponeAsync(job, result);
            return true;
        }

        bool isFollowUpRejected = outcome.FollowUps is not null && result.Pointer != "/result";

        // A rejected token is unrelated to the outcome, and a missing permission can only concern the follow-up jobs.
        bool isInvalid = result is { Status: LeaseStatus.Invalid, Code: not "unauthorized" };
        if (isInvalid && TryDropWaitOrState(job, result, out prepared))
            return true;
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
        prepared = DelayAsync(pause, timeout);
        if (result.Code is "unauthorized" or "forbidden")
            pause = Worker.NextBackoff(pause);
        return true;
    }

    /// <summary>
    /// Returns true if the server has rejected an outcome because of its wait, which then fails the attempt, or because of its
    /// resume state, without which the outcome is reported again.
    /// </summary>
    private bool TryDropWaitOrState(JobRun job, LeaseResult result, out Task prepared)
    {
        prepared = Task.CompletedTask;
        if (job.Outcome is JobOutcome.Return { Wait: { } wait })
        {
            prepared = FailAsync(job, $"The wait \"{wait.Name}\" was rejected: {result.Code}: {result.Detail}");
            return true;
        }

        bool mayBeCause = job.Outcome!.FollowUps is null && !result.IsForbidden;
        if (!mayBeCause || job.Outcome.IsSuccess || job.Run.State is not { IsPending: true } state)
            return false;
        state.Reject(new RaftQueueException(result.Code ?? "invalid_request", result.Detail ?? ""));
        options.OnError?.Invoke(state.Rejection!);
        return true;
    }

    private async Task FailAsync(JobRun job, string error) =>
        job.Outcome = await client.WithFollowUpsAsync(job.Run, JobOutcome.Failed(error)).ConfigureAwait(false);

    /// <summary>
    /// Waits before a postponed outcome is reported again, while the keeper extends the lease. The outcome is replaced if the job
    /// is cancelled or the worker is aborted, because the wait has no other end.
    /// </summary>
    private async Task PostponeAsync(JobRun job, LeaseResult result)
    {
        Job waiting = job.Run.Job;
        bool isFirst = !job.IsPostponed && slots?.OnPostponed(waiting.Queue) != false;
        job.IsPostponed = true;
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
        if (job.Run.IsCancelRequested)
        {
            job.Outcome = JobOutcome.Failed("cancelled");
        }
        else if (abortToken.IsCancellationRequested)
        {
            job.Outcome = JobOutcome.Release(reason: "The worker shut down while the job's follow-up jobs waited for a quota.");
            await job.ReportFinalStateAsync(_abortTimeout.Token).ConfigureAwait(false);
        }
    }

    private static async Task DelayAsync(TimeSpan length, CancellationToken timeout) =>
        await Task.Delay(length, timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task DropFollowUpsAsync(JobRun job, string reason) =>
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

    private static object ItemOf(JobRun job) => OutcomeItems.Of(job.Run, job.Outcome!);

    private Task<LeaseResult> SendAsync(object item, CancellationToken cancellationToken) =>
        item switch
        {
            Ack ack => client.AckAsync(ack, cancellationToken),
            Nack nack => client.NackAsync(nack, cancellationToken),
            Release release => client.ReleaseAsync(release, cancellationToken),
            _ => client.RescheduleAsync((Reschedule)item, cancellationToken),
        };
}
