using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Sets or deletes a named limit: <c>[ envelope, name, limit|nil ]</c>. See <see cref="Jobs.Limit"/>.</summary>
public ref struct PutLimitCommand
{
    private const int RequiredFields = 3;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Name;

    /// <summary>The new limit, or null to delete it.</summary>
    public Limit? Limit;

    public static void Write(in MessagePackWriter writer, in CommandEnvelope envelope, ReadOnlySpan<byte> name, Limit? limit)
    {
        envelope.WriteStart(writer, RequiredFields);
        writer.WriteString(name);
        if (limit is null)
            writer.WriteNil();
        else
            limit.Write(writer);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out PutLimitCommand command)
    {
        command = default;
        if (!CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope))
            return false;
        if (!reader.TryReadString(out command.Name) || !LimitName.IsValidSettingName(command.Name))
            return false;
        if (reader.TryReadNil())
            return reader.TryEndRecord(rest);
        bool isRead = Jobs.Limit.TryRead(ref reader, out Limit limit);
        command.Limit = limit;
        return isRead && reader.TryEndRecord(rest);
    }
}
