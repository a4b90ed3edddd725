namespace RaftQueue.Client;

/// <summary>The worker's state for a job, from the lease response until the job's outcome has been reported.</summary>
/// <remarks>
/// The lease is extended for that whole time, at intervals of a third of its duration, and sooner to report progress or log
/// lines. Extensions continue after the lease expires, because a late one succeeds unless the job has been leased again.
/// The handler is cancelled if a node reports the lease as lost, if no node has responded for a full lease duration after the
/// expiry, if the lease expires while the client's token is rejected, or if cancellation of the job is requested.
/// </remarks>
internal sealed partial class JobRun : IRunOwner, IDisposable
{
    /// <summary>The delay between attempts to extend a lease that has already expired.</summary>
    private const double ExpiredRetryDelayMs = 500;

    private static readonly TimeSpan DefaultDuration = TimeSpan.FromSeconds(30);

    /// <summary>How long a final report waits for an extension in flight, which may hang on a dead connection.</summary>
    private static readonly TimeSpan MaxExtensionWait = TimeSpan.FromSeconds(1);

    // Orders the end of the handler and the keeper's changes to the handler's token, progress and log.
    private readonly Lock _lock = new();
    private readonly RaftQueueClient _client;
    private readonly WorkerOptions _options;
    private readonly LeaseKeeper _keeper;
    private readonly CancellationTokenSource _cancelHandler;
    private readonly TimeSpan _duration;
    private volatile bool _isHandled;
    private volatile bool _isPostponed;
    private Task _cancelling = Task.CompletedTask;
    private Task _extending = Task.CompletedTask;
    private JsonText? _reportedProgress;
    private long _expiresAt;

    // Only the keeper uses the schedule, once the job has been added to it.
    private long _extendAt;
    private long _checkFrom;

    /// <summary>Starts to keep the lease of a job that has just been granted.</summary>
    public JobRun(
        RunningJob running,
        RaftQueueClient client,
        WorkerOptions options,
        LeaseKeeper keeper,
        CancellationToken abortToken
    )
    {
        (RunningJob, _client, _options, _keeper) = (running, client, options, keeper);
        _cancelHandler = CancellationTokenSource.CreateLinkedTokenSource(abortToken);
        HandlerToken = _cancelHandler.Token;
        _duration = options.LeaseDuration ?? running.Job.Lease!.Remaining ?? DefaultDuration;
        _expiresAt = BlockingCalls.DeadlineAfter(running.Job.Lease!.Remaining ?? _duration);
        running.Owner = this;
        ScheduleExtension();
        keeper.Add(this);
    }

    public RunningJob RunningJob { get; }

    public RaftQueueClient Client => _client;

    public bool HasCluster => true;

    public CancellationToken HandlerToken { get; }

    /// <summary>The outcome to report, or null until the handler has finished.</summary>
    public JobOutcome? Outcome { get; set; }

    /// <summary>The <see cref="System.Diagnostics.Stopwatch"/> timestamp at which the job got its slot.</summary>
    public long StartedAt { get; set; }

    public bool HasSlot { get; set; }

    /// <summary>Whether the server has postponed the outcome at least once.</summary>
    public bool IsPostponed
    {
        get => _isPostponed;
        set => _isPostponed = value;
    }

    /// <summary>The <see cref="Environment.TickCount64"/> by which the keeper must call <see cref="NeedsExtension"/>.</summary>
    public long CheckAt { get; private set; }

    public double IntervalMs => (_options.ExtendInterval ?? _duration / 3).TotalMilliseconds;

    /// <summary>
    /// Whether the lease has expired and no node has responded for a full lease duration since, so the job may be running
    /// elsewhere.
    /// </summary>
    public bool IsAbandoned => UntilAbandonedMs <= 0;

    public bool IsExpired => Environment.TickCount64 >= Volatile.Read(ref _expiresAt);

    public double UntilAbandonedMs =>
        Math.Max(Volatile.Read(ref _expiresAt), _client.Api.LastResponseAt)
        + _duration.TotalMilliseconds
        - Environment.TickCount64;

    /// <summary>
    /// Records the handler's outcome. From now on, extensions only keep the lease until that outcome has been reported. The task
    /// completes when the callbacks of the handler's token have run.
    /// </summary>
    public Task OnHandledAsync(JobOutcome outcome)
    {
        lock (_lock)
        {
            (Outcome, _isHandled) = (outcome, true);
            _handlerEnded?.TrySetResult();
            return _cancelling;
        }
    }

    /// <summary>
    /// Sends what the outcome cannot carry: the log lines of a released job, and the final progress of any other, so that the job
    /// does not show a stale value such as 45% forever. A short job that never reported progress needs no call.
    /// </summary>
    public Task ReportFinalStateAsync(CancellationToken cancellationToken)
    {
        bool isNeeded = Outcome!.IsRelease
            ? RunningJob.Logs?.FinalBatch() is not null
            : _reportedProgress is not null && RunningJob.Progress != _reportedProgress;
        return isNeeded && !RunningJob.IsLeaseLost ? SendFinalStateAsync(cancellationToken) : Task.CompletedTask;
    }

    public bool NeedsExtension(long now)
    {
        if (now < _checkFrom)
            return false;
        if (!_isHandled && RunningJob.State?.IsPending == true && _storingCursors?.IsCompleted != false)
            _storingCursors = Task.Run(StoreCursorsAsync);
        if (CheckAt >= _extendAt || now >= _extendAt)
            return true;
        if (!_isHandled && (RunningJob.Progress != _reportedProgress || RunningJob.Logs?.HasUnconfirmed == true))
            return true;
        ScheduleCheck(now);
        return false;
    }

    /// <summary>
    /// Returns the next extension. It is sent even if the lease counts as abandoned, because this process may merely have been
    /// suspended.
    /// </summary>
    /// <param name="extending">Completes when the request has ended.</param>
    public Extend BeginExtension(Task extending)
    {
        lock (_lock)
        {
            if (_isHandled)
                return new Extend(RunningJob.Token, _duration);
            _extending = extending;
            _reportedProgress = RunningJob.Progress; // If the call fails, the progress is sent with the next extension.
            IReadOnlyList<NewLogLine>? logs = _isStepSendingLogs ? null : RunningJob.Logs?.NextBatch();
            return RunningJob.NewReport(_duration, _reportedProgress) with { Logs = logs };
        }
    }

    public void OnExtended(Extend extend, LeaseResult result, long sentAt)
    {
        if (result.Status == LeaseStatus.Ok)
            Volatile.Write(ref _expiresAt, sentAt + (long)(result.Remaining ?? _duration).TotalMilliseconds);
        ReportIfInvalid(result);
        lock (_lock)
        {
            ConfirmLogs(extend, result);
            CancelIfRequested(result);
        }

        if (IsPostponed && result.CancelRequested)
            RunningJob.RequestCancel();
        ContinueIf(result.Status != LeaseStatus.LeaseLost || result.MayFinish);
    }

    /// <param name="error">The reason, or null if the request timed out.</param>
    public void OnNotExtended(Extend extend, RaftQueueException? error)
    {
        if (error is not null)
        {
            // Progress that a node rejects must not cost the lease.
            if (extend.Progress is not null && error is { MayDependOnContent: true, IsAccessDenied: false })
                RunningJob.Progress = null;
            _options.OnError?.Invoke(error);
        }

        // A cluster that rejects this client still serves other workers, which can lease the job once the lease has expired.
        ContinueIf(error is { IsAccessDenied: true } ? !IsExpired : !IsAbandoned);
    }

    /// <summary>Gives up the lease, and makes <see cref="OnHandledAsync"/> throw the exception.</summary>
    public void Fail(Exception exception)
    {
        lock (_lock)
        {
            ContinueIf(isKept: false);
            _cancelling = Task.WhenAll(Task.FromException(exception), _cancelling);
        }
    }

    public void Dispose()
    {
        _keeper.Remove(this);
        _cancelHandler.Dispose();
        _handlerEnded?.TrySetResult();
        Suspects.End(this);
    }

    private async Task SendFinalStateAsync(CancellationToken cancellationToken)
    {
        // An extension in flight may carry log lines, which must arrive once and in order.
        await _extending.WaitAsync(MaxExtensionWait, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(_keeper.CallTimeoutOf([this]));
        try
        {
            Extend extend = RunningJob.NewReport(_duration, RunningJob.Progress) with { Logs = RunningJob.Logs?.NextBatch() };
            LeaseResult result = await _client.Leases.ExtendAsync(extend, timeout.Token).ConfigureAwait(false);
            ReportIfInvalid(result);
            if (result.Status == LeaseStatus.Ok)
                RunningJob.Logs?.Confirm();
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            // The outcome matters more than the progress and the log, and must not wait any longer.
        }
        catch (RaftQueueException exception)
        {
            _options.OnError?.Invoke(exception);
        }
    }

    /// <summary>
    /// The server probably rejected the extension because the progress that the handler reported is invalid. The progress is
    /// cleared, or later extensions would also fail and the lease would expire.
    /// </summary>
    private void ReportIfInvalid(LeaseResult result)
    {
        if (result.Status != LeaseStatus.Invalid)
            return;
        string message = $"The lease of job {RunningJob.Job.Id} was not extended: {result.Detail}";
        _options.OnError?.Invoke(new RaftQueueException(result.Code ?? "invalid_request", message));
        RunningJob.Progress = null;
    }

    private void ContinueIf(bool isKept)
    {
        if (isKept)
        {
            ScheduleExtension();
            return;
        }

        _keeper.Remove(this);
        lock (_lock)
        {
            // The job's own outcome may have ended the lease, so only the response to that outcome counts.
            if (_isHandled)
                return;
            RunningJob.LoseLease();
            CancelHandler();
        }
    }

    private void CancelIfRequested(LeaseResult result)
    {
        if (_isHandled || !result.CancelRequested || RunningJob.IsCancelRequested)
            return;
        RunningJob.RequestCancel();
        CancelHandler();
    }

    /// <summary>Signals the token at once, but runs its callbacks on the pool, where they cannot block the keeper.</summary>
    private void CancelHandler()
    {
        if (!_cancelHandler.IsCancellationRequested)
            _cancelling = Task.WhenAll(_cancelHandler.CancelAsync(), WatchHandlerAsync());
    }

    private void ScheduleExtension()
    {
        long now = Environment.TickCount64;
        long remainingMs = _expiresAt - now;
        _extendAt = now + (long)Math.Clamp(remainingMs > 0 ? remainingMs / 2 : ExpiredRetryDelayMs, 10, Math.Max(10, IntervalMs));
        ScheduleCheck(now);
    }

    /// <summary>A check may be up to a tenth of its delay early, so that many jobs share one wakeup and one request.</summary>
    private void ScheduleCheck(long now)
    {
        CheckAt = Math.Min(_extendAt, now + (long)_options.ProgressInterval.TotalMilliseconds);
        _checkFrom = CheckAt - ((CheckAt - now) / 10);
    }
}
