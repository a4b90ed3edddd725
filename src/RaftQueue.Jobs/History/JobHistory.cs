namespace RaftQueue.Jobs;

/// <summary>
/// Counts the history of a shard, which consists of its succeeded jobs without unread messages, and decides which of them may be
/// removed early.
/// </summary>
internal sealed class JobHistory(ShardState state)
{
    /// <summary>The time that a client always has to read a result, or to enqueue a job that depends on it.</summary>
    private const long MinAgeMs = 60_000;

    /// <summary>A queue's <c>keepMs</c> also protects the jobs that were enqueued before it was set.</summary>
    public static bool IsKeptIn(QueueState queue) => queue.Settings.Defaults.KeepMs is not null;

    public static bool IsHistory(in JobRecord job) => job is { State: JobState.Succeeded, HasUnreadMessages: false };

    /// <summary>Counts a job that succeeds. <see cref="JobTable.Run"/> must hold its saved run data.</summary>
    public void Add(QueueState queue, in JobRecord job) =>
        Count(
            queue,
            QueueBytes.PerJob + job.Payload.Length + job.Rare.Length + state.Jobs.Run.StoredBytes + state.Mailboxes.BytesOf(job)
        );

    /// <summary>Called before a succeeded or cancelled job leaves its list.</summary>
    public void Remove(QueueState queue, long slot, in JobRecord job)
    {
        if (queue.LastKeptSlot == slot)
            queue.LastKeptSlot = job.Previous;
        Count(queue, -BytesOf(job));
    }

    public long BytesOf(in JobRecord job) => IsHistory(job) ? state.Bytes.Of(job) : 0;

    /// <summary>Must follow every change to the data of a job that may have succeeded.</summary>
    public void Resize(QueueState queue, in JobRecord job, long previousBytes)
    {
        Count(queue, BytesOf(job) - previousBytes);
        state.Queues.MarkDirty(queue);
    }

    /// <summary>Returns the time from which a job may be removed early, or null if it never may in its current state.</summary>
    public long? RemovableAtMs(in JobRecord job)
    {
        if (!IsHistory(job) || state.Jobs.Rare(job) is not { KeepMs: null, IsExternal: false })
            return null;
        state.Jobs.Run.Load(job.Run);
        return state.Jobs.Run.FinishedAt + MinAgeMs;
    }

    /// <summary>Applies a <see cref="RemoveHistoryCommand"/>. The leader plans again for jobs beyond the work budget.</summary>
    public ResultCode RemoveEarly(ReadOnlySpan<byte> body, CurrentJobs current, JobLifecycle lifecycle)
    {
        if (RemoveHistoryCommand.Read(body) is not { } command)
            return ResultCode.InvalidCommand;
        foreach ((long slot, ulong sequence) in command.Jobs.TakeWhile(_ => !state.Entry.Work.IsCommandSpent))
        {
            if (!current.TryTouch(slot, sequence, out JobRecord job, out QueueState queue))
                continue;
            bool hasFailed = Retention.IsRemovable(job);
            if (!hasFailed && (IsKeptIn(queue) || !(RemovableAtMs(job) <= state.Entry.Now)))
                continue;
            // As at the end of its retention, the job leaves its result to its dependents, and its key to its window.
            lifecycle.Evict(queue, slot, ref job);
            state.Entry.MixOutcome(sequence);
            (hasFailed ? state.Entry.Output.RemovedFailures : state.Entry.Output.RemovedHistory).Add(queue.Name);
        }

        return ResultCode.Ok;
    }

    private void Count(QueueState queue, long bytes)
    {
        queue.Record.HistoryBytes += bytes;
        state.Root.HistoryBytes += bytes;
        state.Quotas.Count(queue.Name, default, bytes);
    }
}
