namespace RaftQueue.Jobs.Statistics;

/// <summary>When a worker last leased a job of a queue, and the attempts for which it reported no outcome.</summary>
/// <param name="Timeouts">The attempts that reached their timeout, since the last hour without a lost attempt.</param>
/// <param name="ExpiredLeases">The leases that expired in the same time.</param>
/// <param name="LastLostMs">The Unix time of the last of these attempts, or 0.</param>
public readonly record struct WorkerActivity(
    byte[] Queue,
    byte[] Worker,
    long LastLeasedMs,
    long Timeouts = 0,
    long ExpiredLeases = 0,
    long LastLostMs = 0
)
{
    /// <summary>Whether the worker has taken no job since it lost one, as a stuck or crashed worker does.</summary>
    public bool IsSilent => LastLostMs > LastLeasedMs;
}
