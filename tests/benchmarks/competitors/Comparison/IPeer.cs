namespace RaftQueue.Competitors;

/// <summary>
/// One queue of a system under comparison, accessed through that system's own client. Calls may be made concurrently.
/// </summary>
internal interface IPeer : IAsyncDisposable
{
    /// <summary>The 100-byte payload of every job.</summary>
    static readonly string Payload = new('x', 100);

    /// <summary>Enqueues one job and returns its id once the job is on disk.</summary>
    Task<string> EnqueueAsync();

    /// <summary>Enqueues one job in a plain HTTP request of its own. Systems without an HTTP API use their client.</summary>
    Task EnqueueOverHttpAsync() => EnqueueAsync();

    /// <summary>Enqueues several jobs in the most efficient way, and returns once all are on disk.</summary>
    Task EnqueueBatchAsync(int jobs);

    /// <summary>
    /// Leases up to <paramref name="maxJobs"/> jobs, acks them and returns their ids. The list is empty if no job is available.
    /// </summary>
    Task<IReadOnlyList<string>> FinishAsync(int maxJobs);

    /// <summary>
    /// Processes jobs until <paramref name="stop"/> is signaled, using the system's own worker if it has one and batches
    /// otherwise.
    /// </summary>
    /// <param name="finished">Receives the id of each finished job.</param>
    /// <param name="stop">Signaled when no jobs remain.</param>
    Task WorkAsync(Action<string> finished, CancellationToken stop) =>
        Task.WhenAll(
            Enumerable
                .Range(0, 4)
                .Select(async _ =>
                {
                    while (!stop.IsCancellationRequested)
                    {
                        IReadOnlyList<string> ids = await FinishAsync(250);
                        foreach (string id in ids)
                            finished(id);
                        if (ids.Count == 0)
                            await Task.Delay(1, CancellationToken.None);
                    }
                })
        );
}
