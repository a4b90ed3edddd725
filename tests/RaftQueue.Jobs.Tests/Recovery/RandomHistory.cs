using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using static RaftQueue.Jobs.Tests.Recovery.LoggedCluster;

namespace RaftQueue.Jobs.Tests.Recovery;

/// <summary>A random workload that uses every feature that spans shards, and a record of what it did.</summary>
internal sealed class RandomHistory(LoggedCluster cluster, Random random)
{
    public const string LimitName = "stripe";

    private readonly List<(int Shard, LeaseToken Token)> _leases = [];

    public List<JobId> Jobs { get; } = [];

    public Dictionary<JobId, JobId> Dependencies { get; } = [];

    public HashSet<JobId> Acked { get; } = [];

    public ulong HighestSequence { get; private set; }

    public ulong HighestFence { get; private set; }

    public void Run(int steps)
    {
        PutLimit();
        for (int shard = 0; shard < ShardCount; shard++)
        {
            var settings = new SettingsPatch { Limits = [("deadLetterQueue", QueueIn((shard + 1) % ShardCount, "dead"))] };
            cluster.Run(shard, CommandType.PutQueue, Bodies.PutQueue(QueueIn(shard), replaceAll: false, settings.Write));
        }

        for (int step = 0; step < steps; step++)
        {
            cluster.Now += random.Next(50);
            Step(random.Next(ShardCount), random.Next(ShardCount));
        }
    }

    private void Step(int shard, int other)
    {
        switch (random.Next(100))
        {
            case < 20:
                Enqueue(shard);
                break;
            case < 35:
                _leases.AddRange(cluster.Lease(shard, maxJobs: 2).Select(token => (shard, token)));
                HighestFence = _leases.Select(lease => lease.Token.Fence).Append(HighestFence).Max();
                break;
            case < 50 when _leases.Count > 0:
                Finish(other);
                break;
            case < 54 when Jobs.Count > 0:
                CancelOrRetry(Jobs[^random.Next(1, Math.Min(12, Jobs.Count + 1))]);
                break;
            case 54 or 55:
                cluster.Run(
                    shard,
                    CommandType.Bulk,
                    Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = QueueIn(shard) }, to: QueueIn(other))
                );
                break;
            case 56:
                PutLimit();
                break;
            case 57 or 58:
                MoveSchedule(shard);
                break;
            case 59:
                cluster.Shards[shard].RaiseVersion(cluster.Now, ClusterVersions.TestOnly);
                break;
            case < 65:
                cluster.Run(shard, CommandType.Tick, Bodies.Empty());
                break;
            default:
                for (int left = 3; left > 0 && cluster.Deliver(shard, confirms: random.Next(5) > 0); left--) { }

                break;
        }
    }

    private void Enqueue(int shard)
    {
        JobId? dependency = Jobs.Count > 0 && random.Next(2) == 0 ? Jobs[^random.Next(1, Math.Min(6, Jobs.Count + 1))] : null;
        PlainJob job = (dependency is { } id ? DependingOn(id) : new PlainJob()) with { MaxAttempts = 100 };
        if (cluster.TryEnqueue(shard, random.Next(3) == 0 ? job with { Limits = [LimitName] } : job) is not { } created)
            return;
        Jobs.Add(created);
        HighestSequence = Math.Max(HighestSequence, created.Sequence);
        if (dependency is not null)
            Dependencies.Add(created, dependency.Value);
    }

    private void Finish(int followUpShard)
    {
        int index = random.Next(_leases.Count);
        (int shard, LeaseToken token) = _leases[index];
        _leases.RemoveAt(index);
        if (random.Next(4) == 0)
        {
            cluster.Run(shard, CommandType.Nack, Bodies.Nack([token], dead: true));
            return;
        }

        Acked.Add(token.Job with { Shard = new ShardId((ushort)shard) });
        cluster.Run(
            shard,
            CommandType.Ack,
            Bodies.Ack([token], "1", followUps: [new ModelFollowUp(QueueIn(followUpShard), new PlainJob())])
        );
    }

    /// <summary>A dependent is not retried, because it would rightly stay blocked while its dependency is dead.</summary>
    private void CancelOrRetry(JobId job)
    {
        CommandType type = Dependencies.ContainsKey(job) || random.Next(2) == 0 ? CommandType.Cancel : CommandType.Retry;
        cluster.Run(job.Shard.Value, type, Bodies.CancelOrRetry(job));
    }

    private void PutLimit() =>
        cluster.RunEverywhere(
            CommandType.PutLimit,
            Bodies.PutLimit(LimitName, new Limit(random.Next(1, 4), null, IsClusterWide: true))
        );

    private void MoveSchedule(int to)
    {
        for (int shard = 0; shard < ShardCount; shard++)
            cluster.Run(shard, CommandType.DeleteSchedule, Bodies.Schedule("s"));
        cluster.Run(
            to,
            CommandType.PutSchedule,
            Bodies.PutSchedule("s", new PlainSchedule { EveryMs = 60_000, Queue = QueueIn(to) })
        );
    }
}
