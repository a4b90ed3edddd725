using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>Takes the backups of one node. Thread-safe.</summary>
internal sealed class BackupService(NodeParts parts)
{
    /// <summary>
    /// The maximum number of concurrent backups. It is small because each keeps one checkpoint of every shard on disk.
    /// </summary>
    public const int MaxRunning = 4;

    private const int MaxCuts = 100;

    private int _running;

    public int Running => Volatile.Read(ref _running);

    /// <inheritdoc cref="Node.WriteBackupAsync"/>
    public async Task<NotAppliedReason> WriteAsync(
        Stream to,
        Action<(ShardId Shard, LogIndex Index)[]>? onStart,
        CancellationToken cancellationToken
    )
    {
        try
        {
            if (Interlocked.Increment(ref _running) > MaxRunning)
                return NotAppliedReason.Overloaded;
            var cutter = new BackupCutter(parts);
            NodeOptions options = parts.Shared.Options;
            var writer = new BackupWriter(options.ClusterId, options.Shards, to, (parts.Shared.Clock, parts.Replica.Delays));
            for (int cuts = 0; cuts < MaxCuts; cuts++)
            {
                using BackupCut? cut = await cutter.TakeAsync(cancellationToken).ConfigureAwait(false);
                if (cut is null && cuts == 0)
                    return cutter.Failure;
                if (cut is null)
                    throw new IOException($"the backup cannot take newer checkpoints: {cutter.Failure}");
                if (cuts == 0)
                    onStart?.Invoke(cut.Positions());
                if (await writer.TryWriteAsync(cut, cancellationToken).ConfigureAwait(false))
                    return NotAppliedReason.None;
            }

            throw new IOException("the state changes faster than the backup is read");
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }
    }
}
