namespace RaftQueue.Runtime;

/// <summary>Why a node is not ready. Nodes report it to each other, so the numeric values are part of the wire format.</summary>
public enum NodeProblem
{
    None = 0,

    /// <summary>
    /// The node has not applied entries that were committed when it found its leader, or that a peer applied seconds ago.
    /// </summary>
    Behind = 1,

    /// <summary>The node knows a leader, but an entry has not been committed within the request timeout.</summary>
    NotCommitting = 2,

    NoLeader = 3,

    /// <summary>The node's state differs from a voter's, and no majority is known to agree with it.</summary>
    StateUnconfirmed = 4,

    /// <summary>The apply loop has made no progress while a peer's did, or for the whole request timeout.</summary>
    ApplyStalled = 5,

    /// <summary>A log write has not finished although the peers committed without it, or for the whole request timeout.</summary>
    DiskStalled = 6,

    Stopping = 7,

    /// <summary>A connected peer has stopped reporting, as a frozen process does. No node reports this about itself.</summary>
    Silent = 8,

    /// <summary>The node belongs to a cluster that was founded separately from the one that its peers belong to.</summary>
    Stray = 9,
}
