namespace RaftQueue.Client;

/// <summary>
/// Keeps a lease alive until the handler finishes. The lease is extended at intervals of a third of its duration, and sooner to
/// report progress or log lines. Extensions continue after the lease expires, because a late one succeeds unless the job has
/// been leased again. The handler is cancelled if a node reports the lease as lost, if no node has responded for a full lease
/// duration after the expiry, if the lease expires while the client's token is rejected, or if cancellation of the job is
/// requested.
/// </summary>
/// <param name="receivedAt">The <see cref="Environment.TickCount64"/> at which the lease response arrived.</param>
internal sealed class LeaseKeeper(
    RaftQueueClient client,
    JobRun run,
    CancellationTokenSource cancelHandler,
    WorkerOptions options,
    long receivedAt
) : IDisposable
{
    /// <summary>The delay between attempts to extend a lease that has already expired.</summary>
    private const double ExpiredRetryDelayMs = 500;

    /// <summary>
    /// The minimum timeout of a request to extend the lease. A node that has no leader takes a few seconds to respond, and the
    /// timeout must be long enough to receive that response, which shows that the node is alive.
    /// </summary>
    private const double MinCallTimeoutMs = 5000;

    private static readonly TimeSpan DefaultDuration = TimeSpan.FromSeconds(30);

    private readonly TimeSpan _duration = DurationOf(run, options);
    private long _expiresAt = receivedAt + RemainingMsOf(run, options);
    private long _extendAt = receivedAt + ExtensionDelayMs(RemainingMsOf(run, options), IntervalMsOf(run, options));
    private CancellationTokenSource? _handled;
    private Task _keepAlive = Task.CompletedTask;
    private JsonText? _reportedProgress;

    /// <summary>
    /// Whether the lease has expired and no node has responded for a full lease duration since, so the job may be running
    /// elsewhere.
    /// </summary>
    public bool IsAbandoned =>
        Environment.TickCount64 >= Math.Max(_expiresAt, client.LastResponseAt) + _duration.TotalMilliseconds;

    private double IntervalMs => IntervalMsOf(run, options);

    private TimeSpan TimeUntilNextCheck =>
        TimeSpan.FromMilliseconds(Math.Clamp(_extendAt - Environment.TickCount64, 0, options.ProgressInterval.TotalMilliseconds));

    /// <summary>Returns how long after its lease response a job can run without a keeper.</summary>
    public static TimeSpan TimeUntilFirstCheck(JobRun run, WorkerOptions options) =>
        TimeSpan.FromMilliseconds(
            Math.Min(
                ExtensionDelayMs(RemainingMsOf(run, options), IntervalMsOf(run, options)),
                options.ProgressInterval.TotalMilliseconds
            )
        );

    public void Start()
    {
        _handled = new CancellationTokenSource();
        _keepAlive = Task.Run(() => KeepAliveAsync(_handled.Token));
    }

    /// <summary>Called when the handler has finished. Completes when no extension is in flight.</summary>
    public async Task StopAsync()
    {
        await _handled!.CancelAsync().ConfigureAwait(false);
        await _keepAlive.ConfigureAwait(false);
    }

    public void Dispose() => _handled?.Dispose();

    private static TimeSpan DurationOf(JobRun run, WorkerOptions options) =>
        options.Lease ?? run.Job.Lease!.Remaining ?? DefaultDuration;

    private static long RemainingMsOf(JobRun run, WorkerOptions options) =>
        (long)(run.Job.Lease!.Remaining ?? DurationOf(run, options)).TotalMilliseconds;

    private static double IntervalMsOf(JobRun run, WorkerOptions options) =>
        (options.ExtendInterval ?? DurationOf(run, options) / 3).TotalMilliseconds;

    private static long ExtensionDelayMs(long remainingMs, double intervalMs) =>
        (long)Math.Clamp(remainingMs > 0 ? remainingMs / 2 : ExpiredRetryDelayMs, 10, Math.Max(10, intervalMs));

    private async Task KeepAliveAsync(CancellationToken handled)
    {
        while (!handled.IsCancellationRequested)
        {
            if (Environment.TickCount64 >= _extendAt || run.Progress != _reportedProgress || run.Logs?.HasUnconfirmed == true)
            {
                bool isKept = await ExtendAsync(handled).ConfigureAwait(false);
                if (!isKept && !await MayFinishWithoutLeaseAsync(handled).ConfigureAwait(false))
                    break;
                ScheduleExtension();
            }

            await Task.Delay(TimeUntilNextCheck, handled).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (handled.IsCancellationRequested)
            return;
        run.LoseLease();
        await cancelHandler.CancelAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Returns whether the handler may continue although its lease is lost. It may if the job died because the lease of its last
    /// attempt expired: no other worker will run the job, and the server still accepts a late ack. It may not if the job timed
    /// out or was dead-lettered, retried or deleted. On the last attempt, also returns true if the job's state is temporarily
    /// unavailable. If the token may not read it, returns false, because a job that timed out would otherwise never be stopped.
    /// </summary>
    private async Task<bool> MayFinishWithoutLeaseAsync(CancellationToken handled)
    {
        if (run.Job.Attempt < run.Job.MaxAttempts)
            return false;
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(handled);
        timeout.CancelAfter(TimeSpan.FromMilliseconds(MinCallTimeoutMs));
        try
        {
            Job? job = await client.GetJobAsync(run.Job.Id, cancellationToken: timeout.Token).ConfigureAwait(false);
            return job is { State: JobState.Dead, Error: "lease expired" };
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            return true;
        }
        catch (RaftQueueException exception) when (exception.IsAccessDenied)
        {
            return false;
        }
        catch (RaftQueueException exception)
        {
            options.OnError?.Invoke(exception);
            return true;
        }
    }

    /// <summary>
    /// Sends the final progress before the job finishes, so that the job does not show a stale value such as 45% forever. A short
    /// job that never reported progress needs no call.
    /// </summary>
    public Task ReportFinalProgressAsync(CancellationToken cancellationToken) =>
        _reportedProgress is null || run.Progress == _reportedProgress ? Task.CompletedTask : ExtendAsync(cancellationToken);

    public Task ReportFinalLogsAsync(CancellationToken cancellationToken) => ExtendAsync(cancellationToken);

    private void ScheduleExtension()
    {
        long now = Environment.TickCount64;
        _extendAt = now + ExtensionDelayMs(_expiresAt - now, IntervalMs);
    }

    /// <summary>
    /// Extends the lease and reports the job's progress. Returns false if the lease is lost, or if it has expired and no node has
    /// responded for a further lease duration. The request is sent even if that time has already passed, because this process may
    /// merely have been suspended.
    /// </summary>
    private async Task<bool> ExtendAsync(CancellationToken handled)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(handled);
        timeout.CancelAfter(TimeSpan.FromMilliseconds(Math.Max(MinCallTimeoutMs, IntervalMs)));
        long sent = Environment.TickCount64;
        _reportedProgress = run.Progress; // If the call fails, the progress is sent with the next extension.
        var extend = new Extend(run.Token, _duration, _reportedProgress) { Logs = run.Logs?.NextBatch() };
        try
        {
            LeaseResult result = await client.ExtendAsync(extend, timeout.Token).ConfigureAwait(false);
            if (result.Status == LeaseStatus.Ok)
                run.Logs?.Confirm();
            if (result.Status == LeaseStatus.Ok)
                _expiresAt = sent + (long)(result.Remaining ?? _duration).TotalMilliseconds;
            if (result.Status == LeaseStatus.LeaseLost)
                return false;
            if (result.Status == LeaseStatus.Invalid)
            {
                // The server rejected the extension, probably because the progress that the handler reported is invalid. Clear
                // the progress, or later extensions would also fail and the lease would expire.
                options.OnError?.Invoke(
                    new RaftQueueException(
                        result.Code ?? "invalid_request",
                        $"The lease of job {run.Job.Id} was not extended: {result.Detail}"
                    )
                );
                run.Progress = null;
            }

            if (!result.CancelRequested || run.IsCancelRequested)
                return true;
            run.RequestCancel();
            await cancelHandler.CancelAsync().ConfigureAwait(false);
            return true;
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            // The extension was cancelled because the handler finished or the server did not respond in time. The next extension
            // may use another connection or server.
            return !IsAbandoned;
        }
        catch (RaftQueueException exception)
        {
            // A cluster that rejects this client still serves other workers, which can lease the job once the lease has expired.
            options.OnError?.Invoke(exception);
            return exception.IsAccessDenied ? Environment.TickCount64 < _expiresAt : !IsAbandoned;
        }
    }
}
