namespace RaftQueue.Sweep.Drivers;

/// <summary>Runs workloads with one of the clients, in a process that all trials of a row share.</summary>
internal interface IDriver
{
    int ProcessId { get; }

    /// <summary>Returns the number of items that the workload has handled.</summary>
    /// <param name="workload">
    /// "work" runs <paramref name="count"/> jobs, "enqueue" enqueues the payloads, "steps" runs one job that has a step for each
    /// payload, and "list" lists the queue.
    /// </param>
    Task<int> RunAsync(string workload, string queue, int count, string[] payloads);
}
