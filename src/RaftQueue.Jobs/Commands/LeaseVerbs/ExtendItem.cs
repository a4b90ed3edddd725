using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>One lease in an extend command: <c>[ slot, sequence, fence, leaseMs, progress|nil ]</c>.</summary>
public ref struct ExtendItem : ILeaseVerbItem<ExtendItem>
{
    private const int RequiredFields = LeaseReference.FieldCount + 2;

    public LeaseReference Lease;
    public long LeaseMs;

    /// <summary>The progress as JSON text, or empty if there is none.</summary>
    public ReadOnlySpan<byte> Progress;

    readonly LeaseReference ILeaseVerbItem<ExtendItem>.Lease => Lease;

    public readonly void Write(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredFields);
        Lease.Write(writer);
        writer.WriteInt64(LeaseMs);
        writer.WriteBinaryOrNil(Progress);
    }

    public static bool TryRead(scoped ref MessagePackReader reader, out ExtendItem item)
    {
        item = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && LeaseReference.TryRead(ref reader, out item.Lease)
            && reader.TryReadDuration(out item.LeaseMs)
            && item.LeaseMs > 0
            && reader.TryReadBinaryOrNil(JobLimits.MaxProgressBytes, out item.Progress)
            && reader.TryEndRecord(rest);
    }
}
