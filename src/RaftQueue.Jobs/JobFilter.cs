using System.Buffers.Binary;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Selects jobs by their properties. It is encoded as a MessagePack array (see <see cref="Write"/> for the order). A job matches
/// if it meets every specified criterion. All spans point into the caller's buffer.
/// </summary>
public ref struct JobFilter
{
    /// <summary>The maximum length of <see cref="PayloadContains"/> and <see cref="ErrorContains"/>.</summary>
    public const int MaxTextBytes = 256;
    public const int MaxIds = 100;

    private const int IdBytes = sizeof(ushort) + sizeof(ulong);
    private const int RequiredFields = 8;
    internal const int AllStates = (1 << JobStates.Count) - 1;

    /// <summary>The queue, or empty for all queues.</summary>
    public ReadOnlySpan<byte> Queue;

    /// <summary>A bit mask of the matching <see cref="JobState"/> values, or 0 for any state.</summary>
    public int States;
    public ReadOnlySpan<byte> Type;

    /// <summary>An encoded MessagePack array of tags, all of which the job must have.</summary>
    public ReadOnlySpan<byte> Tags;
    public ReadOnlySpan<byte> UniqueKey;

    /// <summary>The worker that holds the job's lease or held it last.</summary>
    public ReadOnlySpan<byte> Worker;

    /// <summary>Matches jobs that were enqueued after this time, in Unix ms.</summary>
    public long? CreatedAfterMs;

    /// <summary>Matches jobs that were enqueued before this time, in Unix ms.</summary>
    public long? CreatedBeforeMs;

    /// <summary>Whether the job must be waiting for a retry after a failed attempt, or null for either.</summary>
    public bool? Retrying;
    public ReadOnlySpan<byte> Group;

    /// <summary>Text that the job's payload must contain (see <see cref="TextMatcher"/>).</summary>
    public ReadOnlySpan<byte> PayloadContains;

    /// <summary>Text that the job's current error must contain (see <see cref="TextMatcher"/>).</summary>
    public ReadOnlySpan<byte> ErrorContains;

    /// <summary>The jobs to which the filter is restricted, as encoded by <see cref="EncodeIds"/>, or empty for all.</summary>
    public ReadOnlySpan<byte> Ids;

    /// <inheritdoc cref="JobSpec.Parent"/>
    public JobId? Parent;

    /// <summary>Matches only the dead jobs at which a group waits.</summary>
    public bool HoldsGroup;

    /// <summary>Matches only jobs that succeeded with unread messages.</summary>
    public bool HasUnreadMessages;

    /// <summary>The schedule that created the job.</summary>
    public ReadOnlySpan<byte> Schedule;

    /// <summary>Matches the dead and retrying jobs whose last failure was after this time, in Unix ms.</summary>
    public long? FailedAfterMs;

    /// <summary>Matches the dead and retrying jobs whose last failure was before this time, in Unix ms.</summary>
    public long? FailedBeforeMs;

    /// <summary>
    /// Excludes the dead and retrying jobs whose last failure was at or after this time, in Unix ms. Unlike
    /// <see cref="FailedBeforeMs"/>, it does not exclude jobs in other states.
    /// </summary>
    public long? NotFailedSinceMs;

    /// <summary>
    /// The <see cref="QueuePatterns"/> to which a search is restricted, or empty for none. It is not part of the encoding.
    /// </summary>
    public ReadOnlySpan<byte> AllowedQueues;

    /// <summary>
    /// Restricts a search to the leased jobs that hold a permit of this limit or, if it ends in <c>*</c>, of any limit with that
    /// prefix. It is not part of the encoding.
    /// </summary>
    public ReadOnlySpan<byte> HoldsLimit;

    /// <summary>Restricts a search to external jobs. It is not part of the encoding.</summary>
    public bool OnlyExternal;

    /// <summary>Restricts a count to dead jobs and to those that a cancel applies to. It is not part of the encoding.</summary>
    public bool OnlyCancellableOrDead;

    /// <summary>Whether the filter has no criteria and therefore matches every job.</summary>
    public readonly bool IsEmpty => Queue.IsEmpty && States == 0 && Retrying is null && TestsOnlyQueueAndState;

    /// <summary>Whether the filter tests nothing but the queue, the state and <see cref="Retrying"/>.</summary>
    public readonly bool TestsOnlyQueueAndState =>
        !NeedsContent
        && CreatedAfterMs is null
        && CreatedBeforeMs is null
        && !HoldsGroup
        && !HasUnreadMessages
        && HoldsLimit.IsEmpty
        && !OnlyExternal;

    /// <summary>Whether the filter matches only dead and retrying jobs, because it bounds their last failure.</summary>
    public readonly bool RequiresFailure => FailedAfterMs is not null || FailedBeforeMs is not null;

    internal readonly bool TestsFailureTime => RequiresFailure || NotFailedSinceMs is not null;

    /// <summary>
    /// Whether matching a job against this filter requires data that is stored outside the job's fixed-size record.
    /// </summary>
    internal readonly bool NeedsContent =>
        !Type.IsEmpty
        || !Tags.IsEmpty
        || !UniqueKey.IsEmpty
        || !Worker.IsEmpty
        || !Group.IsEmpty
        || HasText
        || !Ids.IsEmpty
        || Parent is not null
        || !Schedule.IsEmpty
        || TestsFailureTime;

    internal readonly int TagCount => new MessagePackReader(Tags).TryReadArrayHeader(out int count) ? count : 0;

    public readonly bool HasText => !PayloadContains.IsEmpty || !ErrorContains.IsEmpty;

    /// <summary>Whether the jobs that match reveal something about their payloads.</summary>
    public readonly bool SearchesPayloads => !PayloadContains.IsEmpty || MayBeDerivedKey(UniqueKey);

    /// <summary>Returns whether a unique key has the form of one that <c>uniqueBy</c> derives from a payload.</summary>
    public static bool MayBeDerivedKey(ReadOnlySpan<byte> key) => State.DerivedKey.HasForm(key);

    /// <summary>Encodes the shard and the sequence of each job, which together identify it.</summary>
    public static byte[] EncodeIds(IReadOnlyList<JobId> ids)
    {
        byte[] encoded = new byte[ids.Count * IdBytes];
        for (int i = 0; i < ids.Count; i++)
        {
            BinaryPrimitives.WriteUInt16LittleEndian(encoded.AsSpan(i * IdBytes), ids[i].Shard.Value);
            BinaryPrimitives.WriteUInt64LittleEndian(encoded.AsSpan((i * IdBytes) + sizeof(ushort)), ids[i].Sequence);
        }

        return encoded;
    }

    public readonly void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        writer.WriteStringOrNil(Queue);
        writer.WriteInt64(States);
        writer.WriteStringOrNil(Type);
        writer.WriteRawOrNil(Tags);
        writer.WriteStringOrNil(UniqueKey);
        writer.WriteStringOrNil(Worker);
        writer.WriteInt64OrNil(CreatedAfterMs);
        writer.WriteInt64OrNil(CreatedBeforeMs);
        if (record.BeginOptional(Retrying is not null))
            writer.WriteBool(Retrying is true);
        if (record.BeginOptional(!Group.IsEmpty))
            writer.WriteString(Group);
        if (record.BeginOptional(!PayloadContains.IsEmpty))
            writer.WriteString(PayloadContains);
        if (record.BeginOptional(!ErrorContains.IsEmpty))
            writer.WriteString(ErrorContains);
        if (record.BeginOptional(!Ids.IsEmpty))
            writer.WriteBinary(Ids);
        JobIdEncoding.WriteOptional(ref record, writer, Parent);
        if (record.BeginOptional(HoldsGroup))
            writer.WriteBool(true);
        if (record.BeginOptional(HasUnreadMessages))
            writer.WriteBool(true);
        if (record.BeginOptional(!Schedule.IsEmpty))
            writer.WriteString(Schedule);
        foreach (long? time in (ReadOnlySpan<long?>)[FailedAfterMs, FailedBeforeMs, NotFailedSinceMs])
        {
            if (record.BeginOptional(time is not null))
                writer.WriteInt64OrNil(time);
        }
    }

    /// <summary>Returns false if the encoding is invalid or a value is out of range.</summary>
    public static bool TryRead(ReadOnlySpan<byte> encoded, out JobFilter filter)
    {
        filter = default;
        var reader = new MessagePackReader(encoded);
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && reader.TryReadStringOrNil(out filter.Queue)
            && (filter.Queue.IsEmpty || QueueName.IsValid(filter.Queue))
            && reader.TryReadInt32(out filter.States)
            && filter.States is >= 0 and <= AllStates
            && reader.TryReadStringOrNil(ContentField.Type.MaxBytes, out filter.Type)
            && (reader.TryReadNil() || reader.TryReadContentValue(ContentField.Tags, out filter.Tags))
            && reader.TryReadStringOrNil(JobLimits.MaxKeyBytes, out filter.UniqueKey)
            && reader.TryReadStringOrNil(JobLimits.MaxWorkerBytes, out filter.Worker)
            && reader.TryReadInt64OrNil(out filter.CreatedAfterMs)
            && reader.TryReadInt64OrNil(out filter.CreatedBeforeMs)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadBoolOrNil(out filter.Retrying))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadStringOrNil(JobLimits.MaxGroupBytes, out filter.Group))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadStringOrNil(MaxTextBytes, out filter.PayloadContains))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadStringOrNil(MaxTextBytes, out filter.ErrorContains))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadBinary(out filter.Ids))
            && filter.Ids.Length % IdBytes == 0
            && filter.Ids.Length <= MaxIds * IdBytes
            && (reader.TryReadAbsent(ref rest) || JobIdEncoding.TryRead(ref reader, out filter.Parent))
            && reader.TryReadOptionalFlag(ref rest, out filter.HoldsGroup)
            && reader.TryReadOptionalFlag(ref rest, out filter.HasUnreadMessages)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadQueueName(out filter.Schedule))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64OrNil(out filter.FailedAfterMs))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64OrNil(out filter.FailedBeforeMs))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64OrNil(out filter.NotFailedSinceMs))
            && reader.TryEndRecord(rest);
    }

    /// <summary>Returns the filter without the jobs that were created or failed at or after a time, in Unix ms.</summary>
    public readonly JobFilter AsOf(long timeMs) =>
        this with
        {
            CreatedBeforeMs = Math.Min(timeMs, CreatedBeforeMs ?? timeMs),
            NotFailedSinceMs = timeMs,
        };

    /// <summary>Returns the filter as a release of that version reads it, which skips the fields that it does not know.</summary>
    public readonly JobFilter KnownTo(VersionGates gates)
    {
        JobFilter known = this;
        known.HoldsGroup &= gates.HoldsGroupsAtDeadJobs;
        known.HasUnreadMessages &= gates.KeepsUnreadMessages;
        return gates.FiltersByScheduleAndFailure
            ? known
            : known with
            {
                Schedule = default,
                FailedAfterMs = null,
                FailedBeforeMs = null,
                NotFailedSinceMs = null,
            };
    }

    internal readonly bool AllowsId(ShardId shard, ulong sequence)
    {
        for (ReadOnlySpan<byte> id = Ids; !id.IsEmpty; id = id[IdBytes..])
        {
            if (
                BinaryPrimitives.ReadUInt64LittleEndian(id[sizeof(ushort)..]) == sequence
                && BinaryPrimitives.ReadUInt16LittleEndian(id) == shard.Value
            )
                return true;
        }

        return Ids.IsEmpty;
    }

    public readonly bool AllowsState(JobState state) =>
        (States == 0 || (States & (1 << (int)state)) != 0)
        && (!HoldsGroup || state == JobState.Dead)
        && (!HasUnreadMessages || state == JobState.Succeeded)
        && (!RequiresFailure || state is JobState.Dead or JobState.Scheduled);

    /// <summary>
    /// Checks the criteria that need only the job's fixed-size record, such as its state and enqueue time. The caller must
    /// check the queue, because the record identifies it by page number instead of by name.
    /// </summary>
    internal readonly bool Matches(in JobRecord job) =>
        AllowsState(job.State)
        && (!HoldsGroup || job.HoldsGroup)
        && (!HasUnreadMessages || job.HasUnreadMessages)
        && !(job.CreatedAt <= CreatedAfterMs)
        && !(job.CreatedAt >= CreatedBeforeMs)
        && (Retrying is null || Retrying == job.Has(JobFlags.Retrying))
        && (!RequiresFailure || job.IsDeadOrRetrying)
        && (!OnlyCancellableOrDead || job.IsCancellable || job.IsRedrivable);

    /// <param name="failedAtMs">The last failure of a dead or retrying job, or null for any other job.</param>
    internal readonly bool MatchesFailure(long? failedAtMs) =>
        failedAtMs is { } at ? !(at <= FailedAfterMs || at >= FailedBeforeMs || at >= NotFailedSinceMs) : !RequiresFailure;

    internal readonly bool Matches(scoped in RareFields rare) =>
        (Type.IsEmpty || Type.SequenceEqual(JobContent.FindText(rare.Content, ContentField.Type)))
        && (UniqueKey.IsEmpty || UniqueKey.SequenceEqual(rare.UniqueKey))
        && (Group.IsEmpty || Group.SequenceEqual(rare.Group))
        && (Schedule.IsEmpty || Schedule.SequenceEqual(rare.Schedule))
        && (Parent is not { } parent || (rare.Parent?.Sequence == parent.Sequence && rare.Parent?.Shard == parent.Shard))
        && (Tags.IsEmpty || HasAll(JobContent.Find(rare.Content, ContentField.Tags)));

    private readonly bool HasAll(ReadOnlySpan<byte> tags)
    {
        var wanted = new MessagePackReader(Tags);
        if (!wanted.TryReadArrayHeader(out int count))
            return false;
        for (int i = 0; i < count; i++)
        {
            if (!wanted.TryReadString(out ReadOnlySpan<byte> tag) || !Has(tags, tag))
                return false;
        }

        return true;
    }

    private static bool Has(ReadOnlySpan<byte> tags, ReadOnlySpan<byte> wanted)
    {
        var reader = new MessagePackReader(tags);
        if (tags.IsEmpty || !reader.TryReadArrayHeader(out int count))
            return false;
        for (int i = 0; i < count; i++)
        {
            if (reader.TryReadString(out ReadOnlySpan<byte> tag) && tag.SequenceEqual(wanted))
                return true;
        }

        return false;
    }
}
