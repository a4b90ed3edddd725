using RaftQueue.Checkers;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>The phase that completes the upgrade, after the faults have ended and all nodes run the new release.</summary>
internal sealed partial class SeedRun
{
    private const int MaxUpgradeRequests = 50;

    /// <summary>
    /// Requires that all shards reach the same cluster version, and at least <see cref="ClusterVersions.Automatic"/>, without a
    /// further request, and that an upgrade then succeeds (property P18).
    /// </summary>
    private void CompleteUpgrade()
    {
        long end = Now + (RecoveryMs * 1000);
        bool IsSettled() => AppliedVersions().ToArray() is [>= ClusterVersions.Automatic];
        while (!IsSettled() && Now < end)
            _cluster.RunFor(20);
        Require.That(
            IsSettled(),
            $"P18: the shards still have the versions {string.Join(' ', AppliedVersions())} after {RecoveryMs} ms"
        );
        bool isUpgraded = AppliedVersions().Contains(Releases.New);
        if (isUpgraded && !Plan.MixesReleases)
            return;
        RunTally.Count(Tally.Upgrades, isUpgraded ? "runs upgraded during the faults" : "runs upgraded after the faults");
        SimulatedNode node = _cluster.Nodes[(int)_streams.Open("last upgrade").NextBelow(Plan.Nodes)];
        // Directly after a partition, a member is still unreachable for the leader, which must then reject the upgrade.
        RequireEventually(() => UpgradeRequest.HasLeaderHeardFromAll(_cluster), "the leader has heard from every member");
        ClusterUpgrade outcome = Upgrade(node);
        // The confirmation may need a read, and reads that clients abandoned may still use up the node's limit.
        for (int sent = 1; outcome.Result == ClusterChangeResult.InProgress && sent < MaxUpgradeRequests; sent++)
        {
            _cluster.RunFor(500);
            outcome = Upgrade(node);
        }

        Require.That(
            outcome == new ClusterUpgrade(ClusterChangeResult.Done, Releases.New),
            $"P18: all nodes are healthy and run the new release, but the upgrade ends with {outcome}"
        );
    }

    private ClusterUpgrade Upgrade(SimulatedNode node)
    {
        UpgradeRequest request = _faults.Upgrades.Request(node);
        _cluster.RunUntil(() => request.Outcome is not null, "the upgrade request gets a response");
        return request.Outcome!;
    }

    private HashSet<byte> AppliedVersions() =>
        [.. _cluster.Nodes.SelectMany(node => node.Node!.Parts.Applies).Select(shard => shard.Link.Applied.ClusterVersion)];

    private void CountUpgrades()
    {
        if (!Plan.MixesReleases)
            return;
        RunTally.Count(Tally.Upgrades, "mixed runs");
        RunTally.Count(Tally.Upgrades, "rollbacks", _watch.Upgrades.Rollbacks);
        RunTally.Count(Tally.Upgrades, "version stops", _watch.Upgrades.VersionStops);
        foreach (UpgradeRequest request in _faults.Upgrades.Requests)
            RunTally.Count(Tally.Upgrades, $"requests {request.Summary}");
    }
}
