using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Storage;

namespace RaftQueue.Runtime;

/// <summary>
/// Implements <c>raftqueue check DIR</c>: verifies every checksum of the identity, hard state, log and checkpoints, and that they
/// are consistent with each other. The check is read-only and requires the node to be stopped.
/// </summary>
public static class DirectoryCheck
{
    /// <summary>Reads the entire directory and reports each step to <paramref name="progress"/>.</summary>
    public static CheckReport Check(IDisk disk, string directory, Action<string> progress)
    {
        CheckReport storage = StorageCheck.Check(disk, directory, progress);
        var problems = new List<string>(storage.Problems);
        var notes = new List<string>(storage.Notes);
        foreach (CheckedLog log in storage.Logs)
        {
            try
            {
                CheckShard(disk, directory, log, problems, notes, progress);
            }
            catch (UnsupportedFormatException unsupported)
            {
                problems.Add($"shard {log.Shard}: {unsupported.Message}");
            }
        }

        return new CheckReport(problems, notes, storage.Logs);
    }

    private static void CheckShard(
        IDisk disk,
        string directory,
        CheckedLog log,
        List<string> problems,
        List<string> notes,
        Action<string> progress
    )
    {
        string shardDirectory = Path.Combine(directory, $"shard-{log.Shard.Value}");
        string path = Path.Combine(shardDirectory, "checkpoint");
        CheckpointCheckReport report = CheckpointCheck.Check(disk, path, progress, (page, info) =>
            IsState(page, info, log.Shard)
        );
        problems.AddRange(report.Corruptions.Select(corruption => $"{path}: {corruption}"));
        if (report.CorruptionCount > report.Corruptions.Count)
            problems.Add($"{path}: and {report.CorruptionCount - report.Corruptions.Count} more");
        foreach (CheckpointInfo info in report.Checkpoints)
            notes.Add($"{path}: checkpoint at index {info.Index}");
        if (report.WasFetching)
            notes.Add($"{path}: a peer's checkpoint was being fetched; the next start resumes the transfer");
        CheckMarks(disk, shardDirectory, problems);

        LogIndex newest = report.Checkpoints.Count == 0 ? LogIndex.Zero : report.Checkpoints.Max(info => info.Index);
        if (newest < log.FirstIndex.Previous)
        {
            string reason = newest == LogIndex.Zero ? "no checkpoint precedes it" : $"the newest checkpoint ends at {newest}";
            problems.Add($"shard {log.Shard}: the log begins at {log.FirstIndex}, and {reason}");
        }
        else if (
            report.CorruptionCount == 0
            && CheckpointManifest.Read(disk, shardDirectory) is [{ } named, ..]
            && named.Index > newest
        )
        {
            problems.Add($"{path}: the checkpoint at index {named.Index} is missing");
        }
        else if (newest > log.LastIndex)
        {
            // It is normal for the log to end before the newest checkpoint if that checkpoint was just fetched from a peer. This
            // disk alone cannot show whether there is another cause, so report a note instead of an error.
            notes.Add($"shard {log.Shard}: the log ends at {log.LastIndex}, before the newest checkpoint");
        }
    }

    private static void CheckMarks(IDisk disk, string shardDirectory, List<string> problems)
    {
        if (StateMark.Corrupt.IsSet(disk, shardDirectory))
            problems.Add($"{StateMark.Corrupt.PathIn(shardDirectory)}: a page could not be read; the next start reads all pages");
        if (StateMark.Repair.IsSet(disk, shardDirectory))
            problems.Add(
                $"{StateMark.Repair.PathIn(shardDirectory)}: the state differs from the cluster's; "
                    + $"the next start fetches the differing pages from a peer"
            );

        if (ReplayMarker.Read(disk, shardDirectory) is { } replayFrom)
            problems.Add(
                $"{ReplayMarker.PathIn(shardDirectory, replayFrom)}: the state was in doubt; "
                    + $"the next start replays the log from this index"
            );
    }

    private static bool IsState(ReadOnlySpan<byte> rootPage, CheckpointInfo info, ShardId shard) =>
        info.Shard == shard
        && JobStore.IsStateAt(rootPage, shard, info.Index, info.StateHash)
        && (info.IsRestored || MembershipRecord.TryDecode(info.Membership, out _));
}
