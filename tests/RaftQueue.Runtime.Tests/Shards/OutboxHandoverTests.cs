using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>A new leader takes over the delivery of messages to other shards.</summary>
public sealed class OutboxHandoverTests
{
    private static readonly string s_source = QueueIn(0);
    private static readonly string s_target = QueueIn(1);

    /// <summary>
    /// The new leader's state still contains a message that its predecessor has confirmed. The receiver would reject that
    /// message, and the retry delay would hold back all later ones.
    /// </summary>
    [Fact]
    public void ALeaderThatIsStillApplyingEntriesDoesNotResendConfirmedMessages()
    {
        using var cluster = new SimulatedCluster(3, 2, seed: 57);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader(),
            receiver = cluster.AwaitLeader(1);
        SimulatedNode next = cluster.Nodes.Find(node => node != leader && node != receiver)!;
        ShardApply behind = next.Node!.Parts.Applies[0];

        SendFollowUp(cluster, leader);
        cluster.RunUntil(() => behind.Link.Applied.HasMessages, "the next leader has applied the first message");
        next.Loops!.Hold(Loop.Apply, cluster.Clock.MonotonicMicroseconds + 200_000);
        cluster.RunFor(30);
        SendFollowUp(cluster, leader);
        cluster.RunFor(30);
        _ = leader.Node!.ChangeAsync(default, new ClusterChange(ClusterChangeKind.Lead, next.Id));
        cluster.RunUntil(() => cluster.Leader() == next, "the leadership is transferred");
        Assert.True(behind.Link.Applied.HasMessages, "the new leader must still be behind");

        SendFollowUp(cluster, next);
        JobStore target = receiver.Node!.Parts.Applies[1].Store;
        cluster.RunUntil(() => target.JobCount == 3, "the last follow-up job arrives without a retry delay", ms: 200);
    }

    /// <summary>Submits an ack with a follow-up job for the other shard, and returns before the ack is applied.</summary>
    private static void SendFollowUp(SimulatedCluster cluster, SimulatedNode node)
    {
        cluster.Enqueue(node, s_source, "1");
        var grant = Assert.Single(
            TestCommands.Grants(cluster.Await(cluster.LeaseAsync(node, s_source, 1, waitMs: 0), "a lease"))
        );
        using var ack = new PooledBuffer();
        var writer = new MessagePackWriter(ack);
        LeaseVerbCommand.WriteStart(writer, default, 1);
        new AckItem
        {
            Lease = new LeaseReference(grant.Job.Slot, grant.Job.Sequence, grant.Fence),
            FollowUps = ModelFollowUp.Encode([new ModelFollowUp(s_target, new PlainJob { Payload = "1" })]),
        }.Write(writer);
        _ = node.Node!.SubmitAsync(default, CommandType.Ack, ack).AsTask();
    }

    private static string QueueIn(int shard) =>
        Enumerable
            .Range(0, 100)
            .Select(i => $"q{i}")
            .First(name => QueueName.ShardOf(Encoding.UTF8.GetBytes(name), 2).Value == shard);
}
