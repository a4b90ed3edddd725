using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;

namespace RaftQueue.Jobs.Tests.Paths;

/// <summary>Two shards with one clock. After each command, all due work is done and all messages are delivered.</summary>
internal sealed class TwoShards : IDisposable
{
    private readonly Shard[] _shards = [new(new Replica(shard: 0)), new(new Replica(shard: 1))];

    public TwoShards()
    {
        foreach (Shard shard in _shards)
            shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { Shards = 2 }));
    }

    public long Now => _shards[0].Now;

    /// <summary>The job that was created last, in any shard and by any kind of command.</summary>
    public JobId LastCreated { get; private set; }

    /// <summary>Runs a command in the shard of a queue, and returns its result as text.</summary>
    public string Run(string queue, CommandType type, byte[] body)
    {
        string result = Apply(ShardOf(queue), type, body);
        Settle();
        return result;
    }

    /// <summary>Enqueues a job and returns its id, or the id of the existing job that holds its unique key.</summary>
    public JobId Enqueue(string queue, PlainJob job)
    {
        Shard shard = ShardOf(queue);
        Apply(shard, CommandType.Enqueue, Bodies.Enqueue(queue, single: false, [job]));
        JobId id = Assert.Single(shard.Ids) with { Shard = shard.Store.Shard };
        Settle();
        return id;
    }

    public List<LeaseToken> Lease(string queue, long leaseMs = 60_000, long pullAheadMs = 0) =>
        ShardOf(queue).Lease(queue, maxJobs: 10, leaseMs, pullAheadMs);

    /// <summary>Leases one job and prefetches up to ten more.</summary>
    public List<LeaseToken> Prefetch(string queue) => ShardOf(queue).Lease(queue, maxJobs: 1, leaseMs: 60_000, prefetch: 10);

    public JobDetails Read(JobId id) => _shards[id.Shard.Value].Replica.Snapshot(id)!;

    public bool Exists(string queue) => ShardOf(queue).Replica.Queue(queue) is not null;

    /// <summary>Sets or deletes a quota, and passes it on as a node does.</summary>
    public void PutQuota(string pattern, long? maxQueues = null, long? maxBytes = null)
    {
        Apply(_shards[0], CommandType.PutQuota, QuotaBodies.Put(pattern, maxQueues, maxBytes));
        Settle();
    }

    /// <summary>Returns a quota's usage in both shards, after comparing it with a recount.</summary>
    public QuotaUsage UsageOf(string pattern)
    {
        Array.ForEach(_shards, shard => Capacity.ByteRecount.Check(shard.Replica));
        return QuotaTable.Sum(_shards.Select(shard => shard.Store.Quotas), pattern);
    }

    public ModelLog? Log(JobId id) => _shards[id.Shard.Value].Replica.Log(id);

    /// <summary>Searches for the flow of a job, and counts the steps that the search takes.</summary>
    public FlowWalk Walk(JobId start, out int steps)
    {
        var walk = new FlowWalk(start, _shards.Length, QueuePatterns.All.ToArray());
        for (steps = 0; walk.TryNextShard(out Primitives.ShardId shard); steps++)
            _shards[shard.Value].Store.Advance(walk);
        return walk;
    }

    public void Advance(long milliseconds)
    {
        foreach (Shard shard in _shards)
            shard.Now += milliseconds;
        foreach (Shard shard in _shards)
            Apply(shard, CommandType.Tick, Bodies.Empty());
        Settle();
    }

    /// <summary>Reopens both shards from their pages alone, as a cluster does after it is restored from a backup.</summary>
    public void Restore()
    {
        foreach (Shard shard in _shards)
        {
            shard.Replica.Reopen();
            shard.BeginRestored();
        }
    }

    /// <summary>Restores both shards as if they came from the directory of a stopped node.</summary>
    public void Recover()
    {
        ShardReconciliation.Run([.. _shards.Select(shard => shard.Store)], Now);
        Restore();
        Settle();
    }

    public void Dispose() => Array.ForEach(_shards, shard => shard.Dispose());

    private Shard ShardOf(string queue) => _shards[QueueName.ShardOf(Encoding.UTF8.GetBytes(queue), _shards.Length).Value];

    private string Apply(Shard shard, CommandType type, byte[] body)
    {
        string result = shard.Run(type, body);
        if (shard.Replica.Output.Created is [.., var created])
            LastCreated = created;
        return result;
    }

    private void Settle()
    {
        while (Array.Find(_shards, shard => shard.Store.HasDueWork || shard.Store.HasMessages) is { } busy)
        {
            if (busy.Store.HasDueWork)
                Apply(busy, CommandType.Tick, Bodies.Empty());
            foreach (ShardMessage message in busy.Store.Messages().ToList())
            {
                Shard target = _shards[message.To.Value];
                Assert.StartsWith("Ok", Apply(target, message.Type, message.Body), StringComparison.Ordinal);
                Apply(busy, CommandType.Delivered, Bodies.Delivered(message.From, target.Ids is [var copy] ? copy : null));
            }
        }

        foreach (Shard shard in _shards.Reverse())
        {
            SyncQuotasCommand sync = SyncQuotasCommand.For(shard.Store.Shard, [.. _shards.Select(each => each.Store.Quotas)]);
            if (sync.IsNeededBy(shard.Store.Quotas))
                Apply(shard, CommandType.SyncQuotas, sync.Encode());
        }
    }
}
