using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>Identifies the cluster and node that a data directory belongs to.</summary>
public sealed record NodeIdentity
{
    public required string ClusterId { get; init; }

    public required NodeId NodeId { get; init; }

    /// <summary>
    /// Gets the random id that is generated when the data directory is created, which distinguishes it from earlier directories
    /// of the same node. It is <see cref="Primitives.Incarnation.None"/> in an identity that is built from the configuration.
    /// </summary>
    public Incarnation Incarnation { get; init; }

    /// <summary>Gets the number of shards, which is fixed at the first start.</summary>
    public required int Shards { get; init; }

    /// <summary>Gets the durability mode, "quorum-fsync" or "quorum-memory". It may change between starts.</summary>
    public required string Durability { get; init; }

    /// <summary>
    /// Gets how many times the node has started with this data directory, beginning at 1. It forms the high bits of ids that must
    /// never repeat, even across restarts.
    /// </summary>
    public long BootCounter { get; init; }
}
