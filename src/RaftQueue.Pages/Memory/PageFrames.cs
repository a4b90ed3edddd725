namespace RaftQueue.Pages;

/// <summary>
/// A map from pages to frames, stored in lazily allocated blocks of 256 pages. No operation costs more than one block, and the
/// map can be drained incrementally. Not thread-safe.
/// </summary>
internal sealed class PageFrames
{
    private const int BlockShift = 8;
    private const int BlockPages = 1 << BlockShift;

    private uint[]?[] _blocks = []; // the frame number plus one, or 0 for none
    private uint _takenThrough; // all blocks below this index are empty

    public int Count { get; private set; }

    public bool Contains(uint page) => TryGet(page, out _);

    public bool TryGet(uint page, out uint frame)
    {
        uint block = page >> BlockShift;
        uint held = block < (uint)_blocks.Length && _blocks[block] is { } frames ? frames[page & (BlockPages - 1)] : 0;
        frame = held - 1;
        return held != 0;
    }

    /// <summary>Adds a page that is not in the map.</summary>
    public void Add(uint page, uint frame)
    {
        uint block = page >> BlockShift;
        if (block >= (uint)_blocks.Length)
            Array.Resize(ref _blocks, Math.Max((int)block + 1, _blocks.Length * 2));
        (_blocks[block] ??= new uint[BlockPages])[page & (BlockPages - 1)] = frame + 1;
        Count++;
    }

    /// <summary>Removes a page. Returns false if it was not in the map.</summary>
    public bool Remove(uint page)
    {
        if (!Contains(page))
            return false;
        _blocks[page >> BlockShift]![page & (BlockPages - 1)] = 0;
        Count--;
        return true;
    }

    /// <summary>
    /// Removes pages from the map, one block of 256 page numbers at a time, and adds their frames to <paramref name="into"/>.
    /// Stops once the list holds <paramref name="atLeast"/> frames or that many page numbers have been examined, overshooting by
    /// at most one block.
    /// </summary>
    public void TakeSome(int atLeast, List<uint> into)
    {
        for (int seen = 0; Count > 0 && seen < atLeast && into.Count < atLeast; seen += BlockPages)
        {
            if (_blocks[_takenThrough++] is not { } frames)
                continue;
            foreach (uint held in frames)
            {
                if (held == 0)
                    continue;
                into.Add(held - 1);
                Count--;
            }

            _blocks[_takenThrough - 1] = null;
        }
    }
}
