using RaftQueue.Consensus;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Changes a shard's membership through its leader, as an operator would: removes a member, adds it back as a learner and
/// promotes it. A removal is skipped if it would leave too few voters, or too few with uncorrupted data, for the guarantees to
/// apply.
/// </summary>
internal sealed class MembershipFaults(SimulatedCluster cluster, CorruptionBudget budget, Action<string> report)
{
    /// <summary>
    /// Proposes the fault's membership change on the leader. Returns null if it was accepted, or else the reason.
    /// <c>FaultEvent.Amount</c> is twice the shard number, plus 1 if an added learner is promoted automatically.
    /// </summary>
    public string? Inject(FaultEvent fault, SimulatedNode leader)
    {
        if (fault.Other.Resolve(cluster) is not { } node)
            return "no such node";
        return fault.Kind switch
        {
            FaultKind.RemoveMember => Remove((int)(fault.Amount / 2), leader, node),
            FaultKind.AddLearner => Add((int)(fault.Amount / 2), leader, node, promotes: fault.Amount % 2 == 1),
            _ => Propose((int)(fault.Amount / 2), leader, MembershipChange.Promote(node.Id), $"promote node {node.Id}"),
        };
    }

    /// <summary>Takes the next step towards making every node a voter of every shard. Call it repeatedly.</summary>
    public void Restore()
    {
        for (int shard = 0; shard < cluster.Nodes[0].Node?.Parts.Replica.Shards.Count; shard++)
        {
            if (cluster.Leader(shard) is not { } leader || RaftOf(shard, leader).Membership is not { IsJoint: false } membership)
                continue;
            foreach (SimulatedNode node in cluster.Nodes.Where(node => node.IsRunning && !membership.IsVoter(node.Id)))
            {
                if (membership.Find(node.Id) is not { } member)
                    Add(shard, leader, node, promotes: true);
                else if (!member.PromoteWhenCaughtUp)
                    Propose(shard, leader, MembershipChange.Promote(node.Id), $"promote node {node.Id}");
            }
        }
    }

    private string? Remove(int shard, SimulatedNode leader, SimulatedNode node)
    {
        if (RaftOf(shard, leader).Membership is not { } membership)
            return "there is no membership";
        return budget.RejectsRemoval(membership, node.Id)
            ?? Propose(shard, leader, MembershipChange.Remove(node.Id), $"remove node {node.Id}");
    }

    private string? Add(int shard, SimulatedNode leader, SimulatedNode node, bool promotes)
    {
        if (node.Node is not { } running)
            return "the node is down";
        var learner = new MemberInfo(
            node.Id,
            running.Parts.Shared.Incarnation,
            $"node{node.Id}:9090",
            $"http://node{node.Id}:8080"
        )
        {
            PromoteWhenCaughtUp = promotes,
        };
        return Propose(
            shard,
            leader,
            MembershipChange.AddLearner(learner),
            $"add node {node.Id} as a learner{(promotes ? " that is promoted" : "")}"
        );
    }

    private string? Propose(int shard, SimulatedNode leader, MembershipChange change, string what)
    {
        // A paused leader would start the change only when it resumes, so the simulator could not know in the meantime which
        // nodes form a quorum.
        if (leader.IsPaused)
            return $"{what}: node {leader.Id} is paused";
        MembershipChangeResult result = RaftOf(shard, leader)
            .ProposeMembershipChange(change, leader.Clock.MonotonicMicroseconds / 1000);
        if (result != MembershipChangeResult.Accepted)
            return $"{what}: {result}";
        report($"node {leader.Id} is asked, as the leader of shard {shard}, to {what}");
        ReplicaLoop replica = leader.Node!.Parts.Replica;
        replica.Handle!.Wake();
        return null;
    }

    private static RaftNode RaftOf(int shard, SimulatedNode node) => node.Node!.Parts.Replica.Shards[shard].Raft;
}
