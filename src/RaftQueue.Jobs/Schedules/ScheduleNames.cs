namespace RaftQueue.Jobs;

/// <summary>An index in memory of schedules' slots, in the ordinal order of their names.</summary>
internal sealed class ScheduleNames
{
    private static readonly Comparer<(byte[] Name, long)> ByName = Comparer<(byte[] Name, long)>.Create(
        (one, other) => one.Name.AsSpan().SequenceCompareTo(other.Name)
    );

    private readonly SortedSet<(byte[] Name, long Slot)> _sorted = new(ByName);

    public int Count => _sorted.Count;

    public void Add(byte[] name, long slot) => _sorted.Add((name, slot));

    public void Remove(byte[] name) => _sorted.Remove((name, 0));

    /// <summary>Returns the slot of the schedule with this name, or 0 if there is none.</summary>
    public long Find(byte[] name) => _sorted.TryGetValue((name, 0), out (byte[], long Slot) found) ? found.Slot : 0;

    /// <summary>Returns the slots of the schedules whose names have this prefix and sort after this name.</summary>
    public IEnumerable<long> After(ReadOnlySpan<byte> name, ReadOnlySpan<byte> prefix)
    {
        // A name contains neither of the two appended bytes.
        byte[] first = name.SequenceCompareTo(prefix) < 0 ? [.. prefix] : [.. name, byte.MinValue];
        byte[] last = [.. prefix, byte.MaxValue];
        return first.AsSpan().SequenceCompareTo(last) > 0
            ? []
            : _sorted.GetViewBetween((first, 0), (last, 0)).Select(schedule => schedule.Slot);
    }
}
