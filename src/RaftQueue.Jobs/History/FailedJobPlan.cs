using RaftQueue.Pages;

namespace RaftQueue.Jobs;

/// <summary>
/// Chooses jobs that <see cref="Retention"/> has kept beyond their period, as the last way to make room. They go only if the
/// state or a quota would be nearly full even without the history that can be removed, now or in a minute.
/// </summary>
public static class FailedJobPlan
{
    private const int FullPercent = 90;

    /// <summary>Returns whether <see cref="Choose"/> may find something. Thread-safe.</summary>
    public static bool IsNeeded(JobStore own, IReadOnlyList<JobStore> all) =>
        own.Tables.Root.KeptJobs > 0
        && (own.Size.IsNearlyFull || own.Quotas.Rows.Any(row => ExcessOf(row.Quota, all, static _ => 0) > 0));

    /// <summary>Returns the command to propose, or null. Called on the shard's thread after an empty history plan.</summary>
    public static RemoveHistoryCommand? Choose(JobStore own, IReadOnlyList<JobStore> all)
    {
        ShardState state = own.Tables;
        state.Pages.BeginStep();
        if (own.Size.IsNearlyFull)
        {
            long usedBytes = own.Size.UsedBytes - own.HistoryBytes + ProtectedHistoryBytes(state, static _ => true);
            long excess = HistoryPlan.Excess(usedBytes, own.Size.MaxPages * PageStore.PageSize, FullPercent);
            if (ChooseOldest(state, excess, static _ => true) is { } command)
                return command;
        }

        foreach (Quota quota in own.Quotas.Rows.Select(static row => row.Quota))
        {
            if (ExcessOf(quota, all, static _ => 0) == 0)
                continue;
            byte[] stem = quota.Stem();
            bool Matches(QueueState queue) =>
                queue.Name.AsSpan().StartsWith(stem) && (quota.IsPrefix || queue.Name.Length == stem.Length);
            long protectedBytes = ProtectedHistoryBytes(state, Matches);
            long excess = ExcessOf(quota, all, rows => rows.Sum(static row => row.HistoryBytes) - protectedBytes);
            if (ChooseOldest(state, excess, Matches) is { } command)
                return command;
        }

        return null;
    }

    private static long ExcessOf(Quota quota, IReadOnlyList<JobStore> all, Func<QuotaRow[], long> removableBytes)
    {
        if (quota.MaxBytes is not { } maxBytes)
            return 0;
        QuotaRow[] rows = [.. all.Select(store => store.Quotas.Find(quota.Pattern)).OfType<QuotaRow>()];
        return HistoryPlan.Excess(rows.Sum(static row => row.Local.Bytes) - removableBytes(rows), maxBytes, FullPercent);
    }

    /// <summary>Returns the history of the queues from which none can ever be removed early.</summary>
    private static long ProtectedHistoryBytes(ShardState state, Func<QueueState, bool> includes) =>
        Enumerable
            .Range(0, state.Queues.Count)
            .Select(index => state.Queues[index])
            .Where(queue => includes(queue) && (JobHistory.IsKeptIn(queue) || queue.LastKeptSlot == queue.Record.Finished.Tail))
            .Sum(static queue => queue.Record.HistoryBytes);

    /// <summary>Takes the oldest jobs of the queue that has the most, so that a flood in one queue spares the others.</summary>
    private static RemoveHistoryCommand? ChooseOldest(ShardState state, long excessBytes, Func<QueueState, bool> includes)
    {
        if (excessBytes <= 0)
            return null;
        QueueState? largest = state
            .Retention.Queues()
            .Where(queue => !queue.IsDeleted && includes(queue))
            .MaxBy(static queue => queue.Count(JobState.Dead) + queue.Record.JobsWithUnreadMessages);
        if (largest is null)
            return null;
        List<(long Slot, ulong Sequence)> jobs = [];
        long leftBytes = Math.Min(excessBytes, HistoryPlan.MaxBytes);
        foreach (long slot in state.Retention.JobsOf(largest).Take(RemoveHistoryCommand.MaxJobs).TakeWhile(_ => leftBytes > 0))
        {
            JobRecord job = state.Jobs.Load(slot);
            jobs.Add((slot, job.Sequence));
            leftBytes -= state.Bytes.Of(job);
        }

        return new RemoveHistoryCommand(jobs);
    }
}
