namespace RaftQueue.Client;

/// <summary>
/// Collects a worker's finished jobs, so that their outcomes are sent with its next lease request. Jobs are only accepted between
/// requests, so that no outcome waits for a request in flight. Thread-safe.
/// </summary>
internal sealed class PendingOutcomes
{
    private readonly Lock _lock = new();
    private TaskCompletionSource _any = new();

    // The job outcomes, such as acks, to send with the next lease request. Null while no outcomes are accepted, for example while
    // a lease request is in flight.
    private List<PendingOutcome>? _jobs;

    /// <summary>
    /// Adds an outcome to the next lease request and returns the server's result. Returns null if the outcome was not sent or had
    /// no definite result, in which case the caller must report it separately.
    /// </summary>
    /// <param name="token">The lease token.</param>
    /// <param name="item">An <see cref="Ack"/>, a <see cref="Nack"/> or a <see cref="Reschedule"/>.</param>
    public Task<LeaseResult?> ReportAsync(string token, object item)
    {
        lock (_lock)
        {
            if (_jobs is null)
                return Task.FromResult<LeaseResult?>(null);
            var job = new PendingOutcome(token, item);
            _jobs.Add(job);
            _any.TrySetResult();
            return job.Task;
        }
    }

    /// <summary>
    /// Resumes accepting the outcomes of finished jobs, which are rejected after <see cref="Take"/> has removed a batch.
    /// </summary>
    public void Open()
    {
        lock (_lock)
            _jobs ??= [];
    }

    /// <summary>Waits until an outcome is added or one of the running jobs completes.</summary>
    public async Task WaitAsync(IEnumerable<Task> running)
    {
        Task any;
        lock (_lock)
        {
            _jobs ??= [];
            if (_jobs.Count > 0)
                return;
            _any = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            any = _any.Task;
        }

        await (await Task.WhenAny([any, .. running]).ConfigureAwait(false)).ConfigureAwait(false);
    }

    /// <summary>
    /// Removes and returns the collected outcomes, and rejects new ones until <see cref="Open"/> or <see cref="WaitAsync"/> is
    /// called. The caller must set the result of each outcome.
    /// </summary>
    public IReadOnlyList<PendingOutcome> Take()
    {
        lock (_lock)
        {
            IReadOnlyList<PendingOutcome> taken = _jobs ?? [];
            _jobs = null;
            return taken;
        }
    }
}

/// <summary>
/// The outcome of a finished job, as a task that completes with the server's response to it. The task's continuations run
/// synchronously, so that the worker reports this job as finished before it starts the next one.
/// </summary>
internal sealed class PendingOutcome(string token, object item) : TaskCompletionSource<LeaseResult?>
{
    public string Token => token;

    public object Item => item;
}
