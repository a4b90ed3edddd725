using RaftQueue.Client;

namespace RaftQueue.Testing.Tests;

internal sealed class ResultHandler<T>(Func<JobContext, Task<T>> handle) : IJobHandler<int, T>
{
    public Task<T> HandleAsync(int job, JobContext context, CancellationToken cancellationToken) => handle(context);
}
