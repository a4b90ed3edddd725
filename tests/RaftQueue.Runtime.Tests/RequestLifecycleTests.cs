using RaftQueue.Checkers;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// Tests requests while their circumstances change: a new leader, an exhausted limit, a stopping node, or a caller that
/// disconnects.
/// </summary>
public sealed class RequestLifecycleTests
{
    [Fact]
    public void ANewLeadersFirstTimestampIsNotStale()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 51);
        cluster.StartAll();
        cluster.Enqueue(cluster.AwaitLeader(), "other", "0");
        cluster.RunFor(200);
        foreach (SimulatedNode node in cluster.Nodes)
            cluster.Crash(node, CrashMode.ProcessDeath);
        cluster.RunFor(3_600_000);
        cluster.StartAll();

        // Submit requests after every network delivery, so that one of them reaches the new leader together with the vote that
        // elects it.
        long begun = cluster.Clock.MonotonicMicroseconds;
        long seen = 0;
        long submitted = 0;
        var enqueued = new List<Task<CommandOutcome>>();
        cluster.RunUntil(
            () =>
            {
                long now = cluster.Clock.MonotonicMicroseconds;
                if (now == seen && submitted != now)
                {
                    submitted = now;
                    foreach (SimulatedNode node in cluster.Nodes)
                    {
                        enqueued.Add(cluster.EnqueueAsync(node, "work", "1", delayMs: 600_000).AsTask());
                    }
                }

                seen = now;
                return cluster.Leader() is not null;
            },
            "a leader"
        );
        cluster.RunUntil(() => enqueued.TrueForAll(task => task.IsCompleted), "all requests complete");
        Assert.True(
            cluster.Clock.MonotonicMicroseconds - begun < 300_000_000,
            "the election must finish long before the first job is due"
        );
        CommandOutcome lease = cluster.Await(cluster.LeaseAsync(cluster.AwaitLeader(), "work", 1, waitMs: 100), "a lease");
        Assert.Equal((OutcomeKind.Applied, ResultCode.Empty), (lease.Kind, lease.Code));
    }

    [Fact]
    public void NoEntryIsBuiltThatConsensusWouldReject()
    {
        const int BodyBytes = 1_000_000;
        var cluster = new SimulatedCluster(3, 1, seed: 58);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        Proposals proposals = leader.Node!.Parts.Replica.Shards[0].Proposals;
        // No event loop runs while these commands are proposed, so none of their entries becomes durable.
        long now = cluster.Clock.MonotonicMicroseconds;
        for (int added = 0; proposals.IsEmpty; added++)
        {
            Assert.True(added < 100, "the entries that are not yet durable must be bounded");
            proposals.AddOwn(CommandType.Enqueue, new byte[BodyBytes]);
            proposals.Flush(now);
        }

        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int round = 0; round < 10; round++)
            proposals.Flush(now);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, BodyBytes);
        Assert.Equal(1, proposals.Count);
    }

    [Fact]
    public void ASlowLeaderDiskIsReportedAsOverloadedNotAsNoLeader()
    {
        var cluster = new SimulatedCluster(1, 1, seed: 59);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(leader, "work", "0").Kind);
        leader.Loops!.Hold("log", long.MaxValue);
        Proposals proposals = leader.Node!.Parts.Replica.Shards[0].Proposals;
        for (int added = 0; proposals.IsEmpty; added++)
        {
            Assert.True(added < 100, "the entries that are not yet durable must be bounded");
            proposals.AddOwn(CommandType.Enqueue, new byte[1_000_000]);
            proposals.Flush(cluster.Clock.MonotonicMicroseconds);
        }

        CommandOutcome outcome = cluster.Enqueue(leader, "work", "1");
        Assert.Equal(leader, cluster.Leader());
        Assert.Equal((OutcomeKind.NotApplied, NotAppliedReason.Overloaded), (outcome.Kind, outcome.Reason));
    }

    [Fact]
    public void AWaiterGetsTheFinishedJobEvenIfItIsNotRetained()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 60);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        using var body = new PooledBuffer();
        var writer = new MessagePackWriter(body);
        EnqueueCommand.WriteStart(writer, default, "work"u8, single: true, 1);
        new JobSpec
        {
            PayloadKind = PayloadKind.Json,
            Payload = "1"u8,
            KeepMs = 0,
        }.Write(writer);
        cluster.Await(leader.Node!.SubmitAsync(new ShardId(0), CommandType.Enqueue, body.WrittenSpan), "a job");
        (JobId job, ulong fence, _) = Assert.Single(
            TestCommands.Grants(cluster.Await(cluster.LeaseAsync(leader, "work", 1, waitMs: 0), "a lease"))
        );
        List<Task<ReadOutcome>> held =
        [
            .. cluster.Nodes.Select(node =>
                node.Node!.ReadJobAsync(job, withPayload: true, 60_000, ReadConsistency.Linearizable).AsTask()
            ),
        ];
        cluster.RunFor(500);
        CommandOutcome ack = cluster.Await(
            leader.Node.SubmitAsync(job.Shard, CommandType.Ack, TestCommands.Ack(job, fence)),
            "an ack"
        );
        foreach (Task<ReadOutcome> read in held)
        {
            ReadOutcome found = cluster.Await(new ValueTask<ReadOutcome>(read), "the job", 1_000);
            Assert.Equal((true, true, ack.Index), (found.Decided, found.Found, found.Index));
            Assert.Equal(JobState.Succeeded, JobSnapshot.Read(found.Result.Span, out _).State);
        }

        Assert.False(cluster.Await(leader.Node.ReadJobAsync(job, true, 0, ReadConsistency.Linearizable), "nothing").Found);
    }

    [Fact]
    public void AFullLeaderStillAcceptsForwardedCommandsThatFinishWork()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 57);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        NodeId other = cluster.Nodes.Find(node => node != leader)!.Id;
        Proposals proposals = leader.Node!.Parts.Replica.Shards[0].Proposals;
        // The replica loop does not run in between, so no command is proposed.
        proposals.AddForwarded(other, Forwarded(CommandType.Enqueue, Proposals.MaxWaitingCommands + 1));
        int full = proposals.Count;
        proposals.AddForwarded(other, Forwarded(CommandType.Enqueue, 1));
        Assert.Equal(full, proposals.Count);
        foreach (CommandType finishing in new[] { CommandType.Ack, CommandType.Nack, CommandType.Extend, CommandType.Cancel })
        {
            proposals.AddForwarded(other, Forwarded(finishing, 1));
            Assert.Equal(++full, proposals.Count);
        }

        proposals.AddForwarded(other, Forwarded(CommandType.Ack, 2 * Proposals.MaxWaitingCommands));
        full = proposals.Count;
        proposals.AddForwarded(other, Forwarded(CommandType.Ack, 1));
        Assert.Equal(full, proposals.Count);
    }

    /// <summary>Encodes commands as a follower forwards them, each with a body that is rejected when it is applied.</summary>
    private static byte[] Forwarded(CommandType type, int count)
    {
        byte[] frames = new byte[count * CommandFrame.HeaderSize];
        for (int i = 0; i < count; i++)
            CommandFrame.WriteHeader(
                frames.AsSpan(i * CommandFrame.HeaderSize),
                (ushort)type,
                new Incarnation(9),
                (ulong)i + 1,
                0
            );
        return frames;
    }

    [Fact]
    [Trait("Category", "Long")]
    public void ARequestReportedAsNotAppliedIsNeverApplied()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 52);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode follower = cluster.Nodes.Find(node => node != leader)!;
        var rejected = new HashSet<string>();
        for (int i = 0; i < 60; i++)
        {
            cluster.Network.Isolate(follower.Id);
            cluster.RunFor(1_000);
            Task<CommandOutcome> enqueued = cluster.EnqueueAsync(follower, "work", $"{i}").AsTask();
            cluster.RunFor(2_850 + (5 * i));
            cluster.Network.Heal();
            cluster.RunUntil(() => enqueued.IsCompleted, "a response");
            if (cluster.Await(new ValueTask<CommandOutcome>(enqueued), "it").Kind == OutcomeKind.NotApplied)
                rejected.Add($"{i}");
            cluster.RunFor(500);
        }

        Assert.NotEmpty(rejected);
        while (true)
        {
            CommandOutcome lease = cluster.Await(cluster.LeaseAsync(cluster.AwaitLeader(), "work", 100, waitMs: 0), "a lease");
            var grants = TestCommands.Grants(lease);
            if (grants.Count == 0)
                break;
            foreach ((_, _, string payload) in grants)
                Assert.DoesNotContain(payload, rejected);
        }
    }

    [Fact]
    public void CancelledCallersLeaveNoRequestBehind()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 53, options => options with { MaxPendingRequests = 8 });
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        foreach (SimulatedNode node in cluster.Nodes)
        {
            for (int i = 0; i < 20; i++)
            {
                using var gone = new CancellationTokenSource();
                Task<CommandOutcome> waiting = cluster.LeaseAsync(node, "work", 1, waitMs: 30_000, gone: gone.Token).AsTask();
                cluster.RunFor(20);
                gone.Cancel();
                cluster.RunFor(20);
                Assert.True(waiting.IsCompleted, $"request {i} of node {node.Id} must have completed");
            }

            Assert.Equal(ResultCode.Ok, cluster.Enqueue(node, "other", "1").Code);
        }
    }

    [Fact]
    public void AJobDoesNotGoToANodeThatIsGone()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 54);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode follower = cluster.Nodes.Find(node => node != leader)!;
        Task<CommandOutcome> lost = cluster.LeaseAsync(follower, "work", 1, waitMs: 60_000).AsTask();
        cluster.RunFor(500);
        Assert.False(lost.IsCompleted);
        cluster.Crash(follower, CrashMode.ProcessDeath);
        cluster.RunFor(100);
        cluster.Enqueue(leader, "work", "1");
        CommandOutcome lease = cluster.Await(cluster.LeaseAsync(leader, "work", 1, waitMs: 0), "a lease");
        Assert.Equal("1", Assert.Single(TestCommands.Grants(lease)).Payload);
    }

    [Theory]
    [InlineData(ReadConsistency.Stale)]
    [InlineData(ReadConsistency.Linearizable)]
    public void AReadCompletesWhenItsNodeStops(ReadConsistency consistency)
    {
        for (ulong seed = 60; seed < 70; seed++)
        {
            var cluster = new SimulatedCluster(3, 1, seed);
            cluster.StartAll();
            SimulatedNode leader = cluster.AwaitLeader();
            SimulatedNode node = cluster.Nodes.Find(each => each != leader)!;
            var reads = new List<Task<ReadOutcome>>();
            Task stop = node.Node!.StopAsync(TimeSpan.Zero);
            for (int i = 0; i < 200 && !stop.IsCompleted; i++)
            {
                reads.Add(node.Node.ReadAsync(new ShardId(0), consistency, 0, static (_, _, _) => false).AsTask());
                cluster.RunFor(1);
            }

            Assert.True(stop.IsCompleted, "the node must have stopped");
            cluster.RunFor(10);
            Assert.All(reads, read => Assert.True(read.IsCompleted));
        }
    }

    /// <summary>
    /// On real threads, some time passes between the end of the drain and the closing of the node. A command that was accepted in
    /// that interval would end with an unknown outcome.
    /// </summary>
    [Fact]
    public void ADrainedNodeRejectsCommands()
    {
        var cluster = new SimulatedCluster(1, 1, 70);
        cluster.StartAll();
        Node node = cluster.AwaitLeader().Node!;
        var stop = new NodeStop(node.Parts.Shared, long.MaxValue);
        node.Parts.Replica.Post(now => node.Parts.Replica.BeginStop(stop, now));
        cluster.RunFor(1000);
        Assert.True(stop.Drained.IsCompleted);
        Task<CommandOutcome> late = node.Parts.Replica.Shards[0].Router.Submit(CommandType.Enqueue, new byte[1], out _);
        Assert.Equal(NotAppliedReason.Stopping, cluster.Await(new ValueTask<CommandOutcome>(late), "a late command").Reason);
    }
}
