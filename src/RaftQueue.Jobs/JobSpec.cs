using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// One job as its caller gave it, a MessagePack array (see <see cref="Write"/> for the order). All spans point into the
/// caller's buffer. What is null or empty was not given: the queue's default counts, then the built-in one.
/// </summary>
public ref struct JobSpec
{
    private const int FieldCount = 14; // and one more where a group is given, or two where it depends on other jobs, or three where it has limits, or four where it is dead

    public PayloadKind PayloadKind;
    public ReadOnlySpan<byte> Payload;
    public ReadOnlySpan<byte> ContentType;

    /// <summary>See <see cref="JobContent"/>.</summary>
    public ReadOnlySpan<byte> Content;
    public int? Priority;
    public long? DelayMs;
    public long? RunAtMs;

    /// <summary>Empty: no unique key was given.</summary>
    public ReadOnlySpan<byte> UniqueKey;
    public UniqueUntil UniqueUntil;
    public long UniqueWindowMs;
    public ConflictChoice OnConflict;
    public int? MaxAttempts;
    public RetryPolicy? Retry;
    public long? ExpireAfterMs;
    public long? KeepMs;
    public long? KeepDeadMs;

    /// <summary>Longest run of one attempt.</summary>
    public long? TimeoutMs;
    public ReadOnlySpan<byte> Group;

    /// <summary>See <see cref="DependencyList"/>; empty for none.</summary>
    public ReadOnlySpan<byte> DependsOn;

    /// <summary>See <see cref="LimitNames"/>; empty for none.</summary>
    public ReadOnlySpan<byte> Limits;

    /// <summary>It has died elsewhere, and is kept like those that die here. It waits for no other job.</summary>
    public bool IsDead;

    /// <summary>What a dead one died of, at most <see cref="JobLimits.MaxErrorBytes"/>; empty when that is not known.</summary>
    public ReadOnlySpan<byte> Error;

    /// <summary>Not encoded: set by <see cref="JobDefaults"/> before it fills in the queue's defaults.</summary>
    internal ProducerSettings ProducerSettings;

    private readonly int WrittenFields => FieldCount + (IsDead ? 4 : !Limits.IsEmpty ? 3 : !DependsOn.IsEmpty ? 2 : !Group.IsEmpty ? 1 : 0);

    public readonly void Write(in MessagePackWriter writer)
    {
        int fields = WrittenFields;
        writer.WriteArrayHeader(fields);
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
        if (fields > FieldCount) writer.WriteStringOrNil(Group);
        if (fields > FieldCount + 1) writer.WriteRawOrNil(DependsOn);
        if (fields > FieldCount + 2) writer.WriteRawOrNil(Limits);
        if (fields > FieldCount + 3) writer.WriteStringOrNil(Error);
    }

    /// <summary>False when it is no such array or a value is out of its bounds; also when both a delay and a time are given.</summary>
    public static bool TryRead(scoped ref MessagePackReader reader, out JobSpec spec)
    {
        JobSpec read = default;
        bool isValid = reader.TryReadArrayHeader(out int count)
            && count is >= FieldCount and <= FieldCount + 4
            && read.TryReadFields(ref reader)
            && (count == FieldCount || reader.TryReadStringOrNil(JobLimits.MaxGroupBytes, out read.Group))
            && (count < FieldCount + 2 || DependencyList.TryRead(ref reader, out read.DependsOn))
            && (count < FieldCount + 3 || LimitNames.TryRead(ref reader, out read.Limits))
            && (count < FieldCount + 4 || (read.DependsOn.IsEmpty && reader.TryReadStringOrNil(JobLimits.MaxErrorBytes, out read.Error)));
        read.IsDead = count == FieldCount + 4;
        spec = read;
        return isValid;
    }

    private bool TryReadFields(scoped ref MessagePackReader reader)
    {
        if (!reader.TryReadPayloadOrNil(out PayloadKind? kind, out Payload) || kind is null) return false;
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

        writer.WriteArrayHeader(4);
        writer.WriteString(UniqueKey);
        writer.WriteInt64((byte)UniqueUntil);
        writer.WriteInt64(UniqueWindowMs);
        writer.WriteInt64((byte)OnConflict);
    }

    private bool TryReadUnique(scoped ref MessagePackReader reader) =>
        reader.TryReadNil() || (reader.TryReadArray(4)
            && reader.TryReadStringOrNil(JobLimits.MaxKeyBytes, out UniqueKey)
            && !UniqueKey.IsEmpty
            && reader.TryReadEnum(out UniqueUntil)
            && reader.TryReadDuration(out UniqueWindowMs)
            && reader.TryReadEnum(out OnConflict));
}
