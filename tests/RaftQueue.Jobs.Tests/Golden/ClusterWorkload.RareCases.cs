using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using static RaftQueue.Jobs.Tests.Bulk.BulkShard;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>Directed steps for situations that the random workloads do not reach.</summary>
internal sealed partial class ClusterWorkload
{
    private void RunRareCases()
    {
        Configure(Settings);
        TouchJobsDuringATimerBacklog();
        DeriveKeys();
        MoveDeadLettersWithinAShard();
        RetryDependencies();
        MoveJobsOfAGroup();
        OverruleARedrive();
        EndBackoffs();
        ReachTheLimitsOfTheState();
        cluster.Settle(HourMs);
    }

    private void Run(JobId job, CommandType type) => cluster.Run(job.Shard.Value, type, Bodies.CancelOrRetry(job));

    private void AckAll(string queue) => cluster.Run(queue, CommandType.Ack, Bodies.Ack(cluster.Lease(queue, 100)));

    private void KillAll(string queue) =>
        cluster.Run(queue, CommandType.Nack, Bodies.Nack(cluster.Lease(queue, 100), "fatal", dead: true));

    /// <summary>Retries failed jobs now, except one that was postponed before its late nack.</summary>
    private void EndBackoffs()
    {
        string queue = QueueOf(0, "outage");
        var job = new PlainJob { Retry = new RetryPolicy(BackoffKind.Fixed, HourMs, HourMs, 0) };
        cluster.Enqueue(queue, job, job, job, job with { Group = "g" }, job with { Group = "g" }, job with { DelayMs = HourMs });
        List<LeaseToken> expired = cluster.Lease(queue, 2, leaseMs: 100);
        cluster.Run(queue, CommandType.Nack, Bodies.Nack(cluster.Lease(queue, 2)));
        cluster.Settle(100);
        cluster.Run(queue, CommandType.Change, Bodies.Change(expired[0].Job, ChangedFields.Schedule, new() { DelayMs = HourMs }));
        cluster.Run(queue, CommandType.Nack, Bodies.Nack([expired[0]]));
        cluster.Run(queue, CommandType.Bulk, Bodies.Bulk(BulkAction.RetryNow, new() { Queue = queue, Retrying = true }));
        cluster.Settle();
        cluster.Run(queue, CommandType.Release, Bodies.Release([expired[1]]));
        Assert.Equal(3, cluster.Lease(queue, 10).Count);
    }

    /// <summary>A command must apply the passed deadlines of the jobs that it touches, although their timers are late.</summary>
    private void TouchJobsDuringATimerBacklog()
    {
        string queue = QueueOf(0, "late");
        cluster.Enqueue(QueueOf(0, "backlog"), Jobs(1_500, _ => new()
                {
                    Payload = null,
                    ExpireAfterMs = 50,
                    KeepDeadMs = 0,
                }));
        var window = new PlainJob
        {
            Key = "window",
            Until = UniqueUntil.Window,
            WindowMs = 100,
        };
        byte[] keyed = Bodies.Enqueue(queue, true, [new PlainJob { DelayMs = HourMs }], (7, 7));
        cluster.Enqueue(queue, new PlainJob { KeepMs = 100 });
        List<LeaseToken> finished = cluster.Lease(queue, 1);
        cluster.Run(queue, CommandType.Ack, Bodies.Ack(finished));
        List<JobId> leased = cluster.Enqueue(queue, new PlainJob(), new PlainJob());
        List<LeaseToken> tokens = cluster.Lease(queue, 2, leaseMs: 100);
        List<JobId> expiring = cluster.Enqueue(queue, Jobs(3, _ => new() { ExpireAfterMs = 100 }));
        cluster.Enqueue(queue, window, new PlainJob { DelayMs = 100 });
        cluster.Run(queue, CommandType.Enqueue, keyed);
        cluster.Advance(Settings.IdempotencyWindowMs);
        cluster.Run(queue, CommandType.Enqueue, keyed);
        cluster.Run(queue, CommandType.Ack, Bodies.Ack(tokens[..1]));
        cluster.Run(queue, CommandType.Change, Bodies.Change(leased[1], ChangedFields.Schedule, new() { DelayMs = 5 }));
        cluster.Run(queue, CommandType.Release, Bodies.Release(tokens[1..]));
        Run(finished[0].Job, CommandType.Retry);
        Run(expiring[0], CommandType.Cancel);
        cluster.Enqueue(queue, window);
        cluster.Run(queue, CommandType.Lease, Bodies.Lease([queue], maxJobs: 10, maxBytes: 1));
        DeleteQueue(queue);
    }

    private void DeriveKeys()
    {
        string queue = QueueOf(1, "derived");
        string[] pointers = ["/a~1b/1", "/c~0", "/a~1b/9"];
        string[] payloads =
        [
            """{ "a/b": [0, { "z": [1.0, true, null], "y": "\u00e9\n\"\\" }], "c~": 1e2 }""",
            """{ "a/b": [0, "\ud800"], "c~": "text" }""",
            $$"""{ "c~": "{{new string('k', 300)}}" }""",
            "{ not JSON",
        ];
        var retry = new ModelMap { ["backoff"] = "exponential", ["maxMs"] = 7_000L };
        cluster.PutQueue(queue, ("uniqueBy", pointers), ("defaults", new ModelMap { ["retry"] = retry }));
        cluster.PutQueue(queue, ("maxJobs", 100L), ("onFull", "wait"));
        cluster.Enqueue(queue, payloads.Concat(payloads).Select(payload => new PlainJob { Payload = payload }));
        cluster.PutQueue(queue, ("defaults", new ModelMap { ["retry"] = new ModelMap { ["backoff"] = "linear" } }));
        cluster.Enqueue(queue, new PlainJob { Payload = """{ "c~": 2 }""" });
    }

    private void MoveDeadLettersWithinAShard()
    {
        (string queue, string letters) = (QueueOf(0, "dying"), QueueOf(0, "letters"));
        cluster.PutQueue(queue, ("deadLetterQueue", letters));
        cluster.PutQueue(letters, ("deadLetterQueue", queue), ("maxJobs", 2L));
        cluster.Enqueue(queue, Jobs(3, i => new()
                {
                    Key = $"{i}",
                    Tags = ["red"],
                    Group = $"{i}",
                    Priority = i,
                }));
        KillAll(queue);
        Bulk(BulkAction.MoveBack, new() { Queue = letters, Tags = ["red"] });
        cluster.Settle();
        KillAll(queue);
        KillAll(letters);
    }

    /// <summary>Retries a dependency after it failed and after it succeeded, and depends on the remnant of a job.</summary>
    private void RetryDependencies()
    {
        (string queue, string dependents) = (QueueOf(0, "first"), QueueOf(0, "second"));
        JobId remnant = cluster.Enqueue(
            queue,
            new PlainJob
            {
                Key = "k",
                Until = UniqueUntil.Window,
                WindowMs = HourMs,
            }
        )[0];
        AckAll(queue);
        JobId job = cluster.Enqueue(queue, new PlainJob())[0];
        var dependent = new PlainJob { DependsOn = [RecordedCluster.DependencyOn(job)], RunsAfterFailure = true };
        PlainJob replaced = dependent with { Key = "k", OnConflict = ConflictChoice.Replace };
        cluster.Enqueue(dependents, dependent, replaced, replaced);
        KillAll(queue);
        Run(job, CommandType.Retry);
        AckAll(queue);
        Run(job, CommandType.Retry);
        AckAll(queue);
        AckAll(dependents);
        cluster.Settle(HourMs / 2);
        cluster.Enqueue(QueueOf(1, "third"), new PlainJob { DependsOn = [RecordedCluster.DependencyOn(remnant)] });
        cluster.Settle();
    }

    /// <summary>Moves jobs that wait for a retry and hold their group's slots into a queue that has fewer slots.</summary>
    private void MoveJobsOfAGroup()
    {
        (string from, string to) = (QueueOf(0, "grouped"), QueueOf(1, "grouped"));
        cluster.PutQueue(from, ("groupConcurrency", 2L));
        cluster.Enqueue(from, Jobs(2, _ => new() { Group = "g" }));
        cluster.Run(from, CommandType.Nack, Bodies.Nack(cluster.Lease(from, 2), delayMs: 10_000));
        Bulk(BulkAction.Move, new() { Queue = from }, to);
        cluster.Advance(0);
        ShardMessage message = cluster.StoreOf(0).Messages().First();
        cluster.Settle();
        cluster.Run(from, CommandType.Delivered, Bodies.Delivered(message.From, null));
        cluster.Run(to, CommandType.Bulk, Bodies.Bulk(BulkAction.Cancel, new() { Queue = to, States = [JobState.Scheduled] }));
        cluster.Settle();

        // A job that is leased early borrows its group's slot, and a job that is replaced keeps its turn.
        cluster.Enqueue(from, new PlainJob { Group = "h", DelayMs = 500 });
        cluster.Run(from, CommandType.Release, Bodies.Release(cluster.Lease(from, 1, pullAheadMs: 1_000)));
        cluster.Enqueue(from, Jobs(8, i => new()
                {
                    Group = "i",
                    Key = $"{i % 4}",
                    OnConflict = ConflictChoice.Replace,
                }));
    }

    private void OverruleARedrive()
    {
        string queue = QueueOf(1, "redriven");
        cluster.Enqueue(queue, Jobs(60, _ => new() { IsDead = true }));
        cluster.Run(queue, CommandType.Redrive, Bodies.Operation(queue));
        Bulk(BulkAction.Cancel, new() { Queue = queue });
        cluster.Settle();
    }

    private void ReachTheLimitsOfTheState()
    {
        string queue = QueueOf(0, "full");
        List<JobId> jobs = cluster.Enqueue(queue, Jobs(6, i => new() { Key = $"{i}" }));
        cluster.Run(queue, CommandType.Ack, Bodies.Ack(cluster.Lease(queue, 3)));
        List<LeaseToken> tokens = cluster.Lease(queue, 1);
        ModelFollowUp[] followUps =
        [
            new(queue, new() { Key = "5", OnConflict = ConflictChoice.Reject }),
            new(QueueOf(0, "new"), new()),
        ];
        Configure(Settings with { DefaultKeepFinished = 1, MaxQueues = 1 });
        foreach (ModelFollowUp followUp in followUps)
            cluster.Run(queue, CommandType.Ack, Bodies.Ack(tokens, followUps: [followUp]));
        ModelFollowUp repeated = followUps[0] with { Job = followUps[0].Job with { Key = "free" } };
        cluster.Run(queue, CommandType.Ack, Bodies.Ack(tokens, followUps: [repeated, repeated]));
        cluster.PutQueue(QueueOf(0, "new"));
        cluster.Run(QueueOf(0, "new"), CommandType.Pause, Bodies.Operation(QueueOf(0, "new")));
        Configure(Settings with { StateHighWaterPages = 1 });
        cluster.Enqueue(queue, new PlainJob());
        cluster.Run(queue, CommandType.Change, Bodies.Change(jobs[5], ChangedFields.Payload, new()));
        Configure(Settings);
    }
}
