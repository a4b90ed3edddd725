using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// Generates work whose order matters: versions that replace running jobs, and events of groups that die, hold their group and
/// are retried. It has few keys and groups and the highest priority, so that the calls meet each other.
/// </summary>
internal sealed partial class ClientRequests
{
    private readonly RelayedRows _relayed = new();

    private bool HasDeduplicationKeys =>
        _node.Node!.Shards.All(shard => new VersionGates(_node.Node.ClusterVersionOf(shard)).HasDeduplicationKeys);

    private ClientCall Relay() =>
        Enqueue(_relayed.Next(OrderedQueue(), _step.Number, Urgent, _random), _relayed.Queue, key: null);

    private string OrderedQueue() => workload.Limits && OneIn(3) ? Workload.Limited[0] : "q0";

    /// <summary>Returns a job that is usually due and has no expiry, and that otherwise has any options.</summary>
    private PlainJob Urgent(int position) =>
        OneIn(6)
            ? Job(position)
            : Job(position) with
            {
                Priority = JobLimits.MaxPriority,
                DelayMs = null,
                RunAtMs = null,
                ExpireAfterMs = null,
                Limits = [],
            };

    private ClientCall EnqueueVersion()
    {
        int key = (int)_random.NextBelow(2);
        PlainJob version = Urgent(0) with
        {
            Key = UniqueKeys[key],
            Until = OneIn(3) ? UniqueUntil.Leased : UniqueUntil.Finished,
            WindowMs = 0,
            OnConflict = ConflictChoice.Replace,
            Group = key == 0 || OneIn(4) ? null : Groups[0],
        };
        return Enqueue([version], OrderedQueue(), OneIn(4) ? OwnKey : null);
    }

    private ClientCall EnqueueEvents()
    {
        string group = $"customer {_random.NextBelow(4)}";
        List<PlainJob> events = [];
        for (int position = 0, count = 1 + (int)_random.NextBelow(3); position < count; position++)
            events.Add(Urgent(position) with { Group = group, Key = null, WindowMs = 0, OnConflict = ConflictChoice.Return });
        return Enqueue(events, OrderedQueue(), OneIn(4) ? OwnKey : null);
    }

    /// <summary>Ends a recent lease. One in three kills its job.</summary>
    private ClientCall FinishOrKill(Grant grant)
    {
        if (!OneIn(3))
            return OnLeases(OneIn(4) ? OperationKind.Reschedule : OperationKind.Ack, [grant], key: null);
        List<ModelItem> items = [Item(OperationKind.Nack, grant, position: 0, mayBeUnknown: false) with { Dead = true }];
        Operation nack = NewOnLeases(OperationKind.Nack, [grant], items, key: null);
        return Submit(nack, ClientCommands.Tokens(nack, items));
    }

    /// <summary>Like an endpoint, a client sends <c>onDead</c> only once the shard has its version.</summary>
    private ClientCall PutOnDead()
    {
        Operation put = New(OperationKind.PutQueue, OrderedQueue(), key: OneIn(4) ? OwnKey : null);
        var patch = new SettingsPatch();
        if (new VersionGates(_node.Node!.ClusterVersionOf(put.Shard)).HoldsGroupsAtDeadJobs)
            patch.Limits.Add(("onDead", (put.SetsHold = !OneIn(3)) ? "hold" : "continue"));
        return Submit(put, ClientCommands.PutQueue(put, patch));
    }
}
