using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// A position in a shard's event stream, just after event <paramref name="Number"/> (0-based) of the log entry
/// <paramref name="Index"/>. Positions are the same on all nodes.
/// </summary>
public readonly record struct EventPosition(LogIndex Index, int Number) : IComparable<EventPosition>
{
    /// <summary>Returns the position after all events of an entry.</summary>
    public static EventPosition EndOf(LogIndex index) => new(index, int.MaxValue);

    public int CompareTo(EventPosition other) =>
        Index == other.Index ? Number.CompareTo(other.Number) : Index.CompareTo(other.Index);

    public static bool operator <(EventPosition left, EventPosition right) => left.CompareTo(right) < 0;

    public static bool operator >(EventPosition left, EventPosition right) => left.CompareTo(right) > 0;

    public static bool operator <=(EventPosition left, EventPosition right) => left.CompareTo(right) <= 0;

    public static bool operator >=(EventPosition left, EventPosition right) => left.CompareTo(right) >= 0;
}
