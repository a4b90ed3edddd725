using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// Maintains <see cref="QueueRecord.JobBytes"/>. Every queue is counted, whether or not a quota applies, so that a new quota
/// needs no scan of the jobs.
/// </summary>
/// <param name="state">The shard.</param>
/// <param name="keptResults">
/// The jobs that keep the result of a dependency. Each entry is (location of the result, the job's queue, the job's sequence).
/// </param>
internal sealed class QueueBytes(ShardState state, OrderedTree keptResults)
{
    /// <summary>What a job's record and its index entries count as.</summary>
    public const int PerJob = 128;

    /// <summary>What the links from a job to one dependency count as.</summary>
    public const int PerDependency = 64;

    // Covers the framing of a job's rare fields, and those that are numbers.
    private const int RareFieldsAllowance = 64;

    // Marks the entry of a result that is identified by its dependency record, because its location changes.
    private const long ByRecordBit = 1L << 32;

    private QueueState? _last; // Consecutive changes usually concern one queue.

    /// <summary>Estimates what a new job will count as before it has run, apart from its unique key.</summary>
    /// <param name="job">The job, to which the defaults have not been applied.</param>
    /// <param name="queue">The job's queue, or null if it does not exist in this shard.</param>
    public static long Estimate(scoped in JobSpec job, QueueState? queue)
    {
        JobDefaults defaults = queue?.Settings.Defaults ?? JobDefaults.None;
        long bytes = PerJob + RareFieldsAllowance + OfContent(job) + job.ResumeState.Length;
        bytes += job.ContentType.Length + job.Error.Length + job.Group.Length + job.UnorderedGroup.Length + job.Limits.Length;
        return bytes + defaults.Content.Length + defaults.ContentType.Length + defaults.Group.Length;
    }

    /// <summary>Returns the bytes of what a job can also give to a job that it replaces.</summary>
    public static long OfContent(scoped in JobSpec job)
    {
        long bytes = job.Payload.Length + job.Content.Length;
        for (var each = new DependencyList(job.DependsOn); each.MoveNext(); )
            bytes += PerDependency + sizeof(long);
        return bytes;
    }

    /// <summary>Called before each entry, because the previous one may have removed the cached queue.</summary>
    public void BeginEntry() => _last = null;

    /// <summary>Returns what a job counts as, apart from its dependencies.</summary>
    public long Of(in JobRecord job)
    {
        (BlobRef log, BlobRef resumeState) = state.Jobs.Run.BlobsOf(job.Run);
        long separateBytes = log.Length + resumeState.Length + state.Mailboxes.BytesOf(job);
        return PerJob + job.Payload.Length + job.Rare.Length + job.Run.Length + separateBytes;
    }

    /// <summary>Returns whether new jobs with this <see cref="Estimate"/> are larger than a stored job.</summary>
    public bool Exceeds(long estimatedBytes, in JobRecord job) => estimatedBytes - RareFieldsAllowance > Of(job);

    public void Add(in JobRecord job, long bytes)
    {
        if (bytes != 0)
            Add(_last?.Page.Value == job.Queue ? _last : _last = state.Queues.At(job.Queue), bytes);
    }

    public void Add(QueueState queue, long bytes)
    {
        queue.Record.JobBytes += bytes;
        state.Root.JobBytes += bytes;
        state.Entry.Work.AddResized(bytes);
        state.Queues.MarkDirty(queue);
        state.Quotas.Count(queue.Name, new QuotaUsage(0, bytes));
    }

    /// <summary>
    /// Records that a job keeps a dependency's result, unless there is none. The result is stored once, so it counts once in each
    /// queue, however many of the queue's jobs keep it. Repeating the call has no effect.
    /// </summary>
    public void KeepResult(in JobRecord job, in DependencyRecord dependency)
    {
        if (ResultOf(job, dependency) is not (TreeEntry entry, int length))
            return;
        if (!IsKeptInQueue(entry))
            Add(job, length);
        keptResults.Insert(entry);
    }

    /// <summary>Undoes <see cref="KeepResult"/>, if it was called.</summary>
    public void DropResult(in JobRecord job, in DependencyRecord dependency)
    {
        if (ResultOf(job, dependency) is (TreeEntry entry, int length) && keptResults.Remove(entry) && !IsKeptInQueue(entry))
            Add(job, -length);
    }

    private bool IsKeptInQueue(in TreeEntry entry) =>
        keptResults.TryNext(entry with { Value = 0 }, out TreeEntry first)
        && (first.Major, first.Minor) == (entry.Major, entry.Minor);

    private static (TreeEntry Entry, int Length)? ResultOf(in JobRecord job, in DependencyRecord dependency)
    {
        long key = Dependencies.Key(job.Sequence);
        if (dependency.SharedResultLength is > 0 and int length)
            return (new TreeEntry(Dependencies.Key(dependency.Number), job.Queue | ByRecordBit, key), length);
        // The low bits of a reference hold its page and cell, which identify the blob.
        BlobRef result = dependency.FinalOutcome;
        return result.IsNone ? null : (new TreeEntry((long)(result.Value & TreeEntry.MaxMajor), job.Queue, key), result.Length);
    }
}
