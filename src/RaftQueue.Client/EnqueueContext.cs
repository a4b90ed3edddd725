namespace RaftQueue.Client;

/// <summary>The context that middleware receives when a job or a batch of jobs is enqueued.</summary>
public sealed class EnqueueContext
{
    /// <summary>Creates a context, for example to test middleware.</summary>
    public EnqueueContext(string queue, IReadOnlyList<NewJob> jobs)
    {
        ArgumentNullException.ThrowIfNull(queue);
        ArgumentNullException.ThrowIfNull(jobs);
        Queue = queue;
        Jobs = jobs;
    }

    public string Queue { get; }

    /// <summary>Gets or sets the jobs to enqueue. Middleware may replace jobs, but must not change their number.</summary>
    public IReadOnlyList<NewJob> Jobs { get; set; }

    /// <summary>
    /// Gets the result for each job, or null until the next step of the pipeline has returned. The list is empty for a job that
    /// is enqueued later, when another job finishes (<see cref="RunningJob.Then"/>) or an outbox transaction commits.
    /// </summary>
    public IReadOnlyList<EnqueuedJob>? Enqueued { get; internal set; }

    /// <summary>Sets a header on every job. Handlers can read it from <see cref="JobInfo.Headers"/>.</summary>
    public void SetHeader(string name, string value) => Jobs = [.. Jobs.Select(job => job.WithHeader(name, value))];
}
