using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Applies a JSON merge patch (RFC 7396) to encoded maps: nil removes a field, a map is merged into a map, and any other value
/// replaces the old one. Existing fields keep the target's order, and new fields follow in the order of the patch.
/// </summary>
internal static class MapMerge
{
    private const int MaxDepth = 8;
    private const int MaxFields = 4096;

    /// <summary>
    /// Writes the result of applying <paramref name="patch"/> (an encoded map) to <paramref name="target"/> (an encoded map, or
    /// empty). Returns false if either is not a valid map, has a duplicate field or is nested more than eight maps deep; the
    /// output must then be discarded.
    /// </summary>
    public static bool TryMerge(ReadOnlySpan<byte> target, ReadOnlySpan<byte> patch, in MessagePackWriter writer) =>
        TryMerge(target, patch, writer, depth: 0);

    private static bool TryMerge(ReadOnlySpan<byte> target, ReadOnlySpan<byte> patch, in MessagePackWriter writer, int depth)
    {
        var fields = new OrderedDictionary<string, byte[]>(StringComparer.Ordinal);
        var changes = new OrderedDictionary<string, byte[]>(StringComparer.Ordinal);
        if (depth == MaxDepth || (!target.IsEmpty && !TryRead(target, fields)) || !TryRead(patch, changes))
            return false;
        foreach ((string name, byte[] change) in changes)
        {
            if (TypeOf(change) == MessagePackType.Map)
            {
                byte[] before = fields.TryGetValue(name, out byte[]? value) && TypeOf(value) == MessagePackType.Map ? value : [];
                using var merged = new PooledBuffer();
                if (!TryMerge(before, change, new MessagePackWriter(merged), depth + 1))
                    return false;
                fields[name] = merged.WrittenSpan.ToArray();
            }
            else if (TypeOf(change) == MessagePackType.Nil)
            {
                fields.Remove(name);
            }
            else
            {
                fields[name] = change;
            }
        }

        writer.WriteMapHeader(fields.Count);
        foreach ((string name, byte[] value) in fields)
        {
            writer.WriteString(name);
            writer.WriteRaw(value);
        }

        return true;
    }

    private static bool TryRead(ReadOnlySpan<byte> map, OrderedDictionary<string, byte[]> fields)
    {
        var reader = new MessagePackReader(map);
        if (!reader.TryReadMapHeader(out int count) || count > MaxFields)
            return false;
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryReadText(out string? name) || !reader.TryReadRaw(out ReadOnlySpan<byte> value))
                return false;
            if (!fields.TryAdd(name!, value.ToArray()))
                return false;
        }

        return true;
    }

    private static MessagePackType TypeOf(ReadOnlySpan<byte> value) => new MessagePackReader(value).NextType;
}
