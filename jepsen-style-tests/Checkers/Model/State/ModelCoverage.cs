using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Coverage counters for rare paths, such as manual retries, bulk changes and late calls, keyed by the action and the state in
/// which it found the job.
/// </summary>
public sealed class ModelCoverage
{
    private readonly SortedDictionary<string, long> _jobs = new(StringComparer.Ordinal);

    /// <summary>The number of commands applied between the acceptance and the end of a purge, redrive or bulk change.</summary>
    public long InterleavedCommands { get; set; }

    public long this[string what] => _jobs.GetValueOrDefault(what);

    public void Add(string what, long jobs = 1) => _jobs[what] = _jobs.GetValueOrDefault(what) + jobs;

    public void Add(ModelCoverage other)
    {
        ArgumentNullException.ThrowIfNull(other);
        InterleavedCommands += other.InterleavedCommands;
        foreach ((string what, long jobs) in other._jobs)
            Add(what, jobs);
    }

    public override string ToString() =>
        $"{string.Join("; ", _jobs.Select(pair => $"{pair.Key} {pair.Value}"))}; "
        + $"{InterleavedCommands} client commands were interleaved with the steps of an operation";

    /// <summary>Counts an event once for each of the features of long jobs that the job uses.</summary>
    internal void AddLongJob(ModelJob job, string what)
    {
        if (job.ResumeState is not null)
            Add($"{what} with a resume state");
        if (job.IsExternal)
            Add($"{what} of an external job");
        if (job.Waits.Count > 0)
            Add($"{what} after a waiting release");
    }

    internal void AddNewJob(ModelJob job)
    {
        if (job.Spec.Schedule is not null)
            Add("copies with a schedule");
        if (job.HoldsKey && job.Queue.JobsWith(job.Key).Any(other => other.HoldsKey && other != job))
            Add("jobs of different types with one key");
    }

    internal void AddWait(ModelJob job, JobState? failure)
    {
        Add(
            failure is not null ? "waits for a job that had failed"
            : job.AwaitsDependencies ? "waits"
            : "waits for jobs that had finished"
        );
        if (job.Waits.Count > 1)
            Add("waits after an earlier wait");
        if (job.HasGroupSlot)
            Add("waits in a group");
        if (job.Group is not null && job.Unsettled.Any(child => child.Job?.Queue == job.Queue && child.Job.Group == job.Group))
            Add("waits for a child in the same group");
        if (job.AllLimits.Count > 0)
            Add("waits that freed permits");
        if (job.Unsettled.Any(child => child.Id.Shard != job.Shard))
            Add("waits for another shard");
        if (job.Unsettled.Any(child => child.Job is { IsExternal: true }))
            Add("waits for an external job");
    }

    internal void AddPrefetch(ModelJob job)
    {
        Add("prefetch");
        if (job.AnyGroup is not null)
            Add("prefetch with a group");
        if (job.Spec.TimeoutMs is not null)
            Add("prefetch with a timeout");
        AddLongJob(job, "prefetch");
    }
}
