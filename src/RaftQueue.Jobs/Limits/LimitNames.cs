using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>The names of a job's limits, encoded as an array of strings.</summary>
public ref struct LimitNames
{
    private MessagePackReader _reader;
    private int _remaining;

    /// <summary>Enumerates an array that <see cref="TryRead"/> has validated. An empty span means no limits.</summary>
    public LimitNames(ReadOnlySpan<byte> encoded)
    {
        _reader = new MessagePackReader(encoded);
        Invariant.That(encoded.IsEmpty || _reader.TryReadArrayHeader(out _remaining), "the limit names were already validated");
    }

    public ReadOnlySpan<byte> Current { get; private set; }

    public bool MoveNext()
    {
        if (_remaining-- <= 0)
            return false;
        Invariant.That(_reader.TryReadString(out ReadOnlySpan<byte> name), "the limit names were already validated");
        Current = name;
        return true;
    }

    internal static int Count(ReadOnlySpan<byte> encoded) => new LimitNames(encoded)._remaining;

    internal static bool Contains(ReadOnlySpan<byte> encoded, ReadOnlySpan<byte> name)
    {
        for (var names = new LimitNames(encoded); names.MoveNext(); )
        {
            if (names.Current.SequenceEqual(name))
                return true;
        }

        return false;
    }

    /// <summary>Returns whether any name matches <see cref="QueuePatterns"/>.</summary>
    internal static bool AnyMatches(ReadOnlySpan<byte> encoded, ReadOnlySpan<byte> patterns)
    {
        for (var names = new LimitNames(encoded); names.MoveNext(); )
        {
            if (QueuePatterns.Match(patterns, names.Current))
                return true;
        }

        return false;
    }

    /// <summary>
    /// Returns the names in <paramref name="first"/>, followed by those that are only in <paramref name="second"/>.
    /// </summary>
    internal static byte[] Union(ReadOnlySpan<byte> first, byte[] second)
    {
        if (first.IsEmpty)
            return second;
        if (second.Length == 0)
            return first.ToArray();
        int count = Count(first);
        for (var names = new LimitNames(second); names.MoveNext(); )
            count += Contains(first, names.Current) ? 0 : 1;
        using var union = new PooledBuffer();
        var writer = new MessagePackWriter(union);
        writer.WriteArrayHeader(count);
        for (var names = new LimitNames(first); names.MoveNext(); )
            writer.WriteString(names.Current);
        for (var names = new LimitNames(second); names.MoveNext(); )
        {
            if (!Contains(first, names.Current))
                writer.WriteString(names.Current);
        }

        return union.WrittenSpan.ToArray();
    }

    /// <summary>
    /// Validates an array of names, or nil, and returns its raw encoding. Returns false if it is malformed, too long or has
    /// duplicates.
    /// </summary>
    public static bool TryRead(scoped ref MessagePackReader reader, out ReadOnlySpan<byte> encoded)
    {
        MessagePackReader inside = reader;
        if (!reader.TryReadRawOrNil(out encoded))
            return false;
        if (encoded.IsEmpty)
            return true;
        if (!inside.TryReadArrayHeader(out int count) || count is < 1 or > JobLimits.MaxLimits)
            return false;
        var seen = new LimitNames(encoded);
        for (int i = 0; i < count; i++)
        {
            if (!inside.TryReadString(out ReadOnlySpan<byte> name) || !QueueName.IsValid(name))
                return false;
            LimitNames earlier = seen;
            for (int j = 0; j < i && earlier.MoveNext(); j++)
            {
                if (earlier.Current.SequenceEqual(name))
                    return false;
            }
        }

        return true;
    }
}
