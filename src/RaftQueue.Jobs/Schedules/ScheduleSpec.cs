using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// A recurring schedule as its caller specified it: <c>[ cron|nil, timeZone|nil, everyMs|nil, missed, skipsOverlap, job, enqueue
/// ; dayMatch, startAt, endAt, everyMonths ]</c>. All spans point into the caller's buffer. The state machine never evaluates
/// the timing; the run times are stored in the log.
/// </summary>
public ref struct ScheduleSpec
{
    public const long MinEveryMs = 1_000;
    public const int MaxEveryMonths = 1_200;

    private const int RequiredFields = 7;

    /// <summary>The cron expression, or empty if <see cref="EveryMs"/> or <see cref="EveryMonths"/> is set.</summary>
    public ReadOnlySpan<byte> Cron;

    /// <summary>An IANA or Windows time zone name, or empty for UTC.</summary>
    public ReadOnlySpan<byte> TimeZone;
    public long? EveryMs;
    public MissedChoice Missed;

    /// <summary>Whether runs are skipped while the schedule's previous job is unfinished.</summary>
    public bool SkipsOverlap;

    /// <summary>The job as JSON text, for display.</summary>
    public ReadOnlySpan<byte> Job;

    /// <summary>The body of the single-job <see cref="EnqueueCommand"/> that is applied when the schedule fires.</summary>
    public ReadOnlySpan<byte> Enqueue;

    public DayMatch DayMatch;

    /// <summary>The earliest time of an occurrence, from which an interval counts.</summary>
    public long? StartAtMs;

    /// <summary>All occurrences are before this time.</summary>
    public long? EndAtMs;

    /// <summary>An interval that repeats the day of the month and the wall time of <see cref="StartAtMs"/>.</summary>
    public int? EveryMonths;

    /// <summary>Whether the schedule needs <see cref="VersionGates.HasScheduleBounds"/>.</summary>
    public readonly bool HasBounds => StartAtMs is not null || EndAtMs is not null;

    /// <summary>
    /// The unit by which the time of the last known run may advance. An interval without a start counts from that time.
    /// </summary>
    internal readonly long StepMs => StartAtMs is null ? EveryMs ?? 1 : 1;

    internal readonly bool IsInUtc => TimeZone.IsEmpty || TimeZone.SequenceEqual("UTC"u8);

    private readonly bool HasValidTiming =>
        (Cron.IsEmpty, EveryMs, EveryMonths) switch
        {
            (false, null, null) or (true, >= MinEveryMs, null) => true,
            (true, null, not null) => StartAtMs is not null,
            _ => false,
        }
        && StartAtMs is null or > 0
        && EndAtMs is null or > 0;

    public readonly bool ExistsIn(VersionGates gates) => !HasBounds || gates.HasScheduleBounds;

    public readonly void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        writer.WriteStringOrNil(Cron);
        writer.WriteStringOrNil(TimeZone);
        writer.WriteInt64OrNil(EveryMs);
        writer.WriteInt64((byte)Missed);
        writer.WriteBool(SkipsOverlap);
        writer.WriteBinary(Job);
        writer.WriteBinary(Enqueue);
        if (record.BeginOptional(DayMatch != DayMatch.Either))
            writer.WriteInt64((byte)DayMatch);
        if (record.BeginOptional(StartAtMs is not null))
            writer.WriteInt64OrNil(StartAtMs);
        if (record.BeginOptional(EndAtMs is not null))
            writer.WriteInt64OrNil(EndAtMs);
        if (record.BeginOptional(EveryMonths is not null))
            writer.WriteInt64OrNil(EveryMonths);
    }

    public static bool TryRead(ReadOnlySpan<byte> encoded, out ScheduleSpec spec)
    {
        ScheduleSpec read = default;
        var reader = new MessagePackReader(encoded);
        bool isValid =
            encoded.Length <= JobLimits.MaxScheduleBytes
            && reader.TryReadRecordHeader(RequiredFields, out int rest)
            && read.TryReadFields(ref reader)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadEnum(out read.DayMatch))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadTimeOrNil(out read.StartAtMs))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadTimeOrNil(out read.EndAtMs))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt32OrNil(1, MaxEveryMonths, out read.EveryMonths))
            && read.HasValidTiming
            && reader.TryEndRecord(rest)
            && reader.IsAtEnd;
        spec = read;
        return isValid;
    }

    /// <summary>Returns whether both schedules have the same run times, apart from their ends.</summary>
    public readonly bool HasSameTiming(scoped in ScheduleSpec other) =>
        Cron.SequenceEqual(other.Cron)
        && TimeZone.SequenceEqual(other.TimeZone)
        && EveryMs == other.EveryMs
        && EveryMonths == other.EveryMonths
        && StartAtMs == other.StartAtMs
        && DayMatch == other.DayMatch;

    internal readonly bool IsSameAs(scoped in ScheduleSpec other) =>
        HasSameTiming(other)
        && (EndAtMs, Missed, SkipsOverlap) == (other.EndAtMs, other.Missed, other.SkipsOverlap)
        && Job.SequenceEqual(other.Job)
        && Enqueue.SequenceEqual(other.Enqueue);

    private bool TryReadFields(scoped ref MessagePackReader reader) =>
        reader.TryReadStringOrNil(JobLimits.MaxCronBytes, out Cron)
        && reader.TryReadStringOrNil(JobLimits.MaxCronBytes, out TimeZone)
        && reader.TryReadDurationOrNil(out EveryMs)
        && reader.TryReadEnum(out Missed)
        && reader.TryReadBool(out SkipsOverlap)
        && reader.TryReadBinary(out Job)
        && reader.TryReadBinary(out Enqueue)
        && EnqueueCommand.TryRead(Enqueue, out EnqueueCommand enqueue)
        && enqueue is { Single: true, HasDependencies: false }
        && !enqueue.Envelope.HasKey;
}
