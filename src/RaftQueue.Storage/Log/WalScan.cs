using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// Reads an entire write-ahead log without modifying it. An invalid batch counts as corruption if it is known to have been
/// synced, because a later batch records this or a next segment exists. Otherwise it is treated as a write that a crash
/// interrupted (a torn tail), and the log ends before it.
/// </summary>
internal sealed class WalScan(IDisk disk, string walDirectory, int shards) : IDisposable
{
    private readonly List<ScannedSegment> _files = [];

    /// <summary>Gets the segments of the log, oldest first.</summary>
    public List<ScannedSegment> Chain { get; } = [];

    public ReplayedShard[] Shards { get; } = [.. Enumerable.Range(0, shards).Select(_ => new ReplayedShard())];

    public List<WalCorruption> Corruptions { get; } = [];

    /// <summary>Gets the position up to which the log is known to have been synced.</summary>
    public WalPosition SyncedTo { get; private set; }

    /// <summary>Gets the offset at which the log ends in its newest segment.</summary>
    public int End { get; private set; } = SegmentHeader.Size;

    /// <summary>Gets the intact batches of the newest segment, in order.</summary>
    public List<BatchHeader> NewestBatches { get; } = [];

    /// <summary>
    /// Gets a description of the problem if the newest segment file has been truncated, or null if it has not. Truncation may
    /// have lost synced batches, and unlike for older segments, no successor records where this one ended.
    /// </summary>
    public string? Truncation { get; private set; }

    public long HighestSequence { get; private set; }

    public static WalScan Run(IDisk disk, string walDirectory, int shards, Action<string>? progress = null)
    {
        var scan = new WalScan(disk, walDirectory, shards);
        try
        {
            scan.OpenFiles();
            scan.LinkChain();
            for (int index = 0; index < scan.Chain.Count; index++)
            {
                progress?.Invoke(scan.Chain[index].Path);
                scan.Replay(index);
            }

            foreach (ReplayedShard shard in scan.Shards)
            {
                shard.Finish();
            }

            scan.FindTruncatedSegment();
            return scan;
        }
        catch
        {
            scan.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        foreach (ScannedSegment file in _files)
        {
            file.File.Dispose();
        }
    }

    /// <summary>Transfers ownership of a segment's file to the caller.</summary>
    public void Detach(ScannedSegment segment) => _files.Remove(segment);

    private void OpenFiles()
    {
        foreach (string name in disk.ListFiles(walDirectory))
        {
            if (SegmentHeader.SequenceOf(name) is not { } sequence)
                continue;
            string path = Path.Combine(walDirectory, name);
            IDiskFile file = LatchedFile.Open(disk, path, create: false);
            var reader = new SegmentReader(file, sequence);
            _files.Add(new ScannedSegment(sequence, name, path, file, reader, reader.ReadSegmentHeader()));
            HighestSequence = Math.Max(HighestSequence, sequence);
        }

        _files.Sort((left, right) => left.Sequence.CompareTo(right.Sequence));
    }

    /// <summary>
    /// Builds <see cref="Chain"/> by following each segment header's link to its predecessor, starting from the newest segment.
    /// If a predecessor is missing, the chain continues with the next older file, which may still hold valid entries if the
    /// missing one was lost rather than recycled.
    /// </summary>
    private void LinkChain()
    {
        ScannedSegment? segment = _files.FindLast(file => file.Header is not null || WasHeaderSynced(file));
        while (segment is not null)
        {
            Chain.Add(segment);
            long previous = segment.Header is { } header ? header.Previous.Segment : segment.Sequence - 1;
            segment = _files.Find(file => file.Sequence == previous)
                ?? _files.FindLast(file => file.Sequence < previous && file.Header is not null);
        }

        Chain.Reverse();
    }

    /// <summary>
    /// For a segment whose header is unreadable, returns whether one of its batches proves that the header had been synced. If
    /// so, the header is corrupt rather than the result of an interrupted write.
    /// </summary>
    private static bool WasHeaderSynced(ScannedSegment file) =>
        file.Reader.NextHeader(SegmentHeader.Size, file.Reader.Length, header => header.SyncedTo.Segment == file.Sequence)
            is not null;

    private void Replay(int chainIndex)
    {
        ScannedSegment segment = Chain[chainIndex];
        bool newest = chainIndex == Chain.Count - 1;
        SegmentHeader? next = newest ? null : Chain[chainIndex + 1].Header;
        bool endKnown = next is { } link && link.Previous.Segment == segment.Sequence;
        long limit = endKnown ? next!.Value.Previous.Offset : segment.Reader.Length;
        if (segment.Header is { } own)
        {
            Advance(own.Previous);
        }
        else
        {
            Corruptions.Add(new WalCorruption(segment.Path, 0, SegmentHeader.Size, "the segment's header cannot be read"));
        }

        int offset = SegmentHeader.Size;
        while (offset + BatchHeader.FixedSize <= limit)
        {
            BatchHeader? batch = segment.Reader.HeaderAt(offset);
            bool intact = batch is not null && segment.Reader.IsDataIntact(batch) && TryApply(segment, batch);
            if (!intact && !endKnown && !IsProvenCorruption(segment, offset))
                break;
            if (intact && newest)
                NewestBatches.Add(batch!);
            offset = intact ? batch!.End.Offset : SkipCorruption(segment, offset, batch, limit);
        }

        if (!newest)
            return;
        End = offset;
        if (segment.Header is { } header && segment.Reader.Length < header.SegmentBytes)
        {
            Truncation =
                $"'{segment.Path}' has {segment.Reader.Length} bytes but was created with {header.SegmentBytes}: "
                + $"the end of the log is missing";
        }
    }

    /// <summary>
    /// Detects a segment after the end of the log whose file is so truncated that even its header is lost. A crash cannot cause
    /// this, because a file is fully allocated before it is renamed to become a segment.
    /// </summary>
    private void FindTruncatedSegment()
    {
        long newest = Chain.Count == 0 ? 0 : Chain[^1].Sequence;
        if (_files.Find(file => file.Sequence > newest && file.Reader.Length < WalFormat.MinSegmentBytes) is not { } truncated)
            return;
        Truncation =
            $"'{truncated.Path}' has {truncated.Reader.Length} bytes, less than the minimum segment size: "
            + $"the end of the log is missing";
    }

    private void Advance(WalPosition syncedTo)
    {
        if (syncedTo > SyncedTo)
            SyncedTo = syncedTo;
    }

    private static bool IsProvenCorruption(ScannedSegment segment, int offset)
    {
        var bad = new WalPosition(segment.Sequence, offset);
        return segment.Reader.NextHeader(offset + WalFormat.BlockBytes, segment.Reader.Length, header => header.SyncedTo > bad)
            is not null;
    }

    private int SkipCorruption(ScannedSegment segment, int offset, BatchHeader? batch, long limit)
    {
        int next = batch?.End.Offset
            ?? segment.Reader.NextHeader(offset + WalFormat.BlockBytes, limit, _ => true)?.Position.Offset
            ?? (int)limit;
        string description = "a synced batch cannot be read";
        if (batch is not null)
        {
            Advance(batch.SyncedTo);
            ApplyRows(batch);
            foreach (BatchRecord record in batch.Records)
            {
                if (record.Shard.Value < Shards.Length)
                    Shards[record.Shard.Value].ApplyLost(record);
                description += $"; shard {record.Shard}, entries {record.Index} to {record.Last.Index}";
            }
        }

        Corruptions.Add(new WalCorruption(segment.Path, offset, next, description));
        return next;
    }

    private void ApplyRows(BatchHeader batch)
    {
        foreach ((ShardId shard, ShardRow row) in batch.Rows)
        {
            if (shard.Value < Shards.Length)
                Shards[shard.Value].ApplyRow(row);
        }
    }

    /// <summary>
    /// Replays one batch into the shards' state. Returns false and applies nothing if the batch's data does not match the entries
    /// that its records describe.
    /// </summary>
    private bool TryApply(ScannedSegment segment, BatchHeader batch)
    {
        var entries = new Queue<EntrySlot>();
        if (!TryFindEntries(segment, batch, entries))
            return false;
        Advance(batch.SyncedTo);
        ApplyRows(batch);
        foreach (BatchRecord record in batch.Records)
        {
            ReplayedShard shard = Shards[record.Shard.Value];
            if (record.Kind == BatchRecordKind.Restart)
            {
                shard.Restart(record);
                continue;
            }

            shard.BeginRun(record);
            for (int count = 0; count < record.Count; count++)
                shard.Add(entries.Dequeue());
        }

        return true;
    }

    private bool TryFindEntries(ScannedSegment segment, BatchHeader batch, Queue<EntrySlot> entries)
    {
        ReadOnlySpan<byte> data = segment.Reader.DataOf(batch);
        int dataStart = batch.Position.Offset + batch.HeaderBytes;
        int at = 0;
        foreach (BatchRecord record in batch.Records)
        {
            if (record.Shard.Value >= Shards.Length)
                return false;
            int end = at + record.Bytes;
            LogIndex index = record.Index;
            for (int count = 0; count < record.Count; count++, index = index.Next)
            {
                if (!EntryHeader.TryRead(data[at..end], out EntryHeader header))
                    return false;
                int size = EntryHeader.Size + header.Length;
                if (header.Index != index || header.Shard != record.Shard || at + size > end)
                    return false;
                entries.Enqueue(new EntrySlot(header.Term, size, new WalPosition(segment.Sequence, dataStart + at), null));
                at += size;
            }

            if (at != end)
                return false;
        }

        return true;
    }
}
