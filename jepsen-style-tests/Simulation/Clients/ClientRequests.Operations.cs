using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>Purges, redrives and bulk changes, and reads of their progress.</summary>
internal sealed partial class ClientRequests
{
    private ClientCall Operate(OperationKind kind)
    {
        Operation operation = New(kind, AnyQueue(), key: OneIn(4) ? OwnKey : null);
        return Submit(operation, ClientCommands.QueueAction(operation));
    }

    /// <summary>
    /// Starts a bulk change on one queue or on all queues of a shard. A real server sends the latter to every shard; here each
    /// shard gets a separate call.
    /// </summary>
    /// <param name="only">The required shard, or null for any shard.</param>
    /// <param name="key">The idempotency key, if any.</param>
    private ClientCall Bulk(ShardId? only, string? key)
    {
        string queue = AnyQueue();
        ShardId shard = only ?? ShardOf(queue);
        bool allQueues = OneIn(3) || ShardOf(queue) != shard;
        BulkAction[] frequent = [BulkAction.Cancel, BulkAction.Retry, BulkAction.RetryNow, BulkAction.Move];
        BulkAction action = OneIn(9) ? BulkAction.Delete : frequent[_random.NextBelow(frequent.Length)];
        bool isNarrow = action is BulkAction.Cancel or BulkAction.Move && !OneIn(6);
        var gates = new VersionGates(_node.Node!.ClusterVersionOf(shard));
        ModelFilter filter = Filter(allQueues ? null : queue, isNarrow).KnownTo(gates);
        var change = new Operation
        {
            Id = history.NextId,
            Client = client,
            Node = _node.Id.Value,
            Kind = OperationKind.Bulk,
            Shard = shard,
            InvokedNs = history.NextNs(),
            Queue = allQueues ? "" : queue,
            IdempotencyKey = key,
            KeyBody = key is null ? null : $"{_step.Number}",
            Action = action,
            Filter = action == BulkAction.RetryNow ? filter with { States = [], Retrying = true } : filter,
            To = action == BulkAction.Move ? AnyQueue() : null,
        };
        return Submit(change, ClientCommands.Bulk(change));
    }

    /// <summary>Generates a random filter.</summary>
    /// <param name="queue">The queue, or null for all queues.</param>
    /// <param name="isNarrow">Whether the filter should match few jobs, leaving most for other calls.</param>
    private ModelFilter Filter(string? queue, bool isNarrow)
    {
        long now = cluster.Clock.WallUnixMs;
        long criterion = _random.NextBelow(isNarrow ? 6 : 15);
        return new ModelFilter
        {
            Queue = queue,
            States = OneIn(2) ? [] : [.. Enum.GetValues<JobState>().Where(_ => OneIn(2))],
            Type =
                criterion == 0
                    ? OneIn(2)
                        ? "mail/письмо"
                        : $"type {_random.NextBelow(3)}"
                    : null,
            Key = criterion is 1 or 2 ? UniqueKeys[(int)_random.NextBelow(UniqueKeys.Length)] : null,
            Tags =
                criterion != 3 ? []
                : OneIn(3) ? ["dflt"]
                : OneIn(2) ? ["großes Ding"]
                : ["großes Ding", "red"],
            Worker = criterion == 4 ? $"w{Math.Max(0, _step.Number - 1 - _random.NextBelow(5))}" : null,
            CreatedAfter = (isNarrow && criterion > 3) || OneIn(6) ? now - _random.NextBelow(isNarrow ? 2_000 : 30_000) : null,
            CreatedBefore = OneIn(6) ? now - _random.NextBelow(10_000) : null,
            Retrying = criterion == 5 ? true : null,
            Schedule = criterion == 6 ? Workload.Schedules[0] : null,
            FailedAfter = criterion == 7 ? now - 5_000 : null,
            FailedBefore = criterion == 8 ? now - 1_000 : null,
            NotFailedSince = criterion is 9 or 10 ? now - 1_000 : null,
        };
    }

    private ClientCall ReadOperation(OperationId id)
    {
        var read = new Operation
        {
            Id = history.NextId,
            Client = client,
            Node = _node.Id.Value,
            Kind = OperationKind.ReadOperation,
            Shard = id.Shard,
            InvokedNs = history.NextNs(),
            Operated = id,
            Stale = OneIn(4),
        };
        return Read(read, id, static (store, wanted, into) => store.TryWriteOperation(wanted, new MessagePackWriter(into)));
    }
}
