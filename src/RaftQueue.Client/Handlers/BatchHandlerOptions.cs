namespace RaftQueue.Client;

/// <summary>Determines when a batch handler is called. A worker that stops calls it at once with the jobs that it has.</summary>
public sealed record BatchHandlerOptions
{
    /// <summary>
    /// The maximum number of jobs in one call. The default is 100. <see cref="WorkerOptions.Concurrency"/> counts jobs, so it
    /// must be at least this size, and twice this size allows two full batches at a time.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is less than 1.</exception>
    public int MaxSize
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, 1, nameof(MaxSize));
            field = value;
        }
    } = 100;

    /// <summary>
    /// How long the first job of a batch waits for further jobs, at most one day. The default is one second. The wait counts
    /// toward the job's timeout.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative or more than a day.</exception>
    public TimeSpan MaxWait
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, TimeSpan.Zero, nameof(MaxWait));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, TimeSpan.FromDays(1), nameof(MaxWait));
            field = value;
        }
    } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Whether each call receives consecutive jobs of one group, in order and without waiting for more. The handler must stop at
    /// the first job that fails. The later jobs, for which it has set or returned no outcome, are released. Steps, waits and
    /// <see cref="WorkerOptions.PullAhead"/> are rejected. Jobs without a group are batched as usual.
    /// </summary>
    public bool Ordered { get; set; }
}
