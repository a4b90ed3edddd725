using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>Jobs that others must precede.</summary>
internal sealed partial class ClientRequests
{
    /// <summary>A shard has not made so many jobs.</summary>
    private const ulong StrangeSequence = 1_000_000_000;

    /// <summary>
    /// One job of eight depends on one to three others: earlier ones of the same call, and any of any shard, mostly such that somebody heard of lately; some have
    /// ended or are forgotten, and now and then one never was.
    /// </summary>
    private void Depend(List<PlainJob> jobs)
    {
        for (int i = 0; i < jobs.Count; i++)
        {
            if (!OneIn(8)) continue;
            var dependsOn = new List<Dependency>();
            for (int more = (int)_random.NextBelow(3); more >= 0; more--)
            {
                if (i > 0 && OneIn(2)) dependsOn.Add(new Dependency { EarlierJob = (int)_random.NextBelow(i) });
                else if (shared.AnyJob(_random) is ({ } job, _)) dependsOn.Add(Of(job));
            }

            if (dependsOn.Count > 0) jobs[i] = jobs[i] with { DependsOn = dependsOn, RunsAfterFailure = OneIn(3) };
        }

        if (jobs.Count > 1 && OneIn(4)) MakeFragileChain(jobs);
    }

    /// <summary>Each job depends on the one before it, and the first fails easily, so that retries meet flows that have failed.</summary>
    private void MakeFragileChain(List<PlainJob> jobs)
    {
        jobs[0] = _random.NextBelow(3) switch
        {
            0 => jobs[0] with { MaxAttempts = 1 },
            1 => jobs[0] with { ExpireAfterMs = 1 + _random.NextBelow(500) },
            _ => jobs[0] with { IsDead = true, Error = "failed elsewhere", DependsOn = [], RunsAfterFailure = false },
        };
        for (int i = 1; i < jobs.Count; i++) jobs[i] = jobs[i] with { DependsOn = [.. jobs[i].DependsOn, new Dependency { EarlierJob = i - 1 }] };
    }

    private Dependency Of(JobId job) =>
        new() { Sequence = OneIn(40) ? StrangeSequence : job.Sequence, Slot = job.Slot, Shard = job.Shard.Value };
}
