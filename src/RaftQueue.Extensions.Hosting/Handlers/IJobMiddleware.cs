namespace RaftQueue.Client;

/// <summary>
/// Middleware that wraps every enqueue and every job handler in the application. Register it with
/// <c>services.AddSingleton&lt;IJobMiddleware, TenantMiddleware&gt;()</c>. The first one registered is the outermost.
/// </summary>
/// <remarks>
/// Scoped and transient middleware is created in the job's scope, when outer middleware calls <c>next</c>. An enqueue has no
/// scope, so a class that implements <see cref="EnqueueAsync"/> must neither be scoped nor use a scoped service. Otherwise,
/// resolving the client throws an <see cref="InvalidOperationException"/>.
/// </remarks>
public interface IJobMiddleware
{
    /// <summary>
    /// Wraps the enqueue of a job or a batch. It is not called for the jobs of recurring schedules, which the cluster creates.
    /// </summary>
    /// <param name="context">The jobs to enqueue and, afterwards, their results.</param>
    /// <param name="next">Enqueues the jobs that <paramref name="context"/> holds when it is called.</param>
    Task EnqueueAsync(EnqueueContext context, Func<Task> next) => next();

    /// <summary>Wraps a job handler. An exception from the handler or the middleware fails the attempt.</summary>
    /// <param name="context">The attempt, its scoped services and its outcome.</param>
    /// <param name="next">Deserializes the payload and runs the handler.</param>
    /// <param name="cancellationToken">The cancellation token that the handler receives.</param>
    Task HandleAsync(JobContext context, Func<Task> next, CancellationToken cancellationToken) => next();
}
