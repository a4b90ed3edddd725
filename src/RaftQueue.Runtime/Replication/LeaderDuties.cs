using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The leader's background duties. It proposes the commands that fire due timers (ticks), replicate its settings and make all
/// nodes take a checkpoint. It gives up leadership if its disk is full or another node is the shard's preferred leader.
/// </summary>
internal sealed class LeaderDuties(ShardReplica replica, NodeShared node)
{
    private const long TickSpacingMicroseconds = 10_000;
    private const int SlowCommitMs = 10;
    private const long CorrectMicroseconds = 100_000;
    private const long BalanceMicroseconds = 5_000_000;
    private const long StayMicroseconds = 3_600_000_000;
    private const long MaxHandOverMicroseconds = 30_000_000;
    private const long CheckpointSpacingMicroseconds = 1_000_000;
    private const long DoubtMicroseconds = 5_000_000;
    private const long MinAgreementWaitMicroseconds = 5_000_000;

    // wait for other nodes' checkpoints for up to this multiple of this node's checkpoint write time
    private const int AgreementWaitFactor = 4;

    // Two checkpoints count as back to back if the time between their starts is less than this multiple of the time it takes to
    // write one.
    private const int PauseFactor = 2;
    private const int MaxPinnedSegments = 4;
    private const int MinFreedPages = 256;
    private const int UrgentPinnedSegments = 8;
    private const long MaxWorkMicroseconds = 2_500_000;
    private const long MinWorkMicroseconds = 1_000_000;
    private const long MaxWorkOnFullMicroseconds = 500_000;
    private const long QuietMicroseconds = 5_000_000;

    private readonly ScheduleDuty _schedules = new(replica, node);
    private readonly OutboxDuty _outbox = new(replica, node);
    private readonly HistoryDuty _history = new(replica);
    private readonly QuotaDuty _quotas = new(replica, node);
    private LogIndex _tickIndex;
    private LogIndex _settingsIndex;
    private LogIndex _checkpointIndex;
    private long _correctedAt;
    private long _checkpointAt;
    private (long Older, long Newest) _checkpointPages = (long.MaxValue, long.MaxValue); // the size of their states, if known
    private long _workSeenAt;
    private long _workSeen;
    private long _yieldAt;
    private long _handOverAt;
    private long _handOverPause = BalanceMicroseconds;
    private long _balanceNotBefore;
    private (NodeId To, Term Term, long AtMicroseconds)? _handOver;

    /// <summary>Discards pending proposals when a new term starts, regardless of which node leads it.</summary>
    public void TermStarted(long nowMicroseconds)
    {
        _tickIndex = _settingsIndex = _checkpointIndex = LogIndex.Zero;
        _checkpointPages = (long.MaxValue, long.MaxValue);
        _history.TermStarted();
        _schedules.TermStarted();
        _outbox.TermStarted();
        _quotas.TermStarted();
        _yieldAt = nowMicroseconds + BalanceMicroseconds;
        // A preferred leader that is too slow or too far away to win its election would cause an outage on every attempt.
        if (_handOver is var (to, term, at) && to != replica.Raft.Leader && nowMicroseconds - at < MaxHandOverMicroseconds)
        {
            _balanceNotBefore = nowMicroseconds + StayMicroseconds;
            replica.SlowLeader.AnnounceMove(term, nowMicroseconds / 1000);
        }

        _handOver = null;
        _handOverAt = Math.Max(_balanceNotBefore, nowMicroseconds + _handOverPause);
    }

    /// <summary>Suspends leader balancing for an hour because an operator chose this node as the leader.</summary>
    public void StayLeader(long nowMicroseconds) => _handOverAt = nowMicroseconds + StayMicroseconds;

    /// <summary>
    /// Corrects the cluster time and proposes the leader's own commands when they are due: ticks (which fire timers), settings
    /// updates, schedule run times and checkpoints. Called in every loop iteration while this node is the leader and its term has
    /// started.
    /// </summary>
    public void Run(long nowMicroseconds)
    {
        if (nowMicroseconds - _correctedAt >= CorrectMicroseconds)
        {
            _correctedAt = nowMicroseconds;
            replica.Clock.Correct(replica.Raft.Membership!.Voters);
        }

        if (!replica.Raft.LeaderReady || replica.LacksState)
            return;
        ShardLink link = replica.Link;
        AppliedView applied = link.Applied;
        if (_tickIndex <= applied.Index && TickIsDue(applied, nowMicroseconds))
            Tick(applied, nowMicroseconds);
        replica.Upgrades.RaiseAutomatically(nowMicroseconds);
        replica.Upgrades.Run(nowMicroseconds);
        if (MayPropose(CommandType.ScheduleTimes))
            _schedules.Run(nowMicroseconds);
        if (MayPropose(CommandType.Delivered))
            _outbox.Run(nowMicroseconds);
        if (MayPropose(CommandType.SyncQuotas))
            _quotas.Run(nowMicroseconds);
        if (MayPropose(CommandType.RemoveHistory))
            _history.Run(nowMicroseconds);
        // The replay of earlier terms is not growth.
        bool isDiskFull = applied.Term == replica.Raft.Term && (node.IsDiskFull || replica.VotersAreFull);
        link.Reserve.Update(isDiskFull, applied.Pages.AllocatedPages);
        ReplicatedSettings settings = replica
            .Loop.Configuration.StateLimits.SettingsAfter(applied.Settings)
            .Within(new VersionGates(applied.ClusterVersion));
        if (_settingsIndex <= applied.Index && settings != applied.Settings && MayPropose(CommandType.Settings))
        {
            _settingsIndex = replica.Raft.LastIndex.Next;
            replica.Proposals.AddOwn(CommandType.Settings, CommandBodies.Settings(settings));
        }

        if (_checkpointIndex <= link.AppliedIndex && CheckpointIsDue(nowMicroseconds))
        {
            _checkpointAt = nowMicroseconds;
            _checkpointPages = (_checkpointPages.Newest, applied.Pages.AllocatedPages);
            replica.SkipsCheckpoint.Clear();
            _checkpointIndex = replica.Raft.LastIndex.Next;
            replica.Proposals.AddOwn(CommandType.Checkpoint, CommandBodies.Empty);
        }

        bool MayPropose(CommandType type) => replica.RejectedCommands.MayPropose(type, nowMicroseconds);
    }

    public long NextDeadline(long nowMicroseconds)
    {
        if (!replica.Raft.LeaderReady || _tickIndex > replica.Link.AppliedIndex)
            return long.MaxValue;
        AppliedView applied = replica.Link.Applied;
        long timersAt = Math.Max(replica.Clock.MonotonicMicrosecondsAt(applied.NextDueMs), NextTimerTickAt);
        if (!applied.HasDueWork)
            return timersAt;
        return replica.Proposals.CanProposeAlone
            ? Math.Max(nowMicroseconds, Math.Min(timersAt, NextStepAt(applied)))
            : long.MaxValue;
    }

    /// <summary>Checks whether this node should remain the leader. Called periodically while it leads.</summary>
    public void Sweep(long nowMicroseconds)
    {
        long nowMs = nowMicroseconds / 1000;
        if (replica.LacksState)
            TransferToNodeWithState(nowMs);
        if (node.IsDiskFull)
            YieldForFullDisk(nowMicroseconds, nowMs);
        else if (nowMicroseconds >= _handOverAt && !replica.SlowLeader.IsCoolingDown(nowMs))
            ConsiderHandOver(nowMicroseconds, nowMs);
    }

    /// <summary>
    /// Transfers leadership to a healthy voter, because this node cannot serve requests: its log is intact, but its job state is
    /// lost or corrupt. The log is replicated to that voter first.
    /// </summary>
    private void TransferToNodeWithState(long nowMs)
    {
        foreach (MemberInfo voter in replica.Raft.Membership!.Voters)
        {
            if (replica.CouldLead(voter.Id, nowMs) && replica.Raft.TransferLeadership(voter.Id, nowMs))
                return;
        }
    }

    /// <summary>
    /// Transfers leadership because this node's disk is full, which makes it reject new work. If no other voter is fit to lead,
    /// this node stays the leader, unless it has no space even to apply entries. In that case it transfers leadership anyway, but
    /// only at intervals.
    /// </summary>
    private void YieldForFullDisk(long nowMicroseconds, long nowMs)
    {
        if (nowMicroseconds < _yieldAt)
            return;
        _yieldAt = nowMicroseconds + BalanceMicroseconds;
        if (!node.StateOutOfSpace && !replica.Raft.Membership!.Voters.Any(voter => replica.CouldLead(voter.Id, nowMs)))
            return;
        replica.Raft.TransferLeadership(NodeId.None, nowMs);
    }

    private long NextTimerTickAt => replica.Link.TickedAtMicroseconds + TickSpacingMicroseconds;

    /// <summary>Returns when unfinished background work continues. Overdue timers do not wait, because jobs are late.</summary>
    private long NextStepAt(AppliedView applied) =>
        applied.HasTimerBacklog
            ? 0
            : Math.Max(applied.Pace.NotBeforeMicroseconds, replica.FollowerSteps.WaitUntilMicroseconds(replica.Raft));

    private bool TickIsDue(AppliedView applied, long nowMicroseconds)
    {
        bool hasDueTimer = applied.NextDueMs <= replica.NextStampMs() && nowMicroseconds >= NextTimerTickAt;
        if (!applied.HasDueWork)
            return hasDueTimer || IsCommitTimeOutdated(applied);
        return (hasDueTimer || nowMicroseconds >= NextStepAt(applied)) && replica.Proposals.CanProposeAlone;
    }

    /// <summary>Returns the commit time for the next tick. Only named limits depend on it, and only if it is long.</summary>
    private int CommitMsToReport(AppliedView applied)
    {
        long commitMs = replica.Raft.CommitTimes.MinMs;
        bool isNeeded = commitMs >= SlowCommitMs && applied.Tables.Limits > 0;
        return isNeeded ? (int)Math.Min(commitMs, TickCommand.MaxCommitMs) : 0;
    }

    private bool IsCommitTimeOutdated(AppliedView applied) =>
        CommitMsToReport(applied) is var commitMs && (commitMs > 2 * applied.CommitMs || 4 * commitMs < applied.CommitMs);

    /// <summary>Proposes the next step of unfinished background work, or a tick for the timers that have become due.</summary>
    private void Tick(AppliedView applied, long nowMicroseconds)
    {
        replica.Link.TickedAtMicroseconds = nowMicroseconds;
        _tickIndex = replica.Raft.LastIndex.Next;
        int commitMs = CommitMsToReport(applied);
        if (applied.HasDueWork)
        {
            replica.FollowerSteps.Proposed(_tickIndex, nowMicroseconds);
            replica.Proposals.ProposeAlone(CommandType.Tick, CommandBodies.Tick(applied.Pace.Percent, commitMs), nowMicroseconds);
        }
        else
        {
            replica.Proposals.AddOwn(CommandType.Tick, CommandBodies.Tick(TickCommand.StandardPercent, commitMs));
        }
    }

    private bool CheckpointIsDue(long nowMicroseconds)
    {
        if (nowMicroseconds - _checkpointAt < CheckpointSpacingMicroseconds)
            return false;
        // Nodes whose states disagree serve no requests until a majority breaks the tie. Request another checkpoint, so that a
        // node that skipped the last one can report the hash of its state.
        if (replica.IsStateUnconfirmed || replica.OthersDiffer)
            return nowMicroseconds - _checkpointAt >= DoubtMicroseconds;
        if (replica.IsOpenElsewhere && nowMicroseconds - _checkpointAt >= MaxAgreementWait)
            return true;
        int pinned = node.Wal.SegmentsPinnedBy(replica.Shard);
        if (pinned <= UrgentPinnedSegments && AwaitsAgreement(nowMicroseconds))
            return false;
        // Checkpoint more often on a full disk, because the only space available for changed pages and the log is what the next
        // checkpoint frees.
        bool isAnyFull = node.IsDiskFull || replica.Raft.IsAnyFull;
        if (pinned > (isAnyFull ? 1 : MaxPinnedSegments))
            return true;
        // Deleted jobs keep their space until both retained checkpoints have been replaced.
        long freedPages = Math.Max(_checkpointPages.Older, _checkpointPages.Newest) - replica.Link.Applied.Pages.AllocatedPages;
        if (isAnyFull && freedPages >= MinFreedPages)
            return true;
        return replica.LogBytesSinceCheckpoint > node.Options.CheckpointLogMiB * 1024L * 1024
            || IsReplayExpensive(nowMicroseconds, isAnyFull)
            || (replica.Raft.IsCheckpointWanted && nowMicroseconds - _checkpointAt >= QuietMicroseconds);
    }

    /// <summary>
    /// Returns whether to delay the next checkpoint because other nodes are still writing the previous one. Such a node would
    /// skip the next checkpoint and have twice as much to replay after a crash. Skipping can also prevent log truncation, which
    /// needs a checkpoint that a majority has written. The delay is bounded, because some nodes may have skipped the previous
    /// checkpoint or be down.
    /// </summary>
    private bool AwaitsAgreement(long nowMicroseconds)
    {
        LogIndex proposed = replica.Link.CheckpointIndex;
        long waited = nowMicroseconds - _checkpointAt;
        if (replica.AgreedCheckpoint < proposed)
            return waited < MaxAgreementWait;
        return replica.CheckpointOfAll < proposed && waited < AgreementWaitFactor * replica.Link.Checkpoint.Microseconds;
    }

    /// <summary>
    /// How long, in microseconds, the leader postpones the next checkpoint at most while it waits for a majority to complete the
    /// previous one.
    /// </summary>
    private long MaxAgreementWait =>
        Math.Max(MinAgreementWaitMicroseconds, AgreementWaitFactor * replica.Link.Checkpoint.Microseconds);

    /// <summary>
    /// Returns whether a checkpoint is due because a restart would take long to replay the log even though it is short, as when
    /// many timers fire together or jobs must be read from disk. The threshold is lower once the load has ceased, because a
    /// checkpoint then disturbs no requests. It is doubled if checkpoints would run back to back: on an overloaded machine the
    /// same work takes longer, and continuous checkpoints would slow it down further.
    /// </summary>
    private bool IsReplayExpensive(long nowMicroseconds, bool isAnyFull)
    {
        long work = replica.Link.AppliedMicroseconds;
        if (isAnyFull && work > MaxWorkOnFullMicroseconds)
            return true;
        bool hasPaused = nowMicroseconds - _checkpointAt >= PauseFactor * replica.Link.Checkpoint.Microseconds;
        if (work > (hasPaused ? MaxWorkMicroseconds : 2 * MaxWorkMicroseconds))
            return true;
        if (nowMicroseconds - _workSeenAt < QuietMicroseconds)
            return false;
        long recent = work - _workSeen;
        _workSeen = work;
        _workSeenAt = nowMicroseconds;
        return work > MinWorkMicroseconds && recent is >= 0 and < QuietMicroseconds / 10;
    }

    private void ConsiderHandOver(long nowMicroseconds, long nowMs)
    {
        _handOverAt = nowMicroseconds + BalanceMicroseconds;
        if (node.Options.Shards == 1 || replica.Raft.Membership is not { IsJoint: false } membership)
            return;
        NodeId preferred = membership.Voters[replica.Shard.Value % membership.Voters.Count].Id;
        // While disks are slow, an election is a long outage, which balance is not worth.
        long slowestMs = Math.Max(node.Wal.WriteTimes.MinMs, replica.Raft.CommitWaitMs(nowMs));
        if (preferred == node.Self || slowestMs > node.Options.ElectionTimeoutMs / 2)
            return;
        // Hand leadership to the shard's preferred leader. The pause before the next attempt doubles each time, so that an
        // unhealthy node that keeps losing leadership is not made leader over and over.
        if (replica.SlowLeader.IsReadyToLead(preferred, nowMs) && replica.Raft.TransferLeadership(preferred, nowMs))
        {
            _handOver = (preferred, replica.Raft.Term, nowMicroseconds);
            _handOverPause = Math.Min(_handOverPause * 2, 300_000_000);
        }
    }
}
