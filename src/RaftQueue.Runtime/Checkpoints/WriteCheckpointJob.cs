using RaftQueue.Consensus;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Writes a checkpoint and commits it once the local log is durable up to its index. The log is then needed only from the
/// previous checkpoint, which remains usable if the new one turns out to be corrupt. Committing earlier would lose no
/// acknowledged data, but after a power loss the log could end before the new checkpoint. The log would then restart after that
/// checkpoint, which would make the previous one useless.
/// </summary>
internal sealed class WriteCheckpointJob(
    NodeShared node,
    CheckpointLoop loop,
    ReplicaLoop replicas,
    CheckpointFiles files,
    FrozenPages frozen
) : ICheckpointJob
{
    private const long LogPollMicroseconds = 2_000;
    private const long MaxPauseMicroseconds = 500_000;
    private const int PauseFactor = 3; // pause for this multiple of the time spent working
    private const int UrgentSegmentCount = 6;

    private CheckpointWriter? _writer;
    private long _began;
    private long _elapsed;
    private long _logged = -1; // the number of logged entries when the last slice ended
    private bool _isTrimming;

    public long RunSlice(long nowMicroseconds)
    {
        ShardId shard = frozen.Info.Shard;
        CheckpointFile file = files[shard];
        // A writer that is ready only waits for the log.
        if (_writer?.Outcome != CheckpointOutcome.Ready)
            loop.RecordProgress();
        if (_isTrimming)
            return TrimSlice(file, nowMicroseconds);
        if (_writer is null)
        {
            _writer = file.BeginWrite(frozen);
            _began = nowMicroseconds;
        }

        if (_writer.Outcome == CheckpointOutcome.Writing && _writer.RunOnce())
            return NextSliceTime(nowMicroseconds);
        if (_writer.Outcome == CheckpointOutcome.Ready)
        {
            if (node.Wal.DurableIndex(shard) < frozen.Info.Index)
                return nowMicroseconds + LogPollMicroseconds;
            _writer.Commit();
            if (!CheckpointManifest.TryAdd(files, shard, frozen.Info))
                node.Log.Warning(
                    $"shard {shard}: no disk space for {CheckpointManifest.PathIn(files.DirectoryOf(shard))}; "
                        + $"if the checkpoints are lost, the log will be lost too"
                );
            files.Repaired(shard);
            Committed(file, shard);
            _writer.Dispose();
            // Allow the shard's next checkpoint to begin now, so that it is not skipped. Trimming the file finishes before the
            // next job runs.
            loop.End(shard);
            _isTrimming = true;
            return TrimSlice(file, nowMicroseconds);
        }

        node.Log.Warning($"shard {shard}: could not write the checkpoint at {frozen.Info.Index}: {_writer.Outcome}");
        _writer.Dispose();
        loop.End(shard);
        return ILoopBody.Never;
    }

    private long TrimSlice(CheckpointFile file, long nowMicroseconds)
    {
        if (file.DropFreeSlotsFromCache())
            return NextSliceTime(nowMicroseconds);
        if (file.Trim())
            return NextSliceTime(nowMicroseconds);
        if (file.Preallocate())
            return nowMicroseconds; // preallocate one extent per slice, and run again immediately
        PublishStats(file);
        return ILoopBody.Never;
    }

    /// <summary>
    /// Returns when to write the next part of the checkpoint. The writer pauses three times as long as the last part took, so
    /// that it does not delay other disk I/O, above all the log's fsync. There is no pause while the log is idle, or while many
    /// log segments cannot be recycled until this checkpoint completes.
    /// </summary>
    private long NextSliceTime(long beganMicroseconds)
    {
        long logged = LoggedEntries();
        bool isIdle = logged == _logged && node.Wal.OldestUnsyncedMicroseconds == 0;
        _logged = logged;
        if (isIdle || node.Wal.SegmentsPinnedBy(frozen.Info.Shard) > UrgentSegmentCount)
            return beganMicroseconds;
        long now = node.Clock.MonotonicMicroseconds;
        return now + Math.Min(PauseFactor * (now - beganMicroseconds), MaxPauseMicroseconds);
    }

    /// <summary>
    /// Returns the number of durable log entries of all shards together, because they share one log. An unchanged value means
    /// that the log is idle.
    /// </summary>
    private long LoggedEntries() =>
        Enumerable.Range(0, node.Options.Shards).Sum(shard => node.Wal.DurableIndex(new ShardId((ushort)shard)).Value);

    private long WrittenBytes => _writer!.BlocksWritten * PageStore.PageSize;

    private void PublishStats(CheckpointFile file) =>
        replicas.Shard(frozen.Info.Shard).Link.CheckpointWritten(frozen.Info.Index, _elapsed, WrittenBytes, file.FileBytes);

    private void Committed(CheckpointFile file, ShardId shard)
    {
        _elapsed = node.Clock.MonotonicMicroseconds - _began;
        node.Log.Info(
            $"shard {shard}: checkpoint at index {frozen.Info.Index}, {WrittenBytes >> 10} KiB written in {_elapsed / 1000} ms"
        );
        PublishStats(file);
        ulong root = _writer!.RootHash;
        replicas.Post(_ => replicas.Hashes.OnCheckpointWritten(replicas.Shard(shard), frozen.Info.Index, root));
        if (file.Older is not { IsRestored: false } older)
            return; // no log to truncate: there is no older checkpoint, or it was restored from a backup
        bool decoded = MembershipRecord.TryDecode(older.Membership, out MembershipRecord? membership);
        Invariant.That(decoded, "a checkpoint holds the membership of its index");
        replicas.Post(_ =>
        {
            replicas.Shard(shard).Raft.Compacted(older.Index, older.Term, membership!);
            node.Wal.Release(shard, older.Index);
        });
    }
}
