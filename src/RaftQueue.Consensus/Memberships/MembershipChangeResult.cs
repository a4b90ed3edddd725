namespace RaftQueue.Consensus;

/// <summary>The result of requesting a <see cref="MembershipChange"/>.</summary>
public enum MembershipChangeResult
{
    /// <summary>The leader will make the change. Nothing is durable yet, so the change may be lost if the leader fails.</summary>
    Accepted,

    NotLeader,

    /// <summary>The leader has not committed an entry in its term yet, or is transferring leadership.</summary>
    NotReady,

    /// <summary>Another change is in progress.</summary>
    InProgress,

    /// <summary>The node is not a member or, for a promotion, not a learner.</summary>
    Unknown,

    /// <summary>The membership already reflects the change.</summary>
    AlreadyDone,

    /// <summary>The learner lags too far behind to be promoted.</summary>
    NotCaughtUp,

    /// <summary>The change would remove the last voter.</summary>
    LastVoter,

    /// <summary>
    /// The resulting membership would be invalid: too many members, a malformed address, or an id that is in use.
    /// </summary>
    Impossible,
}
