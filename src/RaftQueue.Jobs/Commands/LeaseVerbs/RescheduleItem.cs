using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// One lease in a reschedule command: <c>[ slot, sequence, fence, delayMs|nil, runAtMs|nil, payloadKind|nil, payload|nil,
/// contentType|nil, priority|nil, followUps|nil ; logs, firstUnread ]</c>.
/// </summary>
public ref struct RescheduleItem : ILeaseVerbItem<RescheduleItem>
{
    private const int RequiredFields = LeaseReference.FieldCount + 7;

    public LeaseReference Lease;

    /// <summary>The delay. At most one of this and <see cref="RunAtMs"/> is set; if neither is, the job is due now.</summary>
    public long? DelayMs;
    public long? RunAtMs;

    /// <summary>The kind of the new payload, or null to keep the payload.</summary>
    public PayloadKind? PayloadKind;
    public ReadOnlySpan<byte> Payload;
    public ReadOnlySpan<byte> ContentType;

    /// <summary>The new priority, or null to keep the priority.</summary>
    public int? Priority;

    /// <summary>The jobs to enqueue atomically (see <see cref="FollowUp.TryReadAll"/>), or empty if there are none.</summary>
    public ReadOnlySpan<byte> FollowUps;

    /// <summary>The lines to add to the job's log (see <see cref="LogLines"/>), or empty if there are none.</summary>
    public ReadOnlySpan<byte> Logs;

    /// <summary>For each name of which the run has read messages, the first message that the job keeps.</summary>
    public IReadOnlyList<MessagePosition>? FirstUnread;

    public readonly bool HasValidOptionalFields => LogLines.IsValid(Logs);

    readonly LeaseReference ILeaseVerbItem<RescheduleItem>.Lease => Lease;

    public readonly void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        Lease.Write(writer);
        writer.WriteInt64OrNil(DelayMs);
        writer.WriteInt64OrNil(RunAtMs);
        writer.WritePayloadOrNil(PayloadKind, Payload);
        writer.WriteStringOrNil(ContentType);
        writer.WriteInt64OrNil(Priority);
        writer.WriteRawOrNil(FollowUps);
        if (record.BeginOptional(!Logs.IsEmpty))
            writer.WriteRaw(Logs);
        if (!record.BeginOptional(FirstUnread is not null))
            return;
        writer.WriteArrayHeader(FirstUnread!.Count);
        foreach (MessagePosition position in FirstUnread)
            position.Write(writer);
    }

    public static bool TryRead(scoped ref MessagePackReader reader, out RescheduleItem item)
    {
        item = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && LeaseReference.TryRead(ref reader, out item.Lease)
            && reader.TryReadDurationOrNil(out item.DelayMs)
            && reader.TryReadTimeOrNil(out item.RunAtMs)
            && !(item.DelayMs is not null && item.RunAtMs is not null)
            && reader.TryReadPayloadOrNil(out item.PayloadKind, out item.Payload)
            && reader.TryReadStringOrNil(JobLimits.MaxContentTypeBytes, out item.ContentType)
            && reader.TryReadInt32OrNil(0, JobLimits.MaxPriority, out item.Priority)
            && FollowUp.TryReadAll(ref reader, out item.FollowUps)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadRaw(out item.Logs))
            && (reader.TryReadAbsent(ref rest) || MessagePosition.TryReadAll(ref reader, out item.FirstUnread))
            && reader.TryEndRecord(rest);
    }
}
