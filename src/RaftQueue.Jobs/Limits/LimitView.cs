using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>A named limit and its current usage: <c>[ name, limit, running ]</c>.</summary>
public ref struct LimitView
{
    private const int RequiredFields = 3;

    public ReadOnlySpan<byte> Name;
    public Limit Limit;

    /// <summary>
    /// The number of leased jobs of this shard that need the limit, directly or through their queue. It is 0 for a name that ends
    /// in <c>*</c>, because each matching name is counted separately.
    /// </summary>
    public long Running;

    public static void Write(in MessagePackWriter writer, ReadOnlySpan<byte> name, Limit limit, long running)
    {
        ArgumentNullException.ThrowIfNull(limit);
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteString(name);
        limit.Write(writer);
        writer.WriteInt64(running);
    }

    public static bool TryRead(scoped ref MessagePackReader reader, out LimitView view)
    {
        view = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && reader.TryReadString(out view.Name)
            && Limit.TryRead(ref reader, out view.Limit)
            && reader.TryReadInt64(out view.Running)
            && reader.TryEndRecord(rest);
    }
}
