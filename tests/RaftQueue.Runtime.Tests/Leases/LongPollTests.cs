using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

public sealed class LongPollTests
{
    [Fact]
    public void AWaitingLeaseWritesNothingAndWakesImmediately()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 31);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode follower = cluster.Nodes.Find(node => node != leader)!;
        cluster.Enqueue(leader, "other", "0");
        cluster.RunFor(500);
        LogIndex before = leader.Node!.Status().Shards[0].LastIndex;
        Task<CommandOutcome> waiting = cluster.LeaseAsync(follower, "work", 1, waitMs: 20_000).AsTask();
        cluster.RunFor(5_000);
        Assert.False(waiting.IsCompleted);
        Assert.Equal(before, leader.Node.Status().Shards[0].LastIndex);
        cluster.Enqueue(leader, "work", "1");
        long woken = cluster.Clock.MonotonicMicroseconds;
        cluster.RunUntil(() => waiting.IsCompleted, "the lease is granted");
        Assert.True(
            cluster.Clock.MonotonicMicroseconds - woken < 10_000,
            "the lease must be granted within a few network round trips"
        );
        Assert.Equal(
            "1",
            Assert.Single(TestCommands.Grants(cluster.Await(new ValueTask<CommandOutcome>(waiting), "the grant"))).Payload
        );
    }

    [Fact]
    public void AnEnqueueSharesItsEntryWithTheLeaseThatHasWaitedLongest()
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 31);
        cluster.StartAll();
        cluster.AwaitLeader();
        var waiting = new Queue<Task<CommandOutcome>>();
        foreach (SimulatedNode node in cluster.Nodes)
        {
            waiting.Enqueue(cluster.LeaseAsync(node, "work", 1, waitMs: 20_000).AsTask());
            cluster.RunFor(500);
        }

        foreach (SimulatedNode node in cluster.Nodes)
        {
            byte[] delayed = TestCommands.Enqueue("work"u8, "0"u8, delayMs: 600_000);
            cluster.Await(node.Node!.SubmitAsync(new ShardId(0), CommandType.Enqueue, delayed), "a job that cannot start");
            cluster.RunFor(100);
            CommandOutcome enqueued = cluster.Await(cluster.EnqueueAsync(node, "work", "1"), "the enqueue");
            CommandOutcome leased = cluster.Await(new ValueTask<CommandOutcome>(waiting.Dequeue()), "the grant");
            Assert.Equal((ResultCode.Ok, enqueued.Index), (leased.Code, leased.Index));
        }
    }

    [Fact]
    public void AWaitEndsWhileDelayedJobsKeepArriving()
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 31);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        cluster.RunFor(500);
        byte[] delayed = TestCommands.Enqueue("work"u8, "0"u8, delayMs: 600_000);
        for (int request = 0; request < 100; request++)
        {
            Task<CommandOutcome> waiting = cluster.LeaseAsync(leader, "work", 1, waitMs: 1).AsTask();
            for (int enqueues = 0; !waiting.IsCompleted; enqueues++)
            {
                Assert.InRange(enqueues, 0, 5);
                cluster.Await(leader.Node!.SubmitAsync(new ShardId(0), CommandType.Enqueue, delayed), "the enqueue");
            }
        }
    }

    [Fact]
    public void AnEmptyResponseIsSentWhenTheWaitEnds()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 32);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        foreach (SimulatedNode node in cluster.Nodes)
        {
            long begun = cluster.Clock.MonotonicMicroseconds;
            CommandOutcome outcome = cluster.Await(cluster.LeaseAsync(node, "work", 1, waitMs: 700), "an empty response");
            Assert.Equal((OutcomeKind.Applied, ResultCode.Empty), (outcome.Kind, outcome.Code));
            Assert.InRange(cluster.Clock.MonotonicMicroseconds - begun, 699_000, 900_000);
        }
    }

    [Fact]
    public void EachNodeReportsTheWaitersOfAllNodes()
    {
        var cluster = new SimulatedCluster(3, 2, seed: 43);
        cluster.StartAll();
        cluster.AwaitLeader(0);
        cluster.AwaitLeader(1);
        foreach (SimulatedNode node in cluster.Nodes)
            _ = cluster.LeaseAsync(node, $"queue-{node.Id}", 1, waitMs: 20_000).AsTask();
        cluster.RunFor(1_000);
        foreach (SimulatedNode node in cluster.Nodes)
            Assert.Equal(
                ["queue-1", "queue-2", "queue-3"],
                Queues(cluster.Await(Request(node, default), "the list of waiting requests"))
            );

        // If a node does not respond, listing the waiting lease requests blocks until the caller cancels, and then returns the
        // other nodes' requests.
        cluster.Network.Isolate(new NodeId(3));
        using var cancellation = new CancellationTokenSource();
        ValueTask<ReadOnlyMemory<byte>[]> request = Request(cluster.Nodes[0], cancellation.Token);
        cluster.RunFor(100);
        Assert.False(request.IsCompleted);
        cancellation.Cancel();
        Assert.Equal(["queue-1", "queue-2"], Queues(cluster.Await(request, "the partial list")));

        static ValueTask<ReadOnlyMemory<byte>[]> Request(SimulatedNode node, CancellationToken cancellation) =>
            new(node.Node!.WaitingLeasesAsync(cancellation));
    }

    /// <summary>
    /// Decodes the nodes' lists of waiting lease requests and returns the first queue that each request names, sorted and without
    /// duplicates.
    /// </summary>
    private static string[] Queues(ReadOnlyMemory<byte>[] responses)
    {
        var queues = new SortedSet<string>(StringComparer.Ordinal);
        foreach (ReadOnlyMemory<byte> leases in responses)
        {
            var reader = new MessagePackReader(leases.Span);
            while (reader.Position < leases.Length)
            {
                Assert.True(LeaseCommand.TryRead(leases.Span[reader.Position..], out LeaseCommand command) && reader.TrySkip());
                Assert.True(command.Queues.TryReadString(out ReadOnlySpan<byte> queue));
                queues.Add(Encoding.UTF8.GetString(queue));
            }
        }

        return [.. queues];
    }

    /// <summary>A partitioned node cannot know which jobs exist, even though it still considers itself the leader.</summary>
    [Fact]
    public void APartitionedLeaderDoesNotReportAnEmptyQueue()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 40);
        cluster.StartAll();
        SimulatedNode old = cluster.AwaitLeader();
        cluster.Enqueue(old, "other", "0");
        cluster.Network.Isolate(old.Id);
        Task<CommandOutcome> request = cluster.LeaseAsync(old, "work", 1, waitMs: 0).AsTask();
        cluster.RunUntil(() => cluster.Leader() is { } now && now != old, "another node leads");
        cluster.Enqueue(cluster.AwaitLeader(), "work", "1");
        Assert.False(request.IsCompleted);
        cluster.Network.Heal();
        Assert.Equal(
            "1",
            Assert.Single(TestCommands.Grants(cluster.Await(new ValueTask<CommandOutcome>(request), "a response"))).Payload
        );
    }

    [Fact]
    public void AWaitContinuesAtTheNextLeader()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 33);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode follower = cluster.Nodes.Find(node => node != leader)!;
        Task<CommandOutcome> waiting = cluster.LeaseAsync(follower, "work", 1, waitMs: 20_000).AsTask();
        cluster.RunFor(1_000);
        cluster.Crash(leader, CrashMode.ProcessDeath);
        cluster.Enqueue(cluster.AwaitLeader(), "work", "1");
        cluster.RunUntil(() => waiting.IsCompleted, "the lease is granted by the new leader");
        Assert.Single(TestCommands.Grants(cluster.Await(new ValueTask<CommandOutcome>(waiting), "the grant")));
    }

    [Fact]
    public void WaitersAreServedInOrderOfArrival()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 34);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        var waiting = new List<Task<CommandOutcome>>();
        for (int i = 0; i < 5; i++)
        {
            waiting.Add(cluster.LeaseAsync(leader, "work", 1, waitMs: 60_000).AsTask());
            cluster.RunFor(20);
        }

        for (int i = 0; i < 5; i++)
        {
            cluster.Enqueue(leader, "work", $"{i}");
            cluster.RunFor(100);
            Assert.Equal(i + 1, waiting.Count(task => task.IsCompleted));
            Assert.True(waiting[i].IsCompleted, $"waiter {i} must be served by job {i}");
        }
    }

    [Fact]
    public void RequestsThatPullAheadDoNotWaitForEachOther()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 38);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        for (int i = 0; i < 25; i++)
            cluster.Await(cluster.EnqueueAsync(leader, "work", $"{i}", delayMs: 60_000 + i), "a scheduled job");
        cluster.RunFor(100);
        LogIndex before = leader.Node!.Status().Shards[0].LastIndex;
        List<Task<CommandOutcome>> requests =
        [
            .. Enumerable
                .Range(0, 10)
                .Select(_ => cluster.LeaseAsync(leader, "work", 5, waitMs: 60_000, pullAheadMs: 120_000).AsTask()),
        ];
        cluster.RunUntil(
            () => requests.Count(task => task.IsCompleted) == 5,
            "all requests for which there are jobs are granted"
        );
        cluster.RunFor(100);
        Assert.InRange(leader.Node.Status().Shards[0].LastIndex.Value - before.Value, 1, 3);
        for (int i = 0; i < 5; i++)
        {
            Assert.Equal(
                Enumerable.Range(5 * i, 5).Select(job => $"{job}"),
                TestCommands
                    .Grants(cluster.Await(new ValueTask<CommandOutcome>(requests[i]), "a grant"))
                    .Select(grant => grant.Payload)
            );
        }

        LogIndex after = leader.Node.Status().Shards[0].LastIndex;
        cluster.RunFor(2_000);
        Assert.Equal(after, leader.Node.Status().Shards[0].LastIndex);
        Assert.Equal(5, requests.Count(task => task.IsCompleted));
    }

    [Fact]
    public void RemainingJobsGoImmediatelyToTheNextPullAheadRequest()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 39);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        for (int i = 0; i < 4; i++)
            cluster.Await(cluster.EnqueueAsync(leader, "work", $"{i}", delayMs: 60_000 + (10_000 * i)), "a scheduled job");
        byte[] near = TestCommands.Lease("work"u8, 1_000, 60_000, pullAheadMs: 61_000);
        byte[] far = TestCommands.Lease("work"u8, 1_000, 60_000, pullAheadMs: 120_000);
        Task<CommandOutcome> first = leader
            .Node!.LeaseAsync([new LeaseSegment(new ShardId(0), near)], 60_000, CancellationToken.None)
            .AsTask();
        Task<CommandOutcome> second = leader
            .Node.LeaseAsync([new LeaseSegment(new ShardId(0), far)], 60_000, CancellationToken.None)
            .AsTask();
        cluster.RunUntil(() => first.IsCompleted, "the first request is granted");
        long granted = cluster.Clock.MonotonicMicroseconds;
        cluster.RunUntil(() => second.IsCompleted, "the remaining jobs are granted");
        Assert.True(
            cluster.Clock.MonotonicMicroseconds - granted < 8_000,
            "the second grant must not wait for the next timer check"
        );
    }

    [Fact]
    public void AGrantIsRevokedIfItsCallerIsGone()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 35);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode follower = cluster.Nodes.Find(node => node != leader)!;
        using var gone = new CancellationTokenSource();
        Task<CommandOutcome> waiting = cluster.LeaseAsync(follower, "work", 1, waitMs: 20_000, gone: gone.Token).AsTask();
        cluster.RunFor(500);
        Task<CommandOutcome> enqueued = cluster.EnqueueAsync(leader, "work", "1").AsTask();
        cluster.RunUntil(() => enqueued.IsCompleted, "the job is enqueued");
        gone.Cancel();
        cluster.RunFor(2_000);
        CommandOutcome outcome = cluster.Await(cluster.LeaseAsync(leader, "work", 1, waitMs: 0), "a lease");
        Assert.Equal("1", Assert.Single(TestCommands.Grants(outcome)).Payload);
        Assert.True(waiting.IsCompleted);
    }

    /// <summary>
    /// The lease request has already ended with an unknown outcome when the leader leases a job to it. Unless that lease is
    /// revoked, the job stays leased for an hour without a worker.
    /// </summary>
    [Fact]
    public void AGrantIsRevokedIfNoRequestAwaitsIt()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 41);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode follower = cluster.Nodes.Find(node => node != leader)!;
        Task<CommandOutcome> asked = cluster.LeaseAsync(follower, "work", 1, waitMs: 60_000, leaseMs: 3_600_000).AsTask();
        cluster.RunFor(500);
        ReplyTable replies = follower.Node!.Parts.Shared.Replies;
        var open = new List<PendingRequest>();
        replies.CopyTo(new ShardId(0), open);
        Assert.True(replies.TryTake(default, Assert.Single(open).Number, out PendingRequest? request));
        request!.Complete(CommandOutcome.Unknown(request.Shard));
        Assert.True(asked.IsCompleted);
        cluster.Enqueue(leader, "work", "1");
        CommandOutcome lease = cluster.Await(cluster.LeaseAsync(leader, "work", 1, waitMs: 2_000), "a lease");
        Assert.Equal("1", Assert.Single(TestCommands.Grants(lease)).Payload);
    }

    [Fact]
    public void ACancelledRepeatDoesNotRevokeTheOriginalLease()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 36);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        cluster.Enqueue(leader, "work", "1");
        byte[] body = TestCommands.Lease("work"u8, 1, 60_000, key: 7);
        (JobId job, ulong fence, _) = Assert.Single(TestCommands.Grants(Request(leader, CancellationToken.None)));
        using var gone = new CancellationTokenSource();
        cluster.RunFor(200);
        LogIndex before = leader.Node!.Parts.Replica.Shards[0].Raft.LastIndex;
        Task<CommandOutcome> repeat = leader.Node.LeaseAsync([new LeaseSegment(default, body)], 0, gone.Token).AsTask();
        cluster.RunUntil(() => leader.Node.Parts.Replica.Shards[0].Raft.LastIndex > before, "the repeated request is in the log");
        Assert.False(repeat.IsCompleted);
        gone.Cancel();
        cluster.RunUntil(() => repeat.IsCompleted, "the repeated request completes");
        cluster.RunFor(1_000);
        ValueTask<CommandOutcome> ack = leader.Node.SubmitAsync(default, CommandType.Ack, TestCommands.Ack(job, fence));
        Assert.Equal(LeaseVerbStatus.Ok, TestCommands.Status(cluster.Await(ack, "an ack of the first request's lease")));

        CommandOutcome Request(SimulatedNode node, CancellationToken callerGone) =>
            cluster.Await(node.Node!.LeaseAsync([new LeaseSegment(default, body)], 0, callerGone), "a lease");
    }

    [Fact]
    public void ARepeatedRequestGetsTheSameLeasesFromAnEmptyQueue()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 37);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode follower = cluster.Nodes.Find(node => node != leader)!;
        cluster.Enqueue(leader, "work", "1");
        byte[] body = TestCommands.Lease("work"u8, 1, 60_000, key: 7);
        foreach (SimulatedNode node in new[] { leader, leader, follower })
        {
            CommandOutcome outcome = cluster.Await(
                node.Node!.LeaseAsync([new LeaseSegment(default, body)], 0, default),
                "a lease"
            );
            Assert.Equal("1", Assert.Single(TestCommands.Grants(outcome)).Payload);
        }
    }

    [Fact]
    public void AWaitingRepeatImmediatelyGetsTheGrantOfTheFirst()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 38);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        byte[] body = TestCommands.Lease("work"u8, 1, 60_000, key: 7);
        List<Task<CommandOutcome>> both =
        [
            .. cluster
                .Nodes.Take(2)
                .Select(node => node.Node!.LeaseAsync([new LeaseSegment(default, body)], 60_000, default).AsTask()),
        ];
        cluster.RunFor(500);
        cluster.Enqueue(leader, "work", "1");
        cluster.RunFor(200);
        Assert.All(both, task => Assert.True(task.IsCompleted));
        Assert.All(both, task =>
            Assert.Single(TestCommands.Grants(cluster.Await(new ValueTask<CommandOutcome>(task), "a lease")))
        );
    }

    [Fact]
    public void AScheduledJobWakesItsWaiterWhenItFallsDue()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 36);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        Task<CommandOutcome> waiting = cluster.LeaseAsync(leader, "work", 1, waitMs: 20_000).AsTask();
        cluster.Await(cluster.EnqueueAsync(leader, "work", "1", delayMs: 5_000), "an enqueue");
        long begun = cluster.Clock.MonotonicMicroseconds;
        cluster.RunUntil(() => waiting.IsCompleted, "the job is due");
        Assert.InRange(cluster.Clock.MonotonicMicroseconds - begun, 4_990_000, 5_100_000);
    }

    /// <summary>
    /// Simulates stopping all nodes together, so that no leader remains to confirm that the queue is empty. A waiting lease
    /// request must end promptly instead of lasting until the shutdown timeout.
    /// </summary>
    [Fact]
    public void ANodeThatStopsWithoutALeaderDoesNotHoldWaitsUntilItsDrainIsOver()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 42);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        Task<CommandOutcome> waiting = cluster.LeaseAsync(leader, "work", 1, waitMs: 60_000).AsTask();
        cluster.RunFor(500);
        foreach (SimulatedNode other in cluster.Nodes.FindAll(node => node != leader))
            cluster.Crash(other, CrashMode.ProcessDeath);
        Task stopped = leader.Node!.StopAsync(TimeSpan.FromSeconds(30));
        cluster.RunUntil(() => waiting.IsCompleted, "the wait ends", 3_000);
        Assert.Equal(OutcomeKind.Unknown, cluster.Await(new ValueTask<CommandOutcome>(waiting), "a response").Kind);
        cluster.RunUntil(() => stopped.IsCompleted, "the node has stopped", 3_000);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void AWaitOutlivesTheWindowOfRequestNumbers()
    {
        var cluster = new SimulatedCluster(1, 1, seed: 37);
        cluster.StartAll();
        SimulatedNode node = cluster.AwaitLeader();
        Task<CommandOutcome> waiting = cluster.LeaseAsync(node, "work", 1, waitMs: 60_000).AsTask();
        cluster.RunFor(10);
        for (int i = 0; i < 70; i++)
        {
            var others = new List<Task<CommandOutcome>>();
            for (int j = 0; j < 1_000; j++)
                others.Add(cluster.EnqueueAsync(node, "other", "1").AsTask());
            cluster.RunUntil(() => others.TrueForAll(task => task.IsCompleted), "the other requests complete");
        }

        cluster.Enqueue(node, "work", "1");
        Assert.Single(TestCommands.Grants(cluster.Await(new ValueTask<CommandOutcome>(waiting), "the grant")));
    }
}
