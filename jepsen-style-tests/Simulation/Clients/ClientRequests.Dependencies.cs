using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

internal sealed partial class ClientRequests
{
    /// <summary>A job sequence number that no shard reaches in a run, used to depend on a job that does not exist.</summary>
    private const ulong UnknownSequence = 1_000_000_000;

    /// <summary>
    /// Gives one job in eight up to three dependencies: earlier jobs of the same call, or jobs of any shard, mostly recently seen
    /// ones. Some of those have finished or been removed, and occasionally one never existed.
    /// </summary>
    private void Depend(List<PlainJob> jobs)
    {
        for (int i = 0; i < jobs.Count; i++)
        {
            if (!OneIn(8))
                continue;
            var dependsOn = new List<Dependency>();
            for (int more = (int)_random.NextBelow(3); more >= 0; more--)
            {
                if (i > 0 && OneIn(2))
                    dependsOn.Add(new Dependency { EarlierJob = (int)_random.NextBelow(i) });
                else if (shared.AnyJob(_random) is ({ } job, _))
                    dependsOn.Add(Of(job));
            }

            if (dependsOn.Count > 0)
                jobs[i] = jobs[i] with { DependsOn = dependsOn, RunsAfterFailure = OneIn(3) };
        }

        if (jobs.Count > 1 && OneIn(4))
            MakeFragileChain(jobs);
        if (UsesLongJobs)
            MakeSomeExternal(jobs);
    }

    /// <summary>
    /// Makes each job depend on its predecessor and makes the first job likely to fail, so that retry calls find jobs that failed
    /// because a dependency failed.
    /// </summary>
    private void MakeFragileChain(List<PlainJob> jobs)
    {
        jobs[0] = _random.NextBelow(3) switch
        {
            0 => jobs[0] with { MaxAttempts = 1 },
            1 => jobs[0] with { ExpireAfterMs = 1 + _random.NextBelow(500) },
            _ => jobs[0] with { IsDead = true, Error = "failed elsewhere", DependsOn = [], RunsAfterFailure = false },
        };
        for (int i = 1; i < jobs.Count; i++)
            jobs[i] = jobs[i] with { DependsOn = [.. jobs[i].DependsOn, new Dependency { EarlierJob = i - 1 }] };
    }

    private Dependency Of(JobId job) =>
        new()
        {
            Sequence = OneIn(40) ? UnknownSequence : job.Sequence,
            Slot = job.Slot,
            Shard = job.Shard.Value,
        };
}
