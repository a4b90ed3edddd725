using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The optional job fields that few jobs have. They are stored consecutively in one blob, with nil for an absent field. Absent
/// fields after <see cref="TimeoutMs"/> are omitted at the end. The spans point into the buffer from which the fields were read.
/// </summary>
internal ref struct RareFields
{
    public long? ExpireAfterMs;
    public long? KeepMs;
    public long? KeepDeadMs;
    public RetryPolicy? Retry;

    /// <summary>The end of the time window during which the job holds its unique key, in Unix milliseconds.</summary>
    public long? WindowEndMs;
    public ReadOnlySpan<byte> Content;
    public ReadOnlySpan<byte> ContentType;
    public ReadOnlySpan<byte> UniqueKey;
    public long? TimeoutMs;

    /// <summary>
    /// The name of the recurring schedule that created the job. <c>ScheduledForMs</c> is the fire time in Unix milliseconds.
    /// </summary>
    public ReadOnlySpan<byte> Schedule;
    public long ScheduledForMs;

    /// <summary>
    /// The shard's latest sequence number when the schedule created or replaced the job, which distinguishes schedules that had
    /// the same name (see <see cref="ScheduleRecord.FirstNumber"/>). Stored only if <see cref="Schedule"/> is set.
    /// </summary>
    public ulong FiredAtSequence;

    /// <summary>The job from which this job was moved.</summary>
    public JobReference Origin;

    /// <summary>
    /// The job that this job became when it was moved. While a move to another shard is in flight, only the queue is set.
    /// </summary>
    public JobReference MovedTo;

    /// <summary>
    /// For a job in a dead-letter queue, the name hashes of the queues in which it has died (see
    /// <see cref="Commands.DeadLetterCommand.DiedIn"/>). Stored only if <see cref="Origin"/> is set.
    /// </summary>
    public ReadOnlySpan<byte> DiedIn;
    public ReadOnlySpan<byte> Group;

    /// <summary>The job's dependencies, in the encoding of <see cref="StoredDependencies"/>.</summary>
    public ReadOnlySpan<byte> DependsOn;

    /// <summary>The job's named limits, in the encoding of <see cref="LimitNames"/>.</summary>
    public ReadOnlySpan<byte> Limits;

    /// <summary>The <see cref="CommandCaller.Owner"/> that enqueued the job or replaced it last, or 0.</summary>
    public ulong Owner;

    /// <inheritdoc cref="JobSpec.Parent"/>
    public JobId? Parent;

    /// <inheritdoc cref="JobSpec.IsExternal"/>
    public bool IsExternal;

    /// <inheritdoc cref="JobView.Revision"/>
    public long Revision;

    /// <inheritdoc cref="JobSpec.ParentRevision"/>
    public long ParentRevision;

    /// <summary>The name of the token that completed the job, which is external.</summary>
    public ReadOnlySpan<byte> CompletedBy;

    /// <summary>Returns the fields that a producer specifies. The unique key may be derived from the payload.</summary>
    public static RareFields Of(scoped in JobSpec spec, ReadOnlySpan<byte> uniqueKey) =>
        new()
        {
            ExpireAfterMs = spec.ExpireAfterMs,
            KeepMs = spec.KeepMs,
            KeepDeadMs = spec.KeepDeadMs,
            Retry = spec.Retry,
            Content = spec.Content,
            ContentType = spec.ContentType,
            UniqueKey = uniqueKey,
            TimeoutMs = spec.TimeoutMs,
            Group = spec.Group,
            Limits = spec.Limits,
            ParentRevision = spec.ParentRevision,
        };

    /// <summary>
    /// Writes every field before <see cref="Owner"/>, and returns the record to which the remaining fields can be appended.
    /// </summary>
    public readonly RecordWriter WriteExceptOwner(in MessagePackWriter writer)
    {
        writer.WriteInt64OrNil(ExpireAfterMs);
        writer.WriteInt64OrNil(KeepMs);
        writer.WriteInt64OrNil(KeepDeadMs);
        writer.WriteRetryOrNil(Retry);
        writer.WriteInt64OrNil(WindowEndMs);
        writer.WriteRawOrNil(Content);
        writer.WriteStringOrNil(ContentType);
        writer.WriteStringOrNil(UniqueKey);
        writer.WriteInt64OrNil(TimeoutMs);
        RecordWriter record = writer.BeginTrailingFields();
        if (record.BeginOptional(!Schedule.IsEmpty))
        {
            writer.WriteString(Schedule);
            writer.WriteInt64(ScheduledForMs);
            writer.WriteUInt64(FiredAtSequence);
        }

        if (record.BeginOptional(!Origin.IsNone))
        {
            Origin.Write(writer);
            writer.WriteBinaryOrNil(DiedIn);
        }

        if (record.BeginOptional(!MovedTo.IsNone))
            MovedTo.Write(writer);
        if (record.BeginOptional(!Group.IsEmpty))
            writer.WriteString(Group);
        if (record.BeginOptional(!DependsOn.IsEmpty))
            writer.WriteBinary(DependsOn);
        if (record.BeginOptional(!Limits.IsEmpty))
            writer.WriteRaw(Limits);
        return record;
    }

    public static RareFields Read(ReadOnlySpan<byte> bytes)
    {
        RareFields fields = default;
        var reader = new MessagePackReader(bytes);
        bool isValid =
            reader.TryReadInt64OrNil(out fields.ExpireAfterMs)
            && reader.TryReadInt64OrNil(out fields.KeepMs)
            && reader.TryReadInt64OrNil(out fields.KeepDeadMs)
            && reader.TryReadRetryOrNil(out fields.Retry)
            && reader.TryReadInt64OrNil(out fields.WindowEndMs)
            && reader.TryReadRawOrNil(out fields.Content)
            && reader.TryReadStringOrNil(out fields.ContentType)
            && reader.TryReadStringOrNil(out fields.UniqueKey)
            && reader.TryReadInt64OrNil(out fields.TimeoutMs)
            && (
                TryReadAbsent(ref reader)
                || (
                    reader.TryReadString(out fields.Schedule)
                    && reader.TryReadInt64(out fields.ScheduledForMs)
                    && reader.TryReadUInt64(out fields.FiredAtSequence)
                )
            )
            && (
                TryReadAbsent(ref reader)
                || (JobReference.TryRead(ref reader, out fields.Origin) && reader.TryReadBinaryOrNil(out fields.DiedIn))
            )
            && (TryReadAbsent(ref reader) || JobReference.TryRead(ref reader, out fields.MovedTo))
            && (TryReadAbsent(ref reader) || reader.TryReadString(out fields.Group))
            && (TryReadAbsent(ref reader) || reader.TryReadBinary(out fields.DependsOn))
            && (TryReadAbsent(ref reader) || reader.TryReadRaw(out fields.Limits))
            && (TryReadAbsent(ref reader) || reader.TryReadUInt64(out fields.Owner))
            && (TryReadAbsent(ref reader) || JobIdEncoding.TryRead(ref reader, out fields.Parent))
            && (TryReadAbsent(ref reader) || reader.TryReadBool(out fields.IsExternal))
            && (TryReadAbsent(ref reader) || reader.TryReadInt64(out fields.Revision))
            && (TryReadAbsent(ref reader) || reader.TryReadInt64(out fields.ParentRevision))
            && (TryReadAbsent(ref reader) || reader.TryReadString(out fields.CompletedBy));
        Invariant.That(isValid, "a job's rare fields can be decoded");
        return fields;
    }

    private static bool TryReadAbsent(scoped ref MessagePackReader reader) => reader.IsAtEnd || reader.TryReadNil();
}
