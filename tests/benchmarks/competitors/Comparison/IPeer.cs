namespace RaftQueue.Competitors;

/// <summary>One queue of a system that is compared, through its own client. Any number of calls may be open at the same time.</summary>
internal interface IPeer : IAsyncDisposable
{
    /// <summary>What every job carries: 100 bytes.</summary>
    static readonly string Payload = new('x', 100);

    /// <summary>Enqueues one job, and gives its id once the job is on disk.</summary>
    Task<string> EnqueueAsync();

    /// <summary>Enqueues many jobs in the cheapest way, and returns once all are on disk.</summary>
    Task EnqueueBatchAsync(int jobs);

    /// <summary>Leases up to <paramref name="most"/> jobs and acks them. Gives their ids; none where there is no job.</summary>
    Task<IReadOnlyList<string>> FinishAsync(int most);

    /// <summary>Finishes jobs until <paramref name="stop"/> as this system's workers do, where it has some; otherwise many at once.</summary>
    /// <param name="finished">Is told the id of each job that is finished.</param>
    /// <param name="stop">No job is there any more.</param>
    Task WorkAsync(Action<string> finished, CancellationToken stop) => Task.WhenAll(Enumerable.Range(0, 4).Select(async _ =>
    {
        while (!stop.IsCancellationRequested)
        {
            IReadOnlyList<string> ids = await FinishAsync(250);
            foreach (string id in ids) finished(id);
            if (ids.Count == 0) await Task.Delay(1, CancellationToken.None);
        }
    }));
}
