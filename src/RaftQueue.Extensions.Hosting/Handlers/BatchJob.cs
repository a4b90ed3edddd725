namespace RaftQueue.Client;

/// <summary>One of the jobs that an <see cref="IBatchJobHandler{TJob}"/> receives.</summary>
public sealed class BatchJob<TJob> : IBatchItem
{
    private readonly JobOutcome _initialOutcome;

    internal BatchJob(TJob payload, JobContext context, CancellationToken cancellationToken)
    {
        (Payload, Context, CancellationToken, _initialOutcome) = (payload, context, cancellationToken, context.Outcome);
        context.HasSetOutcome = false;
    }

    public TJob Payload { get; }

    /// <summary>Gets the attempt and its outcome. <see cref="JobContext.SetResult"/> stores this job's result.</summary>
    public JobContext Context { get; }

    /// <summary>
    /// Gets a token that is signaled when this job's lease is lost, the job is cancelled, or the host's shutdown timeout is about
    /// to elapse.
    /// </summary>
    public CancellationToken CancellationToken { get; }

    /// <summary>Adds a line to this job's log. The <c>ILogger</c> of a batch handler belongs to no single job.</summary>
    /// <inheritdoc cref="RunningJob.Log"/>
    public void Log(string message, string? level = null) => Context.RunningJob.Log(message, level);

    JobOutcome? IBatchItem.Outcome
    {
        get => Context.HasSetOutcome ? Context.Outcome : null;
        set => (Context.Outcome, Context.HasSetOutcome) = (value ?? _initialOutcome, value is not null);
    }
}
