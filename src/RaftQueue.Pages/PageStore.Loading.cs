using RaftQueue.Primitives;

namespace RaftQueue.Pages;

// Loading from a checkpoint, and hashing the whole state.
public sealed unsafe partial class PageStore
{
    /// <summary>Creates the store that a verified page table describes. No page is dirty or in memory.</summary>
    internal static PageStore Load(PageStoreOptions options, CheckpointFile file, TableNode root)
    {
        var store = new PageStore(options, file);
        foreach ((TableNode leaf, uint firstPage) in root.Leaves())
        {
            for (int index = leaf.NextUsed(0); index < TableNode.FanOut; index = leaf.NextUsed(index + 1))
            {
                store.AddLoaded(firstPage + (uint)index);
            }
        }

        store._baseTable = root;
        return store;
    }

    /// <summary>
    /// Computes the root hash that a checkpoint of the current state would have. It reads every page, so it is intended for tests
    /// and audits.
    /// </summary>
    public ulong ComputeRootHash() => HashOf(TableNode.RootLevel, 0, page =>
        {
            using PageHandle handle = Pin(new PageNumber(page), PageIntent.Read);
            return PageHash.OfPage(handle.Read);
        });

    /// <summary>
    /// Like <see cref="ComputeRootHash"/>, but for pages that are not in memory it uses the stored hash, against which their next
    /// read is verified. It does no I/O and changes nothing, not even the eviction order, so it can audit a running store.
    /// </summary>
    public ulong ComputeRootHashInPlace() => HashOf(TableNode.RootLevel, 0, page =>
        {
            ulong entry = _entry[page];
            if ((entry & PageEntries.Resident) == 0)
                return LocationOf(page).Hash;
            return PageHash.OfPage(new ReadOnlySpan<byte>(_pool.Pointer((uint)(entry & PageEntries.FrameMask)), PageSize));
        });

    /// <summary>
    /// Returns the <see cref="TableNode.Hash"/> that the page table node at this level and position would have in a checkpoint,
    /// or 0 if there are no pages below it.
    /// </summary>
    private ulong HashOf(int level, uint number, Func<uint, ulong> hashOfPage)
    {
        Invariant.That(!_disposed, "a disposed store is not used");
        Span<ulong> hashes = stackalloc ulong[TableNode.FanOut];
        hashes.Clear();
        uint first = number * TableNode.FanOut;
        for (int i = 0; i < TableNode.FanOut && (first + (uint)i) << (8 * level) < _next; i++)
        {
            uint child = first + (uint)i;
            if (level > 0)
                hashes[i] = HashOf(level - 1, child, hashOfPage);
            else if ((_entry[child] & PageEntries.Allocated) != 0)
                hashes[i] = hashOfPage(child);
        }

        return hashes.IndexOfAnyExcept(0UL) < 0 ? 0 : PageHash.Of(hashes, (ulong)level + 1);
    }

    private void AddLoaded(uint page)
    {
        if (page >= _capacity)
            Grow(page + 1);
        while (_next < page)
            _free.Add(_next++);
        _entry[page] = PageEntries.Allocated;
        _next = page + 1;
    }
}
