using System.Runtime.InteropServices;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.Simulation;

internal static class JobStoreExtensions
{
    /// <summary>Returns the jobs that match the filter, without their payloads.</summary>
    public static List<(JobId Id, JobSnapshot State)> Snapshots(this JobStore store, ModelFilter filter)
    {
        using var encoded = new PooledBuffer();
        filter.Encoded().Write(new MessagePackWriter(encoded));
        Require.Readable(JobFilter.TryRead(encoded.WrittenSpan, out JobFilter wanted));
        using var found = new PooledBuffer();
        long next = 0;
        do next = store.FindJobs(wanted, default, new ListedJob(long.MaxValue, ulong.MaxValue, 0), next, found);
        while (next != 0);

        var jobs = new List<(JobId, JobSnapshot)>();
        using var view = new PooledBuffer();
        foreach (ListedJob listed in MemoryMarshal.Cast<byte, ListedJob>(found.WrittenSpan))
        {
            var id = new JobId(listed.Sequence, store.Shard, listed.Slot);
            view.Clear();
            if (store.TryWriteJob(id, withPayload: false, new MessagePackWriter(view)))
                jobs.Add((id, JobSnapshot.Read(view.WrittenSpan, out _)));
        }

        return jobs;
    }
}
