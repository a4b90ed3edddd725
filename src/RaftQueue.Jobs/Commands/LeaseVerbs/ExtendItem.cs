using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// One lease in an extend command:
/// <c>[ slot, sequence, fence, leaseMs, progress|nil ; logs, resume, progressSequence, patch ]</c>.
/// </summary>
public ref struct ExtendItem : ILeaseVerbItem<ExtendItem>
{
    private const int RequiredFields = LeaseReference.FieldCount + 2;

    public LeaseReference Lease;
    public long LeaseMs;

    /// <summary>The progress as JSON text, or empty if there is none.</summary>
    public ReadOnlySpan<byte> Progress;

    /// <summary>The position of the progress among the reports of its lease, or null if it applies regardless of them.</summary>
    public long? ProgressSequence;

    /// <summary>The lines to add to the job's log (see <see cref="LogLines"/>), or empty if there are none.</summary>
    public ReadOnlySpan<byte> Logs;

    /// <summary>The job's new resume state, if any.</summary>
    public ResumeWrite Resume;

    /// <summary>A change to the job's resume state, if any. It excludes <see cref="Resume"/>.</summary>
    public ResumePatch Patch;

    public readonly bool HasValidOptionalFields => LogLines.IsValid(Logs);

    readonly LeaseReference ILeaseVerbItem<ExtendItem>.Lease => Lease;

    public readonly void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        Lease.Write(writer);
        writer.WriteInt64(LeaseMs);
        writer.WriteBinaryOrNil(Progress);
        if (record.BeginOptional(!Logs.IsEmpty))
            writer.WriteRaw(Logs);
        if (record.BeginOptional(!Resume.IsEmpty))
            Resume.Write(writer);
        if (record.BeginOptional(ProgressSequence is not null))
            writer.WriteInt64(ProgressSequence!.Value);
        if (record.BeginOptional(!Patch.IsEmpty))
            Patch.Write(writer);
    }

    public static bool TryRead(scoped ref MessagePackReader reader, out ExtendItem item)
    {
        item = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && LeaseReference.TryRead(ref reader, out item.Lease)
            && reader.TryReadDuration(out item.LeaseMs)
            && item.LeaseMs > 0
            && reader.TryReadBinaryOrNil(JobLimits.MaxProgressBytes, out item.Progress)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadRaw(out item.Logs))
            && (reader.TryReadAbsent(ref rest) || ResumeWrite.TryRead(ref reader, out item.Resume))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64OrNil(out item.ProgressSequence))
            && item.ProgressSequence is null or >= 0
            && (reader.TryReadAbsent(ref rest) || (item.Resume.IsEmpty && ResumePatch.TryRead(ref reader, out item.Patch)))
            && reader.TryEndRecord(rest);
    }
}
