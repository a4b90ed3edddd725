using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// One lease in a nack command:
/// <c>[ slot, sequence, fence, error|nil, delayMs|nil, dead, followUps|nil ;
/// logs, allowsAck, resume, thenOnlyIfDead, patch ]</c>.
/// </summary>
public ref struct NackItem : ILeaseVerbItem<NackItem>
{
    private const int RequiredFields = LeaseReference.FieldCount + 4;

    public LeaseReference Lease;

    /// <summary>The error in UTF-8, at most <see cref="JobLimits.MaxErrorBytes"/> bytes, or empty if there is none.</summary>
    public ReadOnlySpan<byte> Error;

    /// <summary>The retry delay, or null to use the job's backoff.</summary>
    public long? DelayMs;

    /// <summary>Whether the job dies without further attempts.</summary>
    public bool Dead;

    /// <summary>The jobs to enqueue atomically (see <see cref="FollowUp.TryReadAll"/>), or empty if there are none.</summary>
    public ReadOnlySpan<byte> FollowUps;

    /// <summary>The lines to add to the job's log (see <see cref="LogLines"/>), or empty if there are none.</summary>
    public ReadOnlySpan<byte> Logs;

    /// <summary>
    /// Whether the token can still ack the job afterwards, like the token of an expired lease. SQS requires this of a receipt
    /// handle whose visibility timeout was set to zero.
    /// </summary>
    public bool AllowsAck;

    /// <summary>The job's new resume state, if any.</summary>
    public ResumeWrite Resume;

    /// <inheritdoc cref="ExtendItem.Patch"/>
    public ResumePatch Patch;

    /// <summary>Whether <see cref="FollowUps"/> is ignored unless this nack makes the job dead.</summary>
    public bool ThenOnlyIfDead;

    public readonly bool HasValidOptionalFields => LogLines.IsValid(Logs);

    readonly LeaseReference ILeaseVerbItem<NackItem>.Lease => Lease;

    public readonly void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        Lease.Write(writer);
        writer.WriteStringOrNil(Error);
        writer.WriteInt64OrNil(DelayMs);
        writer.WriteBool(Dead);
        writer.WriteRawOrNil(FollowUps);
        if (record.BeginOptional(!Logs.IsEmpty))
            writer.WriteRaw(Logs);
        if (record.BeginOptional(AllowsAck))
            writer.WriteBool(true);
        if (record.BeginOptional(!Resume.IsEmpty))
            Resume.Write(writer);
        if (record.BeginOptional(ThenOnlyIfDead))
            writer.WriteBool(true);
        if (record.BeginOptional(!Patch.IsEmpty))
            Patch.Write(writer);
    }

    public static bool TryRead(scoped ref MessagePackReader reader, out NackItem item)
    {
        item = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && LeaseReference.TryRead(ref reader, out item.Lease)
            && reader.TryReadStringOrNil(JobLimits.MaxErrorBytes, out item.Error)
            && reader.TryReadDurationOrNil(out item.DelayMs)
            && reader.TryReadBool(out item.Dead)
            && FollowUp.TryReadAll(ref reader, out item.FollowUps)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadRaw(out item.Logs))
            && reader.TryReadOptionalFlag(ref rest, out item.AllowsAck)
            && (reader.TryReadAbsent(ref rest) || ResumeWrite.TryRead(ref reader, out item.Resume))
            && reader.TryReadOptionalFlag(ref rest, out item.ThenOnlyIfDead)
            && (reader.TryReadAbsent(ref rest) || (item.Resume.IsEmpty && ResumePatch.TryRead(ref reader, out item.Patch)))
            && reader.TryEndRecord(rest);
    }
}
