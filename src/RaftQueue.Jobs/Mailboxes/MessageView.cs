using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// A job's message as a read returns it: its index, and then the stored record <c>[ name, sentAtMs, payload ]</c>.
/// </summary>
public ref struct MessageView
{
    private const int RequiredFields = 3;

    public int Index;
    public ReadOnlySpan<byte> Name;
    public long SentAtMs;

    /// <summary>JSON text, or empty if the message has no payload.</summary>
    public ReadOnlySpan<byte> Payload;

    public static bool TryRead(scoped ref MessagePackReader reader, out MessageView view)
    {
        view = default;
        bool isValid = reader.TryReadInt32(out int index) && TryReadStored(ref reader, out view);
        view.Index = index;
        return isValid;
    }

    internal static bool TryReadStored(scoped ref MessagePackReader reader, out MessageView view)
    {
        view = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && reader.TryReadString(out view.Name)
            && reader.TryReadInt64(out view.SentAtMs)
            && reader.TryReadBinary(out view.Payload)
            && reader.TryEndRecord(rest);
    }

    internal readonly void WriteStored(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteString(Name);
        writer.WriteInt64(SentAtMs);
        writer.WriteBinary(Payload);
    }
}
