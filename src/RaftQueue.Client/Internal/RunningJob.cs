namespace RaftQueue.Client;

/// <summary>The worker's state for a job, from the lease response until the job's outcome has been reported.</summary>
internal sealed class RunningJob(JobRun run, KeepAliveTimer timer, CancellationToken abortToken) : IDisposable
{
    public JobRun Run => run;

    public KeepAliveTimer Timer => timer;

    /// <summary>The source of the handler's cancellation token.</summary>
    public CancellationTokenSource CancelHandler { get; } = CancellationTokenSource.CreateLinkedTokenSource(abortToken);

    /// <summary>The keeper of the job's lease, or null if the job has not needed one.</summary>
    public LeaseKeeper? Keeper { get; set; }

    /// <summary>The outcome to report, or null until the handler has finished.</summary>
    public JobOutcome? Outcome { get; set; }

    /// <inheritdoc cref="LeaseKeeper.IsAbandoned"/>
    public bool IsAbandoned => (Keeper ??= timer.CreateKeeper(this)).IsAbandoned;

    public void Dispose()
    {
        Keeper?.Dispose();
        CancelHandler.Dispose();
    }
}
