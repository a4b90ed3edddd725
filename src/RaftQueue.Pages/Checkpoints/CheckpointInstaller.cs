using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// Installs another node's checkpoint, fetching only the differences. It compares the remote table with this file's newest one by
/// hash, from the root down, writes the fetched pages to free slots, builds the table nodes above them, and commits the result as
/// the newest checkpoint. Existing checkpoints stay intact until then. If the remote node moves to a newer checkpoint, fetched
/// pages that are unchanged are reused. Only one thread may use an instance at a time.
/// </summary>
public sealed partial class CheckpointInstaller : IDisposable
{
    private readonly CheckpointFile _file;
    private readonly LocalPages _own;
    private readonly LeftoverPages _leftovers;
    private readonly SlotWriter _out;
    private readonly Dictionary<(int Level, uint Number), RemoteNode> _nodes = [];
    private readonly Queue<PageName> _wantedNodes = new();
    private readonly Dictionary<(int Level, uint Number), ulong> _requestedNodes = [];
    private readonly PageLocations _fetched = new(); // the file locations of fetched pages
    private PageSet _wanted = new();
    private PageSet _requested = new();
    private uint _cursor;
    private ulong _rootHash;
    private long _pages;
    private long _pagesFetched; // fetched pages that belong to the checkpoint currently being installed
    private long _bytesFetched;
    private bool _isCompared;

    internal CheckpointInstaller(CheckpointFile file, LocalPages own, LeftoverPages leftovers, SlotWriter output)
    {
        _file = file;
        _own = own;
        _leftovers = leftovers;
        _out = output;
    }

    /// <summary>
    /// The state of the installation: Writing until everything is fetched and durable, then Ready. It is Corrupt if the peer's
    /// page table is invalid, in which case <see cref="SetTarget"/> may be called again.
    /// </summary>
    public CheckpointOutcome Outcome { get; private set; } = CheckpointOutcome.Writing;

    /// <summary>The checkpoint being installed, or null before <see cref="SetTarget"/> is called.</summary>
    public CheckpointInfo? Info { get; private set; }

    public InstallProgress Progress => new(_wanted.Count + _requested.Count + _pagesFetched, _pagesFetched, _bytesFetched);

    /// <summary>
    /// Whether <see cref="VerifyNext"/> is in its first phase, which verifies local pages. The second phase scans for pages left
    /// by an interrupted transfer.
    /// </summary>
    public bool IsVerifyingOwn => !_own.IsVerified;

    /// <summary>The progress of the current phase of <see cref="VerifyNext"/>, as pages to read and pages read.</summary>
    public (long Needed, long Done) Verified =>
        IsVerifyingOwn ? (_own.PagesToVerify, _own.PagesVerified) : (_leftovers.SlotsHeld, _leftovers.SlotsRead);

    /// <summary>The number of local pages that <see cref="VerifyNext"/> found to be corrupt.</summary>
    public int CorruptPages => _own.CorruptPages;

    /// <summary>
    /// Whether parts of the peer's page table have yet to be fetched, so that the number of pages to fetch may still grow.
    /// </summary>
    public bool IsComparing => _wantedNodes.Count + _requestedNodes.Count > 0;

    /// <summary>
    /// Whether all needed pages and page table nodes have been fetched, so that <see cref="AssembleNext"/> can be called.
    /// </summary>
    public bool HasAll =>
        Info is not null
        && Outcome == CheckpointOutcome.Writing
        && _wantedNodes.Count + _requestedNodes.Count + _wanted.Count + _requested.Count == 0;

    /// <summary>
    /// Verifies a bounded number of local pages, if that was requested, so that no corrupt page is reused. It then scans the file
    /// for reusable pages that an interrupted transfer had already fetched. Returns true while more remains. Must be called
    /// before <see cref="SetTarget"/>.
    /// </summary>
    public bool VerifyNext()
    {
        Invariant.That(Info is null, "local pages are verified before they are compared");
        if (_own.VerifyNext())
            return true;
        bool isMore = _leftovers.FindNext();
        SyncWhenDue();
        return isMore;
    }

    /// <summary>Sets or replaces the checkpoint to install. The local pages must have been verified.</summary>
    /// <param name="info">The checkpoint's identity, as reported by the remote node.</param>
    /// <param name="rootHash">The root hash of its table.</param>
    /// <param name="pages">Its number of pages.</param>
    public void SetTarget(CheckpointInfo info, ulong rootHash, long pages)
    {
        Invariant.That(
            Outcome is CheckpointOutcome.Writing or CheckpointOutcome.Corrupt && _steps is null,
            "the target changes only before the table is assembled"
        );
        Invariant.That(!_own.VerifyNext(), "local pages are verified before they are compared");
        Outcome = CheckpointOutcome.Writing;
        Info = info;
        _rootHash = rootHash;
        _pages = pages;
        _wantedNodes.Clear();
        _requestedNodes.Clear();
        _wanted = new PageSet();
        _requested = new PageSet();
        _cursor = 0;
        _pagesFetched = 0;
        if (rootHash == 0 || pages is <= 0 or >= PageStore.MaxPages)
        {
            Outcome = CheckpointOutcome.Corrupt;
            return;
        }

        _file.SetWritingPages(pages + _fetched.Count);
        _file.SetFetchingPages(pages);
        if (_own.RootEntry.IsEmpty || _own.RootEntry.Hash != rootHash)
            Visit(PageName.Root(rootHash), _own.Root);
    }

    /// <summary>
    /// Fills <paramref name="into"/> with the names of the next table nodes and pages to request from the peer: nodes first, then
    /// pages in order. Each name is returned once. Returns their number, which is 0 if nothing can be requested now.
    /// </summary>
    public int TakeWanted(Span<PageName> into)
    {
        int count = 0;
        if (Outcome != CheckpointOutcome.Writing)
            return 0;
        while (count < into.Length && _wantedNodes.TryDequeue(out PageName name))
        {
            _requestedNodes[(name.Level, name.Number)] = name.Hash;
            into[count++] = name;
        }

        // Request no pages until the peer's whole page table has been fetched, so that a table that lists too many pages is
        // detected first.
        if (count > 0 || _requestedNodes.Count > 0)
            return count;
        if (!_isCompared)
            OnComparisonComplete();
        if (Outcome != CheckpointOutcome.Writing)
            return 0;
        while (count < into.Length && _wanted.NextFrom(_cursor) is { } page)
        {
            ulong hash = HashOf(page);
            _wanted.Remove(page);
            _cursor = page + 1;
            _requested.Add(page);
            into[count++] = new PageName(0, page, hash);
        }

        return count;
    }

    /// <summary>
    /// Accepts a page or table node from the peer, and ignores anything that was not requested. Returns false if the content does
    /// not match the hash in <paramref name="name"/>, in which case the sender must not be trusted. A failed fsync throws, and
    /// the process must stop.
    /// </summary>
    public bool Accept(in PageName name, ReadOnlySpan<byte> content)
    {
        if (Outcome != CheckpointOutcome.Writing)
            return true;
        if (name.Level > 0)
            return AcceptNode(name, content);
        if (!_requested.Contains(name.Number) || HashOf(name.Number) != name.Hash)
            return true;
        if (content.Length != PageStore.PageSize || PageHash.OfPage(content) != name.Hash)
            return false;
        _bytesFetched += content.Length;
        if (TryStorePage(name.Number, content, name.Hash))
            _requested.Remove(name.Number);
        return true;
    }

    /// <summary>Writes a page to a free slot. If the disk is full, sets the outcome and returns false.</summary>
    private bool TryStorePage(uint page, ReadOnlySpan<byte> content, ulong hash)
    {
        if (!TryDiscardFetched(page) || !TryPut(content, out uint slot))
            return false;
        _fetched.Set(page, new TableEntry(slot, Crc32C.Compute(content), hash));
        _pagesFetched++;
        return true;
    }

    /// <summary>
    /// Runs once, when the comparison with the peer's page table first completes. It reuses the needed pages that an interrupted
    /// transfer left in the file, and releases the others. Reads nothing from disk.
    /// </summary>
    private void OnComparisonComplete()
    {
        _isCompared = true;
        for (uint? next = _wanted.NextFrom(0); next is { } page; next = _wanted.NextFrom(page + 1))
        {
            if (!_leftovers.TryTake(HashOf(page), out TableEntry location))
                continue;
            if (!TryDiscardFetched(page))
                return;
            _file.RecordFetchedSlot(location.Slot);
            _fetched.Set(page, location);
            _wanted.Remove(page);
            _pagesFetched++;
        }

        _leftovers.ReleaseRemaining();
    }

    private bool AcceptNode(in PageName name, ReadOnlySpan<byte> content)
    {
        if (!_requestedNodes.TryGetValue((name.Level, name.Number), out ulong hash) || hash != name.Hash)
            return true;
        if (RemoteNode.Read(name, content) is not { } node)
            return false;
        _bytesFetched += content.Length;
        _requestedNodes.Remove((name.Level, name.Number));
        _nodes[(name.Level, name.Number)] = node;
        Expand(name, node, OwnNodeAt(name.Level, name.Number));
        return true;
    }

    /// <summary>
    /// Visits one node of the peer's page table. If that table node has been fetched, compares its children with those in the
    /// local table; otherwise queues a request for it.
    /// </summary>
    private void Visit(in PageName name, TableNode? own)
    {
        bool known = _nodes.TryGetValue((name.Level, name.Number), out RemoteNode? node) && node.Hash == name.Hash;
        if (known)
            Expand(name, node!, own);
        else
            _wantedNodes.Enqueue(name);
    }

    private void Expand(in PageName name, RemoteNode node, TableNode? own)
    {
        for (int i = 0; i < TableNode.FanOut && Outcome == CheckpointOutcome.Writing; i++)
        {
            uint child = (name.Number * TableNode.FanOut) + (uint)i;
            if (node[i] == 0)
            {
                if (name.Level == 1 && child == PageNumber.Root.Value)
                    Outcome = CheckpointOutcome.Corrupt;
                continue;
            }

            if (own is not null && IsHeld(own[i], node[i]))
                continue;
            if (name.Level > 1)
                Visit(new PageName(name.Level - 1, child, node[i]), own?.Child(i));
            else
                WantPage(child, node[i]);
        }
    }

    private void WantPage(uint page, ulong hash)
    {
        if (IsHeld(_fetched[page], hash))
        {
            _pagesFetched++;
            return;
        }

        if (page == 0 || _wanted.Count + _requested.Count + _pagesFetched >= _pages)
            Outcome = CheckpointOutcome.Corrupt;
        else
            _wanted.Add(page);
    }

    private static bool IsHeld(in TableEntry entry, ulong hash) => !entry.IsEmpty && entry.Hash == hash;

    private ulong HashOf(uint page) => _nodes[(1, page / TableNode.FanOut)][(int)(page % TableNode.FanOut)];

    private TableNode? OwnNodeAt(int level, uint number) =>
        level == PageName.RootLevel
            ? _own.Root
            : OwnNodeAt(level + 1, number / TableNode.FanOut)?.Child((int)(number % TableNode.FanOut));
}
