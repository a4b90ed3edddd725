using RaftQueue.Primitives;

namespace RaftQueue.Pages;

// Manages the checkpoint file's footprint in the OS page cache. To write evicted pages contiguously, the file grows to up to
// three times the size of the state. Without hints, the cache would retain the stale content of free slots as long as live pages,
// and the state would no longer fit in it.
internal sealed partial class SlotFile
{
    // the maximum number of free slot ranges dropped from the cache per call, which takes about 0.3 ms
    private const int RunsPerStep = 256;
    private const int WordsPerStep = 8 * SlotMap.BlockWords;

    private readonly List<(uint First, uint Count)> _runs = [];
    private readonly SlotMap _cached = new(); // slots that were used and have not been dropped from the cache since
    private uint _dropCursor; // the next word of _cached to examine in the current pass over the file

    /// <summary>
    /// Advises the OS to drop some of the file's free slots from the page cache. If such a slot is reused concurrently, its new
    /// content is at worst written to disk slightly earlier. Returns true until the current pass over the file is complete. Runs
    /// on the checkpoint loop.
    /// </summary>
    public bool DropFreeSlotsFromCache()
    {
        if (!_evicts)
            return false;
        _runs.Clear();
        lock (_gate)
        {
            uint words = (uint)(_cached.Blocks * SlotMap.BlockWords);
            for (int i = 0; i < WordsPerStep && _dropCursor < words && _runs.Count < RunsPerStep; i++, _dropCursor++)
            {
                ulong free = _cached.WordAt(_dropCursor) & ~Busy.WordAt(_dropCursor);
                _cached.RemoveFromWord(_dropCursor, free);
                SlotMap.AddRuns(_runs, _dropCursor << 6, free);
            }

            if (_dropCursor >= words)
                _dropCursor = 0;
        }

        foreach ((uint first, uint count) in _runs)
            _file.Advise(DiskAdvice.NotReadAgain, (long)first * PageStore.PageSize, (long)count * PageStore.PageSize);
        return _dropCursor != 0;
    }
}
