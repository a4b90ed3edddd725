namespace RaftQueue.Client;

/// <summary>
/// Keeps a lease alive until the handler finishes. The lease is extended at intervals of a third of its duration, and sooner to
/// report progress. Extensions continue after the lease expires, because a late extension succeeds as long as the job has not
/// been leased again. The handler is cancelled if a node reports the lease as lost, if no node has responded for a full lease
/// duration after the expiry, or if cancellation of the job is requested.
/// </summary>
internal sealed class LeaseKeeper(RaftQueueClient client, JobRun run, TimeSpan length, CancellationTokenSource cancelHandler, WorkerOptions options) : IDisposable
{
    /// <summary>The delay between attempts after the lease has expired.</summary>
    private const double LatePauseMs = 500;

    /// <summary>
    /// The minimum timeout of a call. A node without a leader takes a few seconds to respond, and that response shows it is
    /// alive.
    /// </summary>
    private const double LeastPatienceMs = 5000;

    private readonly Lock _lock = new();
    private long _end = Environment.TickCount64 + (long)(run.Job.Lease!.Remaining ?? length).TotalMilliseconds;
    private long _extendAt;
    private ITimer? _firstLook; // Null once the handler has finished.
    private CancellationTokenSource? _handled;
    private Task _keeping = Task.CompletedTask;
    private JsonText? _toldProgress;

    /// <summary>
    /// Whether the lease has expired and no node has responded for a full lease duration since, so the job may be running
    /// elsewhere.
    /// </summary>
    public bool IsGivenUp => Environment.TickCount64 >= Math.Max(_end, client.AnsweredAt) + length.TotalMilliseconds;

    private double PaceMs => (options.ExtendEvery ?? length / 3).TotalMilliseconds;

    private TimeSpan UntilNextLook =>
        TimeSpan.FromMilliseconds(Math.Clamp(_extendAt - Environment.TickCount64, 0, options.ProgressEvery.TotalMilliseconds));

    /// <summary>Starts only a timer, because most jobs finish before their lease needs an extension.</summary>
    public void Start()
    {
        PlanExtension();
        lock (_lock) _firstLook = TimeProvider.System.CreateTimer(static self => ((LeaseKeeper)self!).BeginKeeping(), this, UntilNextLook, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Called when the handler has finished. Completes when no extension is in flight.</summary>
    public async Task StopAsync()
    {
        lock (_lock)
        {
            _firstLook!.Dispose();
            _firstLook = null;
        }

        if (_handled is null) return;
        await _handled.CancelAsync().ConfigureAwait(false);
        await _keeping.ConfigureAwait(false);
    }

    public void Dispose() => _handled?.Dispose();

    private void BeginKeeping()
    {
        lock (_lock)
        {
            if (_firstLook is null) return;
            _handled = new CancellationTokenSource();
            _keeping = Task.Run(() => KeepAsync(_handled.Token));
        }
    }

    private async Task KeepAsync(CancellationToken handled)
    {
        while (!handled.IsCancellationRequested)
        {
            if (Environment.TickCount64 >= _extendAt || run.Progress != _toldProgress)
            {
                bool isKept = await ExtendAsync(handled).ConfigureAwait(false);
                if (!isKept && !await MayFinishWithoutLeaseAsync(handled).ConfigureAwait(false)) break;
                PlanExtension();
            }

            await Task.Delay(UntilNextLook, handled).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (handled.IsCancellationRequested) return;
        run.LoseLease();
        await cancelHandler.CancelAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// A job whose last lease expired is dead: no other worker runs it, and a late ack still counts. That is not so after a
    /// timeout, or once the job was dead-lettered, retried or deleted. While no node responds, the handler continues.
    /// </summary>
    private async Task<bool> MayFinishWithoutLeaseAsync(CancellationToken handled)
    {
        if (run.Job.Attempt < run.Job.MaxAttempts) return false;
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(handled);
        patience.CancelAfter(TimeSpan.FromMilliseconds(LeastPatienceMs));
        try
        {
            Job? job = await client.GetJobAsync(run.Job.Id, cancel: patience.Token).ConfigureAwait(false);
            return job is { State: JobState.Dead, Error: "lease expired" };
        }
        catch (OperationCanceledException) when (patience.IsCancellationRequested)
        {
            return true;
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
    public Task TellLastProgressAsync(CancellationToken cancel) =>
        _toldProgress is null || run.Progress == _toldProgress ? Task.CompletedTask : ExtendAsync(cancel);

    private void PlanExtension()
    {
        long now = Environment.TickCount64;
        _extendAt = now + (long)Math.Clamp(_end > now ? (_end - now) / 2 : LatePauseMs, 10, Math.Max(10, PaceMs));
    }

    /// <summary>
    /// Returns false if the lease is lost or abandoned. It always tries once first, because the process may have been suspended
    /// past the expiry.
    /// </summary>
    private async Task<bool> ExtendAsync(CancellationToken handled)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(handled);
        patience.CancelAfter(TimeSpan.FromMilliseconds(Math.Max(LeastPatienceMs, PaceMs)));
        long sent = Environment.TickCount64;
        _toldProgress = run.Progress; // If the call fails, the progress is sent with the next extension.
        try
        {
            LeaseResult result = await client.ExtendAsync(new Extend(run.Token, length, _toldProgress), patience.Token).ConfigureAwait(false);
            if (result.Status == LeaseStatus.Ok) _end = sent + (long)(result.Remaining ?? length).TotalMilliseconds;
            if (result.Status == LeaseStatus.LeaseLost) return false;
            if (result.Status == LeaseStatus.Invalid)
            {
                // Drop the progress, so that the job does not lose its lease because the server rejects that value.
                options.OnError?.Invoke(new RaftQueueException(result.Code ?? "invalid_request", $"The lease of job {run.Job.Id} was not extended: {result.Detail}"));
                run.Progress = null;
            }

            if (!result.CancelRequested || run.IsCancelRequested) return true;
            run.RequestCancel();
            await cancelHandler.CancelAsync().ConfigureAwait(false);
            return true;
        }
        catch (OperationCanceledException) when (patience.IsCancellationRequested)
        {
            // The handler finished, or the server is unresponsive. The next call may use another connection or server.
            return !IsGivenUp;
        }
        catch (RaftQueueException exception)
        {
            options.OnError?.Invoke(exception);
            return !IsGivenUp;
        }
    }
}
