using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using static RaftQueue.Jobs.Tests.Bulk.BulkShard;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>
/// Directed steps for the parts of long jobs that span shards. The model-based test covers the rest.
/// </summary>
internal sealed partial class ClusterWorkload
{
    /// <summary>Leaves a job with a resume state and two waits, so that the checkpoints contain one.</summary>
    private void UseLongJobs()
    {
        CopyLongJobs();
        InterruptWaits();
        ResetFailures();
        RetryWithStates();
        EndChains();
        (string queue, string other) = (QueueOf(0, "importing"), QueueOf(1, "importing"));
        List<JobId> events = cluster.Enqueue(other, Jobs(2, i => new()
                {
                    IsExternal = true,
                    Key = $"event-{i}",
                    Until = UniqueUntil.Window,
                    WindowMs = 86_400_000,
                }));
        cluster.Enqueue(queue, new PlainJob { Group = "g" });
        Dependency[] references = [new() { EarlierJob = 0 }, new() { EarlierJob = 1 }];
        Release(
            new ModelItem(cluster.Lease(queue, 1)[0])
            {
                Resume = new("{\"step\":1}", Sequence: 1),
                FollowUps = [new(queue, new()), new(other, new()), new(other, new() { DependsOn = references })],
                DependsOn = [references[0], RecordedCluster.DependencyOn(events[0])],
            }
        );
        cluster.Run(queue, CommandType.Ack, Bodies.Ack(cluster.Lease(queue, 1), "\"chunk\""));
        cluster.Run(other, CommandType.Complete, ItemBodies.Complete(events[0], "\"approved\""));
        cluster.Settle();
        cluster.Run(other, CommandType.Ack, Bodies.Ack(cluster.Lease(other, 1)));
        Release(
            new ModelItem(cluster.Lease(queue, 1)[0])
            {
                DependsOn = [RecordedCluster.DependencyOn(events[1])],
                RunsAfterFailure = true,
            }
        );

        void Release(ModelItem item)
        {
            cluster.Run(queue, CommandType.Release, ItemBodies.Of(CommandType.Release, [item]));
            cluster.Settle();
        }
    }

    /// <summary>Records how a patch treats whitespace, escapes and the limit, which must be the same on every node.</summary>
    private void PatchStates()
    {
        if (cluster.StoreOf(0).ClusterVersion < VersionGates.ResumePatchVersion)
            return;
        string queue = QueueOf(0, "patched");
        cluster.Enqueue(queue, new PlainJob());
        var extend = new ModelItem(cluster.Lease(queue, 1)[0]) { LeaseMs = 60_000 };
        ModelItem[] writes =
        [
            extend with
            {
                Resume = new("""{ "\u0061": { "b": [ 1.0 ] }, "c": { "d": 1, "d": 2 } }""", Sequence: 1),
            },
            extend with
            {
                Patch = new("""[{"op":"add","path":"/a/b/-","value":{ "\u00e9": 1e2 }}]""", 1, 2),
            },
            extend with
            {
                Patch = new("""[{"op":"add","path":"/\n\"\u00e9~0~1","value":null}]""", 2, 3),
            },
            extend with
            {
                Patch = new("""[{"op":"remove","path":"/c/d"}]""", 3, 4),
            },
            extend with
            {
                Patch = new($$"""[{"op":"add","path":"/e","value":{{new string('1', 600_000)}}}]""", 3, 4),
            },
            extend with
            {
                Patch = new($$"""[{"op":"add","path":"/f","value":{{new string('1', 600_000)}}}]""", 4, 5),
            },
            extend with
            {
                Patch = new("""[{"op":"remove","path":"/e"}]""", 4, 5),
                Text = "1",
                ProgressSequence = 1,
            },
        ];
        cluster.Run(queue, CommandType.Extend, ItemBodies.Of(CommandType.Extend, writes));
    }

    /// <summary>Leaves a leased job whose state a nack and a release have patched, each after a rejection.</summary>
    private void PatchAcrossLeases()
    {
        string queue = QueueOf(0, "conversing");
        cluster.Enqueue(queue, new PlainJob());
        var first = new ModelItem(cluster.Lease(queue, 1)[0]) { Resume = new("[]") };
        cluster.Run(queue, CommandType.Release, ItemBodies.Of(CommandType.Release, [first]));
        foreach (CommandType type in (CommandType[])[CommandType.Nack, CommandType.Release])
        {
            var patch = new ModelPatch("""[{"op":"add","path":"/-","value":1}]""", null, 2, Progressed: true);
            var item = new ModelItem(cluster.Lease(queue, 1)[0]) { DelayMs = 0, Patch = patch };
            cluster.Run(queue, type, ItemBodies.Of(type, [item with { Patch = patch with { BaseSequence = 1 } }, item, item]));
        }

        cluster.Lease(queue, 1, leaseMs: 10 * HourMs);
    }

    /// <summary>Retries a dead job with the largest state, and again with a small one after it has succeeded.</summary>
    private void RetryWithStates()
    {
        string queue = QueueOf(0, "rewound");
        JobId job = cluster.Enqueue(queue, new PlainJob())[0];
        var nack = new ModelItem(cluster.Lease(queue, 1)[0]) { Dead = true, Resume = new("1") };
        cluster.Run(queue, CommandType.Nack, ItemBodies.Of(CommandType.Nack, [nack]));
        cluster.Run(queue, CommandType.Retry, Bodies.RetryWithState(job, new string('2', JobLimits.MaxResumeStateBytes)));
        cluster.Run(queue, CommandType.Ack, Bodies.Ack(cluster.Lease(queue, 1)));
        cluster.Run(queue, CommandType.Retry, Bodies.RetryWithState(job, "3"));
    }

    /// <summary>Leaves a job that has survived its last attempt by progressing, and one that waits for its group.</summary>
    private void ResetFailures()
    {
        string queue = QueueOf(0, "progressing");
        cluster.Enqueue(queue, Jobs(2, _ => new() { MaxAttempts = 2, Group = "g" }));
        for (int row = 1; row <= 2; row++)
        {
            var nack = new ModelItem(cluster.Lease(queue, 1)[0])
            {
                DelayMs = 0,
                Resume = new($"{row}", Progressed: true),
                FollowUps = [new(queue, new())],
                ThenOnlyIfDead = true,
            };
            cluster.Run(queue, CommandType.Nack, ItemBodies.Of(CommandType.Nack, [nack]));
            cluster.Settle();
        }
    }

    /// <summary>Sends the other shard a replacement that becomes dead, a cancelled one, and an indirect rejection.</summary>
    private void EndChains()
    {
        (string queue, string other) = (QueueOf(0, "chained"), QueueOf(1, "chained"));
        JobId approval = cluster.Enqueue(queue, new PlainJob { IsExternal = true })[0];
        JobId refund = cluster.Enqueue(queue, new PlainJob { DependsOn = [RecordedCluster.DependencyOn(approval)] })[0];
        var save = new PlainJob
        {
            Key = "k",
            OnConflict = ConflictChoice.Replace,
            DelayMs = 5_000,
            MaxDelayMs = 0,
        };
        cluster.Enqueue(other, save);
        cluster.Run(other, CommandType.Nack, Bodies.Nack(cluster.Lease(other, 1)));
        cluster.Enqueue(other, save with { Payload = "2" });
        cluster.Enqueue(queue, Jobs(2, _ => new()));
        List<LeaseToken> leases = cluster.Lease(queue, 2);
        cluster.Run(queue, CommandType.Cancel, Bodies.CancelOrRetry(leases[0].Job));
        PlainJob next = save with { DependsOn = [RecordedCluster.DependencyOn(refund)] };
        cluster.Run(queue, CommandType.Ack, Bodies.Ack(leases, followUps: [new(other, next)]));
        cluster.Run(queue, CommandType.Complete, ItemBodies.Complete(approval, error: "declined"));
        cluster.Settle();
        Bulk(BulkAction.Retry, new() { Queue = other });
        cluster.Settle();
    }

    /// <summary>Dead-letters a resume state into the other shard and moves it back. A rejected external job stays dead.</summary>
    private void CopyLongJobs()
    {
        (string queue, string letters) = (QueueOf(0, "resuming"), QueueOf(1, "resumed"));
        cluster.PutQueue(queue, ("deadLetterQueue", letters));
        List<JobId> jobs = cluster.Enqueue(queue, new PlainJob { IsExternal = true }, new PlainJob());
        var nack = new ModelItem(cluster.Lease(queue, 1)[0]) { Dead = true, Resume = new($"\"{new string('s', 9_000)}\"") };
        cluster.Run(queue, CommandType.Nack, ItemBodies.Of(CommandType.Nack, [nack]));
        cluster.Run(queue, CommandType.Complete, ItemBodies.Complete(jobs[0], error: "declined", completedBy: "ada"));
        cluster.Enqueue(QueueOf(1, "declined"), new PlainJob { DependsOn = [RecordedCluster.DependencyOn(jobs[0])] });
        Bulk(BulkAction.Retry, new() { Queue = queue, Ids = [jobs[0]] });
        cluster.Settle();
        Bulk(BulkAction.MoveBack, new() { Queue = letters });
        cluster.Settle();
    }

    /// <summary>Gives a waiting job a new payload, and then cancels it with its events and retries it alone.</summary>
    private void InterruptWaits()
    {
        (string queue, string other) = (QueueOf(0, "refunding"), QueueOf(1, "refunding"));
        var approval = new PlainJob { IsExternal = true, Key = "approval" };
        JobId refund = default;
        foreach (string amount in (string[])["10", "9999"])
        {
            cluster.Enqueue(
                queue,
                new PlainJob
                {
                    Payload = amount,
                    Key = "refund",
                    OnConflict = ConflictChoice.Replace,
                }
            );
            var wait = new ModelItem(cluster.Lease(queue, 1)[0])
            {
                FollowUps = [new(queue, approval), new(other, approval)],
                DependsOn = [new() { EarlierJob = 0 }],
                RunsAfterFailure = true,
            };
            refund = wait.Token.Job;
            cluster.Run(queue, CommandType.Release, ItemBodies.Of(CommandType.Release, [wait]));
            cluster.Settle();
        }

        cluster.Run(queue, CommandType.Cancel, Bodies.CancelOrRetry(refund));
        Bulk(BulkAction.Cancel, new() { Queue = queue, Parent = refund });
        cluster.Run(queue, CommandType.Retry, Bodies.CancelOrRetry(refund));
        cluster.Settle();
    }
}
