using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Reports recent activity: job events, throughput and waiting workers. Thread-safe.</summary>
public sealed class ActivityService(Node node)
{
    /// <summary>
    /// Creates a feed of the events of one queue, or of all the caller's queues if <paramref name="queue"/> is empty.
    /// </summary>
    public EventFeed Follow(Caller caller, byte[] queue)
    {
        if (queue.Length > 0)
            caller.RequireQueue(queue);
        return new EventFeed(node, caller, queue);
    }

    /// <inheritdoc cref="Throughput.ReadAsync"/>
    public Task<ReadOutcome[]> ReadThroughputAsync(Caller caller, long untilMs) => Throughput.ReadAsync(node, untilMs);

    /// <inheritdoc cref="WaitingWorkers.ReadAsync"/>
    public Task<SortedDictionary<string, SortedSet<string>>> ReadWaitingWorkersAsync(
        Caller caller,
        CancellationToken timeoutToken
    ) => WaitingWorkers.ReadAsync(node, caller, timeoutToken);
}
