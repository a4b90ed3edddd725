namespace RaftQueue.Client;

/// <summary>
/// Handles jobs whose payload is a <typeparamref name="TJob"/>, and returns a result that producers and dependent jobs can read.
/// Register it like any other handler, with <c>AddJobHandler&lt;TJob, THandler&gt;()</c>.
/// </summary>
public interface IJobHandler<in TJob, TResult> : IJobHandler<TJob>
{
    /// <inheritdoc cref="IJobHandler{TJob}.HandleAsync"/>
    /// <returns>
    /// The job's result, which is stored as by <see cref="JobContext.SetResult"/>. If <see cref="JobContext.Outcome"/> fails,
    /// releases or reschedules the job, that outcome applies, and no result is stored.
    /// </returns>
    new Task<TResult> HandleAsync(TJob job, JobContext context, CancellationToken cancellationToken);

    async Task IJobHandler<TJob>.HandleAsync(TJob job, JobContext context, CancellationToken cancellationToken)
    {
        // A type that cannot be stored fails the attempt before any work is done, so the job can succeed after a fix.
        TypeCheck.RequireWritable(context.GetTypeInfo<TResult>());
        TResult result = await HandleAsync(job, context, cancellationToken).ConfigureAwait(false);
        if (context.Outcome is JobOutcome.Success)
            context.SetResult(result);
    }
}
