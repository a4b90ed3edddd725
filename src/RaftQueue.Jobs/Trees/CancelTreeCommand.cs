using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Cancels those jobs of a tree that match a filter: <c>[ envelope, slot, sequence, filter ]</c>.</summary>
public ref struct CancelTreeCommand
{
    private const int RequiredFields = 4;

    public CommandEnvelope Envelope;
    public long Slot;
    public ulong Sequence;
    public JobFilter Filter;

    public static void Write(in MessagePackWriter writer, in CommandEnvelope envelope, in JobId root, in JobFilter filter)
    {
        envelope.WriteStart(writer, RequiredFields);
        writer.WriteInt64(root.Slot);
        writer.WriteUInt64(root.Sequence);
        filter.Write(writer);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out CancelTreeCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadInt64(out command.Slot)
            && reader.TryReadUInt64(out command.Sequence)
            && reader.TryReadRaw(out ReadOnlySpan<byte> filter)
            && JobFilter.TryRead(filter, out command.Filter)
            && reader.TryEndRecord(rest);
    }
}
