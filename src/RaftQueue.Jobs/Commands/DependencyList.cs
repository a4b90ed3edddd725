using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// The jobs that must succeed before a job starts: <c>[ runsAfterFailure, dependency, … ]</c>. A dependency is <c>[ index ]</c>
/// for an earlier job in the same command, <c>[ sequence, slot, shard ]</c>, <c>[ sequence, slot ]</c> for a job in the shard
/// that applies the command, or <c>[ sequence, slot, shard, number ]</c> in an <see cref="AwaitCommand"/>.
/// </summary>
public ref struct DependencyList
{
    private MessagePackReader _reader;
    private int _remaining;

    /// <summary>Enumerates a list that <see cref="TryRead"/> has validated. An empty span means no dependencies.</summary>
    public DependencyList(ReadOnlySpan<byte> encoded)
    {
        if (encoded.IsEmpty)
            return;
        _reader = new MessagePackReader(encoded);
        bool isRead = _reader.TryReadArrayHeader(out int count) & _reader.TryReadBool(out bool runsAfterFailure);
        Invariant.That(isRead, "the dependency list was already validated");
        RunsAfterFailure = runsAfterFailure;
        Count = _remaining = count - 1;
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
        Invariant.That(TryReadOne(ref _reader, out Dependency dependency), "the dependency list was already validated");
        Current = dependency;
        return true;
    }

    /// <summary>Writes the start of a list. The caller must then write <paramref name="count"/> dependencies.</summary>
    public static void WriteStart(in MessagePackWriter writer, int count, bool runsAfterFailure)
    {
        writer.WriteArrayHeader(count + 1);
        writer.WriteBool(runsAfterFailure);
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
            !inside.TryReadArrayHeader(out int count)
            || count is < 2 or > JobLimits.MaxDependencies + 1
            || !inside.TryReadBool(out _)
        )
            return false;
        for (int i = 1; i < count; i++)
        {
            if (!TryReadOne(ref inside, out _))
                return false;
        }

        return true;
    }

    internal static bool TryReadOne(scoped ref MessagePackReader reader, out Dependency dependency)
    {
        ulong first = 0;
        long slot = 0;
        int shard = -1;
        ulong number = 0;
        bool isRead =
            reader.TryReadArrayHeader(out int count)
            && count is >= 1 and <= 4
            && reader.TryReadUInt64(out first)
            && (count < 2 || (reader.TryReadInt64(out slot) && slot is > 0 and <= JobId.MaxSlot))
            && (count < 3 || (reader.TryReadInt32(out shard) && shard is >= 0 and <= ushort.MaxValue))
            && (count < 4 || reader.TryReadUInt64(out number));
        dependency =
            !isRead ? default
            : count == 1 ? new Dependency { EarlierJob = (int)Math.Min(first, int.MaxValue) }
            : new Dependency
            {
                Sequence = first,
                Slot = slot,
                Shard = shard,
                Number = number,
            };
        return isRead;
    }
}
