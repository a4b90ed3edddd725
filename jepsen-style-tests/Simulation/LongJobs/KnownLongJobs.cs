using RaftQueue.Checkers;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>The jobs that responses have shown to be external, and the grouped ancestors of children.</summary>
internal sealed class KnownLongJobs
{
    private readonly List<JobId> _external = [];
    private readonly Dictionary<JobId, Grant> _groupedAncestors = [];

    public StepWrites Steps { get; } = new();

    public bool HasExternalJobs => _external.Count > 0;

    public void Learn(Operation call)
    {
        foreach (Grant grant in call.Grants.Where(grant => grant.Group is not null))
            _groupedAncestors.TryAdd(grant.Job with { Slot = 0 }, grant);
        if (call is { DependsOn.Count: > 0, Job: { } parent } && GroupedAncestorOf(parent) is { } ancestor)
        {
            foreach (JobId child in call.FollowUpIds.OfType<JobId>())
                _groupedAncestors[child with { Slot = 0 }] = ancestor;
        }

        foreach (RequestedJob asked in call.Jobs)
        {
            if (asked is { IsExternal: true, Created: true, Job: { } job })
                _external.Add(job);
        }

        // A response does not say whether a follow-up job was a duplicate, which only a key that equals its payload rules out.
        foreach ((JobId? id, Checkers.Model.ModelFollowUp followUp) in call.FollowUpIds.Zip(call.FollowUps))
        {
            if (id is { } job && followUp.Job.IsExternal && followUp.Job.Payload == $"\"{followUp.Job.Key}\"")
                _external.Add(job);
        }
    }

    /// <summary>Returns a lease of the oldest job with a group among this job and the ancestors that waited for it.</summary>
    public Grant? GroupedAncestorOf(JobId job) => _groupedAncestors.GetValueOrDefault(job with { Slot = 0 });

    /// <summary>Picks an external job, usually a recent one. It may have finished or been removed.</summary>
    public JobId? AnyExternalJob(SplitMix64 random)
    {
        int among = random.NextBelow(6) == 0 ? _external.Count : Math.Min(_external.Count, 4);
        return among == 0 ? null : _external[_external.Count - 1 - (int)random.NextBelow(among)];
    }
}
