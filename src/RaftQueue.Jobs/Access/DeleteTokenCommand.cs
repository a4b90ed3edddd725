using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Deletes secrets of a named token: <c>[ envelope, name, choice ]</c>.</summary>
public ref struct DeleteTokenCommand
{
    private const int RequiredFields = 3;

    public ReadOnlySpan<byte> Name;
    public SecretChoice Choice;

    public static void Write(in MessagePackWriter writer, ReadOnlySpan<byte> name, SecretChoice choice)
    {
        default(CommandEnvelope).WriteStart(writer, RequiredFields);
        writer.WriteString(name);
        writer.WriteInt64((byte)choice);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out DeleteTokenCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out _)
            && reader.TryReadQueueName(out command.Name)
            && reader.TryReadEnum(out command.Choice)
            && reader.TryEndRecord(rest);
    }
}
