using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests a follower whose log disk hangs while its loops still respond.</summary>
public sealed class HungFollowerTests
{
    [Fact]
    public void ALeaderWhoseQuorumIncludesAHungNodeIsReplaced()
    {
        var cluster = new SimulatedCluster(5, 1, seed: 33);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        cluster.Enqueue(leader, "work", "1");
        List<SimulatedNode> others = cluster.Nodes.FindAll(node => node != leader);
        others[0].Loops!.Hold("log", long.MaxValue);
        foreach (SimulatedNode away in others[2..])
        {
            cluster.Network.Cut(leader.Id, away.Id);
            cluster.Network.Cut(away.Id, leader.Id);
        }

        // Only the leader and one follower write this entry. Two of five nodes are not a majority, so this leader cannot commit
        // it.
        ValueTask<CommandOutcome> open = cluster.EnqueueAsync(leader, "work", "2");
        cluster.RunUntil(
            () => cluster.Leader() is { } now && others[1..].Contains(now),
            "one of the three healthy followers leads",
            10_000
        );
        Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(others[2], "work", "3").Kind);
        cluster.Await(open, "the first leader's request completes");
    }
}
