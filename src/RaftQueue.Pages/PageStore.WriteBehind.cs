namespace RaftQueue.Pages;

// Write-behind evicts pages in the background to keep a reserve of free frames (page buffers), so that page accesses do not wait
// for the disk. Before memory is full, the next pages to be evicted are copied in batches to a separate loop, which writes them
// to free space in the checkpoint file. Only then are they dropped from memory, and only if they have not changed: each page is
// tagged with its batch, and every change clears the tag. None of these writes is part of a checkpoint until a committed
// checkpoint references it. If the writer cannot keep up, the apply loop evicts pages itself.
public sealed unsafe partial class PageStore
{
    private const int WriteBehindBatches = 7;
    private const int MaxReserveFrames = 4096;
    private const int MinReserveFrames = 4;
    private const int ReserveShare = 32; // background eviction tries to keep this fraction (1/n) of the page buffers free
    private const int BatchesPerReserve = 4;

    private readonly Lock _writeBehindGate = new(); // held while a batch is written, so that the store cannot be closed meanwhile
    private readonly Lock _queueGate = new();
    private readonly Queue<WriteBehindBatch> _writeQueue = new();
    private readonly Queue<WriteBehindBatch> _inFlight = new(); // in write order
    private readonly Stack<WriteBehindBatch> _idleBatches = new();
    private Action? _wakeWriter;
    private int _writeBehindThreshold = int.MaxValue;
    private int _batchPages;
    private int _pagesInFlight;

    // stops background writes after they hit a full disk, until a synchronous eviction on the apply loop succeeds again
    private bool _writeBehindFailed;
    private long _evictionWaits;

    /// <summary>
    /// Enables write-behind, which writes dirty pages in the background before they are evicted. After each call to
    /// <paramref name="wake"/>, the caller must call <see cref="WriteNextBatch"/> on a separate thread. This has an effect only
    /// if memory is bounded.
    /// </summary>
    public void AttachWriter(Action wake)
    {
        _wakeWriter = wake;
        ConfigureWriteBehind();
    }

    /// <summary>
    /// Writes the next batch of pages to be evicted, and returns true if more are waiting. Any thread may call this, but only one
    /// at a time. A full disk is tolerated; any other write or fsync failure throws, and the process must stop. While the
    /// store is still growing, this prepares its next chunk of memory instead.
    /// </summary>
    public bool WriteNextBatch()
    {
        lock (_writeBehindGate)
        {
            if (_disposed)
                return false;
            _pool.PrepareChunk();
            WriteBehindBatch? batch;
            bool more;
            lock (_queueGate)
            {
                if (!_writeQueue.TryDequeue(out batch))
                    return false;
                more = _writeQueue.Count > 0;
            }

            SyncIfBacklogged();
            WriteBatch(batch, SlotUse.WriteBehind);
            batch.IsWritten = true;
            return more;
        }
    }

    /// <summary>
    /// Evicts the pages whose batches the write-behind loop has finished writing, and returns true if other batches are still in
    /// flight. Call this between log entries.
    /// </summary>
    public bool CollectWrittenBatches()
    {
        while (_inFlight.TryPeek(out WriteBehindBatch? batch) && batch.IsWritten)
        {
            _inFlight.Dequeue();
            Collect(batch, SlotUse.WriteBehind);
            _idleBatches.Push(batch);
        }

        return _inFlight.Count > 0;
    }

    private void ConfigureWriteBehind()
    {
        if (_wakeWriter is null || _limit == int.MaxValue)
            return;
        int reserve = Math.Clamp(_limit / ReserveShare, MinReserveFrames, MaxReserveFrames);
        _writeBehindThreshold = _limit - reserve;
        _pool.PrepareChunksAhead(_writeBehindThreshold, _wakeWriter);
        _batchPages = Math.Clamp(reserve / BatchesPerReserve, 1, MaxBatch);
        if (_idleBatches.Count + _inFlight.Count > 0)
            return;
        // The batch buffers for background page writes are allocated only once. Their size depends on the memory available for
        // pages, which never grows, so larger buffers are never needed.
        for (int tag = WriteBehindBatches; tag > 0; tag--)
            _idleBatches.Push(new WriteBehindBatch(tag, _batchPages));
    }

    /// <summary>
    /// Syncs the file if too much is unsynced. The checkpoint loop normally syncs much earlier, so this rarely blocks.
    /// </summary>
    private void SyncIfBacklogged()
    {
        if (_file!.Slots.UnsyncedBytes + (MaxBatch * PageSize) > (long)UnsyncedBatches * _file.Options.SyncBytes)
            _file.Slots.Sync();
    }

    private void WriteBatch(WriteBehindBatch batch, SlotUse use)
    {
        batch.AssignedCount = 0;
        batch.IsFlushed = true;
        while (batch.IsFlushed && batch.AssignedCount < batch.Count)
        {
            if (!_file!.Slots.TryTake(_slots, use, batch.Count - batch.AssignedCount, out uint first, out int count))
                return;
            int begin = batch.AssignedCount;
            batch.AssignSlots(first, count);
            batch.IsFlushed = _file.Slots.TryWrite(first, batch.Bytes.AsSpan(begin * PageSize, count * PageSize));
        }
    }

    /// <summary>
    /// Replenishes the reserve of free frames by dropping clean pages and submitting dirty ones to the write-behind loop. Each
    /// call submits at most one full batch, so that a single page access never waits for a search for hundreds of pages to evict.
    /// </summary>
    private void ReplenishReserve()
    {
        bool isSomeWritten = _inFlight.TryPeek(out WriteBehindBatch? first) && first.IsWritten;
        if (!isSomeWritten && !NeedsAnotherBatch)
            return;
        long begin = _options.Microseconds?.Invoke() ?? 0;
        CollectWrittenBatches();
        for (int pages = 0; pages < MaxBatch && NeedsAnotherBatch; pages += _batchPages)
        {
            FindVictims(_batchPages, windows: 1);
            if (_victims.Count > 0)
                Send(_idleBatches.Pop());
        }

        if (_options.Microseconds is { } clock)
            _longestEviction = Math.Max(_longestEviction, clock() - begin);
    }

    /// <summary>
    /// Whether another batch of dirty pages should be written to disk in the background. It should if an unused batch is
    /// available, and too few memory frames would be free even after evicting all pages that are already being written.
    /// </summary>
    private bool NeedsAnotherBatch =>
        _pool.Taken - _pagesInFlight >= _writeBehindThreshold + _batchPages && !_writeBehindFailed && _idleBatches.Count > 0;

    private void Send(WriteBehindBatch batch)
    {
        Fill(batch);
        batch.IsWritten = false;
        _inFlight.Enqueue(batch);
        lock (_queueGate)
            _writeQueue.Enqueue(batch);
        _wakeWriter!();
    }

    /// <summary>
    /// Copies the pages queued for eviction into the write batch, sorted by page number, so that adjacent pages end up adjacent
    /// in the file.
    /// </summary>
    private void Fill(WriteBehindBatch batch)
    {
        _victims.Sort((one, other) => (_owners[one] & OwnerPageMask).CompareTo(_owners[other] & OwnerPageMask));
        batch.Count = 0;
        batch.Frozen = _frozen;
        foreach (uint frame in _victims)
        {
            uint owner = _owners[frame];
            if ((owner & HandedOverFlag) == 0)
            {
                _owners[frame] = owner &= ~QueuedFlag;
                _entry[owner & OwnerPageMask] |= (ulong)batch.Tag << PageEntries.BatchTagShift;
            }

            batch.Frames[batch.Count] = frame;
            batch.Owners[batch.Count] = owner;
            new ReadOnlySpan<byte>(_pool.Pointer(frame), PageSize).CopyTo(batch.Copy(batch.Count++));
        }

        _victims.Clear();
        _slots!.LivePages = AllocatedPages;
        _pagesInFlight += batch.Count;
    }

    /// <summary>Evicts the pages of a written batch, except those that were changed or used in the meantime.</summary>
    private void Collect(WriteBehindBatch batch, SlotUse use)
    {
        _pagesInFlight -= batch.Count;
        _writeBehindFailed = !batch.IsFlushed || batch.AssignedCount < batch.Count;
        for (int i = 0; i < batch.Count; i++)
        {
            bool isHandedOver = (batch.Owners[i] & HandedOverFlag) != 0;
            bool isAsCopied = isHandedOver ? IsStillHandedOver(batch, i) : IsUnchanged(batch, i);
            if (i >= batch.AssignedCount)
                continue;
            bool isUsed =
                isAsCopied
                && batch.IsFlushed
                && (isHandedOver ? TryUseHandedOverCopy(batch, i, use) : TryUseWrittenCopy(batch, i, use));
            if (!isUsed)
                _file!.Slots.Release(_slots, batch.Locations[i].Slot, use);
        }

        batch.Frozen = null;
    }

    /// <summary>
    /// Returns whether the page is unchanged since it was copied into the batch, and removes the tag that links the page to the
    /// batch.
    /// </summary>
    private bool IsUnchanged(WriteBehindBatch batch, int index)
    {
        ref ulong entry = ref _entry[batch.Owners[index] & OwnerPageMask];
        if ((entry & PageEntries.BatchTagMask) != (ulong)batch.Tag << PageEntries.BatchTagShift)
            return false;
        entry &= ~PageEntries.BatchTagMask;
        return true;
    }

    /// <summary>
    /// Applies to a frame (page buffer) that held an old page version, needed only by a checkpoint, when it was copied into the
    /// batch. Returns whether that checkpoint is still in progress and still owns the frame.
    /// </summary>
    private bool IsStillHandedOver(WriteBehindBatch batch, int index)
    {
        if (_owners[batch.Frames[index]] != batch.Owners[index])
            return false;
        _owners[batch.Frames[index]] &= ~QueuedFlag;
        return ReferenceEquals(_frozen, batch.Frozen) && _frozen is { State: FrozenState.Open };
    }

    /// <summary>
    /// Records the page's new file location, and evicts the page unless it was used in the meantime. Returns false if the written
    /// copy is not needed.
    /// </summary>
    private bool TryUseWrittenCopy(WriteBehindBatch batch, int index, SlotUse use)
    {
        _evictionWrites++;
        uint page = batch.Owners[index] & OwnerPageMask;
        TableEntry location = batch.Locations[index];
        if (_dirty.Contains(page))
        {
            if ((_entry[page] & PageEntries.Saved) != 0)
                return false;
            _file!.Slots.Move(_slots!, location.Slot, use, SlotUse.Evicted);
            _saved.Set(page, location);
            _entry[page] |= PageEntries.Saved;
        }
        else if (!TryUseFrozenCopy(page, location, use, isHandedOver: false))
        {
            return false;
        }

        ulong entry = _entry[page];
        bool isUsed =
            (entry & PageEntries.Pins) != 0 || ((entry & PageEntries.UseMask) != 0 && !_pool.IsSurplus(batch.Frames[index]));
        if (!isUsed)
            Drop(page, batch.Frames[index]);
        return true;
    }

    private bool TryUseHandedOverCopy(WriteBehindBatch batch, int index, SlotUse use)
    {
        _evictionWrites++;
        if (!TryUseFrozenCopy(batch.Owners[index] & OwnerPageMask, batch.Locations[index], use, isHandedOver: true))
            return false;
        ReleaseFrame(batch.Frames[index]);
        return true;
    }

    /// <summary>
    /// Lets the checkpoint in progress use the copy of a page that was just written to the file, by recording its location.
    /// Returns false if the checkpoint no longer needs it, for example because it has copied the page itself in the meantime.
    /// </summary>
    private bool TryUseFrozenCopy(uint page, TableEntry location, SlotUse use, bool isHandedOver)
    {
        if (_frozen is not { State: FrozenState.Open } frozen)
            return false;
        lock (frozen.Gate)
        {
            if (!(isHandedOver ? frozen.NeedsHandedOverFrameOf(page) : frozen.NeedsFrameOf(page)))
                return false;
            _file!.Slots.Move(_slots!, location.Slot, use, SlotUse.Frozen);
            frozen.Locations.Set(page, location);
            frozen.HandedOver.Remove(page);
        }

        return true;
    }
}
