using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Finds and removes <c>defaults.headers</c> in a queue's encoded settings. Jobs inherit these headers, so reading them needs the
/// same permission as reading payloads.
/// </summary>
public static class DefaultHeaders
{
    private static ReadOnlySpan<byte> Nil => [0xC0];

    /// <summary>Returns the encoded value, which may be nil in a patch, or an empty span if it is absent.</summary>
    public static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> settings) => Member(Member(settings, "defaults"u8), "headers"u8);

    /// <summary>Returns a copy of stored settings without the headers.</summary>
    public static byte[] Remove(ReadOnlySpan<byte> settings) => With(settings, Nil);

    /// <summary>Returns a copy of valid settings into which the encoded headers are merged.</summary>
    internal static byte[] With(ReadOnlySpan<byte> settings, ReadOnlySpan<byte> headers)
    {
        using var patch = new PooledBuffer();
        var writer = new MessagePackWriter(patch);
        writer.WriteMapHeader(1);
        writer.WriteString("defaults"u8);
        writer.WriteMapHeader(1);
        writer.WriteString("headers"u8);
        writer.WriteRaw(headers);
        using var merged = new PooledBuffer();
        Primitives.Invariant.That(
            MapMerge.TryMerge(settings, patch.WrittenSpan, new MessagePackWriter(merged)),
            "stored headers can be merged into valid settings"
        );
        return merged.WrittenSpan.ToArray();
    }

    private static ReadOnlySpan<byte> Member(ReadOnlySpan<byte> map, ReadOnlySpan<byte> wanted)
    {
        var reader = new MessagePackReader(map);
        if (!reader.TryReadMapHeader(out int count))
            return default;
        while (
            count-- > 0 && reader.TryReadString(out ReadOnlySpan<byte> name) && reader.TryReadRaw(out ReadOnlySpan<byte> value)
        )
        {
            if (name.SequenceEqual(wanted))
                return value;
        }

        return default;
    }
}
