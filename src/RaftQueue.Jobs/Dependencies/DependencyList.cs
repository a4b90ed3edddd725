using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The jobs that must succeed before a job starts: <c>[ runsAfterFailure, [ dependency, … ] ]</c>. See <see cref="Dependency"/>.
/// </summary>
public ref struct DependencyList
{
    private const int RequiredFields = 2;

    private MessagePackReader _reader;
    private int _remaining;

    /// <summary>Enumerates a list that <see cref="TryRead"/> has validated. An empty span means no dependencies.</summary>
    public DependencyList(ReadOnlySpan<byte> encoded)
    {
        if (encoded.IsEmpty)
            return;
        _reader = new MessagePackReader(encoded);
        bool isRead =
            _reader.TryReadRecordHeader(RequiredFields, out _)
            & _reader.TryReadBool(out bool runsAfterFailure)
            & _reader.TryReadArrayHeader(out int count);
        Invariant.That(isRead, "the dependency list was already validated");
        RunsAfterFailure = runsAfterFailure;
        Count = _remaining = count;
    }

    /// <summary>
    /// Whether the job still runs if a dependency dies or is cancelled (<c>onDependencyFailure: run</c>). Otherwise it dies too.
    /// </summary>
    public bool RunsAfterFailure { get; }

    public int Count { get; }

    public Dependency Current { get; private set; }

    public bool MoveNext()
    {
        if (_remaining-- <= 0)
            return false;
        Invariant.That(Dependency.TryRead(ref _reader, out Dependency dependency), "the dependency list was already validated");
        Current = dependency;
        return true;
    }

    /// <summary>Returns whether every reference to an earlier job in a validated list has an index below a count.</summary>
    internal static bool RefersOnlyToFirst(ReadOnlySpan<byte> encoded, int count)
    {
        for (var each = new DependencyList(encoded); each.MoveNext(); )
        {
            if (each.Current.Slot == 0 && each.Current.EarlierJob >= count)
                return false;
        }

        return true;
    }

    /// <summary>Writes the start of a list. The caller must then write <paramref name="count"/> dependencies.</summary>
    public static void WriteStart(in MessagePackWriter writer, int count, bool runsAfterFailure)
    {
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteBool(runsAfterFailure);
        writer.WriteArrayHeader(count);
    }

    /// <summary>Validates a list, or nil, and returns its raw encoding. Returns false if it is malformed or too long.</summary>
    public static bool TryRead(scoped ref MessagePackReader reader, out ReadOnlySpan<byte> encoded)
    {
        MessagePackReader inside = reader;
        if (!reader.TryReadRawOrNil(out encoded))
            return false;
        if (encoded.IsEmpty)
            return true;
        if (
            !inside.TryReadRecordHeader(RequiredFields, out int rest)
            || !inside.TryReadBool(out _)
            || !inside.TryReadArrayHeader(out int count)
            || count is < 1 or > JobLimits.MaxDependencies
        )
            return false;
        for (int i = 0; i < count; i++)
        {
            if (!Dependency.TryRead(ref inside, out _))
                return false;
        }

        return inside.TryEndRecord(rest);
    }
}
