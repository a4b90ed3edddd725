using RaftQueue.Jobs;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Storage;

namespace RaftQueue.Runtime;

/// <summary>
/// Implements <c>raftqueue backup --from</c>: replays a stopped node's log on copies of its checkpoints, reconciles the shards
/// and writes them as an ordinary backup.
/// </summary>
/// <remarks>
/// One shard without a usable state prevents the backup, because an empty one would hide the loss of its queues.
/// </remarks>
/// <param name="Source">The disk that holds <paramref name="Directory"/>. It is only read.</param>
/// <param name="Directory">The node's data directory.</param>
/// <param name="Scratch">The disk that holds <paramref name="ScratchDirectory"/>.</param>
/// <param name="ScratchDirectory">An empty directory for the copies of the checkpoints, which the caller deletes.</param>
public sealed record OfflineBackup(IDisk Source, string Directory, IDisk Scratch, string ScratchDirectory)
{
    /// <summary>The number of 4 KiB pages that all shards keep in memory. The others are evicted to the copies.</summary>
    public int MaxResidentPages { get; init; } = 32 * 1024;

    /// <summary>Writes the backup to <paramref name="output"/>.</summary>
    /// <param name="nowMs">The current time in Unix ms.</param>
    /// <exception cref="IOException">The directory is in use or has no usable state, or a disk failed or is full.</exception>
    /// <exception cref="UnsupportedVersionException">The directory needs another release.</exception>
    public async Task<OfflineBackupReport> WriteAsync(Stream output, long nowMs, CancellationToken cancellationToken)
    {
        using IDisposable? directoryLock = Lock();
        NodeIdentity identity = NodeIdentityFile.Read(Source, Directory)
            ?? throw new IOException($"'{Directory}' is not a data directory: it has no identity file.");
        var options = new PageStoreOptions
        {
            MaxResidentPages = Math.Max(PageStore.MinResidentPages, MaxResidentPages / identity.Shards),
        };
        var shards = new List<ReplayedState>();
        try
        {
            using var log = new OfflineLog(Source, Directory, identity.Shards);
            List<string> warnings = [.. log.Problems.Select(static problem => $"the log is corrupt: {problem}")];
            for (int shard = 0; shard < identity.Shards; shard++)
            {
                shards.Add(new ReplayedState(this, new ShardId((ushort)shard)));
                shards[shard].Replay(log, options, warnings, cancellationToken);
            }

            JobStore[] stores = [.. shards.Select(static shard => shard.Store)];
            (long, long)[] ends = [.. stores.Select(static store => (store.AppliedIndex.Value, store.LastTimestampMs))];
            ShardReconciliation.Run(stores, nowMs);
            using var cut = new BackupCut(identity.Shards);
            foreach (ReplayedState shard in shards)
                cut[shard.Store.Shard] = shard.WriteCheckpoint();
            var writer = new BackupWriter(identity.ClusterId, identity.Shards, output, pace: null);
            bool isComplete = await writer.TryWriteAsync(cut, cancellationToken).ConfigureAwait(false);
            Invariant.That(isComplete, "the checkpoints of an offline backup are never discarded");
            return new OfflineBackupReport(ends, stores.Sum(static store => store.JobCount), warnings);
        }
        catch (Exception exception) when (exception is StateSpaceException or DiskException { IsDiskFull: true })
        {
            throw new IOException(DiskFullMessage, exception);
        }
        finally
        {
            shards.ForEach(static shard => shard.Dispose());
        }
    }

    internal string DiskFullMessage => $"the disk that holds '{ScratchDirectory}' is full. Write the backup to a larger disk.";

    /// <summary>A copy of a directory may lack the lock file, but then no node is using it.</summary>
    private IDisposable? Lock()
    {
        try
        {
            return Source.FileExists(Path.Combine(Directory, "lock")) ? (Source as SystemDisk)?.LockDirectory(Directory) : null;
        }
        catch (DirectoryInUseException exception)
        {
            throw new IOException($"'{Directory}' is in use. Stop its node first.", exception);
        }
    }
}
