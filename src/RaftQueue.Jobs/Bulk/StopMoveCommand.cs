using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Stops a running bulk move, which then skips its remaining jobs: <c>[ envelope, operation number ]</c>.</summary>
public ref struct StopMoveCommand
{
    private const int RequiredFields = 2;

    public CommandEnvelope Envelope;
    public ulong Operation;

    public static void Write(in MessagePackWriter writer, in CommandEnvelope envelope, ulong operation)
    {
        envelope.WriteStart(writer, RequiredFields);
        writer.WriteUInt64(operation);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out StopMoveCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadUInt64(out command.Operation)
            && reader.TryEndRecord(rest);
    }
}
