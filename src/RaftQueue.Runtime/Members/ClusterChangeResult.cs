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

    /// <summary>The node is unresponsive, is lagging or has a full disk.</summary>
    CannotLead = 5,

    /// <summary>Another member has the same id or peer address.</summary>
    IsTaken = 6,

    /// <summary>The cluster already has the maximum number of members.</summary>
    TooMany = 7,

    /// <summary>The node is the only voter.</summary>
    LastVoter = 8,

    /// <summary>No majority of the remaining voters is reachable.</summary>
    NoMajority = 9,
}
