using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using RaftQueue.TestKit;
using static RaftQueue.Jobs.Tests.Bulk.BulkShard;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>
/// Random requests that use the features which span shards, with messages that are late, repeated or reordered. The model-based
/// test covers the features within a shard.
/// </summary>
internal sealed class MixedTraffic(RecordedCluster cluster, int seed)
{
    private static readonly string[] Queues = [QueueOf(0, "work"), QueueOf(1, "work"), QueueOf(0, "other"), QueueOf(1, "other")];
    private static readonly string[] Limits =
    [
        QueueOf(0, "running"),
        QueueOf(1, "running"),
        QueueOf(0, "starts"),
        QueueOf(1, "starts"),
    ];

    private readonly Choices _choices = new(seed);
    private readonly List<JobId> _jobs = [];
    private readonly List<(string Queue, LeaseToken Token)> _leases = [];

    public void Run(int steps)
    {
        foreach ((int i, string queue) in Queues.Index())
            cluster.PutQueue(queue, ("deadLetterQueue", Queues[(i + 1) % Queues.Length]));
        Array.ForEach(Limits, PutLimit);
        Action<string>[] actions =
        [
            .. Enumerable.Repeat(Enqueue, 4),
            .. Enumerable.Repeat(Lease, 8),
            .. Enumerable.Repeat<Action<string>>(_ => EndLease(), 6),
            .. Enumerable.Repeat(Deliver, 8),
            ChangeJob,
            Administer,
        ];
        for (int step = 0; step < steps; step++)
        {
            if (_choices.OneIn(6))
                cluster.Advance(_choices.Of(10, 30, 30, 400, 1_100));
            _choices.Of(actions)(_choices.Of(Queues));
        }
    }

    private void PutLimit(string name)
    {
        RateLimit? rate = name.StartsWith("starts", StringComparison.Ordinal)
            ? new RateLimit(_choices.Of(2, 5, 40), _choices.Of(300, 1_000), _choices.Of(1, 4))
            : null;
        long? concurrency = rate is null || _choices.OneIn(3) ? 1 + _choices.Below(4) : null;
        cluster.RunEverywhere(CommandType.PutLimit, Bodies.PutLimit(name, new Limit(concurrency, rate, !_choices.OneIn(6))));
    }

    private PlainJob Job() =>
        new()
        {
            Payload = _choices.OneIn(12) ? $"\"{new string('p', _choices.Of(300, 2_100, 9_000))}\"" : "1",
            Priority = _choices.OneIn(4) ? _choices.Below(10) : null,
            DelayMs = _choices.OneIn(6) ? _choices.Of(50, 3_000) : null,
            MaxAttempts = _choices.Of(1, 2, 20),
            Retry = new RetryPolicy(BackoffKind.Exponential, 40, 500, 100_000),
            ExpireAfterMs = _choices.OneIn(8) ? 2_000 : null,
            Group = _choices.OneIn(4) ? _choices.Of("g", "h", "i") : null,
            Key = _choices.OneIn(8) ? _choices.Of("x", "y") : null,
            Limits = _choices.OneIn(3) ? [] : [.. Limits.Where(_ => _choices.OneIn(3))],
            DependsOn = _jobs.Count > 0 && _choices.OneIn(5) ? [RecordedCluster.DependencyOn(RecentJob())] : [],
            RunsAfterFailure = _choices.OneIn(3),
        };

    private JobId RecentJob() => _jobs[^(1 + _choices.Below(Math.Min(_jobs.Count, 20)))];

    private void Enqueue(string queue)
    {
        PlainJob[] jobs = [.. Enumerable.Range(0, 1 + _choices.Below(3)).Select(_ => Job())];
        int other = 1 - RecordedCluster.ShardOf(queue);
        JobId[] remote =
        [
            .. jobs.SelectMany(job => job.DependsOn)
                .Where(dependency => dependency.Shard == other)
                .Select(dependency => new JobId(dependency.Sequence, default, dependency.Slot)),
        ];
        if (remote.Length > 0)
            cluster.Run(other, CommandType.HoldDependencies, Bodies.HoldDependencies(remote));
        _jobs.AddRange(cluster.Enqueue(queue, jobs));
    }

    private void Lease(string queue) =>
        _leases.AddRange(
            cluster
                .Lease(queue, _choices.Of(1, 2, 5), _choices.Of(500, 5_000), _choices.Of(0, 0, 100))
                .Select(token => (queue, token))
        );

    private void EndLease()
    {
        if (_leases.Count == 0)
            return;
        (string queue, LeaseToken token) = _leases[^(1 + _choices.Below(Math.Min(_leases.Count, 4)))];
        _leases.Remove((queue, token));
        ModelFollowUp[] followUps = _choices.OneIn(5) ? [new(_choices.Of(Queues), Job()), new(_choices.Of(Queues), Job())] : [];
        (CommandType type, byte[] body) = _choices.Below(8) switch
        {
            0 or 1 => (CommandType.Nack, Bodies.Nack([token], "failed", dead: _choices.OneIn(3), followUps: followUps)),
            2 => (CommandType.Release, Bodies.Release([token])),
            3 => (CommandType.Reschedule, Bodies.Reschedule([token], 200, followUps: followUps)),
            _ => (CommandType.Ack, Bodies.Ack([token], _choices.Of(null, "2", $"\"{new string('r', 5_000)}\""), null, followUps)),
        };
        // A node encodes results only for its own requests, so some requests come from another node.
        Incarnation origin = _choices.Of(Replica.Local, Replica.Local, new Incarnation(0xB0B));
        cluster.Apply(RecordedCluster.ShardOf(queue), cluster.Request(type, body) with { Origin = origin });
    }

    private void Deliver(string queue) =>
        cluster.Deliver(RecordedCluster.ShardOf(queue), isConfirmed: !_choices.OneIn(8), isReversed: _choices.OneIn(6));

    private void ChangeJob(string queue)
    {
        if (_jobs.Count == 0)
            return;
        JobId job = RecentJob();
        CommandType type = _choices.Of(CommandType.Cancel, CommandType.Retry, CommandType.Change);
        ChangedFields fields = _choices.Of(ChangedFields.Priority, ChangedFields.All & ~ChangedFields.ResumeState);
        byte[] body = type == CommandType.Change ? Bodies.Change(job, fields, Job()) : Bodies.CancelOrRetry(job);
        cluster.Run(job.Shard.Value, type, body);
    }

    private void Administer(string queue)
    {
        switch (_choices.Below(6))
        {
            case 0:
                PutLimit(_choices.Of(Limits));
                break;
            case 1:
                cluster.PutQueue(
                    queue,
                    ("defaults", new ModelMap { ["limits"] = _choices.Of(null, new[] { _choices.Of(Limits) }) })
                );
                break;
            case 2:
                cluster.PutQueue(
                    queue,
                    ("groupConcurrency", _choices.Of(1L, 3L)),
                    ("concurrency", _choices.Of<object?>(null, 3L))
                );
                break;
            case 3:
                BulkAction action = _choices.Of(BulkAction.Move, BulkAction.MoveBack);
                cluster.Run(queue, CommandType.Bulk, Bodies.Bulk(action, new() { Queue = queue }, to: _choices.Of(Queues)));
                break;
            case 4:
                cluster.Run(queue, _choices.Of(CommandType.Redrive, CommandType.Purge), Bodies.Operation(queue));
                break;
            default:
                Schedule(queue);
                break;
        }
    }

    private void Schedule(string queue)
    {
        var schedule = new PlainSchedule
        {
            EveryMs = 1_000,
            Queue = queue,
            Missed = _choices.Of(MissedChoice.One, MissedChoice.Skip, MissedChoice.All),
            SkipsOverlap = _choices.OneIn(2),
        };
        cluster.Run(queue, CommandType.PutSchedule, Bodies.PutSchedule(queue, schedule));
        foreach (ScheduleTiming timing in cluster.StoreOf(RecordedCluster.ShardOf(queue)).AwaitingTimes().ToList())
        {
            long[] times = [.. Enumerable.Range(1, timing.FreeCapacity).Select(i => timing.AfterMs + (i * 1_000L))];
            byte[] body = Bodies.ScheduleTimes(Encoding.UTF8.GetString(timing.Name), timing.Number, timing.AfterMs, times);
            cluster.Run(queue, CommandType.ScheduleTimes, body);
        }
    }
}
