namespace RaftQueue.Jobs;

/// <summary>Counts the history of a shard, which consists of its succeeded jobs, and says which may be removed early.</summary>
internal sealed class JobHistory(ShardState state)
{
    /// <summary>The time that a client always has to read a result, or to enqueue a job that depends on it.</summary>
    private const long MinAgeMs = 60_000;

    /// <summary>A queue's <c>keepMs</c> also protects the jobs that were enqueued before it was set.</summary>
    public static bool IsKeptIn(QueueState queue) => queue.Settings.Defaults.KeepMs is not null;

    /// <summary>Counts a job that succeeds. <see cref="JobTable.Run"/> must hold its saved run data.</summary>
    public void Add(QueueState queue, in JobRecord job) =>
        Count(queue, QueueBytes.PerJob + job.Payload.Length + job.Rare.Length + state.Jobs.Run.StoredBytes);

    /// <summary>Called before a succeeded or cancelled job leaves its list.</summary>
    public void Remove(QueueState queue, long slot, in JobRecord job)
    {
        if (queue.LastKeptSlot == slot)
            queue.LastKeptSlot = job.Previous;
        Count(queue, -BytesOf(job));
    }

    public long BytesOf(in JobRecord job) => job.State == JobState.Succeeded ? state.Bytes.Of(job) : 0;

    /// <summary>Must follow every change to the data of a job that may have succeeded.</summary>
    public void Resize(QueueState queue, in JobRecord job, long previousBytes)
    {
        Count(queue, BytesOf(job) - previousBytes);
        state.Queues.MarkDirty(queue);
    }

    /// <summary>Returns the time from which a job may be removed early, or null if it never may in its current state.</summary>
    public long? RemovableAtMs(in JobRecord job)
    {
        if (job.State != JobState.Succeeded || state.Jobs.Rare(job) is not { KeepMs: null, IsExternal: false })
            return null;
        state.Jobs.Run.Load(job.Run);
        return state.Jobs.Run.FinishedAt + MinAgeMs;
    }

    private void Count(QueueState queue, long bytes)
    {
        queue.Record.HistoryBytes += bytes;
        state.Root.HistoryBytes += bytes;
        state.Quotas.Count(queue.Name, default, bytes);
    }
}
