using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Serves the pages of this node's newest checkpoints to peers. A checkpoint's space in the file cannot be reused while a peer
/// reads it, so the number of readers is limited. For the same reason, an outdated checkpoint is kept for a reader for only a
/// minute, after which the peer continues with a newer one.
/// </summary>
/// <param name="log">Receives errors about unreadable pages.</param>
/// <param name="onCorruption">
/// Called on any thread with the corrupt pages of a checkpoint that this node depends on. The next start must verify that
/// checkpoint.
/// </param>
internal sealed class CheckpointSource(
    CheckpointFiles files,
    IClock clock,
    INodeLog log,
    Action<ShardId, PageName[]> onCorruption
) : ITransferSource
{
    private const int MaxOpen = 4;
    private const long PinMicroseconds = 60_000_000;

    private int _open;

    public ITransferReader? Open(ShardId shard, LogIndex atLeast)
    {
        if (Interlocked.Increment(ref _open) <= MaxOpen && Open(shard, atLeast, isForPeer: true) is { } transfer)
            return transfer;
        Interlocked.Decrement(ref _open);
        return null;
    }

    /// <summary>
    /// Opens the newest checkpoint if its index is at least <paramref name="atLeast"/>. A backup needs a reader of every shard at
    /// once, so these readers do not count against the limit for peers; <see cref="BackupService"/> limits the number of backups.
    /// </summary>
    public ITransferReader? OpenForBackup(ShardId shard, LogIndex atLeast) => Open(shard, atLeast, isForPeer: false);

    private Transfer? Open(ShardId shard, LogIndex atLeast, bool isForPeer)
    {
        if (files.OpenReader(shard) is not { } reader)
            return null;
        // A restored checkpoint has no membership, so a peer that installed it would not know the members. The cluster's first
        // entry triggers a new checkpoint.
        if (reader.Info.Index >= atLeast && !reader.Info.IsRestored)
            return new Transfer(this, reader, Now + PinMicroseconds, isForPeer);
        reader.Dispose();
        return null;
    }

    private sealed class Transfer(CheckpointSource source, CheckpointReader reader, long pinnedUntil, bool isForPeer)
        : ITransferReader
    {
        private bool _corruptionLogged;

        public ReadOnlyMemory<byte> InfoBytes { get; } =
            CheckpointInfoCodec.Encode(new OfferedCheckpoint(reader.Info, reader.RootHash, reader.Pages));

        public bool TryRead(ReadOnlySpan<PageName> names, Span<bool> found, Span<byte> contents, out int written)
        {
            written = 0;
            bool isUnavailable =
                source.IsInDoubt(reader.Info.Shard) || (source.Now > pinnedUntil && !source.Retains(reader.Info));
            if (isUnavailable)
                return false;
            written = reader.Read(names, found, contents);
            if (reader.IsRevoked)
                return false;
            if (reader.TakeCorruptPages() is not { Length: > 0 } corrupt)
                return true;
            source.ReportCorruption(reader, corrupt, isFirst: !_corruptionLogged);
            _corruptionLogged = true;
            return true;
        }

        public void Dispose()
        {
            reader.Dispose();
            if (isForPeer)
                Interlocked.Decrement(ref source._open);
        }
    }

    private long Now => clock.MonotonicMicroseconds;

    private bool IsInDoubt(ShardId shard) => files.IsInDoubt(shard);

    private bool Retains(CheckpointInfo info) => files.Retains(info.Shard, info.Index);

    private void ReportCorruption(CheckpointReader reader, PageName[] corrupt, bool isFirst)
    {
        ShardId shard = reader.Info.Shard;
        if (isFirst)
            log.Error($"shard {shard}: a read for a peer found a corrupt checkpoint: {reader.Corruption}");
        // If the checkpoint has been superseded and is kept only for this reader, its corruption needs no repair, because the
        // node no longer depends on it.
        if (!Retains(reader.Info))
            return;
        onCorruption(shard, corrupt);
    }
}
