using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// A job as returned by the state machine, decoded from the array that <see cref="JobStore.TryWriteJob"/> and command results
/// contain. Spans point into the source buffer, and times are Unix milliseconds. A null or empty field is absent.
/// </summary>
public ref struct JobView
{
    internal const int RequiredFields = 27;
    internal const int RequiredLeaseFields = 3;

    public ulong Sequence;
    public long Slot;
    public ReadOnlySpan<byte> Queue;

    /// <summary>
    /// The job's content fields, in the encoding of <see cref="JobContent"/>. Tags and headers are omitted unless they were
    /// requested.
    /// </summary>
    public ReadOnlySpan<byte> Content;
    public JobState State;
    public JobReason Reason;
    public int Priority;
    public long Attempt;
    public long MaxAttempts;

    /// <summary>The attempts that have failed since the job last progressed. The job dies at <see cref="MaxAttempts"/>.</summary>
    public long Failures;
    public long Runs;
    public long Version;
    public long CreatedAtMs;
    public long RunAtMs;
    public long? StartedAtMs;
    public long? FinishedAtMs;
    public ReadOnlySpan<byte> UniqueKey;

    public PayloadKind PayloadKind;

    /// <summary>
    /// Whether the view includes the job's payload. Always false if the job has no payload (<see cref="PayloadKind.None"/>).
    /// </summary>
    public bool HasPayload;
    public ReadOnlySpan<byte> Payload;
    public ReadOnlySpan<byte> ContentType;

    /// <summary>The result that the worker reported with its ack, as JSON text.</summary>
    public ReadOnlySpan<byte> Result;

    /// <summary>The progress that the worker reported last, as JSON text.</summary>
    public ReadOnlySpan<byte> Progress;

    /// <summary>The error of the last failed attempt, until an attempt succeeds.</summary>
    public ReadOnlySpan<byte> Error;
    public bool CancelRequested;
    public int AttemptCount;

    /// <summary>
    /// A reader positioned at the first of <see cref="AttemptCount"/> attempts, oldest first. Copy it before reading, because
    /// reading advances it.
    /// </summary>
    public MessagePackReader Attempts;

    /// <summary>Whether the job is leased. The lease fields are set only if it is.</summary>
    public bool HasLease;
    public ReadOnlySpan<byte> LeaseWorker;
    public ulong LeaseFence;
    public long LeaseExpiresAtMs;

    /// <summary>The name of the recurring schedule that created the job. <c>ScheduledForMs</c> is the fire time.</summary>
    public ReadOnlySpan<byte> Schedule;
    public long? ScheduledForMs;

    /// <summary>The job in another queue from which this job was moved.</summary>
    public JobReference Origin;

    /// <summary>The job in another queue to which this job was moved.</summary>
    public JobReference MovedTo;
    public ReadOnlySpan<byte> Group;

    public int DependencyCount;

    /// <summary>
    /// A reader positioned at the first of <see cref="DependencyCount"/> dependencies (see <see cref="DependencyRow"/>). Copy it
    /// before reading.
    /// </summary>
    public MessagePackReader Dependencies;

    public int DependentCount;

    /// <summary>
    /// A reader positioned at the first of <see cref="DependentCount"/> dependents, each a <see cref="DependentRow"/>. Copy it
    /// before reading.
    /// </summary>
    public MessagePackReader Dependents;

    /// <summary>The job's named limits (see <see cref="LimitNames"/>), or empty if it has none.</summary>
    public ReadOnlySpan<byte> Limits;

    /// <summary>
    /// The name of the limit that keeps this ready job from being leased: the first of the job's or its queue's rate and
    /// concurrency limits that is exhausted. Empty if there is none or the job is not ready.
    /// </summary>
    public ReadOnlySpan<byte> HeldBackBy;

    /// <summary>Identifies the access token that enqueued the job (see <see cref="CommandCaller.Owner"/>), or 0.</summary>
    public ulong Owner;

    /// <summary>The job that enqueued this one as a follow-up.</summary>
    public JobId? Parent;

    /// <summary>The state from which the job's handler resumes, as JSON text.</summary>
    public ReadOnlySpan<byte> ResumeState;

    /// <inheritdoc cref="JobSpec.IsExternal"/>
    public bool IsExternal;

    /// <summary>The time at which an external job stops waiting for its event.</summary>
    public long? ExpiresAtMs;

    /// <summary>How often the job has been given a different payload since it was first leased.</summary>
    public long Revision;

    /// <inheritdoc cref="CompleteCommand.CompletedBy"/>
    public ReadOnlySpan<byte> CompletedBy;

    /// <summary>The message that would make the job due before <see cref="RunAtMs"/>, if any.</summary>
    public MessagePosition? AwaitMessage;

    /// <summary>With <see cref="JobReason.Predecessor"/>, the earliest unfinished job with this job's unique key.</summary>
    public JobId? Predecessor;

    /// <summary>Whether the job is dead, and its group waits for it.</summary>
    public bool HoldsGroup;

    /// <summary>How many messages the job had not read when it succeeded.</summary>
    public int UnreadMessages;

    public static bool TryRead(scoped ref MessagePackReader reader, out JobView view)
    {
        JobView read = default;
        bool isValid =
            reader.TryReadRecordHeader(RequiredFields, out int rest)
            && read.TryReadFields(ref reader)
            && (reader.TryReadAbsent(ref rest) || JobReference.TryRead(ref reader, out read.Origin))
            && (reader.TryReadAbsent(ref rest) || JobReference.TryRead(ref reader, out read.MovedTo))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadString(out read.Group))
            && (reader.TryReadAbsent(ref rest) || TryReadRows(ref reader, out read.DependencyCount, out read.Dependencies))
            && (reader.TryReadAbsent(ref rest) || TryReadRows(ref reader, out read.DependentCount, out read.Dependents))
            && (reader.TryReadAbsent(ref rest) || LimitNames.TryRead(ref reader, out read.Limits))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadString(out read.HeldBackBy))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadUInt64(out read.Owner))
            && (reader.TryReadAbsent(ref rest) || JobIdEncoding.TryRead(ref reader, out read.Parent))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadBinary(out read.ResumeState))
            && reader.TryReadOptionalFlag(ref rest, out read.IsExternal)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64OrNil(out read.ExpiresAtMs))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64(out read.Revision))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadString(out read.CompletedBy))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64(out read.Failures))
            && (reader.TryReadAbsent(ref rest) || MessagePosition.TryRead(ref reader, out read.AwaitMessage))
            && (reader.TryReadAbsent(ref rest) || JobIdEncoding.TryRead(ref reader, out read.Predecessor))
            && reader.TryReadOptionalFlag(ref rest, out read.HoldsGroup)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt32(out read.UnreadMessages))
            && reader.TryEndRecord(rest);
        view = read;
        return isValid;
    }

    private bool TryReadFields(scoped ref MessagePackReader reader) =>
        reader.TryReadUInt64(out Sequence)
        && reader.TryReadInt64(out Slot)
        && reader.TryReadString(out Queue)
        && reader.TryReadContentOrNil(out Content)
        && reader.TryReadEnum(out State)
        && reader.TryReadEnum(out Reason)
        && reader.TryReadInt32(out Priority)
        && reader.TryReadInt64(out Attempt)
        && reader.TryReadInt64(out MaxAttempts)
        && reader.TryReadInt64(out Runs)
        && reader.TryReadInt64(out Version)
        && reader.TryReadInt64(out CreatedAtMs)
        && reader.TryReadInt64(out RunAtMs)
        && reader.TryReadInt64OrNil(out StartedAtMs)
        && reader.TryReadInt64OrNil(out FinishedAtMs)
        && reader.TryReadStringOrNil(out UniqueKey)
        && reader.TryReadEnum(out PayloadKind)
        && TryReadPayload(ref reader)
        && reader.TryReadStringOrNil(out ContentType)
        && reader.TryReadBinaryOrNil(out Result)
        && reader.TryReadBinaryOrNil(out Progress)
        && reader.TryReadStringOrNil(out Error)
        && reader.TryReadBool(out CancelRequested)
        && TryReadAttempts(ref reader)
        && TryReadLease(ref reader)
        && reader.TryReadStringOrNil(out Schedule)
        && reader.TryReadInt64OrNil(out ScheduledForMs);

    private bool TryReadPayload(scoped ref MessagePackReader reader)
    {
        HasPayload = !reader.TryReadNil();
        return !HasPayload || reader.TryReadBinary(out Payload);
    }

    private bool TryReadAttempts(scoped ref MessagePackReader reader) => TryReadRows(ref reader, out AttemptCount, out Attempts);

    private static bool TryReadRows(scoped ref MessagePackReader reader, out int count, out MessagePackReader rows)
    {
        bool isArray = reader.TryReadArrayHeader(out count);
        rows = reader;
        return isArray && reader.TrySkipMany(count);
    }

    private bool TryReadLease(scoped ref MessagePackReader reader)
    {
        HasLease = !reader.TryReadNil();
        return !HasLease
            || (
                reader.TryReadRecordHeader(RequiredLeaseFields, out int rest)
                && reader.TryReadStringOrNil(out LeaseWorker)
                && reader.TryReadUInt64(out LeaseFence)
                && reader.TryReadInt64(out LeaseExpiresAtMs)
                && reader.TryEndRecord(rest)
            );
    }
}
