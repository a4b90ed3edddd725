using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// Tracks which segments hold one shard's written entries, as (segment, first index) items that increase in both values. An item
/// covers the entries up to the next item's first index. Only the WAL loop uses it, so it is never ahead of the disk.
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
    /// Returns the oldest segment with an entry after <paramref name="released"/>, or null if <paramref name="last"/> has been
    /// released too.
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
