using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// The local pages that can be reused when installing a peer's checkpoint: the local page table without its corrupt parts. If a
/// subtree contains corruption, its entry's file location is cleared, so the subtree is never reused as a whole, but its intact
/// parts can still be reached and reused.
/// </summary>
/// <param name="file">The checkpoint file.</param>
/// <param name="rootEntry">The table's root entry, or empty if the root was unreadable.</param>
/// <param name="root">The table without its unreadable nodes, or null if there is none.</param>
/// <param name="pages">The expected number of pages.</param>
/// <param name="verify">Whether to read all pages and check nodes against their parents' hashes.</param>
internal sealed class LocalPages(IDiskFile file, TableEntry rootEntry, TableNode? root, long pages, bool verify)
{
    private readonly PageSet _corrupt = new();
    private readonly byte[] _buffer = PageRun.NewBuffer();
    private readonly IEnumerator<(TableNode Leaf, uint FirstPage)> _leaves = (root?.Leaves() ?? []).GetEnumerator();

    public TableEntry RootEntry { get; private set; } = rootEntry;

    public TableNode? Root { get; private set; } = root;

    public int CorruptPages => _corrupt.Count;

    /// <summary>Whether the local pages have all been checked for corruption, or need no such check.</summary>
    public bool IsVerified { get; private set; } = !verify || root is null;

    /// <summary>The number of pages to verify, including any that are missing from the table.</summary>
    public long PagesToVerify { get; } = pages;

    /// <summary>The number of intact pages read so far.</summary>
    public long PagesVerified { get; private set; }

    /// <summary>
    /// Verifies up to 256 pages and returns true while more remain. The table must not be used until verification is complete.
    /// </summary>
    public bool VerifyNext()
    {
        if (IsVerified)
            return false;
        if (_leaves.MoveNext())
        {
            Verify(_leaves.Current.Leaf, _leaves.Current.FirstPage);
            return true;
        }

        TableNode intact = WithoutCorruption(Root!, 0);
        if (!ReferenceEquals(intact, Root) || intact.Hash() != RootEntry.Hash)
            RootEntry = default;
        Root = intact;
        IsVerified = true;
        return false;
    }

    private void Verify(TableNode leaf, uint firstPage)
    {
        foreach ((int good, int? corrupt) in PageRun.ReadAll(file, leaf, _buffer))
        {
            PagesVerified += good;
            if (corrupt is { } index)
                _corrupt.Add(firstPage + (uint)index);
        }
    }

    private TableNode WithoutCorruption(TableNode node, uint number)
    {
        TableNode intact = node;
        for (int i = 0; i < TableNode.FanOut; i++)
        {
            uint child = (number * TableNode.FanOut) + (uint)i;
            TableEntry entry = node[i];
            if (entry.IsEmpty)
                continue;
            TableNode? childNode = node.Child(i);
            TableNode? intactChild = childNode is null ? null : WithoutCorruption(childNode, child);
            bool isIntact =
                node.Level == 0
                    ? !_corrupt.Contains(child)
                    : intactChild is not null && ReferenceEquals(intactChild, childNode) && childNode!.Hash() == entry.Hash;
            if (isIntact)
                continue;
            if (ReferenceEquals(intact, node))
                intact = node.Clone();
            intact.Set(i, default, intactChild);
        }

        return intact;
    }
}
