using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Sets or deletes a named <see cref="Jobs.Limit"/>: <c>[ envelope, name, limit|nil ; condition ]</c>.</summary>
public ref struct PutLimitCommand
{
    private const int RequiredFields = 3;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Name;

    /// <summary>The new limit, or null to delete it.</summary>
    public Limit? Limit;

    public WriteCondition Condition;

    public static void Write(
        in MessagePackWriter writer,
        in CommandEnvelope envelope,
        ReadOnlySpan<byte> name,
        Limit? limit,
        WriteCondition condition = default
    )
    {
        RecordWriter record = envelope.WriteStart(writer, RequiredFields);
        writer.WriteString(name);
        if (limit is null)
            writer.WriteNil();
        else
            limit.Write(writer);
        condition.Write(writer, record);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out PutLimitCommand command)
    {
        command = default;
        if (!CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope))
            return false;
        if (!reader.TryReadString(out command.Name) || !LimitName.IsValidSettingName(command.Name))
            return false;
        return (reader.TryReadNil() || Jobs.Limit.TryRead(ref reader, out command.Limit))
            && WriteCondition.TryRead(ref reader, ref rest, out command.Condition)
            && reader.TryEndRecord(rest);
    }
}
