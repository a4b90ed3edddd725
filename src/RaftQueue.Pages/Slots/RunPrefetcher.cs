using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// Starts reading pages that are scattered over a checkpoint file, so that their latencies overlap. Adjacent slots become one
/// request, because a network disk limits the number of requests. Disposing it starts the last one.
/// </summary>
internal ref struct RunPrefetcher(IDiskFile file)
{
    private uint _firstSlot;
    private uint _count;

    /// <summary>Adds a page, unless the entry is empty.</summary>
    public void Add(TableEntry entry)
    {
        if (entry.IsEmpty)
            return;
        if (entry.Slot != _firstSlot + _count)
        {
            Dispose();
            _firstSlot = entry.Slot;
        }

        _count++;
    }

    public void Dispose()
    {
        if (_count > 0)
            file.Advise(DiskAdvice.ReadSoon, (long)_firstSlot * PageStore.PageSize, (long)_count * PageStore.PageSize);
        _count = 0;
    }
}
