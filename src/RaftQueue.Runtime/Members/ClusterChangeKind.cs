namespace RaftQueue.Runtime;

/// <summary>The kind of a <see cref="ClusterChange"/>. The numeric values are part of the wire format.</summary>
public enum ClusterChangeKind : byte
{
    /// <summary>Makes the node the leader.</summary>
    Lead = 1,

    /// <summary>Adds the node as a learner, which is promoted to voter automatically once it has caught up.</summary>
    Add = 2,

    /// <summary>Removes the node from the membership.</summary>
    Remove = 3,

    /// <summary>Raises the cluster version. This change names no node.</summary>
    Upgrade = 4,
}
