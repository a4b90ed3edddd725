using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// Tracks which segments hold one shard's entries, to determine which segments can be recycled. Each item is a segment and the
/// first index written to it, and covers the entries up to the next item's first index. Only the WAL loop updates it, so it
/// reflects only entries that have been written.
/// </summary>
internal sealed class SegmentUse
{
    private readonly List<(long Segment, LogIndex First)> _items = [];

    public void Wrote(long segment, LogIndex first)
    {
        while (_items.Count > 0 && _items[^1].First >= first)
        {
            _items.RemoveAt(_items.Count - 1);
        }

        if (_items.Count == 0 || _items[^1].Segment != segment)
            _items.Add((segment, first));
    }

    public void Clear() => _items.Clear();

    /// <summary>
    /// Returns the oldest segment that holds an entry which the shard still needs, meaning one after index
    /// <paramref name="released"/>. Returns null if all entries through <paramref name="last"/> have been released.
    /// </summary>
    public long? OldestNeeded(LogIndex released, LogIndex last)
    {
        if (released >= last || _items.Count == 0)
            return null;
        while (_items.Count > 1 && _items[1].First <= released.Next)
        {
            _items.RemoveAt(0);
        }

        return _items[0].Segment;
    }
}
