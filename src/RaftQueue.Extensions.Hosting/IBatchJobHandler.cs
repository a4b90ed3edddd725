using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>
/// Handles several jobs whose payload is a <typeparamref name="TJob"/> in one call. A new instance is resolved for each call in
/// its own dependency injection scope.
/// </summary>
public interface IBatchJobHandler<TJob>
{
    /// <summary>
    /// Processes the jobs. Each one succeeds when this method returns, unless the <see cref="JobContext.Outcome"/> of its context
    /// was changed. An exception fails the attempts of all these jobs.
    /// </summary>
    /// <param name="jobs">At least one job, and at most <see cref="BatchHandlerOptions.MaxSize"/>.</param>
    /// <param name="cancellationToken">Signaled when the tokens of all these jobs are.</param>
    Task HandleAsync(IReadOnlyList<BatchJob<TJob>> jobs, CancellationToken cancellationToken);
}

/// <summary>One of the jobs that an <see cref="IBatchJobHandler{TJob}"/> receives.</summary>
public sealed class BatchJob<TJob>
{
    internal BatchJob(TJob payload, JobContext context, CancellationToken cancellationToken) =>
        (Payload, Context, CancellationToken) = (payload, context, cancellationToken);

    public TJob Payload { get; }

    /// <summary>Gets the attempt and its outcome.</summary>
    public JobContext Context { get; }

    /// <summary>
    /// Gets a token that is signaled when this job's lease is lost, the job is cancelled, or the host's shutdown timeout is about
    /// to elapse.
    /// </summary>
    public CancellationToken CancellationToken { get; }

    /// <summary>Adds a line to this job's log. What a batch handler writes to an <c>ILogger</c> belongs to no single job.</summary>
    /// <inheritdoc cref="JobRun.Log"/>
    public void Log(string message, string? level = null) => Context.Run.Log(message, level);
}
