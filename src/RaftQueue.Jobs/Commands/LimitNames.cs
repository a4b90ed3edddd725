using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Commands;

/// <summary>Names of the limits of a job, an array of texts.</summary>
public ref struct LimitNames
{
    private MessagePackReader _reader;
    private int _left;

    /// <param name="encoded">What <see cref="TryRead"/> took; empty for none.</param>
    public LimitNames(ReadOnlySpan<byte> encoded)
    {
        _reader = new MessagePackReader(encoded);
        Invariant.That(encoded.IsEmpty || _reader.TryReadArrayHeader(out _left), "the names were read once already");
    }

    public ReadOnlySpan<byte> Current { get; private set; }

    public bool MoveNext()
    {
        if (_left-- <= 0) return false;
        Invariant.That(_reader.TryReadString(out ReadOnlySpan<byte> name), "the names were read once already");
        Current = name;
        return true;
    }

    internal static int Count(ReadOnlySpan<byte> encoded) => new LimitNames(encoded)._left;

    internal static bool Contains(ReadOnlySpan<byte> encoded, ReadOnlySpan<byte> name)
    {
        for (var names = new LimitNames(encoded); names.MoveNext();)
        {
            if (names.Current.SequenceEqual(name)) return true;
        }

        return false;
    }

    /// <summary>The names of <paramref name="first"/>, then those that only <paramref name="second"/> has.</summary>
    internal static byte[] Union(ReadOnlySpan<byte> first, byte[] second)
    {
        if (first.IsEmpty) return second;
        if (second.Length == 0) return first.ToArray();
        int count = Count(first);
        for (var names = new LimitNames(second); names.MoveNext();) count += Contains(first, names.Current) ? 0 : 1;
        using var union = new PooledBuffer();
        var writer = new MessagePackWriter(union);
        writer.WriteArrayHeader(count);
        for (var names = new LimitNames(first); names.MoveNext();) writer.WriteString(names.Current);
        for (var names = new LimitNames(second); names.MoveNext();)
        {
            if (!Contains(first, names.Current)) writer.WriteString(names.Current);
        }

        return union.WrittenSpan.ToArray();
    }

    /// <summary>Reads an array of names, or nil, as it stands. False when it is none, too long, or names one twice.</summary>
    public static bool TryRead(scoped ref MessagePackReader reader, out ReadOnlySpan<byte> encoded)
    {
        MessagePackReader inside = reader;
        if (!reader.TryReadRawOrNil(out encoded)) return false;
        if (encoded.IsEmpty) return true;
        if (!inside.TryReadArrayHeader(out int count) || count is < 1 or > JobLimits.MaxLimits) return false;
        var seen = new LimitNames(encoded);
        for (int i = 0; i < count; i++)
        {
            if (!inside.TryReadString(out ReadOnlySpan<byte> name) || !QueueName.IsValid(name)) return false;
            LimitNames earlier = seen;
            for (int j = 0; j < i && earlier.MoveNext(); j++)
            {
                if (earlier.Current.SequenceEqual(name)) return false;
            }
        }

        return true;
    }
}
