using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>
/// Nodes of different releases apply the same log during a rolling upgrade, so every release must compute the same bytes for a
/// cluster version. These tests compare this build with the files that were stored for each version.
/// </summary>
public sealed class GoldenLogTests : IClassFixture<GoldenGenerator>
{
    [Theory]
    [MemberData(nameof(GoldenFiles.Versions), MemberType = typeof(GoldenFiles))]
    public void TheLogsContainEveryCommandAndProduceTheStoredBytes(byte version)
    {
        var files = new GoldenFiles(version);
        HashSet<CommandType> succeeded = [];
        foreach ((int number, List<byte[]> log) in ReadLogs(files).Index())
        {
            EntryHeader first = LogReplay.HeaderOf(log[0]);
            using var replay = new LogReplay(LogReplay.NewDisk(), first.Shard);
            Verify(files, number, replay, log);
            Assert.Equal(version, replay.Store.ClusterVersion);
            if (first.ClusterVersion == version)
                succeeded.UnionWith(replay.Succeeded);
        }

        CommandType[] missing = [.. Enum.GetValues<CommandType>().Where(type => type.ExistsIn(version)).Except(succeeded)];
        if (missing.Length > 0)
            throw files.Mismatch($"the logs contain no successful command of type {string.Join(", ", missing)}.");
    }

    [Theory]
    [MemberData(nameof(GoldenFiles.Versions), MemberType = typeof(GoldenFiles))]
    public void TheCheckpointsOpenAndTheRestOfTheLogProducesTheStoredBytes(byte version)
    {
        var files = new GoldenFiles(version);
        List<List<byte[]>> logs = ReadLogs(files);
        for (ushort shard = 0; shard < GoldenFiles.Shards; shard++)
        {
            FakeDisk disk = LogReplay.NewDisk();
            files.CopyTo(GoldenFiles.CheckpointName(shard), disk, LogReplay.CheckpointPath);
            using LogReplay replay = files.Run("a checkpoint cannot be opened.", () => new LogReplay(disk, new ShardId(shard)));
            if (replay.Store.ClusterVersion != version)
                throw files.Mismatch($"the checkpoint of shard {shard} is not recognized.");
            Verify(files, shard, replay, logs[shard]);
        }
    }

    [Theory]
    [MemberData(nameof(GoldenFiles.Versions), MemberType = typeof(GoldenFiles))]
    public void CommandsAreEncodedAsStored(byte version)
    {
        var files = new GoldenFiles(version);
        string[] stored = files.ReadLines(GoldenGenerator.CommandsName);
        List<string> current = CommandExamples.Lines(version);
        if (stored.Except(current).FirstOrDefault() is { } line)
            throw files.Mismatch($"an example in CommandExamples is no longer encoded as '{line}'.");
        CommandType[] missing =
        [
            .. Enum.GetValues<CommandType>()
                .Where(type => type.ExistsIn(version) && !type.IsShardMessage())
                .Where(type => !stored.Any(line => line.StartsWith($"{(ushort)type} ", StringComparison.Ordinal))),
        ];
        if (missing.Length > 0)
            throw files.Mismatch($"there is no stored example of {string.Join(", ", missing)}. Add one to CommandExamples.");
    }

    [Fact]
    public void OnlyTheNewestVersionCanBeOpen() =>
        Assert.InRange(GoldenFiles.LastFrozenVersion, ClusterVersions.Newest - 1, ClusterVersions.Newest);

    /// <summary>Applies the entries that follow the replay's state, and compares each interval with its stored hashes.</summary>
    private static void Verify(GoldenFiles files, int number, LogReplay replay, List<byte[]> log)
    {
        long start = replay.Store.AppliedIndex.Value;
        IEnumerable<IntervalHashes> stored = files
            .ReadLines(GoldenGenerator.HashesName)
            .Skip(1)
            .Select(IntervalHashes.Parse)
            .Where(interval => interval.Log == number && interval.Index > start);
        int position = (int)start;
        foreach (IntervalHashes expected in stored)
        {
            byte[][] entries = [.. log.GetRange(position, expected.Trace.Length)];
            position += entries.Length;
            string range = $"entries {LogReplay.HeaderOf(entries[0]).Index} to {expected.Index} of log {number}";
            IntervalHashes actual = files.Run($"{range} cannot be applied.", () => IntervalHashes.Of(number, replay, entries));
            string[] changed = [.. IntervalHashes.Subjects.Where((_, i) => actual.Hashes[i] != expected.Hashes[i])];
            if (changed.Length == 0)
                continue;
            int same = actual.Trace.AsSpan().CommonPrefixLength(expected.Trace);
            byte[][] suspects = same < entries.Length ? [entries[same]] : entries;
            throw files.Mismatch(
                $"{range} changed {string.Join(", ", changed)}.\nThe difference appears at entry "
                    + $"{LogReplay.HeaderOf(suspects[^1]).Index}, after these commands or the timers that they fired: "
                    + $"{string.Join(", ", suspects.SelectMany(LogReplay.TypesIn).Distinct())}."
            );
        }

        Assert.Equal(log.Count, position);
    }

    /// <summary>Splits the stored entries into logs, each of which starts at index 1.</summary>
    private static List<List<byte[]>> ReadLogs(GoldenFiles files)
    {
        byte[] content = files.ReadCompressed(GoldenGenerator.LogsName);
        return files.Run("the entries cannot be read.", () =>
        {
            List<List<byte[]>> logs = [];
            for (int offset = 0; offset < content.Length; offset += logs[^1][^1].Length)
            {
                EntryHeader header = LogReplay.HeaderOf(content.AsSpan(offset));
                if (header.Index.Value == 1)
                    logs.Add([]);
                logs[^1].Add(content[offset..(offset + EntryHeader.Size + header.Length)]);
            }

            return logs;
        });
    }
}
