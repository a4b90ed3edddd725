using RaftQueue.Harness;

namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>Which cluster is wanted.</summary>
/// <param name="Directory">For data and logs of all nodes.</param>
/// <param name="Port">HTTP of the first node; the others follow, and what nodes tell each other goes 50 above.</param>
internal sealed record ClusterPlan(string Directory, int Port)
{
    private const int PeerPortsAbove = 50;

    public int Nodes { get; init; } = 3;

    /// <summary>DotNext: entries between two snapshots; 0 for none, which costs it nothing.</summary>
    public int SnapshotEvery { get; init; }

    /// <summary>DotNext: seconds between heartbeats, so that only a write makes the leader talk to the others.</summary>
    public bool SlowHeartbeats { get; init; }

    public IReadOnlyList<NodePlace> Places =>
        [.. Enumerable.Range(Port, Nodes).Select(http => new NodePlace("127.0.0.1", http, http + PeerPortsAbove))];
}
