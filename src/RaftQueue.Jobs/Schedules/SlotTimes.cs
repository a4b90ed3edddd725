namespace RaftQueue.Jobs;

/// <summary>An in-memory map from slots to times (Unix ms) that finds the earliest time without a scan.</summary>
internal sealed class SlotTimes
{
    private readonly SortedDictionary<long, long> _bySlot = [];
    private readonly SortedSet<(long TimeMs, long Slot)> _byTime = [];

    /// <summary>The earliest time, or <c>long.MaxValue</c> if the map is empty.</summary>
    public long EarliestMs => _byTime.Count == 0 ? long.MaxValue : _byTime.Min.TimeMs;

    /// <summary>Adds the slot. If it is already present, it keeps its time.</summary>
    public void AddIfAbsent(long slot, long timeMs)
    {
        if (_bySlot.TryAdd(slot, timeMs))
            _byTime.Add((timeMs, slot));
    }

    public void Remove(long slot)
    {
        if (_bySlot.Remove(slot, out long timeMs))
            _byTime.Remove((timeMs, slot));
    }
}
