using RaftQueue.Primitives;

namespace RaftQueue.Pages;

// Write-behind keeps a reserve of free frames so that page accesses do not wait for the disk. Before memory is full, the next
// pages to be evicted are copied in batches to a separate loop, which assigns slots and writes them. Only then are they dropped
// from memory, and only if they have not changed: every change clears the batch tag in the page's entry. None of these writes is
// part of a checkpoint until a superblock references it. If the writer cannot keep up, the apply loop evicts pages itself.
public sealed unsafe partial class PageStore
{
    private const int AheadBatches = 7;
    private const int MostAheadFrames = 4096;
    private const int LeastAheadFrames = 4;
    private const int AheadShare = 32; // the reserve is this fraction (1/n) of the frame limit
    private const int BatchesInStock = 4;

    private readonly Lock _aheadGate = new(); // held while a batch is written, so that the store cannot be closed meanwhile
    private readonly Lock _queueGate = new();
    private readonly Queue<AheadBatch> _aheadQueue = new();
    private readonly Queue<AheadBatch> _underWay = new(); // in write order
    private readonly Stack<AheadBatch> _idleBatches = new();
    private Action? _wakeWriter;
    private int _aheadFrom = int.MaxValue;
    private int _aheadPages;
    private int _pagesUnderWay;
    private bool _aheadFailed; // the disk was full; the apply loop's own evictions detect when space is available again
    private long _evictionWaits;

    /// <summary>
    /// Enables write-behind. After each call to <paramref name="wake"/>, the caller must call <see cref="WriteNextAhead"/> on a
    /// separate thread. This has an effect only if memory is bounded.
    /// </summary>
    public void AttachWriter(Action wake)
    {
        _wakeWriter = wake;
        PlanAhead();
    }

    /// <summary>
    /// Writes the next batch of pages to be evicted, and returns true if more are waiting. Any thread may call this, but only one
    /// at a time. A full disk is tolerated; any other write or fsync failure throws, and the process must stop.
    /// </summary>
    public bool WriteNextAhead()
    {
        lock (_aheadGate)
        {
            AheadBatch? batch;
            bool more;
            lock (_queueGate)
            {
                if (_disposed || !_aheadQueue.TryDequeue(out batch)) return false;
                more = _aheadQueue.Count > 0;
            }

            SyncWhenMuch();
            WriteBatch(batch, SlotUse.Ahead);
            batch.IsWritten = true;
            return more;
        }
    }

    /// <summary>
    /// Collects the batches that have been written, and returns true if others are still in flight. Call this between entries.
    /// </summary>
    public bool CollectAhead()
    {
        while (_underWay.TryPeek(out AheadBatch? batch) && batch.IsWritten)
        {
            _underWay.Dequeue();
            Collect(batch, SlotUse.Ahead);
            _idleBatches.Push(batch);
        }

        return _underWay.Count > 0;
    }

    private void PlanAhead()
    {
        if (_wakeWriter is null || _limit == int.MaxValue) return;
        int stock = Math.Clamp(_limit / AheadShare, LeastAheadFrames, MostAheadFrames);
        _aheadFrom = _limit - stock;
        _aheadPages = Math.Clamp(stock / BatchesInStock, 1, MaxBatch);
        if (_idleBatches.Count + _underWay.Count > 0) return;
        // The frame limit only decreases as tables grow, so the initial batch size is always sufficient.
        for (int tag = AheadBatches; tag > 0; tag--) _idleBatches.Push(new AheadBatch(tag, _aheadPages));
    }

    /// <summary>
    /// Syncs the file if too much is unsynced. The checkpoint loop normally syncs much earlier, so this rarely blocks.
    /// </summary>
    private void SyncWhenMuch()
    {
        if (_file!.Slots.UnsyncedBytes + (MaxBatch * PageSize) > (long)UnsyncedBatches * _file.Options.SyncBytes) _file.Slots.Sync();
    }

    private void WriteBatch(AheadBatch batch, SlotUse use)
    {
        batch.Placed = 0;
        batch.IsFlushed = true;
        while (batch.IsFlushed && batch.Placed < batch.Count)
        {
            if (!_file!.Slots.TryTake(_slots, use, batch.Count - batch.Placed, out uint first, out int count)) return;
            int begin = batch.Placed;
            for (uint i = 0; i < count; i++)
            {
                ReadOnlySpan<byte> page = batch.Copy(batch.Placed);
                batch.Places[batch.Placed++] = new TableEntry(first + i, Crc32C.Compute(page), PageHash.OfPage(page));
            }

            batch.IsFlushed = _file.Slots.TryWrite(first, batch.Bytes.AsSpan(begin * PageSize, count * PageSize));
        }
    }

    /// <summary>
    /// Replenishes the reserve of free frames by dropping clean pages and submitting dirty ones to the writer. It submits at most
    /// one full batch per frame taken, so that a single page access never waits for a search for hundreds of victims.
    /// </summary>
    private void WriteAhead()
    {
        bool isSomeWritten = _underWay.TryPeek(out AheadBatch? first) && first.IsWritten;
        if (!isSomeWritten && !WantsMoreAhead) return;
        long begin = _options.Microseconds?.Invoke() ?? 0;
        CollectAhead();
        for (int pages = 0; pages < MaxBatch && WantsMoreAhead; pages += _aheadPages)
        {
            FindVictims(_aheadPages, windows: 1);
            if (_victims.Count > 0) Send(_idleBatches.Pop());
        }

        if (_options.Microseconds is { } clock) _longestEviction = Math.Max(_longestEviction, clock() - begin);
    }

    /// <summary>
    /// Whether a batch is available and the reserve would be too small even after all in-flight pages are evicted.
    /// </summary>
    private bool WantsMoreAhead =>
        _pool.Taken - _pagesUnderWay >= _aheadFrom + _aheadPages && !_aheadFailed && _idleBatches.Count > 0;

    private void Send(AheadBatch batch)
    {
        Fill(batch);
        batch.IsWritten = false;
        _underWay.Enqueue(batch);
        lock (_queueGate) _aheadQueue.Enqueue(batch);
        _wakeWriter!();
    }

    /// <summary>Copies the victims into the batch in page order, so that adjacent pages get adjacent slots.</summary>
    private void Fill(AheadBatch batch)
    {
        _victims.Sort((one, other) => (_owners[one] & OwnerPage).CompareTo(_owners[other] & OwnerPage));
        batch.Count = 0;
        batch.Frozen = _frozen;
        foreach (uint frame in _victims)
        {
            uint owner = _owners[frame];
            if ((owner & LeftOwner) == 0)
            {
                _owners[frame] = owner &= ~QueuedOwner;
                _entry[owner & OwnerPage] |= (ulong)batch.Tag << PageEntries.AheadShift;
            }

            batch.Frames[batch.Count] = frame;
            batch.Owners[batch.Count] = owner;
            new ReadOnlySpan<byte>(_pool.Pointer(frame), PageSize).CopyTo(batch.Copy(batch.Count++));
        }

        _victims.Clear();
        _slots!.LivePages = AllocatedPages;
        _pagesUnderWay += batch.Count;
    }

    /// <summary>Evicts the pages of a written batch, except those that were changed or used in the meantime.</summary>
    private void Collect(AheadBatch batch, SlotUse use)
    {
        _pagesUnderWay -= batch.Count;
        _aheadFailed = !batch.IsFlushed || batch.Placed < batch.Count;
        for (int i = 0; i < batch.Count; i++)
        {
            bool isLeft = (batch.Owners[i] & LeftOwner) != 0;
            bool isAsCopied = isLeft ? IsStillLeft(batch, i) : IsUnchanged(batch, i);
            if (i >= batch.Placed) continue;
            bool isUsed = isAsCopied && batch.IsFlushed && (isLeft ? TryTakeOverLeft(batch, i, use) : TryTakeOver(batch, i, use));
            if (!isUsed) _file!.Slots.Release(_slots, batch.Places[i].Slot, use);
        }

        batch.Frozen = null;
    }

    /// <summary>Returns whether the page is unchanged since it was copied, and clears its batch tag.</summary>
    private bool IsUnchanged(AheadBatch batch, int index)
    {
        ref ulong entry = ref _entry[batch.Owners[index] & OwnerPage];
        if ((entry & PageEntries.AheadMask) != (ulong)batch.Tag << PageEntries.AheadShift) return false;
        entry &= ~PageEntries.AheadMask;
        return true;
    }

    /// <summary>Returns whether the frame is still handed over to the checkpoint in progress.</summary>
    private bool IsStillLeft(AheadBatch batch, int index)
    {
        if (_owners[batch.Frames[index]] != batch.Owners[index]) return false;
        _owners[batch.Frames[index]] &= ~QueuedOwner;
        return ReferenceEquals(_frozen, batch.Frozen) && _frozen is { State: FrozenState.Open };
    }

    /// <summary>
    /// Records the page's new file location, and evicts the page unless it was used in the meantime. Returns false if the written
    /// copy is not needed.
    /// </summary>
    private bool TryTakeOver(AheadBatch batch, int index, SlotUse use)
    {
        _evictionWrites++;
        uint page = batch.Owners[index] & OwnerPage;
        TableEntry place = batch.Places[index];
        if (_dirty.Contains(page))
        {
            if ((_entry[page] & PageEntries.Saved) != 0) return false;
            _file!.Slots.Move(_slots!, place.Slot, use, SlotUse.Evicted);
            _saved.Set(page, place);
            _entry[page] |= PageEntries.Saved;
        }
        else if (!TryTakeOverFrozen(page, place, use, isLeft: false))
        {
            return false;
        }

        ulong entry = _entry[page];
        bool isUsed = (entry & PageEntries.Pins) != 0 || ((entry & PageEntries.UseMask) != 0 && !_pool.IsBeyond(batch.Frames[index]));
        if (!isUsed) Drop(page, batch.Frames[index]);
        return true;
    }

    private bool TryTakeOverLeft(AheadBatch batch, int index, SlotUse use)
    {
        _evictionWrites++;
        if (!TryTakeOverFrozen(batch.Owners[index] & OwnerPage, batch.Places[index], use, isLeft: true)) return false;
        ReleaseFrame(batch.Frames[index]);
        return true;
    }

    /// <summary>
    /// Records the file location of a page that the checkpoint in progress has yet to copy. Returns false if the checkpoint has
    /// copied it in the meantime.
    /// </summary>
    private bool TryTakeOverFrozen(uint page, TableEntry place, SlotUse use, bool isLeft)
    {
        if (_frozen is not { State: FrozenState.Open } frozen) return false;
        lock (frozen.Gate)
        {
            if (!(isLeft ? frozen.NeedsLeftFrameOf(page) : frozen.NeedsFrameOf(page))) return false;
            _file!.Slots.Move(_slots!, place.Slot, use, SlotUse.Frozen);
            frozen.Places.Set(page, place);
            frozen.Left.Remove(page);
        }

        return true;
    }
}
