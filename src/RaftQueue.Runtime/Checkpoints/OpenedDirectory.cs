using RaftQueue.Primitives;
using RaftQueue.Storage;

namespace RaftQueue.Runtime;

/// <summary>This node's data directory after it has been locked and recovered.</summary>
internal sealed record OpenedDirectory(
    IDisposable? Lock,
    WriteAheadLog Wal,
    CheckpointFiles Files,
    ShardOpening[] Shards,
    Incarnation Incarnation,
    ulong Boot
) : IDisposable
{
    /// <summary>The size of the cache of recent log entries for all shards together.</summary>
    private const long LogCacheBytes = 8 << 20;
    private const long MinLogCacheBytes = 1 << 20;

    /// <summary>Locks and recovers the directory. Throws <see cref="NodeStartException"/> if this node cannot use it.</summary>
    public static OpenedDirectory Open(NodeOptions options, NodeEnvironment environment)
    {
        IDisk disk = environment.Disk;
        string path = options.DataDirectory;
        IDisposable? directoryLock = null;
        try
        {
            disk.CreateDirectory(path);
            directoryLock = (disk as SystemDisk)?.LockDirectory(path);
            return Open(options, environment, directoryLock);
        }
        catch (Exception exception)
        {
            directoryLock?.Dispose();
            if (exception is NodeIdentityMismatchException)
                throw new NodeStartException(exception.Message, exception);
            if (
                exception
                is DirectoryInUseException
                    or DiskException
                    or StorageCorruptedException
                    or UnsupportedFormatException
                    or UnsupportedVersionException
            )
                throw new NodeStartException($"DataDirectory '{path}' cannot be used: {exception.Message}", exception);
            throw;
        }
    }

    /// <summary>Opens the directory's identity, creating it in a new directory.</summary>
    public static NodeIdentity OpenIdentity(NodeOptions options, IDisk disk, IRandomSource random)
    {
        var configured = new NodeIdentity
        {
            ClusterId = options.ClusterId,
            NodeId = options.NodeId,
            Shards = options.Shards,
            Durability = options.Durability == Durability.QuorumFsync ? "quorum-fsync" : "quorum-memory",
        };
        return NodeIdentityFile.Open(disk, options.DataDirectory, configured, random);
    }

    /// <summary>Opens the directory's log, creating it if it does not exist.</summary>
    public static WriteAheadLog OpenLog(NodeOptions options, IDisk disk, IClock clock)
    {
        var walOptions = new WalOptions
        {
            Shards = options.Shards,
            CacheBytesPerShard = Math.Max(MinLogCacheBytes, LogCacheBytes / options.Shards),
            Meter = options.Meter,
            IsOnlyCopy = options.IsOnlyCopy,
            SegmentBytes = options.WalSegmentBytes,
            SyncBeforeReply = options.Durability == Durability.QuorumFsync,
        };
        return WriteAheadLog.Open(disk, clock, options.DataDirectory, walOptions);
    }

    /// <summary>
    /// Closes everything after a failed start. In a running node, the components close these resources themselves.
    /// </summary>
    public void Dispose()
    {
        Wal.Dispose();
        Files.Dispose();
        foreach (ShardOpening? shard in Shards)
            shard?.State.Pages.Dispose();
        Lock?.Dispose();
    }

    private static OpenedDirectory Open(NodeOptions options, NodeEnvironment environment, IDisposable? directoryLock)
    {
        BackupRestore.RequireFinished(environment.Disk, options.DataDirectory);
        NodeIdentity identity = OpenIdentity(options, environment.Disk, environment.Random);
        long began = environment.Clock.MonotonicMicroseconds;
        WriteAheadLog wal = OpenLog(options, environment.Disk, environment.Clock);
        var files = new CheckpointFiles(environment.Disk, options, environment.Clock, environment.Log);
        var shards = new ShardOpening[options.Shards];
        var directory = new OpenedDirectory(directoryLock, wal, files, shards, identity.Incarnation, (ulong)identity.BootCounter);
        try
        {
            long walOpened = environment.Clock.MonotonicMicroseconds;
            for (int i = 0; i < shards.Length; i++)
            {
                shards[i] = ShardOpening.Open(new ShardId((ushort)i), wal, files, environment.Log);
            }

            long took = environment.Clock.MonotonicMicroseconds - walOpened;
            environment.Log.Info($"opened the log in {(walOpened - began) / 1000} ms and the checkpoints in {took / 1000} ms");
            return directory;
        }
        catch
        {
            directory.Dispose();
            throw;
        }
    }
}
