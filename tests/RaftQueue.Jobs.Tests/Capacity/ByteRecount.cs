using System.Text;
using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Structures;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Capacity;

/// <summary>Counts the bytes of each quota by reading every job and schedule, which the store never does.</summary>
internal static class ByteRecount
{
    /// <summary>Requires that the counts match. No notification of a dependent may be pending.</summary>
    public static void Check(Replica replica)
    {
        if (replica.Store.Quotas.IsEmpty)
            return;
        var state = new ShardState(replica.Pages, RootPage.Open(replica.Pages));
        state.Queues.Open();
        state.Schedules.Open();
        List<(byte[] Queue, long Bytes)> parts = [.. OfJobs(state)];
        parts.AddRange(state.Deduplication.Owners().Select(queue => (state.Queues.At(queue).Name, 80L)));
        Assert.Equal(parts.Sum(part => part.Bytes), replica.Store.Size.JobBytes);
        for (int i = 0; i < state.Queues.Count; i++)
            parts.Add((state.Queues[i].Name, state.Queues.ReadSettings(state.Queues[i]).Length));
        foreach (ScheduleRecord schedule in state.Schedules.After([]).Select(state.Schedules.Load))
            parts.Add((state.Schedules.QueueOf(schedule).ToArray(), ScheduleRecord.StoredBytes + schedule.Spec.Length));
        foreach (QuotaRow row in replica.Store.Quotas.Rows)
        {
            byte[] pattern = Encoding.ASCII.GetBytes(row.Quota.Pattern);
            long bytes = parts
                .Where(part => part.Queue.Length > 0 && QueuePatterns.Match(pattern, part.Queue))
                .Sum(part => part.Bytes);
            Assert.Equal((row.Quota, bytes), (row.Quota, row.Local.Bytes));
        }

        CheckHistory(state, replica.Store);
        state.Jobs.Dispose();
        state.Entry.Dispose();
    }

    private static void CheckHistory(ShardState state, JobStore store)
    {
        List<(byte[] Queue, long Bytes)> jobs = [];
        List<JobState> states = [];
        for (long slot = 0; (slot = state.Jobs.Next(slot, state.Jobs.HighWater)) != 0; )
        {
            JobRecord job = state.Jobs.Load(slot);
            if (job.Has(JobFlags.Ghost))
                continue;
            states.Add(job.State);
            if (job is { State: JobState.Succeeded, HasUnreadMessages: false })
                jobs.Add((state.Queues.At(job.Queue).Name, state.Bytes.Of(job)));
        }

        Assert.Equal(states.Count(one => one == JobState.Dead), store.UnsuccessfulJobs.Dead);
        Assert.Equal(states.Count(one => one == JobState.Cancelled), store.UnsuccessfulJobs.Cancelled);
        Assert.Equal(jobs.Sum(job => job.Bytes), store.HistoryBytes);
        jobs.RemoveAll(job => job.Queue.Length == 0);
        foreach (QuotaRow row in store.Quotas.Rows)
            Assert.Equal(
                jobs.Where(job => store.Quotas.Matching(job.Queue).Contains(row)).Sum(job => job.Bytes),
                row.HistoryBytes
            );
    }

    private static List<(byte[] Queue, long Bytes)> OfJobs(ShardState state)
    {
        List<(byte[], long)> parts = [];
        HashSet<(uint Queue, BlobRef Result, long Record)> results = [];
        for (long slot = 0; (slot = state.Jobs.Next(slot, state.Jobs.HighWater)) != 0; )
        {
            JobRecord job = state.Jobs.Load(slot);
            (BlobRef log, BlobRef resumeState) = state.Jobs.Run.BlobsOf(job.Run);
            long bytes = 128 + job.Payload.Length + job.Rare.Length + job.Run.Length + log.Length + resumeState.Length;
            bytes += state.Mailboxes.BytesOf(job);
            var dependencies = new StoredDependencies(state.Jobs.Rare(job).DependsOn);
            for (int i = 0; i < dependencies.Count && !job.Has(JobFlags.Ghost); i++)
            {
                DependencyRecord record = state.Dependencies[dependencies[i]];
                bool isFirst = results.Add(
                    record.SharedResultLength > 0 ? (job.Queue, default, dependencies[i]) : (job.Queue, record.FinalOutcome, 0)
                );
                bytes += 64 + (isFirst && record.IsFinal ? state.Dependencies.ReadOutcome(record).Length : 0);
            }

            parts.Add((state.Queues.At(job.Queue).Name, bytes));
        }

        return parts;
    }
}
