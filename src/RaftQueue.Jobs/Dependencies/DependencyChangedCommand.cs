using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Another shard reports the status of a job that this shard subscribed to with an <see cref="AwaitCommand"/>:
/// <c>[ envelope, [ number, version, status, wasCancelled, result ; otherNumbers, reason, error, dependsOnRejection ] ]</c>.
/// </summary>
public ref struct DependencyChangedCommand
{
    /// <summary>The maximum number of subscriptions that one report applies to.</summary>
    public const int MaxNumbers = 1_000;

    private const int RequiredFields = 2;
    private const int RequiredContentFields = 5;

    public CommandEnvelope Envelope;

    /// <summary>The subscription number that this shard chose in its <see cref="AwaitCommand"/>.</summary>
    public ulong Number;

    /// <summary>
    /// Orders the status reports about one dependency. Each report has a greater version than all earlier ones.
    /// </summary>
    public ulong Version;
    public DependencyStatus Status;

    /// <summary>Whether the dependency most recently failed by being cancelled, as opposed to becoming a dead job.</summary>
    public bool WasCancelled;

    /// <summary>The job's result as JSON text, or empty if it has none.</summary>
    public ReadOnlySpan<byte> Result;

    /// <summary>Further subscriptions to the same job that the report applies to, so that its result is sent only once.</summary>
    public ReadOnlySpan<ulong> OtherNumbers;

    /// <summary>The reason for the job's last failure. A job that has succeeded has neither a reason nor an error.</summary>
    public JobReason Reason;
    public ReadOnlySpan<byte> Error;

    /// <summary>Whether a rejected event keeps the failed job from running, directly or through other jobs.</summary>
    public bool DependsOnRejection;

    private readonly bool HasValidFailure =>
        Status != DependencyStatus.Succeeded
            ? Reason is not (JobReason.AwaitsDependencies or JobReason.Limit)
            : Reason == JobReason.None && Error.IsEmpty;

    /// <summary>
    /// Writes the command without its idempotency envelope, which is added when the message is sent to the other shard.
    /// </summary>
    public readonly void WriteContent(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredContentFields);
        writer.WriteUInt64(Number);
        writer.WriteUInt64(Version);
        writer.WriteInt64((byte)Status);
        writer.WriteBool(WasCancelled);
        writer.WriteBinaryOrNil(Result);
        if (record.BeginOptional(!OtherNumbers.IsEmpty))
        {
            writer.WriteArrayHeader(OtherNumbers.Length);
            foreach (ulong number in OtherNumbers)
                writer.WriteUInt64(number);
        }

        if (record.BeginOptional(Reason != JobReason.None))
            writer.WriteInt64((byte)Reason);
        if (record.BeginOptional(!Error.IsEmpty))
            writer.WriteString(Error);
        if (record.BeginOptional(DependsOnRejection))
            writer.WriteBool(true);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out DependencyChangedCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadRecordHeader(RequiredContentFields, out int contentRest)
            && reader.TryReadUInt64(out command.Number)
            && reader.TryReadUInt64(out command.Version)
            && reader.TryReadEnum(out command.Status)
            && reader.TryReadBool(out command.WasCancelled)
            && reader.TryReadBinaryOrNil(out command.Result)
            && (reader.TryReadAbsent(ref contentRest) || TryReadNumbers(ref reader, out command.OtherNumbers))
            && (reader.TryReadAbsent(ref contentRest) || reader.TryReadEnum(out command.Reason))
            && (reader.TryReadAbsent(ref contentRest) || reader.TryReadStringOrNil(JobLimits.MaxErrorBytes, out command.Error))
            && reader.TryReadOptionalFlag(ref contentRest, out command.DependsOnRejection)
            && command.HasValidFailure
            && reader.TryEndRecord(contentRest)
            && reader.TryEndRecord(rest);
    }

    private static bool TryReadNumbers(scoped ref MessagePackReader reader, out ReadOnlySpan<ulong> numbers)
    {
        numbers = default;
        if (!reader.TryReadArrayHeader(out int count) || count >= MaxNumbers)
            return false;
        ulong[] read = new ulong[count];
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryReadUInt64(out read[i]))
                return false;
        }

        numbers = read;
        return true;
    }
}
