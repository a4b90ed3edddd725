namespace RaftQueue.Client.Administration;

/// <summary>The settings of a queue. A null property has its default value, or is left unchanged in a partial update.</summary>
public sealed record QueueSettings
{
    /// <summary>The maximum number of jobs that are leased concurrently.</summary>
    public long? Concurrency { get; init; }

    /// <summary>The maximum rate at which jobs are leased.</summary>
    public QueueRate? Rate { get; init; }

    /// <summary>
    /// The maximum number of jobs in one group that run concurrently, up to 1,000,000. The default is 1. Groups take turns job by
    /// job at any value.
    /// </summary>
    public int? GroupConcurrency { get; init; }

    /// <summary>The maximum number of unfinished jobs.</summary>
    public long? MaxJobs { get; init; }

    /// <summary>What happens to an enqueue that would exceed <see cref="MaxJobs"/>.</summary>
    public QueueFullBehavior? OnFull { get; init; }

    /// <summary>
    /// The queue that dead jobs are moved to. A job that has a resume state or dependencies, or holds its group, is not moved.
    /// </summary>
    public string? DeadLetterQueue { get; init; }

    /// <summary>What an ordered group does when one of its jobs dies. By default, it continues.</summary>
    public OnDead? OnDead { get; init; }

    /// <summary>
    /// JSON pointers into the payload, such as <c>/customerId</c>. Their values form the unique key of each job that does not
    /// specify one. Only jobs of the same type are duplicates. If a field is missing, the whole payloads must be equal.
    /// </summary>
    public IReadOnlyList<string>? UniqueBy { get; init; }

    /// <summary>The maximum number of finished jobs to retain.</summary>
    public long? KeepFinished { get; init; }

    /// <summary>The default settings for the jobs in the queue.</summary>
    public JobDefaults? Defaults { get; init; }
}
