using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// One lease in a release command:
/// <c>[ slot, sequence, fence, delayMs|nil ; reason, started, resume, followUps, dependsOn, awaitMessage, patch ]</c>.
/// </summary>
public ref struct ReleaseItem : ILeaseVerbItem<ReleaseItem>
{
    private const int RequiredFields = LeaseReference.FieldCount + 1;

    public LeaseReference Lease;

    /// <summary>The delay. If it is null or 0, the job returns to the front of the queue.</summary>
    public long? DelayMs;

    /// <summary>Why the job is released, in at most <see cref="JobLimits.MaxErrorBytes"/> bytes of UTF-8, or empty.</summary>
    public ReadOnlySpan<byte> Reason;

    /// <summary>Whether the handler had begun, so that the job no longer expires.</summary>
    public bool Started;

    /// <summary>The job's new resume state, if any.</summary>
    public ResumeWrite Resume;

    /// <inheritdoc cref="ExtendItem.Patch"/>
    public ResumePatch Patch;

    /// <summary>The jobs to enqueue atomically (see <see cref="FollowUp.TryReadAll"/>), or empty if there are none.</summary>
    public ReadOnlySpan<byte> FollowUps;

    /// <summary>
    /// The <see cref="DependencyList"/> of the jobs for which the job waits, or empty if there are none. An earlier job is an
    /// index into <see cref="FollowUps"/>. The sender must have verified that the jobs of other shards in this list, and in those
    /// of the follow-ups, are external.
    /// </summary>
    public ReadOnlySpan<byte> DependsOn;

    /// <summary>The message that ends the delay early, if any.</summary>
    public MessagePosition? AwaitMessage;

    private bool _isReasonInvalid;

    public readonly bool HasValidOptionalFields => !_isReasonInvalid;

    readonly LeaseReference ILeaseVerbItem<ReleaseItem>.Lease => Lease;

    public readonly void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        Lease.Write(writer);
        writer.WriteInt64OrNil(DelayMs);
        if (record.BeginOptional(!Reason.IsEmpty))
            writer.WriteString(Reason);
        if (record.BeginOptional(Started))
            writer.WriteBool(true);
        if (record.BeginOptional(!Resume.IsEmpty))
            Resume.Write(writer);
        if (record.BeginOptional(!FollowUps.IsEmpty))
            writer.WriteRaw(FollowUps);
        if (record.BeginOptional(!DependsOn.IsEmpty))
            writer.WriteRaw(DependsOn);
        if (record.BeginOptional(AwaitMessage is not null))
            AwaitMessage!.Write(writer);
        if (record.BeginOptional(!Patch.IsEmpty))
            Patch.Write(writer);
    }

    public static bool TryRead(scoped ref MessagePackReader reader, out ReleaseItem item)
    {
        item = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && LeaseReference.TryRead(ref reader, out item.Lease)
            && reader.TryReadDurationOrNil(out item.DelayMs)
            && (reader.TryReadAbsent(ref rest) || TryReadReason(ref reader, out item.Reason, out item._isReasonInvalid))
            && reader.TryReadOptionalFlag(ref rest, out item.Started)
            && (reader.TryReadAbsent(ref rest) || ResumeWrite.TryRead(ref reader, out item.Resume))
            && (reader.TryReadAbsent(ref rest) || FollowUp.TryReadAll(ref reader, out item.FollowUps))
            && (reader.TryReadAbsent(ref rest) || DependencyList.TryRead(ref reader, out item.DependsOn))
            && DependencyList.RefersOnlyToFirst(item.DependsOn, new FollowUp.Reader(item.FollowUps).Count)
            && (reader.TryReadAbsent(ref rest) || MessagePosition.TryRead(ref reader, out item.AwaitMessage))
            && (reader.TryReadAbsent(ref rest) || (item.Resume.IsEmpty && ResumePatch.TryRead(ref reader, out item.Patch)))
            && reader.TryEndRecord(rest);
    }

    private static bool TryReadReason(scoped ref MessagePackReader reader, out ReadOnlySpan<byte> reason, out bool isInvalid)
    {
        bool isRead = reader.TryReadRaw(out ReadOnlySpan<byte> encoded);
        var value = new MessagePackReader(encoded);
        isInvalid = !value.TryReadStringOrNil(JobLimits.MaxErrorBytes, out reason);
        return isRead;
    }
}
