using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// A job as its producer specified it, encoded as a MessagePack array (see <see cref="Write"/> for the order). All spans point
/// into the caller's buffer. A null or empty field is unspecified and uses the queue's default, or else the built-in default.
/// </summary>
public ref struct JobSpec
{
    private const int RequiredUniqueFields = 4;
    private const int RequiredFields = 14;

    public PayloadKind PayloadKind;
    public ReadOnlySpan<byte> Payload;
    public ReadOnlySpan<byte> ContentType;

    /// <summary>The job's type, tags, headers and source, encoded as a <see cref="JobContent"/> map.</summary>
    public ReadOnlySpan<byte> Content;
    public int? Priority;
    public long? DelayMs;
    public long? RunAtMs;

    /// <summary>The unique key, or empty if there is none.</summary>
    public ReadOnlySpan<byte> UniqueKey;
    public UniqueUntil UniqueUntil;
    public long UniqueWindowMs;
    public ConflictChoice OnConflict;

    /// <summary>With <c>replace</c>, how long after its creation or latest run the holder is due at the latest.</summary>
    public long? UniqueMaxDelayMs;
    public int? MaxAttempts;
    public RetryPolicy? Retry;
    public long? ExpireAfterMs;
    public long? KeepMs;
    public long? KeepDeadMs;

    /// <summary>The maximum duration of one attempt.</summary>
    public long? TimeoutMs;
    public ReadOnlySpan<byte> Group;

    /// <summary>The encoded <see cref="DependencyList"/>, or empty if there are no dependencies.</summary>
    public ReadOnlySpan<byte> DependsOn;

    /// <summary>The encoded <see cref="LimitNames"/>, or empty if there are no limits.</summary>
    public ReadOnlySpan<byte> Limits;

    /// <summary>Whether the job is imported as dead and retained like any other dead job. It cannot have dependencies.</summary>
    public bool IsDead;

    /// <summary>The error of a dead job, at most <see cref="JobLimits.MaxErrorBytes"/> bytes. Empty if it is unknown.</summary>
    public ReadOnlySpan<byte> Error;

    /// <summary>
    /// The job that enqueued this one as a follow-up, which the state machine sets, or whose handler created this external job.
    /// </summary>
    public JobId? Parent;

    /// <summary>For an external job, the <see cref="Views.JobView.Revision"/> of the parent when it created the job.</summary>
    public long ParentRevision;

    /// <summary>
    /// A group that only takes turns with other groups: the job neither waits for its other jobs nor holds them up. It is
    /// ignored if the job or its queue's defaults have a <see cref="Group"/>. It is no queue setting, because an SQS queue can
    /// exist without settings, and its dead letters must stay unordered in any queue.
    /// </summary>
    public ReadOnlySpan<byte> UnorderedGroup;

    /// <summary>
    /// Whether the job waits for a <see cref="CompleteCommand"/> instead of a worker. It cannot have dependencies.
    /// </summary>
    public bool IsExternal;

    /// <summary>
    /// The JSON text of the resume state that a dead letter or moved job inherits, or empty. Commands contain it only between
    /// shards.
    /// </summary>
    public ReadOnlySpan<byte> ResumeState;

    /// <summary>
    /// The schedule that created the original of a dead letter or moved job, or empty. <c>ScheduledForMs</c> is its occurrence.
    /// Commands contain them only between shards.
    /// </summary>
    public ReadOnlySpan<byte> Schedule;
    public long ScheduledForMs;

    /// <summary>
    /// Records which settings the producer specified. <see cref="JobDefaults"/> sets it before filling in the queue's defaults.
    /// It is not part of the encoding.
    /// </summary>
    internal ProducerSettings ProducerSettings;

    /// <summary>The position from which the job was read, which identifies it within its list.</summary>
    internal int Position;

    /// <summary>Whether the job follows one whose cancellation was requested. It is not part of the encoding.</summary>
    internal bool IsCancelled;

    /// <summary>Whether the job is dead because it cannot replace its key's holder. It is not part of the encoding.</summary>
    internal bool IsConflicting;

    /// <summary>The final state in which the job is created regardless of its dependencies, if any.</summary>
    internal readonly JobState? InitialEnd =>
        IsCancelled ? JobState.Cancelled
        : IsDead ? JobState.Dead
        : null;

    /// <summary>Whether the job is a replacement that a waiting holder may be unable to accept.</summary>
    internal readonly bool IsRejectableReplacement =>
        OnConflict == ConflictChoice.Replace && (!DependsOn.IsEmpty || IsExternal || IsDead);

    /// <summary>Whether the job is a replacement that must run after the jobs with its key that it cannot replace.</summary>
    internal readonly bool IsVersion =>
        OnConflict == ConflictChoice.Replace && UniqueUntil != UniqueUntil.Window && !IsExternal && InitialEnd is null;

    public readonly void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        writer.WritePayloadOrNil(PayloadKind, Payload);
        writer.WriteStringOrNil(ContentType);
        writer.WriteRawOrNil(Content);
        writer.WriteInt64OrNil(Priority);
        writer.WriteInt64OrNil(DelayMs);
        writer.WriteInt64OrNil(RunAtMs);
        WriteUnique(writer);
        writer.WriteInt64OrNil(MaxAttempts);
        writer.WriteRetryOrNil(Retry);
        writer.WriteInt64OrNil(ExpireAfterMs);
        writer.WriteInt64OrNil(KeepMs);
        writer.WriteInt64OrNil(KeepDeadMs);
        writer.WriteInt64OrNil(TimeoutMs);
        if (record.BeginOptional(!Group.IsEmpty))
            writer.WriteString(Group);
        if (record.BeginOptional(!DependsOn.IsEmpty))
            writer.WriteRaw(DependsOn);
        if (record.BeginOptional(!Limits.IsEmpty))
            writer.WriteRaw(Limits);
        if (record.BeginOptional(IsDead))
            writer.WriteBool(true);
        if (record.BeginOptional(IsDead && !Error.IsEmpty))
            writer.WriteString(Error);
        JobIdEncoding.WriteOptional(ref record, writer, Parent);
        if (record.BeginOptional(!UnorderedGroup.IsEmpty))
            writer.WriteString(UnorderedGroup);
        if (record.BeginOptional(IsExternal))
            writer.WriteBool(true);
        if (record.BeginOptional(!ResumeState.IsEmpty))
            writer.WriteBinary(ResumeState);
        if (record.BeginOptional(ParentRevision != 0))
            writer.WriteInt64(ParentRevision);
        if (record.BeginOptional(!Schedule.IsEmpty))
            writer.WriteString(Schedule);
        if (record.BeginOptional(!Schedule.IsEmpty))
            writer.WriteInt64(ScheduledForMs);
    }

    /// <summary>
    /// Returns false if the encoding is invalid, a value is out of range, or both a delay and a due time are given.
    /// </summary>
    public static bool TryRead(scoped ref MessagePackReader reader, out JobSpec spec)
    {
        JobSpec read = default;
        read.Position = reader.Position;
        bool isValid =
            reader.TryReadRecordHeader(RequiredFields, out int rest)
            && read.TryReadFields(ref reader)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadStringOrNil(JobLimits.MaxGroupBytes, out read.Group))
            && (reader.TryReadAbsent(ref rest) || DependencyList.TryRead(ref reader, out read.DependsOn))
            && (reader.TryReadAbsent(ref rest) || LimitNames.TryRead(ref reader, out read.Limits))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadBool(out read.IsDead))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadStringOrNil(JobLimits.MaxErrorBytes, out read.Error))
            && (reader.TryReadAbsent(ref rest) || JobIdEncoding.TryRead(ref reader, out read.Parent))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadStringOrNil(JobLimits.MaxGroupBytes, out read.UnorderedGroup))
            && reader.TryReadOptionalFlag(ref rest, out read.IsExternal)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadBinaryOrNil(JobLimits.MaxResumeStateBytes, out read.ResumeState))
            && (reader.TryReadAbsent(ref rest) || (reader.TryReadInt64(out read.ParentRevision) && read.ParentRevision >= 0))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadQueueName(out read.Schedule))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64(out read.ScheduledForMs))
            && (!read.IsExternal || read.DependsOn.IsEmpty)
            && (read.IsDead ? read.DependsOn.IsEmpty : read.Error.IsEmpty)
            && reader.TryEndRecord(rest);
        spec = read;
        return isValid;
    }

    private bool TryReadFields(scoped ref MessagePackReader reader)
    {
        if (!reader.TryReadPayloadOrNil(out PayloadKind? kind, out Payload) || kind is null)
            return false;
        PayloadKind = kind.Value;
        return reader.TryReadStringOrNil(JobLimits.MaxContentTypeBytes, out ContentType)
            && reader.TryReadContentOrNil(out Content)
            && reader.TryReadInt32OrNil(0, JobLimits.MaxPriority, out Priority)
            && reader.TryReadDurationOrNil(out DelayMs)
            && reader.TryReadTimeOrNil(out RunAtMs)
            && !(DelayMs is not null && RunAtMs is not null)
            && TryReadUnique(ref reader)
            && reader.TryReadInt32OrNil(1, int.MaxValue, out MaxAttempts)
            && reader.TryReadRetryOrNil(out Retry)
            && reader.TryReadDurationOrNil(out ExpireAfterMs)
            && reader.TryReadDurationOrNil(out KeepMs)
            && reader.TryReadDurationOrNil(out KeepDeadMs)
            && reader.TryReadDurationOrNil(out TimeoutMs)
            && TimeoutMs is not 0;
    }

    private readonly void WriteUnique(in MessagePackWriter writer)
    {
        if (UniqueKey.IsEmpty)
        {
            writer.WriteNil();
            return;
        }

        RecordWriter record = writer.WriteRecordHeader(RequiredUniqueFields);
        writer.WriteString(UniqueKey);
        writer.WriteInt64((byte)UniqueUntil);
        writer.WriteInt64(UniqueWindowMs);
        writer.WriteInt64((byte)OnConflict);
        if (record.BeginOptional(UniqueMaxDelayMs is not null))
            writer.WriteInt64OrNil(UniqueMaxDelayMs);
    }

    private bool TryReadUnique(scoped ref MessagePackReader reader) =>
        reader.TryReadNil()
        || (
            reader.TryReadRecordHeader(RequiredUniqueFields, out int rest)
            && reader.TryReadStringOrNil(JobLimits.MaxKeyBytes, out UniqueKey)
            && !UniqueKey.IsEmpty
            && reader.TryReadEnum(out UniqueUntil)
            && reader.TryReadDuration(out UniqueWindowMs)
            && reader.TryReadEnum(out OnConflict)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadDurationOrNil(out UniqueMaxDelayMs))
            && reader.TryEndRecord(rest)
        );
}
