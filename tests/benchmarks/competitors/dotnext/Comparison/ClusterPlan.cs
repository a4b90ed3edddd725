using RaftQueue.Harness;

namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>Describes a cluster to start.</summary>
/// <param name="Directory">The directory for the data and logs of all nodes.</param>
/// <param name="Port">
/// The HTTP port of the first node. The other nodes use the following ports, and each peer port is 50 higher.
/// </param>
internal sealed record ClusterPlan(string Directory, int Port)
{
    private const int PeerPortOffset = 50;

    public int Nodes { get; init; } = 3;

    /// <summary>DotNext only: gets the number of entries between snapshots. 0 disables snapshots and their cost.</summary>
    public int SnapshotEvery { get; init; }

    /// <summary>
    /// DotNext only: gets whether heartbeats are seconds apart, so that only a write makes the leader contact its followers.
    /// </summary>
    public bool SlowHeartbeats { get; init; }

    public IReadOnlyList<NodeEndpoints> Places =>
        [.. Enumerable.Range(Port, Nodes).Select(http => new NodeEndpoints("127.0.0.1", http, http + PeerPortOffset))];
}
