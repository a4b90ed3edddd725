using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// One lease in an ack command: <c>[ slot, sequence, fence, result|nil, followUps|nil ; logs, unlessCancelled ]</c>.
/// </summary>
public ref struct AckItem : ILeaseVerbItem<AckItem>
{
    private const int RequiredFields = LeaseReference.FieldCount + 2;

    public LeaseReference Lease;

    /// <summary>The result as JSON text, or empty if there is none.</summary>
    public ReadOnlySpan<byte> Result;

    /// <summary>The jobs to enqueue atomically (see <see cref="FollowUp.TryReadAll"/>), or empty if there are none.</summary>
    public ReadOnlySpan<byte> FollowUps;

    /// <summary>The lines to add to the job's log (see <see cref="LogLines"/>), or empty if there are none.</summary>
    public ReadOnlySpan<byte> Logs;

    /// <summary>Whether a requested cancellation wins. It needs <see cref="VersionGates.HasYieldingAcks"/>.</summary>
    public bool UnlessCancelled;

    public readonly bool HasValidOptionalFields => LogLines.IsValid(Logs);

    readonly LeaseReference ILeaseVerbItem<AckItem>.Lease => Lease;

    public readonly void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        Lease.Write(writer);
        writer.WriteBinaryOrNil(Result);
        writer.WriteRawOrNil(FollowUps);
        if (record.BeginOptional(!Logs.IsEmpty))
            writer.WriteRaw(Logs);
        if (record.BeginOptional(UnlessCancelled))
            writer.WriteBool(true);
    }

    public static bool TryRead(scoped ref MessagePackReader reader, out AckItem item)
    {
        item = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && LeaseReference.TryRead(ref reader, out item.Lease)
            && reader.TryReadBinaryOrNil(JobLimits.MaxPayloadBytes, out item.Result)
            && FollowUp.TryReadAll(ref reader, out item.FollowUps)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadRaw(out item.Logs))
            && reader.TryReadOptionalFlag(ref rest, out item.UnlessCancelled)
            && reader.TryEndRecord(rest);
    }
}
