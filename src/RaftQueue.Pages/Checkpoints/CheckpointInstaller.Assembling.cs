using RaftQueue.Primitives;

namespace RaftQueue.Pages;

// Writing the installed checkpoint: first the pages as they arrive, then the table, and finally the superblock.
public sealed partial class CheckpointInstaller
{
    private readonly SlotMap _map = new();
    private IEnumerator<bool>? _steps;
    private TableEntry _rootEntry;
    private TableNode? _root;
    private long _pagesInTable;

    /// <summary>
    /// Writes a bounded part of the fetched checkpoint's page table and returns true while more remains. Afterwards
    /// <see cref="Outcome"/> is Ready, Corrupt or DiskFull. All pages must have been fetched (see <see cref="HasAll"/>). A failed
    /// fsync throws, and the process must stop.
    /// </summary>
    public bool AssembleNext()
    {
        if (_steps is null)
        {
            Invariant.That(HasAll, "all pages have been fetched before the table is written");
            IEnumerable<bool> steps = Assemble(TableNode.RootLevel, 0, _rootHash, (_own.RootEntry, _own.Root), (entry, root) =>
                (_rootEntry, _root) = (entry, root)
            );
            _steps = steps.GetEnumerator();
        }

        if (Outcome == CheckpointOutcome.Writing && _steps.MoveNext() && Outcome == CheckpointOutcome.Writing)
        {
            SyncWhenDue();
            return true;
        }

        if (Outcome != CheckpointOutcome.Writing)
            return false;
        if (_pagesInTable != _pages)
        {
            Outcome = CheckpointOutcome.Corrupt;
            return false;
        }

        if (!TryFlush())
            return false;
        _file.Sync();
        Outcome = CheckpointOutcome.Ready;
        return false;
    }

    /// <summary>
    /// Reads the root page of the checkpoint that is being installed, so that it can be validated before the commit. Returns
    /// false if the page is corrupt. Call this only when <c>Outcome</c> is <c>Ready</c>.
    /// </summary>
    public bool TryReadRoot(Span<byte> page)
    {
        Invariant.That(Outcome == CheckpointOutcome.Ready, "the root page is read only after the checkpoint is fully written");
        return _file.TryReadPage(_root!.Child(0)!.Child(0)![(int)PageNumber.Root.Value], page[..PageStore.PageSize]);
    }

    /// <summary>
    /// Makes the installed checkpoint the file's only one. The earlier checkpoints are dropped, because they may be corrupt or
    /// hold the wrong state.
    /// </summary>
    public void Commit()
    {
        Invariant.That(Outcome == CheckpointOutcome.Ready, "a checkpoint is committed only when it is fully durable");
        _file.Commit(Info!, _rootEntry, _root!, _map, _pages);
        Outcome = CheckpointOutcome.Committed;
    }

    /// <summary>
    /// Aborts the transfer. The fetched pages remain available to the next transfer, even after a restart, unless their space is
    /// needed.
    /// </summary>
    public void Abort()
    {
        if (Outcome is CheckpointOutcome.Committed or CheckpointOutcome.Aborted)
            return;
        Outcome = CheckpointOutcome.Aborted;
        _file.InstallerEnded();
    }

    public void Dispose() => Abort();

    /// <summary>Writes a block to a free slot. If the disk is full, sets the outcome and returns false.</summary>
    private bool TryPut(ReadOnlySpan<byte> content, out uint slot)
    {
        if (!_out.TryNext(out slot, out Span<byte> block))
        {
            Outcome = CheckpointOutcome.DiskFull;
            return false;
        }

        content.CopyTo(block);
        _file.RecordFetchedSlot(slot);
        SyncWhenDue();
        return Outcome == CheckpointOutcome.Writing;
    }

    /// <summary>
    /// Discards a previously fetched version of the page. Its slot is freed after pending writes have been flushed.
    /// </summary>
    private bool TryDiscardFetched(uint page)
    {
        if (_fetched.Remove(page) is not { IsEmpty: false } old)
            return true;
        if (!TryFlush())
            return false;

        _file.Slots.Release(null, old.Slot, SlotUse.Checkpoint);
        return true;
    }

    private void SyncWhenDue()
    {
        if (_file.Slots.UnsyncedBytes < _file.Options.SyncBytes - _file.Options.SliceBytes)
            return;
        if (TryFlush())
            _file.Sync();
    }

    /// <summary>Writes all buffered blocks to the file. If the disk is full, sets the outcome and returns false.</summary>
    private bool TryFlush()
    {
        if (_out.TryFlush())
            return true;
        Outcome = CheckpointOutcome.DiskFull;
        return false;
    }

    /// <summary>
    /// Builds the local counterpart of the peer's table node at this position and passes it to <paramref name="attach"/>. An
    /// identical local node is reused; otherwise a new node is built from its children. Yields once per leaf, so that the work
    /// can be done in steps.
    /// </summary>
    private IEnumerable<bool> Assemble(
        int level,
        uint number,
        ulong hash,
        (TableEntry Entry, TableNode? Node) own,
        Action<TableEntry, TableNode> attach
    )
    {
        if (own.Node is not null && IsHeld(own.Entry, hash))
        {
            foreach (bool step in Keep(own.Entry, own.Node))
                yield return step;
            attach(own.Entry, own.Node);
            yield break;
        }

        if (level == 0)
        {
            TableNode leaf = AssembleLeaf(number, own.Node);
            attach(Put(leaf), leaf);
            yield return true;
            yield break;
        }

        RemoteNode remote = _nodes[(level + 1, number)];
        TableNode node = TableNode.Empty(level);
        for (int i = 0; i < TableNode.FanOut; i++)
        {
            if (remote[i] == 0)
                continue;
            int index = i;
            (TableEntry, TableNode?) ownChild = (own.Node?[i] ?? default, own.Node?.Child(i));
            IEnumerable<bool> steps = Assemble(
                level - 1,
                (number * TableNode.FanOut) + (uint)i,
                remote[i],
                ownChild,
                (entry, child) => node.Set(index, entry, child)
            );
            foreach (bool step in steps)
                yield return step;
        }

        attach(Put(node), node);
    }

    private TableNode AssembleLeaf(uint number, TableNode? own)
    {
        RemoteNode remote = _nodes[(1, number)];
        TableNode leaf = TableNode.Empty(0);
        for (int i = 0; i < TableNode.FanOut; i++)
        {
            if (remote[i] == 0)
                continue;
            TableEntry ownEntry = own?[i] ?? default;
            TableEntry entry = IsHeld(ownEntry, remote[i]) ? ownEntry : _fetched[(number * TableNode.FanOut) + (uint)i];
            Invariant.That(IsHeld(entry, remote[i]), "every page is available when the table is written");
            leaf.Set(i, entry);
            Use(entry.Slot);
            _pagesInTable++;
        }

        return leaf;
    }

    /// <summary>
    /// Reuses a local page table node, with all nodes and pages below it, in the checkpoint being installed, without copying
    /// them.
    /// </summary>
    private IEnumerable<bool> Keep(TableEntry entry, TableNode node)
    {
        Use(entry.Slot);
        for (int i = node.NextUsed(0); i < TableNode.FanOut; i = node.NextUsed(i + 1))
        {
            if (node.Child(i) is { } child)
            {
                foreach (bool step in Keep(node[i], child))
                    yield return step;
                continue;
            }

            Use(node[i].Slot);
            _pagesInTable++;
        }

        if (node.Level == 0)
            yield return true;
    }

    /// <summary>
    /// Writes a page table node to the file and returns the entry that points to it. If the disk is full, the checkpoint
    /// installation ends and the entry is empty.
    /// </summary>
    private TableEntry Put(TableNode node)
    {
        if (!TryPut(node.Bytes, out uint slot))
            return default;
        Use(slot);
        return new TableEntry(slot, node.Crc(), node.Hash());
    }

    private void Use(uint slot) => Invariant.That(_map.Add(slot), "no two parts of a checkpoint share a slot");
}
