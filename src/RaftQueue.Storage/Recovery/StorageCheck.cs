using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// The part of <c>raftqueue check DIR</c> that verifies the identity, the hard state and the log. It modifies nothing. The node
/// must be stopped.
/// </summary>
public static class StorageCheck
{
    /// <summary>
    /// Verifies every file and every entry. <paramref name="progress"/> is called with each file's path before the file is read.
    /// </summary>
    public static CheckReport Check(IDisk disk, string directory, Action<string> progress)
    {
        var problems = new List<string>();
        var notes = new List<string>();
        var logs = new List<CheckedLog>();
        if (disk is SystemDisk && !disk.FileExists(Path.Combine(directory, "lock")))
        {
            return new CheckReport([$"'{directory}' is not a data directory: it has no lock file"], notes, logs);
        }

        try
        {
            using IDisposable? directoryLock = (disk as SystemDisk)?.LockDirectory(directory);
            int shards = CheckIdentity(disk, directory, problems, notes, progress);
            int stored = HardStateFile.Check(disk, directory, problems, progress);
            CheckLog(disk, directory, Math.Max(1, Math.Max(shards, stored)), problems, notes, logs, progress);
        }
        catch (DirectoryInUseException inUse)
        {
            problems.Add($"{inUse.Message}: stop the node first");
        }
        catch (Exception otherFormat) when (otherFormat is NodeIdentityMismatchException or UnsupportedFormatException)
        {
            // Skip the remaining checks, because files in another format cannot be interpreted.
            problems.Add(otherFormat.Message);
        }

        return new CheckReport(problems, notes, logs);
    }

    private static int CheckIdentity(
        IDisk disk,
        string directory,
        List<string> problems,
        List<string> notes,
        Action<string> progress
    )
    {
        progress(Path.Combine(directory, "identity"));
        try
        {
            if (NodeIdentityFile.Read(disk, directory, problems) is { } identity)
            {
                notes.Add(
                    $"node {identity.NodeId} of '{identity.ClusterId}', incarnation {identity.Incarnation}, "
                        + $"{identity.BootCounter} starts"
                );
                return identity.Shards;
            }

            problems.Add($"'{directory}' has no identity file");
        }
        catch (StorageCorruptedException corruption)
        {
            problems.Add(corruption.Message);
        }

        return 0;
    }

    private static void CheckLog(
        IDisk disk,
        string directory,
        int shards,
        List<string> problems,
        List<string> notes,
        List<CheckedLog> logs,
        Action<string> progress
    )
    {
        using WalScan scan = WalScan.Run(disk, WalFormat.WalDirectory(directory), shards, progress);
        if (scan.Chain.Count == 0)
            problems.Add($"'{WalFormat.WalDirectory(directory)}' contains no log segments");
        problems.AddRange(scan.Corruptions.Select(corruption => corruption.ToString()));
        if (scan.Truncation is { } cut)
            problems.Add(cut);
        var files = scan.Chain.ToDictionary(segment => segment.Sequence);
        for (int number = 0; number < shards; number++)
        {
            ReplayedShard shard = scan.Shards[number];
            LogPosition last = shard.Slots.Last;
            notes.Add($"shard {number}: entries {shard.Slots.FirstIndex} to {last}");
            logs.Add(new CheckedLog(new ShardId((ushort)number), shard.Slots.FirstIndex, last.Index));
            if (!shard.Floor.IsZero)
            {
                problems.Add($"shard {number}: intact entries end at {last}, but the log ended at {shard.Floor}");
            }

            CheckEntries(new ShardId((ushort)number), shard.Slots, files, problems);
        }
    }

    /// <summary>
    /// Verifies each entry's own checksum and parses its frames. The scan has already verified the batch checksums.
    /// </summary>
    private static void CheckEntries(
        ShardId shard,
        EntrySlots slots,
        Dictionary<long, ScannedSegment> files,
        List<string> problems
    )
    {
        for (LogIndex index = slots.FirstIndex; slots.Holds(index); index = index.Next)
        {
            EntrySlot slot = slots.At(index);
            ScannedSegment file = files[slot.Position.Segment];
            byte[] bytes = file.Reader.Get(slot.Position.Offset, slot.Bytes).ToArray();
            if (!LogEntry.TryParse(bytes, out _))
            {
                problems.Add($"'{file.Path}' offset {slot.Position.Offset}: shard {shard}, index {index}: the entry is corrupt");
            }
        }
    }
}
