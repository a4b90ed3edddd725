namespace RaftQueue.Client;

/// <summary>
/// Extends a lease at a third of its length, and sooner to tell of progress, until the handler has finished, also after the lease's end:
/// until the job is leased again a late extension makes it this worker's once more. Cancels the handler when a node says that the lease is
/// lost, when no node at all has answered for a whole lease after its end, or when somebody asked for the job's cancellation.
/// </summary>
internal sealed class LeaseKeeper(RaftQueueClient client, JobRun run, TimeSpan length, CancellationTokenSource cancelHandler, WorkerOptions options) : IDisposable
{
    /// <summary>Between two tries after the lease's end.</summary>
    private const double LatePauseMs = 500;

    /// <summary>One call may take so long at least: a node without a leader answers after some seconds, and that is an answer.</summary>
    private const double LeastPatienceMs = 5000;

    private readonly Lock _lock = new();
    private long _end = Environment.TickCount64 + (long)(run.Job.Lease!.Remaining ?? length).TotalMilliseconds;
    private long _extendAt;
    private ITimer? _firstLook; // null once the handler has finished
    private CancellationTokenSource? _handled;
    private Task _keeping = Task.CompletedTask;
    private JsonText? _toldProgress;

    /// <summary>Whether the lease has ended and no node has answered for a whole lease since: the job may well run elsewhere.</summary>
    public bool IsGivenUp => Environment.TickCount64 >= Math.Max(_end, client.AnsweredAt) + length.TotalMilliseconds;

    private double PaceMs => (options.ExtendEvery ?? length / 3).TotalMilliseconds;

    private TimeSpan UntilNextLook =>
        TimeSpan.FromMilliseconds(Math.Clamp(_extendAt - Environment.TickCount64, 0, options.ProgressEvery.TotalMilliseconds));

    /// <summary>Most jobs are done before there is anything to do for their leases. They cost this timer and no more.</summary>
    public void Start()
    {
        PlanExtension();
        lock (_lock) _firstLook = TimeProvider.System.CreateTimer(static self => ((LeaseKeeper)self!).BeginKeeping(), this, UntilNextLook, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The handler has finished. Completes when no extension is under way any more.</summary>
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
    /// Before the job is finished: one that showed how far it was must not stay at 45 % for good. A short one has shown nothing and costs no call.
    /// </summary>
    public Task TellLastProgressAsync(CancellationToken cancel) =>
        _toldProgress is null || run.Progress == _toldProgress ? Task.CompletedTask : ExtendAsync(cancel);

    private void PlanExtension()
    {
        long now = Environment.TickCount64;
        _extendAt = now + (long)Math.Clamp(_end > now ? (_end - now) / 2 : LatePauseMs, 10, Math.Max(10, PaceMs));
    }

    /// <summary>False when the lease is lost, or given up after one more try: this process may have slept through the lease's end.</summary>
    private async Task<bool> ExtendAsync(CancellationToken handled)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(handled);
        patience.CancelAfter(TimeSpan.FromMilliseconds(Math.Max(LeastPatienceMs, PaceMs)));
        long sent = Environment.TickCount64;
        _toldProgress = run.Progress; // if the call fails, it goes with the next extension
        try
        {
            LeaseResult result = await client.ExtendAsync(new Extend(run.Token, length, _toldProgress), patience.Token).ConfigureAwait(false);
            if (result.Status == LeaseStatus.Ok) _end = sent + (long)(result.Remaining ?? length).TotalMilliseconds;
            if (result.Status == LeaseStatus.LeaseLost) return false;
            if (result.Status == LeaseStatus.Invalid)
            {
                // A job must not lose its lease because a node refuses what is told with the extension.
                options.OnError?.Invoke(new RaftQueueException(result.Code ?? "invalid_request", $"Job {run.Job.Id} was not extended: {result.Detail}"));
                run.Progress = null;
            }

            if (!result.CancelRequested || run.IsCancelRequested) return true;
            run.RequestCancel();
            await cancelHandler.CancelAsync().ConfigureAwait(false);
            return true;
        }
        catch (OperationCanceledException) when (patience.IsCancellationRequested)
        {
            // The handler is done, or this server is silent: the next call may find another connection or server.
            return !IsGivenUp;
        }
        catch (RaftQueueException exception)
        {
            options.OnError?.Invoke(exception);
            return !IsGivenUp;
        }
    }
}
