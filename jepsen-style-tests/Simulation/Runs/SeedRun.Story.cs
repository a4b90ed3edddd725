namespace RaftQueue.Simulation;

internal sealed partial class SeedRun
{
    /// <summary>Describes the current state, and the timeline around the calls that the first finding mentions.</summary>
    private string BuildReport(Finding first)
    {
        var calls = new CallReport(History.Operations, [first]);
        return $"""
            plan: {Plan}
            load: {Workload}

            recent events of each node, with faults and client calls, in virtual time:
            {_cluster.Timeline.Around(calls.EndedMicroseconds, calls.Marks())}

            node states at the first finding:
            {string.Join('\n', _cluster.Nodes.SelectMany(Describe))}
            """;
    }

    private static IEnumerable<string> Describe(SimulatedNode node) =>
        node.Node is not { } running
            ? [$"node {node.Id} is not running"]
            : running.Parts.Replica.Shards.Select(shard =>
                $"node {node.Id} {running.Parts.Shared.Incarnation} shard {shard.Shard}: "
                + $"{shard.Raft.Role} of {shard.Raft.Term}, leader {shard.Raft.Leader}, "
                + $"log to {shard.Raft.LastIndex}, committed {shard.Raft.CommitIndex}, applied {shard.Link.AppliedIndex}, "
                + $"version {shard.Link.Applied.ClusterVersion} of at most {Releases.Of(running)}, "
                + $"cluster time behind by "
                + $"{(shard.Raft.Role == Consensus.Role.Leader ? BehindMs(node, shard.Shard.Value) : 0)} ms, "
                + $"{shard.Raft.Membership} "
                + $"({string.Join(' ', shard.Raft.Membership?.Voters.Select(voter => voter.Incarnation) ?? [])})"
            );
}
