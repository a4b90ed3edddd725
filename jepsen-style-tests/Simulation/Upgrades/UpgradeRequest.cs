using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>An operator's request to raise the cluster version.</summary>
internal sealed class UpgradeRequest
{
    private readonly Task<(ClusterUpgrade Outcome, byte Version)> _response;

    public UpgradeRequest(SimulatedCluster cluster, SimulatedNode node)
    {
        BeganMicroseconds = cluster.Clock.MonotonicMicroseconds;
        Name = $"the upgrade that was requested from node {node.Id} at {BeganMicroseconds / 1000} ms";
        _response = RunAsync(cluster, node.Node!);
    }

    public string Name { get; }

    public long BeganMicroseconds { get; }

    /// <summary>The response, or null if there is none yet or the node crashed first.</summary>
    public ClusterUpgrade? Outcome => _response.IsCompleted ? _response.GetAwaiter().GetResult().Outcome : null;

    /// <summary>The cluster version that the node reported in its status at the moment of the response.</summary>
    public byte VersionAtResponse => _response.GetAwaiter().GetResult().Version;

    /// <summary>False if the response promises that this request did not raise the version to the new release's.</summary>
    public bool MayHaveRaised =>
        Outcome is not { } outcome
        || (outcome.Version == Releases.New && outcome.Result is ClusterChangeResult.Done or ClusterChangeResult.InProgress);

    /// <summary>The kind of outcome, for the tally.</summary>
    public string Summary =>
        Outcome switch
        {
            { Result: ClusterChangeResult.Done } done => done.Version == Releases.New ? "completed" : "for the previous version",
            { Result: ClusterChangeResult.Unsupported } => "rejected as unsupported",
            { Result: ClusterChangeResult.NoLeader } => "rejected without a leader",
            _ => "with an unknown outcome",
        };

    /// <summary>Returns whether the first shard's leader, which decides an upgrade, can reach every member.</summary>
    public static bool HasLeaderHeardFromAll(SimulatedCluster cluster)
    {
        if (cluster.Leader()?.Node!.Parts is not { } leader)
            return false;
        long sinceMs = (leader.Shared.Clock.MonotonicMicroseconds / 1000) - leader.Shared.Options.ElectionTimeoutMs;
        return leader.Replica.Shards[0].Raft.DescribePeers().All(peer => peer.LastHeardMs >= sinceMs);
    }

    private async Task<(ClusterUpgrade, byte)> RunAsync(SimulatedCluster cluster, Node process)
    {
        ClusterUpgrade outcome = await ClusterUpgrade.RunAsync(process).ConfigureAwait(false);
        cluster.AddToTimeline($"{Name} ends with {outcome.Result} for version {outcome.Version}");
        return (outcome, process.Status().ClusterVersion);
    }
}
