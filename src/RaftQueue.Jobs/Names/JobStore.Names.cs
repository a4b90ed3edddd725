using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>The reads with which a request coordinates a change to a name that all shards share.</summary>
public sealed partial class JobStore
{
    /// <summary>Returns the status of the names in a bucket (see <see cref="NameClaim"/>).</summary>
    public NameStatus NameStatusOf(int bucket)
    {
        _pages.BeginStep();
        return _state.Claims.StatusOf(bucket);
    }

    /// <inheritdoc cref="RecurringJobs.CheckRoom"/>
    public ResultCode CheckRoomForSchedule(ReadOnlySpan<byte> queue, ReadOnlySpan<byte> callerQueues) =>
        _recurring.CheckRoom(queue, callerQueues);

    /// <summary>
    /// Writes the result that a command would get from its idempotency key, in the format of
    /// <see cref="Views.CommandResultReader"/>. Returns false if this shard does not have the key.
    /// </summary>
    public bool TryWriteStoredResult(scoped in CommandEnvelope envelope, in MessagePackWriter writer)
    {
        _pages.BeginStep();
        if (!_idempotency.TryFind(envelope, out _, out IdempotencyRecord record) || record.ExpiresAt <= LastTimestampMs)
            return false;
        bool isRepeated = IdempotencyKeys.HasSameBody(envelope, record);
        writer.WriteRecordHeader(Views.CommandResultReader.RequiredFields);
        writer.WriteInt64((byte)(isRepeated ? ResultCode.Ok : ResultCode.IdempotencyConflict));
        writer.WriteBool(isRepeated);
        writer.WriteInt64(record.Index);
        writer.WriteRawOrNil(isRepeated ? _idempotency.ReadResult(record) : []);
        return true;
    }
}
