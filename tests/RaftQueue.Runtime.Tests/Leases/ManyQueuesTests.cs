using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>Lease requests that name many queues use bounded memory and are served like any other request.</summary>
public sealed class ManyQueuesTests
{
    private static readonly ShardId Shard = new(0);

    [Fact]
    public void LargeRequestsAreRejectedOverTheirBudgetAndLeaveCapacityForOthers()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 401, options => options with { MaxLeaseWaiterBytes = 200_000 });
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode follower = cluster.Nodes.Find(node => node != leader)!;
        List<Task<CommandOutcome>> waiting = [];
        for (int i = 0; i < 20; i++)
            waiting.Add(Wait(follower, Names(i, 200)));
        cluster.RunFor(500);
        int rejected = waiting.Count(task => task.IsCompleted);
        Assert.InRange(rejected, 10, 18);
        Assert.All(waiting.Where(task => task.IsCompleted), task =>
            Assert.Equal(NotAppliedReason.Overloaded, cluster.Await(new ValueTask<CommandOutcome>(task), "a response").Reason)
        );

        Task<CommandOutcome> other = Wait(follower, ["work"]);
        cluster.RunFor(500);
        Assert.False(other.IsCompleted);
        cluster.Enqueue(leader, "work", "1");
        cluster.RunUntil(() => other.IsCompleted, "the request is served");

        LeaseWaiters waiters = leader.Node!.Parts.Applies[0].Leases;
        Assert.InRange(waiters.Bytes, 50_000, 200_000);
        cluster.RunUntil(() => waiting.TrueForAll(task => task.IsCompleted), "all waits have ended", 30_000);
        Assert.Equal(0, waiters.Bytes);
    }

    /// <summary>No node reaches its own limit on pending requests here, but together they could fill the leader.</summary>
    [Fact]
    public void OneTokenCannotFillTheLeadersMemoryThroughSeveralNodes()
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 404, options => options with { MaxLeaseWaiterBytes = 20_000 });
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        foreach (string name in new[] { "greedy", "other" })
            cluster.Await(
                leader.Node!.SubmitAsync(Shard, CommandType.CreateToken, TokenCommands.Create(name, roles: Roles.Work)),
                "a token"
            );
        PlainCaller[] callers = [.. leader.Node!.AccessTokens.Tokens.Select(token => new PlainCaller(token.Id))];

        // The second round shows that the share is returned.
        for (int round = 0; round < 2; round++)
        {
            Task<CommandOutcome>[] greedy = [.. Enumerable.Range(0, 60).Select(i => WaitAs(callers[0], cluster.Nodes[i % 3]))];
            cluster.RunFor(500);
            Assert.InRange(leader.Node.Parts.Applies[0].Leases.Bytes, 15_000, 17_000);
            Task<CommandOutcome> other = WaitAs(callers[1], leader);
            cluster.RunFor(500);
            Assert.False(other.IsCompleted);
            cluster.RunUntil(() => other.IsCompleted && greedy.All(task => task.IsCompleted), "all waits have ended", 30_000);
        }

        static Task<CommandOutcome> WaitAs(PlainCaller caller, SimulatedNode node) =>
            node.Node!.LeaseAsync([new LeaseSegment(Shard, caller.AddTo(TestCommands.Lease(["work"])))], 5_000, default).AsTask();
    }

    /// <summary>
    /// The old leader frees the memory of its waiting lease requests when it steps down, and the new leader serves them.
    /// </summary>
    [Fact]
    public void WaitersMoveToTheNewLeader()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 402);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        Task<CommandOutcome> waiting = Wait(cluster.Nodes.Find(node => node != leader)!, Names(0, 50));
        cluster.RunFor(100);
        Assert.True(leader.Node!.Parts.Applies[0].Leases.Bytes > 0);
        leader.Node.Parts.Replica.Shards[0].Raft.StepDown("a test", cluster.Clock.MonotonicMicroseconds / 1000);
        cluster.RunFor(3_000);
        SimulatedNode next = cluster.AwaitLeader();
        Assert.Equal([next], cluster.Nodes.FindAll(node => node.Node!.Parts.Applies[0].Leases.Bytes > 0));
        cluster.Enqueue(next, "q0-49", "1");
        cluster.RunUntil(() => waiting.IsCompleted, "the request is served");
    }

    /// <summary>
    /// A waiting lease request must get a job as soon as the job is due within the request's <c>pullAheadMs</c>, even if many
    /// other requests are ahead of it. The leader checks only a limited number of queues per pass, so it must reach that request
    /// in a later pass.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void TheLastOfManyWaitersGetsAJobThatEntersItsPullAheadWindow()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 403);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        cluster.Await(cluster.EnqueueAsync(leader, "late", "1", delayMs: 10_000), "a scheduled job");
        List<Task<CommandOutcome>> waiting = [];
        for (int i = 0; i < 45; i++)
            waiting.Add(Wait(leader, Names(i, 1000), pullAheadMs: 5_000));
        Task<CommandOutcome> last = Wait(leader, ["late"], pullAheadMs: 5_000);
        cluster.RunFor(4_500);
        Assert.False(last.IsCompleted);
        cluster.RunFor(700);
        Assert.True(last.IsCompleted);
        Assert.Single(TestCommands.Grants(cluster.Await(new ValueTask<CommandOutcome>(last), "the grant")));
        Assert.DoesNotContain(waiting, task => task.IsCompleted);
    }

    private static string[] Names(int first, int count) => [.. Enumerable.Range(0, count).Select(i => $"q{first}-{i}")];

    private static Task<CommandOutcome> Wait(SimulatedNode at, string[] queues, long pullAheadMs = 0) =>
        at.Node!.LeaseAsync([new LeaseSegment(Shard, TestCommands.Lease(queues, pullAheadMs))], 20_000, CancellationToken.None)
            .AsTask();
}
