using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The queries about named limits that waiting lease requests need. Queue names are UTF-8, and an unknown queue yields false.
/// </summary>
public sealed partial class JobStore
{
    private Func<ShardId, ShardState>? _otherShard;

    /// <summary>
    /// Lets reads look at the node's other shards, to show that a limit which another shard manages is holding jobs back. All
    /// stores must be used by the same thread.
    /// </summary>
    public void ReadOtherShards(Func<ShardId, JobStore> storeOf) =>
        _state.OtherShard = _otherShard = shard => storeOf(shard)._state;

    /// <summary>
    /// Returns whether the queue may have a ready job that needs permits from several named limits. The check is cheap and may
    /// return false positives.
    /// </summary>
    public bool MayReservePermits(ReadOnlySpan<byte> queueName) =>
        _queues.Find(queueName) is { } queue && PermitReservations.MayHaveNominee(queue);

    /// <summary>
    /// Returns whether a lease command must be proposed at <paramref name="nowMs"/> (Unix ms), even if no job can be leased. A
    /// job that needs permits from several limits may reserve them as they become free, but that right expires unless lease
    /// commands keep renewing it.
    /// </summary>
    public bool IsReservationRenewalDue(ReadOnlySpan<byte> queueName, long nowMs) =>
        _queues.Find(queueName) is { } queue
        && _states.Limited.Reservations.IsRenewalDue(queue, nowMs)
        && _limits.LeasesLeft(queue) > 0;

    /// <summary>
    /// Returns whether, at this time (Unix ms), jobs of the queue are waiting for another shard to respond to a request for
    /// permits.
    /// </summary>
    public bool AwaitsPermitResponse(ReadOnlySpan<byte> queueName, long nowMs) =>
        Settings.Shards > 1 && _queues.Find(queueName) is { } queue && _states.Limited.AwaitsResponse(queue, nowMs);

    /// <summary>Returns whether a command of outcomes names a job that holds a permit for which other jobs compete.</summary>
    public bool FreesContendedPermit(ReadOnlySpan<byte> body)
    {
        _pages.BeginStep();
        if (_state.LimitUses.IsEmpty || !LeaseVerbCommand.TryReadStart(body, out LeaseVerbCommand command))
            return false;
        MessagePackReader items = command.Items;
        for (int i = 0; i < command.Count; i++)
        {
            if (
                !items.TryReadRecordHeader(LeaseReference.FieldCount, out int rest)
                || !LeaseReference.TryRead(ref items, out LeaseReference lease)
                || !items.TryEndRecord(rest)
            )
                return false;
            if (!_state.Jobs.TryLoad(lease.Slot, lease.Sequence, out JobRecord job) || job.State != JobState.Leased)
                continue;
            for (var names = new LimitNames(_state.AllLimitsOf(job)); names.MoveNext(); )
            {
                if (_state.LimitUses.IsContended(names.Current, job.Queue))
                    return true;
            }
        }

        return false;
    }
}
