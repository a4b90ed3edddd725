using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// Maps pages to file locations that are not part of a checkpoint yet. It uses lazily allocated blocks of 256 pages, with 16
/// bytes per page. Not thread-safe.
/// </summary>
internal sealed class PageLocations
{
    private TableNode?[] _blocks = [];

    /// <summary>The number of pages with a location.</summary>
    public int Count { get; private set; }

    /// <summary>Gets where the page is stored in the checkpoint file, or an empty entry if no location is recorded.</summary>
    public TableEntry this[uint page]
    {
        get
        {
            uint block = page >> 8;
            return block < (uint)_blocks.Length && _blocks[block] is { } node ? node[(int)page & 0xFF] : default;
        }
    }

    public void Set(uint page, TableEntry location)
    {
        Invariant.That(!location.IsEmpty, "a page location refers to a slot");
        uint block = page >> 8;
        if (block >= (uint)_blocks.Length)
            Array.Resize(ref _blocks, Math.Max((int)block + 1, _blocks.Length * 2));
        TableNode node = _blocks[block] ??= TableNode.Empty(0);
        if (node[(int)page & 0xFF].IsEmpty)
            Count++;
        node.Set((int)page & 0xFF, location);
    }

    /// <summary>Removes and returns a page's location, which is empty if it had none.</summary>
    public TableEntry Remove(uint page)
    {
        TableEntry location = this[page];
        if (location.IsEmpty)
            return location;
        _blocks[page >> 8]!.Set((int)page & 0xFF, default);
        Count--;
        return location;
    }
}
