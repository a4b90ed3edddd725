namespace RaftQueue.Client;

/// <summary>
/// The settings of an enqueue, such as <see cref="JobSettings.Delay"/> and <see cref="Unique"/>. A setting that is null
/// comes from the payload's <see cref="JobOptionsAttribute"/>, then from the queue's defaults, and then from the server's.
/// </summary>
// A record, so that a mock compares its values. It has no payload, unlike a NewJob, which is a complete job.
public sealed record EnqueueOptions : JobSettings
{
    private static readonly EnqueueOptions Empty = new();

    /// <summary>
    /// The queue, instead of the one that the payload's type declares. If the call has a queue argument, both must agree.
    /// </summary>
    public string? Queue { get; init; }

    /// <summary>The time at which the job is due. Cannot be combined with <see cref="JobSettings.Delay"/>.</summary>
    public DateTimeOffset? RunAt { get; init; }

    /// <summary>A key that at most one job in the queue can hold: <c>Unique = new("welcome:42")</c>.</summary>
    public UniqueOptions? Unique { get; init; }

    /// <inheritdoc cref="NewJob.DependsOn"/>
    public IReadOnlyList<string>? DependsOn { get; init; }

    /// <inheritdoc cref="NewJob.OnDependencyFailure"/>
    public DependencyFailureBehavior? OnDependencyFailure { get; init; }

    /// <inheritdoc cref="NewJob.Ref"/>
    public string? Ref { get; init; }

    /// <inheritdoc cref="NewJob.External"/>
    public bool External { get; init; }

    /// <inheritdoc cref="NewJob.Source"/>
    public string? Source { get; init; }

    /// <summary>
    /// A key of at most 120 characters that makes it safe to repeat the call, even from another process. By default, the cluster
    /// retains it for an hour, or five minutes when it is busy. The client's own retries need no key. Only
    /// <see cref="IRaftQueueClient"/> accepts it.
    /// </summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>
    /// How long a request waits if the queue is full and has <c>onFull: wait</c>. The default is 10 seconds, and the maximum is
    /// one minute. Only <see cref="IRaftQueueClient"/> accepts it.
    /// </summary>
    public TimeSpan? WaitForCapacity { get; init; }

    private bool HasRequestSettings => IdempotencyKey is not null || WaitForCapacity is not null;

    /// <summary>Returns the settings of the job itself, or null if there are none.</summary>
    internal EnqueueOptions? WithoutRequestSettings()
    {
        EnqueueOptions settings = HasRequestSettings ? this with { IdempotencyKey = null, WaitForCapacity = null } : this;
        return settings == Empty ? null : settings;
    }

    /// <summary>Returns the options for a call that has a queue argument.</summary>
    internal EnqueueOptions ForQueue(string queue)
    {
        if (Queue is not null && Queue != queue)
            throw new ArgumentException(
                $"The call names the queue \"{queue}\", but its options name \"{Queue}\".",
                nameof(queue)
            );
        return Queue is null ? this : this with { Queue = null };
    }

    /// <summary>Returns a job with these settings and no payload.</summary>
    /// <exception cref="ArgumentException">A setting applies to a request, so the job cannot carry it.</exception>
    internal NewJob ToJob()
    {
        if (HasRequestSettings)
        {
            throw new ArgumentException(
                "IdempotencyKey and WaitForCapacity apply only to the methods of IRaftQueueClient. To prevent duplicates of "
                    + "this job, set Unique."
            );
        }

        return new NewJob(this)
        {
            Queue = Queue,
            RunAt = RunAt,
            Unique = Unique,
            DependsOn = DependsOn,
            OnDependencyFailure = OnDependencyFailure,
            Ref = Ref,
            External = External,
            Source = Source,
        };
    }
}
