namespace RaftQueue.Runtime;

/// <summary>The result of a <see cref="ClusterChange"/>. The numeric values are part of the wire format.</summary>
public enum ClusterChangeResult : byte
{
    /// <summary>The change is in effect.</summary>
    Done = 0,

    /// <summary>The leader is carrying out the change. It did not finish in time but may finish later.</summary>
    InProgress = 1,

    /// <summary>No leader was found in time.</summary>
    NoLeader = 2,

    /// <summary>The node is not a member.</summary>
    NotAMember = 3,

    /// <summary>The node is a learner, which cannot lead.</summary>
    IsLearner = 4,

    /// <summary>The node cannot become the leader because it is unresponsive, is lagging or has a full disk.</summary>
    CannotLead = 5,

    /// <summary>Another member already has the id or peer address of the node to add.</summary>
    IsTaken = 6,

    /// <summary>The cluster already has the maximum number of members.</summary>
    TooMany = 7,

    /// <summary>The node cannot be removed because it is the only voter.</summary>
    LastVoter = 8,

    /// <summary>The node cannot be removed because no majority of the remaining voters is reachable and up to date.</summary>
    NoMajority = 9,

    /// <summary>A member does not respond to the leader or does not support the cluster version.</summary>
    Unsupported = 10,
}
