using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>One lease in an ack command: <c>[ slot, sequence, fence, result|nil, followUps|nil ]</c>.</summary>
public ref struct AckItem : ILeaseVerbItem<AckItem>
{
    private const int RequiredFields = LeaseReference.FieldCount + 2;

    public LeaseReference Lease;

    /// <summary>The result as JSON text, or empty if there is none.</summary>
    public ReadOnlySpan<byte> Result;

    /// <summary>The jobs to enqueue atomically (see <see cref="FollowUp.TryReadAll"/>), or empty if there are none.</summary>
    public ReadOnlySpan<byte> FollowUps;

    readonly LeaseReference ILeaseVerbItem<AckItem>.Lease => Lease;

    public readonly void Write(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredFields);
        Lease.Write(writer);
        writer.WriteBinaryOrNil(Result);
        writer.WriteRawOrNil(FollowUps);
    }

    public static bool TryRead(scoped ref MessagePackReader reader, out AckItem item)
    {
        item = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && LeaseReference.TryRead(ref reader, out item.Lease)
            && reader.TryReadBinaryOrNil(JobLimits.MaxPayloadBytes, out item.Result)
            && FollowUp.TryReadAll(ref reader, out item.FollowUps)
            && reader.TryEndRecord(rest);
    }
}
