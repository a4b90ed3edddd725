using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Storage;

namespace RaftQueue.Harness;

/// <summary>Reads the log of a stopped node in the same way as the node would on its next start.</summary>
internal static class LogFiles
{
    private const long Batch = 16 * 1024 * 1024;

    /// <summary>Returns all entries of each shard. Those that a checkpoint has replaced come from the archive.</summary>
    public static List<LogEntry>[] Read(string dataDirectory, int shards, LogArchive archive)
    {
        using var wal = WriteAheadLog.Open(SystemDisk.Create(), new NoClock(), dataDirectory, new WalOptions { Shards = shards });
        return
        [
            .. Enumerable
                .Range(0, shards)
                .Select(shard => new ShardId((ushort)shard))
                .Select(shard => Read(wal.Log(shard), shard, dataDirectory, archive)),
        ];
    }

    private static List<LogEntry> Read(IStoredLog log, ShardId shard, string dataDirectory, LogArchive archive)
    {
        LogIndex replaced = log.FirstIndex.Previous;
        List<LogEntry> entries = archive.LogThrough(shard, replaced, log.TermAt(replaced)!.Value);
        for (LogIndex next = log.FirstIndex; next <= log.LastIndex; next = entries[^1].Index.Next)
        {
            if (log.Read(next, log.LastIndex, Batch, entries) == 0)
                throw new IOException($"Entry {next} of '{dataDirectory}' cannot be read.");
        }

        return entries;
    }

    /// <summary>A constant clock, because reading the log does not depend on time.</summary>
    private sealed class NoClock : IClock
    {
        public long MonotonicMicroseconds => 0;

        public long WallUnixMs => 0;
    }
}
