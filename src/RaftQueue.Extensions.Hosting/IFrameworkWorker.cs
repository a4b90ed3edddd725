using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>A worker that runs the jobs of another framework, such as Hangfire, instead of registered handlers.</summary>
internal interface IFrameworkWorker
{
    /// <summary>Returns whether the job is in one of the worker's queues, and is one that the worker can run.</summary>
    bool Accepts(JobInfo job);

    Task<JobOutcome> HandleAsync(RunningJob running, CancellationToken cancellationToken);
}
