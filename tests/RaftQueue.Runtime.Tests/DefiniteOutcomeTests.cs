using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>A request is reported as "not applied" only if no node can still apply it.</summary>
public sealed class DefiniteOutcomeTests
{
    [Fact]
    public void RejectingASecondCopyDoesNotDecideTheRequest()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 96);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode follower = cluster.Nodes.Find(node => node != leader)!;
        cluster.Enqueue(follower, "work", "0");

        // Stall the leader, so that the first copy of the request waits there while the follower sends a second copy, which is
        // rejected.
        leader.Loops!.Hold("replica", cluster.Clock.MonotonicMicroseconds + 100_000);
        Task<CommandOutcome> enqueued = cluster.EnqueueAsync(follower, "work", "1").AsTask();
        PendingRequest request = AwaitCopies(cluster, follower, 1);
        RequestRouter router = follower.Node!.Parts.Replica.Shards[0].Router;
        router.Reconnected(leader.Id, cluster.Clock.MonotonicMicroseconds);
        follower.Node.Parts.Replica.Handle!.Wake();
        AwaitCopies(cluster, follower, 2);
        router.Rejected(leader.Id, NotAppliedReason.DiskFull, request.Number);
        Assert.False(enqueued.IsCompleted, "the first copy may still be applied");
        CommandOutcome outcome = cluster.Await(new ValueTask<CommandOutcome>(enqueued), "the outcome of the enqueue");
        Assert.Equal((OutcomeKind.Applied, ResultCode.Ok), (outcome.Kind, outcome.Code));
        CommandOutcome lease = cluster.Await(cluster.LeaseAsync(leader, "work", 10, waitMs: 0), "a lease");
        Assert.Equal(["0", "1"], TestCommands.Grants(lease).Select(grant => grant.Payload));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ALeaseRequestToSeveralShardsIsUnknownWhenOneOfThemMayHaveGrantedIt(bool unknownFirst)
    {
        var cluster = new SimulatedCluster(3, 2, seed: 97);
        cluster.StartAll();
        SimulatedNode node = cluster.AwaitLeader();
        cluster.AwaitLeader(shard: 1);
        LeaseSegment[] segments =
        [
            new LeaseSegment(new ShardId(0), TestCommands.Lease("none"u8, 1, 60_000)),
            new LeaseSegment(new ShardId(1), TestCommands.Lease("nothing"u8, 1, 60_000)),
        ];
        Task<CommandOutcome> waiting = node.Node!.LeaseAsync(segments, 30_000, CancellationToken.None).AsTask();
        cluster.RunFor(1_000);
        PendingRequest unknown = Assert.Single(OpenRequests(node, 0));
        PendingRequest rejected = Assert.Single(OpenRequests(node, 1));
        CommandOutcome rejection = CommandOutcome.NotApplied(new ShardId(1), NotAppliedReason.Stopping);
        if (!unknownFirst)
            Decide(node, rejected, rejection);
        Decide(node, unknown, CommandOutcome.Unknown(new ShardId(0)));
        if (unknownFirst)
            Decide(node, rejected, rejection);
        Assert.Equal(OutcomeKind.Unknown, cluster.Await(new ValueTask<CommandOutcome>(waiting), "a response").Kind);
    }

    private static void Decide(SimulatedNode node, PendingRequest request, CommandOutcome outcome)
    {
        Assert.True(node.Node!.Parts.Shared.Replies.TryTake(request));
        request.Complete(outcome);
    }

    private static PendingRequest AwaitCopies(SimulatedCluster cluster, SimulatedNode node, int copies)
    {
        PendingRequest? request = null;
        cluster.RunUntil(
            () => (request = OpenRequests(node, 0).SingleOrDefault())?.Copies == copies,
            $"{copies} copies have been sent",
            50
        );
        return request!;
    }

    private static List<PendingRequest> OpenRequests(SimulatedNode node, ushort shard)
    {
        var open = new List<PendingRequest>();
        node.Node!.Parts.Shared.Replies.CopyTo(new ShardId(shard), open);
        return open;
    }
}
