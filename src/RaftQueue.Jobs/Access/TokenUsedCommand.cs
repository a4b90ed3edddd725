using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Records the entry's time as the last use of a secret: <c>[ envelope, id ]</c>.</summary>
public static class TokenUsedCommand
{
    private const int RequiredFields = 2;

    public static void Write(in MessagePackWriter writer, ulong id)
    {
        default(CommandEnvelope).WriteStart(writer, RequiredFields);
        writer.WriteUInt64(id);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ulong id)
    {
        id = 0;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out _)
            && reader.TryReadUInt64(out id)
            && reader.TryEndRecord(rest);
    }
}
