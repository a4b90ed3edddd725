using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// An operator's desired change to one shard. Repeating a change is safe and completes a partially applied one.
/// </summary>
public sealed record ClusterChange(ClusterChangeKind Kind, NodeId Node)
{
    /// <summary>The peer address of a new member, as "host:port".</summary>
    public string Peer { get; init; } = "";

    /// <summary>The HTTP address of a new member.</summary>
    public string Http { get; init; } = "";

    /// <summary>The cluster version of an upgrade.</summary>
    public byte ClusterVersion { get; init; }
}
