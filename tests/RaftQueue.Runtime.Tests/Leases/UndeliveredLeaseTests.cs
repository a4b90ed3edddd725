using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>A job does not lose an attempt to a lease that a live worker never receives.</summary>
public sealed class UndeliveredLeaseTests
{
    private const long WaitMs = 20_000;
    private const long LeaseMs = 10_000;

    /// <summary>
    /// A worker's lease request is waiting at a leader whose disk stalls. When the request fails, the worker repeats it at the
    /// next node, as the .NET client does, and must receive the job as its first attempt.
    /// </summary>
    [Theory]
    [InlineData(Loop.Apply, true)]
    [InlineData(Loop.Apply, false)]
    [InlineData(Loop.Log, true)]
    [InlineData(Loop.Log, false)]
    [Trait("Category", "Long")]
    public void AWorkerAtALeaderWithAStalledDiskReceivesTheFirstAttempt(string stalledLoop, bool hasKey)
    {
        using SimulatedCluster cluster = Started(out SimulatedNode stalled, out SimulatedNode other);
        byte key = hasKey ? (byte)1 : (byte)0;
        Task<CommandOutcome> lease = Lease(stalled, key);
        cluster.RunFor(100);
        stalled.Loops!.Hold(stalledLoop, ManualLoopHost.Forever);

        // Generate more traffic than the new leader will send to a follower whose disk stores nothing, so that the stalled node
        // falls behind.
        for (int i = 0; i < 100; i++)
            cluster.Enqueue(other, "other", new string('1', 200_000));
        cluster.RunUntil(() => cluster.Leader() is { } leader && leader != stalled, "another node leads");
        cluster.RunFor(2_000);
        cluster.Enqueue(other, "work", "1");

        CommandOutcome outcome = cluster.Await(new ValueTask<CommandOutcome>(lease), "a response", 60_000);
        if (outcome.Kind != OutcomeKind.Applied)
            outcome = Await(cluster, Lease(other, key));
        Assert.Equal(1, AttemptOf(outcome));
    }

    /// <summary>
    /// A stopping worker repeats its request without a wait, while a proxy keeps the original connection open. A job that arrives
    /// after the empty response must go to another worker.
    /// </summary>
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void ARepeatWithoutAWaitEndsTheOriginalRequest(bool isOriginalAtLeader, bool isRepeatAtLeader)
    {
        using SimulatedCluster cluster = Started(out SimulatedNode leader, out SimulatedNode follower);
        Task<CommandOutcome> original = Lease(isOriginalAtLeader ? leader : follower, key: 1);
        cluster.RunFor(100);
        Task<CommandOutcome> otherWorker = Lease(leader, key: 2);
        Assert.Equal(ResultCode.Empty, Await(cluster, Lease(isRepeatAtLeader ? leader : follower, key: 1, waitMs: 0)).Code);
        cluster.Enqueue(leader, "work", "1");
        Assert.Equal(ResultCode.Empty, Await(cluster, original).Code);
        Assert.Equal(1, AttemptOf(Await(cluster, otherWorker)));
    }

    [Fact]
    public void AStalledNodeRejectsLeaseRequestsUntilItRecovers()
    {
        using SimulatedCluster cluster = Started(out SimulatedNode leader, out SimulatedNode follower);
        follower.Loops!.Hold(Loop.Apply, cluster.Clock.MonotonicMicroseconds + 5_000_000);
        cluster.Enqueue(leader, "work", "1");
        cluster.RunFor(2_000);
        CommandOutcome rejected = Await(cluster, Lease(follower, key: 1));
        Assert.Equal((OutcomeKind.NotApplied, NotAppliedReason.Stalled), (rejected.Kind, rejected.Reason));
        cluster.RunFor(4_000);
        Assert.Equal(1, AttemptOf(Await(cluster, Lease(follower, key: 1))));
    }

    /// <summary>
    /// A follower forwards the same lease request twice. Before the second copy reaches the leader, the worker acks the job from
    /// the first, which frees the idempotency key. The second copy must still not lease a job.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ALateCopyOfACompletedRequestLeasesNothing(bool isSecondJobReady)
    {
        using SimulatedCluster cluster = Started(out SimulatedNode leader, out SimulatedNode follower);
        Task<CommandOutcome> lease = Lease(follower, key: 1);
        cluster.RunFor(100);
        cluster.Network.Clog(follower.Id, leader.Id, cluster.Clock.MonotonicMicroseconds + 200_000);
        ReplicaLoop loop = follower.Node!.Parts.Replica;
        loop.Post(now => loop.Shard(default).Router.LeaderChanged(now));
        cluster.RunFor(1);
        cluster.Enqueue(leader, "work", "1");
        (JobId job, ulong fence, _) = Assert.Single(TestCommands.Grants(Await(cluster, lease)));
        cluster.Await(leader.Node!.SubmitAsync(default, CommandType.Ack, TestCommands.Ack(job, fence)), "an ack");

        if (isSecondJobReady)
            cluster.Enqueue(leader, "work", "2");
        cluster.RunFor(1_000);
        Assert.Equal(0, leader.Node.Parts.Applies[0].Leases.Count);
        if (!isSecondJobReady)
            cluster.Enqueue(leader, "work", "2");
        Assert.Equal(1, AttemptOf(Await(cluster, Lease(follower, key: 2))));
    }

    /// <summary>
    /// A follower resends a request without a key, as it does after a leader change, and the copy is granted the second job.
    /// Until the follower revokes that grant, only a group or a limit keeps the third job from overtaking it.
    /// </summary>
    [Theory]
    [InlineData(null, "unset", "1 3 2")]
    [InlineData("g", "unset", "1 2 3")]
    [InlineData(null, "one", "1 2 3")]
    public void ASecondGrantKeepsTheOrderOfAGroupAndOfALimitOfOne(string? group, string limit, string order)
    {
        using SimulatedCluster cluster = Started(out SimulatedNode leader, out SimulatedNode follower);
        using PooledBuffer putLimit = new(),
            enqueue = new();
        PutLimitCommand.Write(new MessagePackWriter(putLimit), default, "one"u8, new Limit(1, null));
        Submit(CommandType.PutLimit, putLimit.WrittenSpan);
        EnqueueCommand.WriteStart(new MessagePackWriter(enqueue), default, "work"u8, single: false, 3);
        for (int i = 1; i <= 3; i++)
            new PlainJob
            {
                Payload = $"{i}",
                Group = group,
                Limits = [limit],
            }.Write(new MessagePackWriter(enqueue));
        var received = new List<string>();

        Task<CommandOutcome> resent = Lease(follower, key: 0);
        cluster.RunFor(100);
        cluster.Network.Clog(follower.Id, leader.Id, cluster.Clock.MonotonicMicroseconds + 100_000);
        ReplicaLoop loop = follower.Node!.Parts.Replica;
        loop.Post(now => loop.Shard(default).Router.LeaderChanged(now));
        cluster.RunFor(1);
        Submit(CommandType.Enqueue, enqueue.WrittenSpan);
        Work(resent);
        follower.Loops!.Hold(Loop.Apply, cluster.Clock.MonotonicMicroseconds + 300_000);
        cluster.RunFor(150);
        Work(Lease(leader, key: 0, waitMs: 0));
        Assert.DoesNotContain("2", received);

        cluster.RunFor(1_000);
        Work(Lease(leader, key: 0, waitMs: 0));
        Work(Lease(leader, key: 0, waitMs: 0));
        Assert.Equal(order, string.Join(' ', received));

        void Submit(CommandType type, ReadOnlySpan<byte> body) =>
            Assert.Equal(ResultCode.Ok, cluster.Await(leader.Node!.SubmitAsync(default, type, body), "a response").Code);

        void Work(Task<CommandOutcome> lease)
        {
            if (Await(cluster, lease) is not { Code: ResultCode.Ok } outcome)
                return;
            Assert.Equal(1, AttemptOf(outcome));
            (JobId job, ulong fence, string payload) = Assert.Single(TestCommands.Grants(outcome));
            received.Add(payload);
            Submit(CommandType.Ack, TestCommands.Ack(job, fence));
        }
    }

    private static SimulatedCluster Started(out SimulatedNode leader, out SimulatedNode follower)
    {
        var cluster = new SimulatedCluster(3, 1, seed: 50, options => options with { ResidentPagesPerShard = 16_384 });
        cluster.StartAll();
        SimulatedNode first = leader = cluster.AwaitLeader();
        follower = cluster.Nodes.Find(node => node != first)!;
        cluster.Enqueue(follower, "other", "1");
        return cluster;
    }

    private static Task<CommandOutcome> Lease(SimulatedNode node, byte key, long waitMs = WaitMs) =>
        node.Node!.LeaseAsync([new(default, TestCommands.Lease("work"u8, 1, LeaseMs, key))], waitMs, default).AsTask();

    private static CommandOutcome Await(SimulatedCluster cluster, Task<CommandOutcome> lease) =>
        cluster.Await(new ValueTask<CommandOutcome>(lease), "a response", 60_000);

    private static long AttemptOf(CommandOutcome leased)
    {
        Assert.Equal((OutcomeKind.Applied, ResultCode.Ok), (leased.Kind, leased.Code));
        Assert.True(CommandResultReader.TryRead(leased.Result.Span, out CommandResultReader result));
        MessagePackReader body = result.Body;
        Assert.True(body.TryOpenRows(out _));
        Assert.True(GrantView.TryRead(ref body, out GrantView grant));
        return grant.Job.Attempt;
    }
}
