using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// Writes a checkpoint from a snapshot of changed pages: first the pages, then the page table nodes above them. Each goes to a 4
/// KiB slot of the file that no retained checkpoint or reader uses, and unchanged subtrees stay in place. The writer runs on the
/// checkpoint loop, concurrently with the apply loop. Disposing an unfinished writer aborts it.
/// </summary>
public sealed partial class CheckpointWriter : IDisposable
{
    // limits the pages visited per RunOnce call, because freed pages take time although they write nothing
    private const int MaxVisited = 16 * 1024;
    private readonly CheckpointFile _file;
    private readonly FrozenPages _frozen;
    private readonly SlotWriter _out;
    private readonly SlotMap _map;
    private readonly List<(uint Page, TableEntry Place)> _written = []; // the pages written during the current RunOnce call

    // the page table nodes being modified, one per level, on the path to the current page
    private readonly TableNode?[] _open = new TableNode?[TableNode.RootLevel + 1];

    // for each page table node in _open, its index in its parent
    private readonly int[] _openIndex = new int[TableNode.RootLevel + 1];
    private TableEntry _rootEntry;
    private TableNode? _root;
    private uint _next; // all pages below this number are done

    internal CheckpointWriter(CheckpointFile file, FrozenPages frozen, SlotWriter output, SlotMap map, TableEntry rootEntry)
    {
        _file = file;
        _frozen = frozen;
        _out = output;
        _map = map;
        _rootEntry = rootEntry;
        _root = frozen.BaseTable;
    }

    public CheckpointInfo Info => _frozen.Info;

    public CheckpointOutcome Outcome { get; private set; } = CheckpointOutcome.Writing;

    /// <summary>
    /// The hash of the whole state, which is the same on every node with the same pages. It is valid once the outcome is
    /// <see cref="CheckpointOutcome.Ready"/>.
    /// </summary>
    public ulong RootHash => _rootEntry.Hash;

    /// <summary>The number of 4 KiB blocks written so far.</summary>
    public long BlocksWritten => _out.BlocksPut;

    /// <summary>
    /// Writes a bounded part of the checkpoint and returns true while more remains. Afterwards <see cref="Outcome"/> is Ready or
    /// DiskFull. A failed fsync throws, and the process must stop.
    /// </summary>
    public bool RunOnce()
    {
        Invariant.That(Outcome == CheckpointOutcome.Writing, "only an unfinished checkpoint is written to");
        if (_file.MustAbortWrite)
            return EndWithDiskFull();
        long until = _out.BlocksPut + (_file.Options.SliceBytes / PageStore.PageSize);
        int visited = 0;
        while (_frozen.NextFrom(_next, out bool isFreed) is { } page)
        {
            if (_out.BlocksPut >= until || ++visited > MaxVisited)
                return TryEndSlice() || EndWithDiskFull();
            if (!TryPutPage(page, isFreed))
                return EndWithDiskFull();
            _next = page + 1;
        }

        if (_leavesToMove is null && (!TryClose(TableNode.RootLevel) || !TryEndSlice()))
            return EndWithDiskFull();
        if (MoveSome())
            return TryEndSlice() || EndWithDiskFull();
        if (!TryClose(TableNode.RootLevel) || !TryEndSlice())
            return EndWithDiskFull();
        _file.Sync();
        Outcome = CheckpointOutcome.Ready;
        return false;
    }

    /// <summary>
    /// Makes this the newest checkpoint. The file keeps at most two, so an earlier one may be dropped. This node's log must
    /// already be durable through <see cref="CheckpointInfo.Index"/>.
    /// </summary>
    public void Commit()
    {
        Invariant.That(Outcome == CheckpointOutcome.Ready, "a checkpoint is committed only when it is fully durable");
        Invariant.That(_root is not null, "a state has a root page");
        _file.Commit(_frozen, _rootEntry, _root, _map);
        _frozen.Commit(_root);
        Outcome = CheckpointOutcome.Committed;
    }

    /// <summary>Aborts the checkpoint. The next checkpoint includes its changes again.</summary>
    public void Abort() => End(CheckpointOutcome.Aborted);

    public void Dispose()
    {
        if (Outcome is CheckpointOutcome.Writing or CheckpointOutcome.Ready)
            Abort();
    }

    private bool TryPutPage(uint page, bool isFreed)
    {
        if (!TryOpenPath(page))
            return false;
        TableEntry location = default;
        if (isFreed)
            _frozen.Skip(page);
        else if (!TryStorePage(page, out location))
            return false;
        Replace(_open[0]!, (int)(page % TableNode.FanOut), location, null);
        return true;
    }

    /// <summary>
    /// Finds the page's location in the checkpoint file. A page that was evicted from memory is already in the file; any other
    /// page is written to a free slot.
    /// </summary>
    private bool TryStorePage(uint page, out TableEntry location)
    {
        location = _frozen.LocationOf(page);
        if (!location.IsEmpty)
        {
            _frozen.Skip(page);
            return true;
        }

        if (!_out.TryNext(out uint slot, out Span<byte> block))
            return false;
        if (_frozen.TryCopy(page, block, out location))
        {
            location = new TableEntry(slot, Crc32C.Compute(block), PageHash.OfPage(block));
            _written.Add((page, location));
        }
        else
        {
            _out.DiscardLast();
        }

        return true;
    }

    /// <summary>
    /// Makes writable copies of the page table nodes on the path from the root to a page. First writes out the nodes that were
    /// copied for the previous page and are not on this path. Returns false if the disk is full.
    /// </summary>
    private bool TryOpenPath(uint page)
    {
        int leaf = (int)(page >> 8) & 0xFF;
        int middle = (int)(page >> 16);
        bool sameMiddle = _open[1] is not null && _openIndex[1] == middle;
        if (sameMiddle && _open[0] is not null && _openIndex[0] == leaf)
            return true;
        if (!TryClose(sameMiddle ? 0 : 1))
            return false;
        _open[2] ??= _root?.Clone() ?? TableNode.Empty(TableNode.RootLevel);
        if (!sameMiddle)
            Open(1, middle);
        Open(0, leaf);
        return true;
    }

    private void Open(int level, int index)
    {
        _open[level] = _open[level + 1]!.Child(index)?.Clone() ?? TableNode.Empty(level);
        _openIndex[level] = index;
    }

    /// <summary>
    /// Writes the modified page table nodes from the leaf up to level <paramref name="highest"/>, and records each in its parent.
    /// Returns false if the disk is full.
    /// </summary>
    private bool TryClose(int highest)
    {
        for (int level = 0; level <= highest; level++)
        {
            if (_open[level] is not { } node)
                continue;
            TableEntry entry = default;
            if (!node.IsEmpty)
            {
                if (!_out.TryNext(out uint slot, out Span<byte> block, wanted: level + 1))
                    return false;
                node.Bytes.CopyTo(block);
                entry = new TableEntry(slot, node.Crc(), node.Hash());
            }

            if (level == TableNode.RootLevel)
                ReplaceRoot(entry, node);
            else
                Replace(_open[level + 1]!, _openIndex[level], entry, entry.IsEmpty ? null : node);
            _open[level] = null;
        }

        return true;
    }

    private void Replace(TableNode parent, int index, TableEntry entry, TableNode? child)
    {
        TableEntry old = parent[index];
        if (!old.IsEmpty)
            _map.Remove(old.Slot);
        if (!entry.IsEmpty)
            _map.Add(entry.Slot);
        parent.Set(index, entry, child);
    }

    private void ReplaceRoot(TableEntry entry, TableNode root)
    {
        if (!_rootEntry.IsEmpty)
            _map.Remove(_rootEntry.Slot);
        _map.Add(entry.Slot);
        _rootEntry = entry;
        _root = root;
    }

    /// <summary>
    /// Flushes the pages buffered by this <see cref="RunOnce"/> call to the file, so that they may be evicted. Returns false if
    /// the disk is full.
    /// </summary>
    private bool TryEndSlice()
    {
        if (!_out.TryFlush())
            return false;
        _frozen.Publish(_written);
        _written.Clear();
        if (IsSyncDue)
            _file.Sync();
        return true;
    }

    private bool IsSyncDue => _file.Slots.UnsyncedBytes + (_file.Options.SliceBytes * 2L) > _file.Options.SyncBytes;

    private bool EndWithDiskFull()
    {
        End(CheckpointOutcome.DiskFull);
        return false;
    }

    private void End(CheckpointOutcome outcome)
    {
        Invariant.That(Outcome is CheckpointOutcome.Writing or CheckpointOutcome.Ready, "a checkpoint ends only once");
        Outcome = outcome;
        _file.WriterEnded();
        _frozen.Abort();
    }
}
