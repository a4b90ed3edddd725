namespace RaftQueue.Client;

/// <summary>The exception that is thrown when an awaited job has died, was cancelled, or was moved to another queue.</summary>
/// <remarks>The message has the first line of the error. <see cref="JobInfo.Error"/> also has the stack trace.</remarks>
/// <param name="job">The finished job.</param>
public sealed class JobFailedException(JobInfo job) : Exception(Describe(job))
{
    /// <summary>
    /// Gets the job. <see cref="JobInfo.HasFailed"/> is true if it died, even if it then moved to a dead-letter queue, and false
    /// if it was cancelled or an operator moved it.
    /// </summary>
    public JobInfo Job { get; } = job;

    private static string Describe(JobInfo job) =>
        job switch
        {
            { HasFailed: true } => $"Job {job.Id} is dead: {job.Error?.Trim().Split('\r', '\n')[0] ?? job.Reason}",
            { MovedTo: { } target } => $"Job {job.Id} was moved to the queue {target.Queue} as job {target.Id}.",
            _ => $"Job {job.Id} was cancelled.",
        };
}
