namespace RaftQueue.Client;

/// <summary>
/// Handles several jobs whose payload is a <typeparamref name="TJob"/> in one call. A new instance is resolved for each call in
/// its own dependency injection scope.
/// </summary>
public interface IBatchJobHandler<TJob>
{
    /// <summary>
    /// Processes the jobs. Each one succeeds when this method returns, unless the <see cref="JobContext.Outcome"/> of its context
    /// was changed. An exception fails the attempts of all these jobs. See also <see cref="PermanentFailureException"/>.
    /// </summary>
    /// <param name="jobs">At least one job, and at most <see cref="BatchHandlerOptions.MaxSize"/>.</param>
    /// <param name="cancellationToken">Signaled when the tokens of all these jobs are.</param>
    Task HandleAsync(IReadOnlyList<BatchJob<TJob>> jobs, CancellationToken cancellationToken);
}
