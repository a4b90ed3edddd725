using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// Recovers the write-ahead log at startup, however the previous process exited. After a kill or a failed fsync, data may be
/// readable from the page cache without being durable. Everything after the last position known to be synced is therefore copied
/// into a fresh segment and synced. The fresh segment's header is written last and makes the copy replace the old tail, so a
/// crash during recovery leaves the old log unchanged.
/// </summary>
internal static class Recovery
{
    /// <summary>
    /// Recovers the log at startup: scans its segments, copies the writes that may not have been synced to a new segment, and
    /// opens the log for appending.
    /// </summary>
    /// <exception cref="DiskException">There is neither a spare segment file nor disk space for a new one.</exception>
    /// <exception cref="StorageCorruptedException">The newest segment is truncated.</exception>
    public static RecoveredLog Run(IDisk disk, IClock clock, string walDirectory, WalOptions options)
    {
        disk.CreateDirectory(walDirectory);
        using WalScan scan = WalScan.Run(disk, walDirectory, options.Shards);
        if (options.IsOnlyCopy && (scan.Truncation is not null || scan.Shards.Any(shard => shard.IsCorrupt)))
            throw new StorageCorruptedException($"the log is corrupt: {scan.Truncation ?? string.Join("; ", scan.Corruptions)}");
        if (scan.Truncation is { } cut)
            throw new StorageCorruptedException(
                $"{cut}; what this node has acknowledged is unknown, so replace its data directory with an empty one"
            );
        var store = new SegmentStore(disk, walDirectory, options);
        try
        {
            SyncNewestHeader(scan);
            store.CollectSpares(scan.Chain.Select(segment => segment.Name).ToHashSet(StringComparer.Ordinal));
            foreach (ScannedSegment segment in scan.Chain)
            {
                store.Adopt(new Segment(segment.Sequence, segment.Path, segment.File, segment.Reader.Length));
                scan.Detach(segment);
            }

            if (!store.TryActivate(scan.HighestSequence + 1, clock.MonotonicMicroseconds, isStart: true))
            {
                throw new DiskException($"no space for a segment of {options.SegmentBytes} bytes in '{walDirectory}'");
            }

            WalPosition end = CopyTail(scan, store, options);
            return new RecoveredLog(scan.Shards, store, end, scan.Corruptions, scan.Chain.Count == 0);
        }
        catch
        {
            store.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Rewrites and syncs the newest segment's header, which a crashed process may have written without syncing. If that header
    /// replaced an older segment, the older file is about to be reused, which is safe only once the header is durable. The
    /// segment's data was already synced before the header was written.
    /// </summary>
    private static void SyncNewestHeader(WalScan scan)
    {
        if (scan.Chain.Count == 0 || scan.Chain[^1] is not { Header: { } header } newest)
            return;
        newest.File.WriteAt(0, header.Encode());
        newest.File.DataSync();
    }

    private static WalPosition CopyTail(WalScan scan, SegmentStore store, WalOptions options)
    {
        Segment fresh = store.Newest;
        ScannedSegment? old = scan.Chain.Count > 0 ? scan.Chain[^1] : null;
        WalPosition previous = default;
        WalPosition at = new(fresh.Sequence, SegmentHeader.Size);
        bool replaces = false;
        if (old is not null)
        {
            int mark = MarkIn(scan, old);
            replaces = Replaces(scan, old, mark, isLarge: scan.End > options.SegmentBytes / 4 && !store.IsEmpty);
            WalPosition copyFrom = new(old.Sequence, replaces ? SegmentHeader.Size : mark);
            previous = replaces ? old.Header!.Value.Previous : copyFrom;
            fresh = EnsureSpace(store, fresh, TailFrom(scan, copyFrom).Sum(batch => batch.Size), options);
            at = CopyBatches(scan, old.Reader, copyFrom, fresh, previous);
        }

        at = WriteMark(fresh, scan.Shards, at, previous);
        fresh.File.DataSync();
        fresh.File.WriteAt(0, new SegmentHeader(fresh.Sequence, fresh.Bytes, previous).Encode());
        fresh.File.DataSync();
        WalPosition end = WriteMark(fresh, scan.Shards, at, at);
        fresh.File.DataSync();
        if (replaces)
            store.DiscardReplaced(old!.Sequence);
        return end;
    }

    /// <summary>
    /// Returns whether recovery copies all of the newest segment and discards it, instead of copying only its unsynced tail. This
    /// is required if no part of it is known to be synced, because its header may not be durable. It is also done if the segment
    /// holds little data or no spare is left, so that repeated restarts do not consume the reserve of a full disk. These last two
    /// reasons do not apply if the log has corruption, because the segment is then kept as evidence.
    /// </summary>
    private static bool Replaces(WalScan scan, ScannedSegment old, int mark, bool isLarge) =>
        old.Header is not null && (mark == SegmentHeader.Size || (scan.Corruptions.Count == 0 && !isLarge));

    /// <summary>
    /// Returns the batches from <paramref name="copyFrom"/> on that recovery must copy. Sync marks (batches without records) are
    /// skipped, because a new one is written after the copy.
    /// </summary>
    private static IEnumerable<BatchHeader> TailFrom(WalScan scan, WalPosition copyFrom) =>
        scan.NewestBatches.Where(batch => batch.Position >= copyFrom && batch.Records.Length > 0);

    private static int MarkIn(WalScan scan, ScannedSegment old) =>
        scan.SyncedTo.Segment == old.Sequence ? Math.Min(scan.SyncedTo.Offset, scan.End) : SegmentHeader.Size;

    /// <summary>
    /// Enlarges the new segment if the end of the log, which recovery copies into it, would not fit. This can happen if the old
    /// segment was larger.
    /// </summary>
    private static Segment EnsureSpace(SegmentStore store, Segment fresh, int tailBytes, WalOptions options)
    {
        long markBytes = WalFormat.RoundUp(BatchHeader.SizeOf(options.Shards, 0));
        long needed = SegmentHeader.Size + tailBytes + (2 * markBytes);
        if (needed <= fresh.Bytes)
            return fresh;
        fresh.File.Allocate(needed);
        return store.ReplaceNewest(new Segment(fresh.Sequence, fresh.Path, fresh.File, needed));
    }

    private static WalPosition CopyBatches(
        WalScan scan,
        SegmentReader from,
        WalPosition copyFrom,
        Segment fresh,
        WalPosition previous
    )
    {
        var moved = new Stack<(WalPosition From, WalPosition To)>();
        WalPosition at = new(fresh.Sequence, SegmentHeader.Size);
        foreach (BatchHeader batch in TailFrom(scan, copyFrom))
        {
            moved.Push((batch.Position, at));
            at = Copy(from, batch, fresh, at, previous);
        }

        foreach ((WalPosition source, WalPosition target) in moved)
        {
            foreach (ReplayedShard shard in scan.Shards)
            {
                shard.Relocate(source, target);
            }
        }

        return at;
    }

    private static WalPosition Copy(SegmentReader reader, BatchHeader batch, Segment fresh, WalPosition at, WalPosition syncedTo)
    {
        byte[] bytes = new byte[batch.Size];
        int used = batch.HeaderBytes + batch.DataBytes;
        reader.Get(batch.Position.Offset, used).CopyTo(bytes);
        uint dataCrc = Crc32C.Append(BatchHeader.StartDataCrc(at), bytes.AsSpan(batch.HeaderBytes, batch.DataBytes));
        BatchHeader.Seal(
            bytes.AsSpan(0, batch.HeaderBytes),
            at,
            syncedTo,
            batch.Rows.Length,
            batch.Records.Length,
            batch.DataBytes,
            dataCrc
        );
        fresh.File.WriteAt(at.Offset, bytes);
        return at with { Offset = at.Offset + bytes.Length };
    }

    private static WalPosition WriteMark(Segment fresh, ReplayedShard[] shards, WalPosition at, WalPosition syncedTo)
    {
        var builder = new BatchBuilder(shards.Length);
        builder.Start([.. shards.Select(shard => shard.Row)], fresh.Bytes - at.Offset);
        fresh.File.WriteGatherAt(at.Offset, builder.Finish(at, syncedTo, null, out WalPosition end));
        return end;
    }
}
