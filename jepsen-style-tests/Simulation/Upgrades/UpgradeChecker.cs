using RaftQueue.Checkers;
using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks cluster versions (property P18). During the run it records which releases ran and which versions the nodes applied.
/// At the end it compares these records with the committed logs and the responses to the upgrade requests.
/// </summary>
internal sealed class UpgradeChecker(SimulatedCluster cluster, IReadOnlyList<CommittedLog> committed)
{
    // Indexed by node id: the release of the node's latest process.
    private readonly byte[] _releases = new byte[SimulatedNetwork.MaxNodes];

    private readonly List<LogEntry> _versionEntries = [];
    private readonly VersionRise[] _rises =
    [
        new(ClusterVersions.Automatic, cluster, committed),
        new(Releases.New, cluster, committed),
    ];

    /// <summary>Whether <see cref="Check"/> has found that the version rose without a request.</summary>
    public bool RoseAutomatically { get; private set; }

    /// <summary>The number of processes that ran the previous release after their node had run the new one.</summary>
    public int Rollbacks { get; private set; }

    /// <summary>The number of processes that stopped or refused to start because of the cluster version.</summary>
    public int VersionStops { get; private set; }

    /// <summary>Records which release each node runs. Called after every step.</summary>
    public void RecordReleases()
    {
        foreach (SimulatedNode node in cluster.Nodes)
        {
            if (node.Node is not { } process)
                continue;
            byte release = Releases.Of(process);
            if (release < _releases[node.Id.Value])
                Rollbacks++;
            _releases[node.Id.Value] = release;
            foreach (VersionRise rise in _rises)
                rise.OnRunning(node.Id, release);
        }
    }

    /// <summary>Called when an entry is first seen in any node's log.</summary>
    public void OnNewEntry(LogEntry entry)
    {
        Require.That(
            entry.Header.ClusterVersion == ClusterVersions.None || entry.Header.ClusterVersion >= cluster.PreviousRelease,
            $"P18: shard {entry.Header.Shard} starts at version {entry.Header.ClusterVersion}, although "
                + "every release supports a newer one"
        );
        if (entry.Header.ClusterVersion != ClusterVersions.None)
            _versionEntries.Add(entry);
        foreach (VersionRise rise in _rises)
            rise.OnNewEntry(entry);
    }

    /// <summary>Called when a node's state of a shard reaches a new index.</summary>
    public void OnApplied(SimulatedNode node, ShardId shard, LogIndex index, byte version)
    {
        if (index == LogIndex.Zero)
            return;
        Require.That(
            version >= ClusterVersions.Oldest && version <= Releases.Of(node.Node!),
            $"P18: node {node.Id} applied entry {index} of shard {shard} at version {version}, which its release lacks"
        );
        foreach (VersionRise rise in _rises)
            rise.OnApplied(shard, index, version);
    }

    /// <summary>Checks a node that stops or refuses to start because of the cluster version.</summary>
    public void OnUnsupported(SimulatedNode node)
    {
        VersionStops++;
        byte release = node.Node is { } process ? Releases.Of(process) : node.InstalledRelease;
        if (node.Node is null && release < _releases[node.Id.Value])
            Rollbacks++;
        _releases[node.Id.Value] = release;
        Require.That(release < Releases.New, $"P18: node {node.Id} runs the new release but rejects the cluster version");
        Require.That(
            _versionEntries.Exists(entry => entry.Header.ClusterVersion > release),
            $"P18: node {node.Id} rejects the cluster version, but no log contains an upgrade"
        );
        // The node has not published the entries that it applied in its last step.
        foreach (ShardApply shard in node.Node?.Parts.Applies ?? [])
            OnApplied(node, shard.Shard, shard.Store.AppliedIndex, shard.Store.ClusterVersion);
    }

    /// <summary>Returns the version that the committed log gives a shard at an index.</summary>
    public byte VersionAt(ShardId shard, LogIndex index) =>
        _versionEntries
            .Where(entry => entry.Header.Shard == shard && entry.Index.Value <= index.Value && IsCommitted(entry))
            .Select(entry => entry.Header.ClusterVersion)
            .DefaultIfEmpty(cluster.PreviousRelease)
            .Max();

    /// <summary>Checks the whole run.</summary>
    public void Check(IReadOnlyList<UpgradeRequest> requests, GroundTruth truth)
    {
        foreach (UpgradeRequest request in requests)
        {
            if (request.Outcome is { Result: ClusterChangeResult.Done } done)
                Require.That(
                    request.VersionAtResponse >= done.Version,
                    $"P18: {request.Name} confirmed version {done.Version}, but the node had {request.VersionAtResponse}"
                );
        }

        foreach (VersionRise rise in _rises)
            RoseAutomatically |= rise.Check(requests, truth);
    }

    private bool IsCommitted(LogEntry entry) => committed[entry.Header.Shard.Value].At(entry.Index)?.Term == entry.Term;
}
