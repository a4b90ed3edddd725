using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>Subscriptions to jobs in other shards, which last as long as a job of this shard depends on them.</summary>
public sealed partial class JobModel
{
    private readonly List<ModelDependency> _subscriptions = [];
    private readonly Dictionary<JobId, ModelDependency> _subscriptionsOfCommand = [];

    /// <summary>Subscribes once to each job of another shard among these dependencies.</summary>
    private void Subscribe(IEnumerable<Dependency> dependencies)
    {
        _subscriptionsOfCommand.Clear();
        IEnumerable<JobId> remote = dependencies
            .Where(one => one.Slot != 0 && !IsOwn(one))
            .Select(one => new JobId(one.Sequence, new ShardId((ushort)one.Shard), one.Slot));
        foreach (JobId id in remote.Distinct())
            _subscriptionsOfCommand.Add(id, AddDependency(id, null));
        foreach (ModelDependency[] message in InMessages(_subscriptionsOfCommand.Values))
        {
            Send(message[0].Id.Shard);
            Array.ForEach(message, dependency => dependency.Subscription = Sent[^1]);
        }
    }

    private void EndUnusedSubscriptions()
    {
        foreach (ModelDependency[] message in InMessages(_subscriptions.Where(one => !one.IsInUse)))
            Send(message[0].Id.Shard);
        _subscriptions.RemoveAll(one => !one.IsInUse);
    }

    private static IEnumerable<ModelDependency[]> InMessages(IEnumerable<ModelDependency> dependencies) =>
        dependencies
            .GroupBy(one => one.Id.Shard.Value)
            .OrderBy(shard => shard.Key)
            .SelectMany(shard => shard.Chunk(JobLimits.MaxDependencies));

    private void EndSubscription(ulong sequence, ulong number, ShardId from)
    {
        ModelJob? job = FindIncludingRemoved(sequence);
        job?.Subscribers.Remove((number, from));
        job?.AsDependency?.Links.Remove((true, number, from.Value));
    }

    private void HoldForOtherShard(ModelDependency dependency)
    {
        dependency.Holds++;
        Hold(dependency, JobLimits.DependencyHoldMs);
    }

    private void EndHold(ModelDependency? dependency)
    {
        if (dependency is not { Holds: > 0 } || --dependency.Holds > 0)
            return;
        _timers.Remove((dependency.HeldUntil!.Value, NotifyDependents, dependency.Number, HoldEnds));
        dependency.HeldUntil = null;
        Hold(dependency, 0);
    }

    /// <summary>Reports a status to the next subscriptions of other shards, each of which counts as a timer.</summary>
    private void NotifyShards(ModelDependency dependency, (bool IsRemote, ulong Dependent, int Shard) first)
    {
        List<(bool IsRemote, ulong Dependent, int Shard)> links =
        [
            .. dependency.Links.GetViewBetween(first, (true, ulong.MaxValue, 0)).Take(1_000),
        ];
        dependency.LastNotified = links[^1];
        if (dependency.IsFinal)
            dependency.Links.ExceptWith(links);
        _recentTimerBudget = Math.Max(0, _recentTimerBudget - Math.Max(0, links.Count - 1 - _timerBudget));
        _timerBudget = Math.Max(0, _timerBudget - (links.Count - 1));
        foreach (int shard in links.Select(link => link.Shard).Distinct().Order())
            Send(new ShardId((ushort)shard));
    }
}
