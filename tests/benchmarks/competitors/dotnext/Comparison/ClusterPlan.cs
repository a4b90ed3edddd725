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

    /// <summary>
    /// Gets the number of log entries between snapshots, or 0 to disable snapshots and their cost. Applies only to DotNext.
    /// </summary>
    public int SnapshotEvery { get; init; }

    /// <summary>Gets the size of the padding that is added to each snapshot. Applies only to DotNext.</summary>
    public int SnapshotPaddingMiB { get; init; }

    /// <summary>Gets the minimum election timeout, or null for the usual one. Applies only to DotNext.</summary>
    public int? ElectionMs { get; init; }

    /// <summary>
    /// Gets the timeout of a request to another node, or null for DotNext's default, which is the minimum election timeout.
    /// Applies only to DotNext.
    /// </summary>
    public int? RequestTimeoutMs { get; init; }

    /// <summary>
    /// Gets whether heartbeats are sent only every few seconds. Between them, the leader contacts its followers only to replicate
    /// a write. Applies only to DotNext.
    /// </summary>
    public bool SlowHeartbeats { get; init; }

    public IReadOnlyList<NodeEndpoints> Endpoints =>
        [.. Enumerable.Range(Port, Nodes).Select(http => new NodeEndpoints("127.0.0.1", http, http + PeerPortOffset))];
}
