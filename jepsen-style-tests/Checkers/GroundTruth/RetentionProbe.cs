using System.Runtime.InteropServices;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P26: a job that failed stays until someone deals with it. No run lasts long enough to show that, so the probe
/// lets three weeks pass in the store that has replayed a log.
/// </summary>
internal static class RetentionProbe
{
    private const long AbsenceMs = 21L * 24 * 3_600_000;

    /// <summary>Returns the jobs that must stay, and those of them that the store removed.</summary>
    /// <param name="last">The header of the log's last entry.</param>
    public static (int Kept, List<ModelJob> Lost) Run(JobModel model, JobStore store, EntryHeader last)
    {
        bool hasDefault =
            store.Settings.IsDefaultKeepDeadSet || store.Settings.DefaultKeepDeadMs != new ReplicatedSettings().DefaultKeepDeadMs;
        // A bulk operation that is still running would deal with some of the jobs.
        if (!model.Gates.KeepsFailedJobs || hasDefault || model.HasRunningOperations)
            return (0, []);
        List<ModelJob> failed = [.. model.Jobs.Where(MustStay)];
        if (failed.Count == 0)
            return (0, []);

        using var output = new ApplyOutput();
        do
        {
            output.Clear();
            byte[] entry = TickAfter(store, last);
            Require.Readable(EntryHeader.TryRead(entry, out EntryHeader header));
            store.Apply(header, entry, output);
        } while (store.HasDueWork);

        HashSet<ulong> dead = DeadJobsOf(store);
        return (failed.Count, failed.FindAll(job => !dead.Contains(job.Sequence)));
    }

    private static bool MustStay(ModelJob job) =>
        job is { State: JobState.Dead, IsRemoved: false, IsInTransit: false, Spec.KeepDeadMs: null, Queue.IsDeleted: false }
        && job.Queue.Settings.Default("keepDeadMs") is null
        && (
            job.Reason is JobReason.Attempts or JobReason.Nacked or JobReason.None
            || (
                job is { Reason: JobReason.Dependency, Unmet.Count: > 0 }
                && job.Unmet.All(one => one is { Value: DependencyStatus.Failed, Key.Job: { } cause } && MustStay(cause))
            )
        );

    private static byte[] TickAfter(JobStore store, EntryHeader last)
    {
        using var body = new PooledBuffer();
        TickCommand.Write(new MessagePackWriter(body), TickCommand.StandardPercent);
        var frame = new CommandFrame((ushort)CommandType.Tick, default, 0, body.WrittenSpan);
        byte[] entry = new byte[EntryHeader.Size + frame.Size];
        frame.Write(entry.AsSpan(EntryHeader.Size));
        new EntryHeader(
            EntryHeader.CurrentFormat,
            ClusterVersions.None,
            store.Shard,
            1,
            last.Term,
            new LogIndex(store.AppliedIndex.Value + 1),
            last.TimestampMs + AbsenceMs,
            frame.Size
        ).Seal(entry);
        return entry;
    }

    private static HashSet<ulong> DeadJobsOf(JobStore store)
    {
        JobFilter dead = new ModelFilter { States = [JobState.Dead] }.Encoded();
        using var found = new PooledBuffer();
        long next = 0;
        do next = store.FindJobs(dead, default, new ListedJob(long.MaxValue, ulong.MaxValue, 0), next, found);
        while (next != 0);

        return [.. MemoryMarshal.Cast<byte, ListedJob>(found.WrittenSpan).ToArray().Select(job => job.Sequence)];
    }
}
