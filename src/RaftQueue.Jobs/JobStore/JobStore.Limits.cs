namespace RaftQueue.Jobs;

/// <summary>
/// What waiting lease requests need to know about named limits. Queue names are UTF-8; an unknown queue yields false.
/// </summary>
public sealed partial class JobStore
{
    /// <summary>Whether the queue may have a ready job that needs several permits. Cheap, and true if in doubt.</summary>
    public bool MayReservePermits(ReadOnlySpan<byte> queueName) =>
        _queues.Find(queueName) is { } queue && PermitReservations.MayHaveNominee(queue);

    /// <summary>
    /// Whether a lease command is needed at this time (Unix ms) to record that a worker still asks for such a job.
    /// </summary>
    public bool IsReservationRenewalDue(ReadOnlySpan<byte> queueName, long nowMs) =>
        _queues.Find(queueName) is { } queue && _states.Limited.Reservations.IsRenewalDue(queue, nowMs)
        && _limits.LeasesLeft(queue) > 0;

    /// <summary>
    /// Whether at this time (Unix ms) jobs of the queue wait for another shard's response to a request for permits.
    /// </summary>
    public bool AwaitsPermitResponse(ReadOnlySpan<byte> queueName, long nowMs) =>
        Settings.Shards > 1 && _queues.Find(queueName) is { } queue && _states.Limited.AwaitsResponse(queue, nowMs);
}
