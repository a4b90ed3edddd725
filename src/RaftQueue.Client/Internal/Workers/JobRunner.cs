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
internal sealed partial class JobRunner(
    RaftQueueClient client,
    WorkerOptions options,
    JobHandler handler,
    WorkerSlots? slots,
    CancellationToken ended,
    CancellationToken abortToken
) : IDisposable
{
    private const long PullAheadPauseMs = 1000;

    private static readonly JobOutcome StillRunning = JobOutcome.ReleaseUnstarted(
        TimeSpan.FromSeconds(5),
        "An earlier attempt is still running in the worker's process."
    );

    /// <summary>The timeout for all outcomes that are already being reported when the worker is aborted.</summary>
    private readonly ShutdownTimeout _abortTimeout = new(abortToken);

    private readonly Dictionary<string, LeaseKeeper> _keepers = new(StringComparer.Ordinal);
    private readonly OpenBatches _openBatches = new(options.Concurrency);
    private readonly UnknownJobs _unknownJobs = new(options);

    private ExceptionDispatchInfo? _failure;
    private long _pullAheadFrom;

    /// <summary>False shortly after a release with a delay, because the worker would pull that job ahead again at once.</summary>
    public bool MayPullAhead => Environment.TickCount64 >= Volatile.Read(ref _pullAheadFrom);

    /// <summary>The first exception that a callback or a disposed client threw. It has stopped the worker.</summary>
    public ExceptionDispatchInfo? Failure => _failure;

    public void PausePullAhead() => Volatile.Write(ref _pullAheadFrom, Environment.TickCount64 + PullAheadPauseMs);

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
    public JobRun[] Keep(IReadOnlyList<JobInfo> jobs, long requestedAt = 0)
    {
        if (jobs.Any(job => job.Lease?.Token is null))
            throw new RaftQueueException("bad_reply", "The server returned a leased job without a lease.");
        CancellationToken flushBatch = slots is null ? new CancellationToken(canceled: true) : ended;
        JobRun[] runs = [.. jobs.Select(job => new JobRun(ForHandler(job), client, options, KeeperOf(job), abortToken))];
        if (options.OrderedBatchTypes is { } types)
            JobSequence.Assign(runs.Select(run => run.RunningJob), types);
        return runs;

        RunningJob ForHandler(JobInfo job) =>
            new(job, job.Lease!.Token!)
            {
                LeaseRequestedAt = requestedAt,
                FlushBatch = flushBatch,
                OpenBatches = _openBatches,
                Stopping = ended,
                Aborting = options is { RunsApplicationCode: true, AcceptsLateSuccess: false } ? abortToken : default,
            };
    }

    /// <summary>Runs a job that has been given a slot.</summary>
    public void Start(JobRun run) => _ = RunAsync(run);

    private LeaseKeeper KeeperOf(JobInfo job) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_keepers, job.Queue, out _) ??= new LeaseKeeper(client);

    /// <summary>
    /// Runs a job and reports its outcome. Because giving up would waste completed work, the report is retried until the lease is
    /// considered abandoned: the lease has expired, and no node has responded for a further lease duration. Never throws,
    /// but sets <see cref="Failure"/>.
    /// </summary>
    public async Task RunAsync(JobRun run)
    {
        ShutdownTimeout timeout = _abortTimeout;
        (run.StartedAt, run.HasSlot) = (Stopwatch.GetTimestamp(), true);
        JobSequence.Position? position = run.RunningJob.InSequence;
        try
        {
            bool isAdmitted = options.Throttle?.TryStart(run.RunningJob.Job.Queue) ?? true;

            // The handler may block before its first await, which must not delay the other jobs.
            await Task.Yield();
            await ProcessAsync(run, isAdmitted).ConfigureAwait(false);
            if (abortToken.IsCancellationRequested)
                timeout = new ShutdownTimeout(abortToken);
            LeaseResult? result = position is null
                ? null
                : await TakeTurnAsync(run, position, timeout.Token).ConfigureAwait(false);

            // A release that may carry finished work gets as much time as an ack.
            if (run.Outcome!.IsRelease && run.RunningJob is { Resumable: null, State: null } && timeout == _abortTimeout)
                timeout = new ShutdownTimeout(ended);
            if (run.RunningJob.IsLeaseLost)
                result = new LeaseResult { Token = run.RunningJob.Token, Status = LeaseStatus.LeaseLost };
            bool mayBeCarried = result is null && run.HasSlot && !run.Outcome.IsRelease && slots is not null;
            PendingOutcome? pending = mayBeCarried ? new(run.RunningJob.Token, ItemOf(run)) : null;
            FreeSlot(run, pending);
            if (pending is not null)
                result = await pending.Task.ConfigureAwait(false);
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
                    options.OnError?.Invoke(exception);
                    result = OutcomeActions.ResultOf(run.RunningJob.Token, exception);
                }

                if (!TryPrepareRetry(run, result, ref pause, timeout.Token, out Task prepared))
                {
                    options.OnFinished?.Invoke(run.RunningJob, run.Outcome, result);
                    position?.EndTurn(hasSucceeded: run.Outcome.IsSuccess && result.Status == LeaseStatus.Ok);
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
            FreeSlot(run, outcome: null);
            position?.EndTurn(hasSucceeded: false);
            slots?.OnReported(run);
        }
    }

    private void FreeSlot(JobRun run, PendingOutcome? outcome)
    {
        if (!run.HasSlot)
            return;
        run.HasSlot = false;
        if (run.Outcome is JobOutcome.Return { Delay.Ticks: > 0 })
            PausePullAhead();
        TimeSpan? duration = run.Outcome is JobOutcome.Return { Started: false } ? null : Stopwatch.GetElapsedTime(run.StartedAt);
        if (slots?.OnHandled(outcome, duration) is { } next)
            Start(next);
    }

    /// <summary>Runs the handler and sets the job's outcome.</summary>
    private async Task ProcessAsync(JobRun run, bool isAdmitted)
    {
        RunningJob running = run.RunningJob;
        JobOutcome outcome = StillRunning;
        if (!isAdmitted)
        {
            outcome = JobOutcome.ReleaseUnstarted(reason: "The worker slowed the queue down.");
        }
        else if (ended.IsCancellationRequested || running.IsLeaseLost)
        {
            outcome = JobOutcome.ReleaseUnstarted();
        }
        else if (NeedsResults(running.Job) && await FetchResultsAsync(run).ConfigureAwait(false) is { } postponement)
        {
            outcome = postponement;
        }
        else if (_unknownJobs.ReleaseIfUnreadable(running.Job) is { } release)
        {
            outcome = release;
        }
        else if (ActiveHandlers.TryAdd(client, running.Job))
        {
            try
            {
                run.OnStarting();
                outcome = Telemetry.RecordsHandlers
                    ? await HandleAndRecordAsync(running, run.HandlerToken).ConfigureAwait(false)
                    : await HandleAsync(running, run.HandlerToken).ConfigureAwait(false);
            }
            finally
            {
                // This must precede the report, whose response may already contain the job's next lease.
                ActiveHandlers.Remove(client, running.Job.Id);
            }
        }

        if (running.InSequence is { IsUnhandled: true })
            outcome = JobSequence.Unhandled;
        if (isAdmitted)
            options.Throttle?.OnEnded(running.Job.Queue);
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
            StepGate.EnterHandler();
            Task<JobOutcome> handling = handler(running, cancellationToken);
            if (!handling.IsCompleted)
                handling = await Task.WhenAny(handling, running.Abandoned.Task).ConfigureAwait(false);
            outcome = running.UnlessCutShort(await handling.ConfigureAwait(false));
            if (running.FindResumable() is { } returned)
                outcome = await returned.FinishAsync(outcome, hasThrown: false).ConfigureAwait(false);
            return await client.WithFollowUpsAsync(running, outcome).ConfigureAwait(false);
        }
        catch (Exception exception) when (IsCausedByShutdown(exception))
        {
            outcome = JobOutcome.Release();
        }
        catch (Exception exception)
        {
            outcome = running.FailureOf(exception);
        }

        if (running.Resumable is { } resumable)
            outcome = await resumable.FinishAsync(outcome, hasThrown: true).ConfigureAwait(false);
        return await client.WithFollowUpsAsync(running, outcome).ConfigureAwait(false);
    }

    private bool IsCausedByShutdown(Exception exception) =>
        exception is JobInterruptedException // The interruption of one job also unwinds the other jobs of its batch.
        || (exception is OperationCanceledException && options.HostStopping.IsCancellationRequested)
        // Libraries wrap a cancellation in their own exceptions, so any error may be the result of the abort.
        || (abortToken.IsCancellationRequested && !PermanentFailureException.IsPermanent(exception));

    private object ItemOf(JobRun run)
    {
        bool mayPatch = run.RunningJob.Job.Lease!.AcceptsPatches && !run.MustReportWholeState;
        object item = OutcomeItems.Of(run.RunningJob, run.Outcome!, mayPatch);
        run.HasReportedPatch = item is Nack { ResumePatch: not null } or Release { ResumePatch: not null };
        return run.Outcome is JobOutcome.Success { YieldsToCancellation: true }
            ? client.Leases.YieldingAcks.Mark((Ack)item)
            : item;
    }

    private Task<LeaseResult> SendAsync(object item, CancellationToken cancellationToken) =>
        item switch
        {
            Ack { UnlessCancelled: true } ack => client.Leases.YieldingAcks.SendAsync(ack, cancellationToken),
            Ack ack => client.Leases.AckAsync(ack, cancellationToken),
            Nack nack => client.Leases.NackAsync(nack, cancellationToken),
            Release release => client.Leases.ReleaseAsync(release, cancellationToken),
            _ => client.Leases.RescheduleAsync((Reschedule)item, cancellationToken),
        };
}
