using System.Text;

namespace RaftQueue.Jobs;

internal static class DependencyError
{
    /// <summary>Copies a failed job's reason and error to its dependency record. The job's run data must be loaded.</summary>
    public static void RecordFailure(ShardState state, long record, in JobRecord job, JobReason reason)
    {
        state.Entry.Work.AddParsed(reason == JobReason.Dependency ? job.Rare.Length : 0);
        state.Dependencies.SetFailure(
            record,
            reason,
            reason == JobReason.Dependency ? Of(state, job) : state.Jobs.Run.LastError,
            state.Dependencies.Unmet.AnyRejected(job.Sequence)
        );
    }

    /// <summary>Returns the <c>error</c> of a job that ended because of a dependency, which names that dependency.</summary>
    public static byte[] Of(ShardState state, in JobRecord job)
    {
        UnmetDependency unmet = state.Dependencies.Unmet.Worst(job.Sequence, out long slot);
        if (unmet is not (UnmetDependency.Lost or UnmetDependency.Failed))
            return "a dependency had failed"u8.ToArray();
        DependencyRecord record = state.Dependencies[slot];
        // The age of a record depends on the shard of its job, so the order of dependsOn decides among several failures.
        if (state.Dependencies.Unmet.Any(job.Sequence, unmet, record.Number + 1))
        {
            var stored = new StoredDependencies(state.Jobs.Rare(job).DependsOn);
            int index = 0;
            do record = state.Dependencies[stored[index++]];
            while (!state.Dependencies.Unmet.Any(job.Sequence, unmet, record.Number, record.Number));
        }

        string what =
            unmet == UnmetDependency.Lost ? "no longer exists"
            : record.WasCancelled ? "was cancelled"
            : "died";
        return Encoding.ASCII.GetBytes($"dependency {record.Job} {what}");
    }
}
