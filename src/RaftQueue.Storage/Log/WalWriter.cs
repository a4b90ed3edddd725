using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// The write side of the log. It turns operations into batches, tracks how much of each shard is written and synced, and recycles
/// segments. Used only by the WAL loop, except for <see cref="DurableIndex"/> and <see cref="PinnedBy"/>, which are thread-safe.
/// </summary>
internal sealed class WalWriter(IClock clock, RecoveredLog log, ShardLog[] logs, WalOptions options)
{
    private readonly SegmentStore _segments = log.Store;
    private readonly BatchBuilder _builder = new(logs.Length);
    private readonly Queue<WalOperation> _pending = new();
    private readonly StorageMetrics _metrics = new(options.Meter);

    // The state of each shard's log (such as where it starts and ends) after the batches written so far. The next batch stores it
    // in its header.
    private readonly ShardRow[] _rows = [.. log.Shards.Select(shard => shard.Row)];
    private readonly SegmentUse[] _use = [.. log.Shards.Select(shard => UseOf(shard.Slots))];
    private readonly bool[] _touched = new bool[logs.Length];

    // The index up to which each shard has released its entries because a checkpoint covers them: as written to the log, and as
    // synced to disk. Segments may be recycled only after the release is synced.
    private readonly LogIndex[] _writtenReleases = [.. log.Shards.Select(shard => shard.Row.Released.Index)];
    private readonly LogIndex[] _syncedReleases = [.. log.Shards.Select(shard => shard.Row.Released.Index)];
    private readonly long[] _durable = [.. log.Shards.Select(shard => shard.Row.Last.Index.Value)];
    private readonly int[] _pinned = new int[logs.Length];

    // Space kept free at the end of a segment for sync marks, which are batches without entries (see WriteMark). Even on a full
    // disk, a mark can then record that entries are no longer needed, so that their segments can be recycled. The space also
    // covers the two marks that recovery writes.
    private readonly long _markReserve = Math.Max(
        4 * WalFormat.RoundUp(BatchHeader.SizeOf(logs.Length, 1)),
        options.SegmentBytes / 32 / WalFormat.BlockBytes * WalFormat.BlockBytes
    );

    private WalPosition _end = log.End;
    private byte[]? _segmentHeader;
    private long _unsyncedWriteMicroseconds;

    /// <summary>Gets the size of the largest entry that fits in an empty segment.</summary>
    public long LargestEntry =>
        options.SegmentBytes - SegmentHeader.Size - _markReserve - _builder.SpaceFor(0) - WalFormat.BlockBytes;

    public LogActivity Activity { get; } = new();

    /// <summary>Gets the free bytes of the newest segment as of the last write, or 0 before the first. Thread-safe.</summary>
    public long BytesLeftInSegment
    {
        get => Volatile.Read(ref field);
        private set => Volatile.Write(ref field, value);
    }

    public bool HasPending => _pending.Count > 0;

    public WalPosition SyncedTo { get; private set; } = log.End;

    public bool IsSynced => SyncedTo == _end;

    /// <summary>
    /// Gets whether entries were written, or discarded after a checkpoint, since the last sync mark. A sync mark is an empty
    /// batch that records how far the log was synced; see <see cref="WriteMark"/>.
    /// </summary>
    public bool NeedsMark { get; private set; }

    /// <summary>
    /// Gets whether the log ends with a sync mark, an empty batch that records how far the log was synced (see
    /// <see cref="WriteMark"/>). If so, recovery would report an unreadable entry as corruption instead of mistaking it for an
    /// interrupted write.
    /// </summary>
    public bool IsMarked { get; private set; }

    /// <summary>
    /// Gets the time at which the last batch was written, in monotonic microseconds, plus the time spent syncing since then. A
    /// slow sync is not idle time: a sync mark directly after it would delay the next entry by another sync.
    /// </summary>
    public long IdleSince { get; private set; }

    /// <summary>Gets the time at which the oldest unsynced operation was queued, or 0 if there is none.</summary>
    public long UnsyncedSince { get; private set; }

    public LogIndex DurableIndex(ShardId shard) => new(Volatile.Read(ref _durable[shard.Value]));

    public int PinnedBy(ShardId shard) => Volatile.Read(ref _pinned[shard.Value]);

    public void Add(WalOperation operation)
    {
        // A release operation discards log entries that a checkpoint covers. If those entries are already written, the release
        // bypasses the write queue, because it may free the disk space that queued writes are waiting for.
        if (operation.Kind == WalOperationKind.Release && operation.Position.Index <= _rows[operation.Shard.Value].Last.Index)
        {
            ApplyRelease(operation);
            return;
        }

        // Restarting the log at a checkpoint received from a peer may discard entries. The node may then vote only for candidates
        // whose log reaches its former last entry (the vote floor). Set the floor before queuing the restart, so that both become
        // durable in the same write.
        ref ShardRow row = ref _rows[operation.Shard.Value];
        if (!row.Floor.IsUpToDateWith(operation.Floor))
            row = row with { Floor = operation.Floor };
        _pending.Enqueue(operation);
    }

    /// <summary>
    /// Writes as many pending operations as fit in one gather write. Returns false if nothing is pending or no segment is
    /// available.
    /// </summary>
    public bool WriteBatch()
    {
        if (!TakeReleases())
            return false;
        WalOperation first = _pending.Peek();
        int entryBytes = first.Kind == WalOperationKind.Append ? first.Entries[first.Taken].SizeBytes : 0;
        if (!EnsureSpace(_builder.SpaceFor(entryBytes) + _markReserve))
            return false;
        if (UnsyncedSince == 0)
            UnsyncedSince = first.EnqueuedAt;
        Start(FreeBytes - _markReserve);
        while (TakeReleases() && AddToBatch(_pending.Peek()))
        {
            _pending.Dequeue();
        }

        Write();
        return true;
    }

    /// <summary>
    /// Gets whether a shard has discarded entries that a checkpoint covers, and no batch has recorded this yet. Recording it may
    /// free segments.
    /// </summary>
    public bool HasUnwrittenRelease
    {
        get
        {
            for (int shard = 0; shard < _rows.Length; shard++)
            {
                if (_rows[shard].Released.Index > _writtenReleases[shard])
                    return true;
            }

            return false;
        }
    }

    /// <summary>
    /// Writes and syncs a sync mark: a batch without entries, which records up to where each shard has discarded its entries and
    /// proves to recovery how far the log was synced. Returns false if there is no space. A mark may use the reserved space at
    /// the end of a segment only if it records newly discarded entries.
    /// </summary>
    public bool WriteMark()
    {
        if (!EnsureSpace(_builder.SpaceFor(0) + (HasUnwrittenRelease ? 0 : _markReserve)))
            return false;
        Start(FreeBytes);
        Write();
        Sync();
        NeedsMark = false;
        IsMarked = true;
        return true;
    }

    public void Sync() => TimedSync(_segments.Newest);

    /// <summary>Notifies the listener of every shard that had entries in the last batch.</summary>
    public void ReportPersisted(IWalListener? listener)
    {
        for (int shard = 0; shard < _touched.Length; shard++)
        {
            if (!_touched[shard])
                continue;
            _touched[shard] = false;
            listener?.Persisted(new ShardId((ushort)shard), _rows[shard].Last.Index, _rows[shard].Last.Term);
        }

        listener?.EndOfBatch();
    }

    /// <summary>
    /// Recycles the segments that no shard needs any more. A shard releases entries once a checkpoint covers them, but they still
    /// count as needed until that release has been synced to disk.
    /// </summary>
    public void Trim()
    {
        if (!IsSynced)
            return;
        long oldest = _end.Segment;
        for (int shard = 0; shard < _rows.Length; shard++)
        {
            long? needed = _use[shard].OldestNeeded(_syncedReleases[shard], _rows[shard].Last.Index);
            oldest = Math.Min(oldest, needed ?? oldest);
            Volatile.Write(ref _pinned[shard], needed is { } sequence ? _segments.CountFrom(sequence) : 0);
        }

        _segments.TrimBefore(oldest);
    }

    /// <summary>Returns the time at which the oldest pending or unsynced operation was queued, or 0 if there is none.</summary>
    public long OldestSince() =>
        UnsyncedSince != 0 ? UnsyncedSince
        : _pending.TryPeek(out WalOperation? first) ? first.EnqueuedAt
        : 0;

    private long FreeBytes => _segments.Newest.Bytes - _end.Offset;

    private static SegmentUse UseOf(EntrySlots slots)
    {
        var use = new SegmentUse();
        long segment = 0;
        for (LogIndex index = slots.FirstIndex; slots.Holds(index); index = index.Next)
        {
            if (slots.At(index).Position.Segment == segment)
                continue;
            segment = slots.At(index).Position.Segment;
            use.Wrote(segment, index);
        }

        return use;
    }

    private void ApplyRelease(WalOperation operation)
    {
        ref ShardRow row = ref _rows[operation.Shard.Value];
        if (operation.Position.Index <= row.Released.Index)
            return;
        row = row with { Released = operation.Position };
        NeedsMark = true;
    }

    /// <summary>
    /// Dequeues and applies the releases (requests to discard entries that a checkpoint covers) at the front of the queue. They
    /// need no record of their own, because the next batch header stores where each shard's log starts. Returns whether any
    /// operations remain.
    /// </summary>
    private bool TakeReleases()
    {
        while (_pending.TryPeek(out WalOperation? operation) && operation.Kind == WalOperationKind.Release)
        {
            ApplyRelease(operation);
            _pending.Dequeue();
        }

        return _pending.Count > 0;
    }

    private void Start(long capacity)
    {
        _builder.Start(_rows, capacity);
        for (int shard = 0; shard < _rows.Length; shard++)
        {
            _writtenReleases[shard] = _rows[shard].Released.Index;
        }
    }

    /// <summary>
    /// Adds as much of the log operation to the current write batch as fits. Returns whether all of it is in the batch.
    /// </summary>
    private bool AddToBatch(WalOperation operation)
    {
        int shard = operation.Shard.Value;
        if (operation.Kind == WalOperationKind.Restart)
        {
            if (!_builder.TryAddRestart(operation.Shard, operation.Position))
                return false;
            _rows[shard] = (_rows[shard] with { Released = operation.Position }).EndingAt(operation.Position);
            _writtenReleases[shard] = operation.Position.Index;
            _use[shard].Clear();
            _touched[shard] = false;
            Supersede(shard, operation.Position.Index);
            return true;
        }

        if (_builder.AddRun(operation) is { } run)
        {
            _rows[shard] = _rows[shard].EndingAt(run.Last);
            _use[shard].Wrote(_end.Segment, run.Index);
            Supersede(shard, run.Index.Previous);
            _touched[shard] = true;
        }

        return operation.Taken == operation.Entries.Length;
    }

    /// <summary>
    /// Lowers a shard's durable index to at most <paramref name="last"/>, because the entries after it are being replaced.
    /// </summary>
    private void Supersede(int shard, LogIndex last)
    {
        if (_durable[shard] > last.Value)
            Volatile.Write(ref _durable[shard], last.Value);
    }

    private bool EnsureSpace(long bytes)
    {
        if (FreeBytes >= bytes)
            return true;
        Segment old = _segments.Newest;
        if (!_segments.TryActivate(old.Sequence + 1, clock.MonotonicMicroseconds))
            return false;

        // Sync the old segment first, because recovery treats the new segment's header as proof that the old one is fully synced.
        if (!IsSynced)
            TimedSync(old);
        Segment segment = _segments.Newest;
        _segmentHeader = new SegmentHeader(segment.Sequence, segment.Bytes, _end).Encode();
        _end = new WalPosition(segment.Sequence, SegmentHeader.Size);
        return true;
    }

    private void Write()
    {
        IReadOnlyList<ReadOnlyMemory<byte>> parts = _builder.Finish(_end, SyncedTo, _segmentHeader, out WalPosition end);
        int start = _segmentHeader is null ? _end.Offset : 0;
        long begin = clock.MonotonicMicroseconds;
        Activity.BeginDiskCall();
        // A direct write waits for the disk, which quorum-memory must not do before it reports the entries.
        if (options.SyncBeforeReply && !Array.Exists(logs, static shardLog => shardLog.MayBeReadBack))
            _segments.Newest.File.WriteDirectAt(start, parts);
        else
            _segments.Newest.File.WriteGatherAt(start, parts);
        Activity.Record(end.Offset - start, clock.MonotonicMicroseconds);
        _unsyncedWriteMicroseconds += clock.MonotonicMicroseconds - begin;
        int dataStart = _end.Offset + _builder.HeaderBytes;
        foreach ((LogEntry entry, int offset) in _builder.Entries)
        {
            logs[entry.Header.Shard.Value].MarkWritten(entry, _end with { Offset = dataStart + offset });
        }

        _segmentHeader = null;
        _end = end;
        BytesLeftInSegment = FreeBytes;
        NeedsMark = true;
        IsMarked = false;
        IdleSince = clock.MonotonicMicroseconds;
    }

    private void TimedSync(Segment segment)
    {
        // The metric includes the writes, because a slow disk delays a direct write instead of the sync.
        long begin = clock.MonotonicMicroseconds - _unsyncedWriteMicroseconds;
        Sync(segment);
        _metrics.RecordLogSync(clock.MonotonicMicroseconds - begin);
    }

    private void Sync(Segment segment)
    {
        long begin = clock.MonotonicMicroseconds;
        Activity.BeginDiskCall();
        segment.File.DataSync();
        Activity.Record(bytes: 0, clock.MonotonicMicroseconds);
        _unsyncedWriteMicroseconds = 0;
        IdleSince += clock.MonotonicMicroseconds - begin;
        SyncedTo = _end;
        UnsyncedSince = 0;
        for (int shard = 0; shard < _rows.Length; shard++)
        {
            _syncedReleases[shard] = _writtenReleases[shard];
            Volatile.Write(ref _durable[shard], _rows[shard].Last.Index.Value);
        }
    }
}
