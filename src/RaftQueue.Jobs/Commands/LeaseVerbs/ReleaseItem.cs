using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>One lease in a release command: <c>[ slot, sequence, fence, delayMs|nil ]</c>.</summary>
public ref struct ReleaseItem : ILeaseVerbItem<ReleaseItem>
{
    private const int RequiredFields = LeaseReference.FieldCount + 1;

    public LeaseReference Lease;

    /// <summary>The delay. If it is null or 0, the job returns to the front of the queue.</summary>
    public long? DelayMs;

    readonly LeaseReference ILeaseVerbItem<ReleaseItem>.Lease => Lease;

    public readonly void Write(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredFields);
        Lease.Write(writer);
        writer.WriteInt64OrNil(DelayMs);
    }

    public static bool TryRead(scoped ref MessagePackReader reader, out ReleaseItem item)
    {
        item = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && LeaseReference.TryRead(ref reader, out item.Lease)
            && reader.TryReadDurationOrNil(out item.DelayMs)
            && reader.TryEndRecord(rest);
    }
}
