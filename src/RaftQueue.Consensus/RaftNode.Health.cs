using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

// What the caller reports about the node's disk and apply loop, and how a leader gives way when they stall.
public sealed partial class RaftNode
{
    /// <summary>
    /// A log is slow rather than stalled until an entry has waited this many times as long as recent writes took. An entry may
    /// have to wait for the sync in progress, both copies of a vote, a new segment and its own sync.
    /// </summary>
    public const int StalledAfterWrites = 6;

    /// <summary>
    /// How long recent entries took from their arrival in the local log until this node learned of their commit.
    /// </summary>
    public RecentDurations CommitTimes => _state.CommitTimer.Times;

    /// <summary>Whether the other nodes have committed entries that are not yet durable on this node.</summary>
    public bool IsLogBehindCommit => DurableIndex < LogIndex.Max(CommitIndex, _following.LeaderCommit);

    /// <summary>
    /// Set by the caller when log writes have been stalled for a long time. The node reports this in heartbeat replies, and
    /// neither campaigns nor grants pre-votes, because it could not persist a vote.
    /// </summary>
    public bool IsLogStalled
    {
        get => _state.IsLogStalled;
        set => _state.IsLogStalled = value;
    }

    /// <summary>
    /// Set by the caller while the log is intact but the state machine that precedes it is being fetched from a peer. The node
    /// votes normally, because it has every entry that it acknowledged. It only campaigns after a long time without a leader, for
    /// example if no other node has all committed entries.
    /// </summary>
    public bool LacksState
    {
        get => _state.LacksState;
        set => _state.LacksState = value;
    }

    /// <summary>
    /// Set by the caller to the monotonic time since which the apply loop has been stalled, or null if it is progressing or idle.
    /// Every heartbeat reply reports the duration of the stall to the leader.
    /// </summary>
    public long? ApplyStuckSinceMs
    {
        get => _state.ApplyStuckSinceMs;
        set => _state.ApplyStuckSinceMs = value;
    }

    /// <summary>
    /// Whether the apply loop has been stalled for longer than an election timeout. The node then cannot apply committed entries
    /// or respond to requests, so it does not campaign.
    /// </summary>
    public bool IsApplyStalled => _state.IsApplyStalled;

    /// <summary>
    /// Set by the caller if this node can replicate but should not lead, as with a full disk. Leaders prefer other successors.
    /// </summary>
    public bool IsUnfit
    {
        get => _state.IsUnfit;
        set => _state.IsUnfit = value;
    }

    /// <summary>Returns how long an uncommitted entry has waited under the current leader, or 0 if there is none.</summary>
    public long CommitWaitMs(long nowMs) => _state.CommitTimer.WaitMs(nowMs);

    /// <summary>
    /// Gives up leadership because of a local problem, such as a stalled disk, diverged state or lack of space. A leader asks the
    /// best successor to campaign and becomes a follower. In any role, the node does not campaign for an election timeout.
    /// <paramref name="reason"/> is kept for display.
    /// </summary>
    public void StepDown(string reason, long nowMs)
    {
        AdvanceTo(nowMs);
        RecordStepDown(reason);
        if (Role == Role.Leader)
            HandOffLeadership();
        else if (Role != Role.Follower)
            BecomeFollower(NodeId.None);
        _elections.SuppressCampaigns();
    }

    /// <summary>
    /// Returns whether a leader whose log or apply loop has been stalled for the given time (0 if not stalled) should step down.
    /// It should if a voter recently reported that it could lead, or if a voter has been silent for a long time and might be able
    /// to. Otherwise an election would only be disruptive.
    /// </summary>
    /// <param name="recentWriteMs">How long this node's recent log writes took.</param>
    public bool ShouldStepDown(long logStuckMs, long applyStuckMs, long nowMs, long recentWriteMs = 0)
    {
        AdvanceTo(nowMs);
        return _replication.ShouldStepDown(logStuckMs, applyStuckMs, recentWriteMs);
    }

    /// <summary>The reason why this node last stepped down, or null if it never has.</summary>
    public string? LastStepDownReason { get; private set; }

    private void RecordStepDown(string reason)
    {
        LastStepDownReason = reason;
        if (Role == Role.Leader)
            Effects.StepDownReason = reason;
    }
}
