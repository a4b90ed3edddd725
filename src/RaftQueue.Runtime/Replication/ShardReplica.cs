using RaftQueue.Consensus;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// One shard on the replica loop: feeds its <see cref="RaftNode"/>, carries out what that asks for, stamps and proposes.
/// </summary>
internal sealed class ShardReplica
{
    private const long ExpireMicroseconds = 200_000;

    /// <summary>A node that lacks no more than this has it within a moment.</summary>
    private const long NearbyEntries = 1_000;
    private const long LeaveMicroseconds = 500_000;

    /// <summary>A disk that stores nothing for so many election timeouts hangs: others are told. Slow ones are not meant.</summary>
    private const long HangTimeouts = 4;

    /// <summary>How long a new leader lets connected voters say what their clocks show; with all of them voting it does not wait.</summary>
    private const long ClockWaitMicroseconds = 20_000;

    private readonly NodeShared _node;
    private readonly LeaderDuties _duties;
    private readonly LongFileWatch _longFile;
    private readonly CommitToHave _commitToHave = new();
    private long _writtenStampMs;
    private long _expiredAt;
    private NodeId _routedTo;
    private Term _routedTerm;
    private Term _clockTerm;
    private Term _electedTerm;
    private long _clockDueAt;
    private LogIndex _leavingIndex;
    private long _leavesAt;
    private bool _getsBack;
    private bool _applyHangs;
    private LogIndex? _stateNeeded;

    public ShardReplica(NodeShared node, ReplicaLoop loop, RaftNode raft, ShardApply apply, ShardId shard, long lastStampMs)
    {
        _node = node;
        Loop = loop;
        _writtenStampMs = lastStampMs;
        Raft = raft;
        Apply = apply;
        apply.Replica = this;
        _getsBack = apply.HeldUpTo > LogIndex.Zero;
        Shard = shard;
        Clock = new LeaderClock(node.Clock);
        Reads = new ReadRounds(this, node);
        Router = new RequestRouter(this, node);
        Proposals = new Proposals(this, node);
        _duties = new LeaderDuties(this, node, loop.ApplyWatch);
        _longFile = new LongFileWatch(apply.Link);
    }

    public ReplicaLoop Loop { get; }

    public ShardId Shard { get; }

    public NodeId Self => _node.Self;

    public RaftNode Raft { get; }

    public ShardApply Apply { get; }

    public ShardLink Link => Apply.Link;

    public LeaderClock Clock { get; }

    public ReadRounds Reads { get; }

    public RequestRouter Router { get; }

    public Proposals Proposals { get; }

    /// <summary>
    /// The state here is another than a voter's, and no majority is known to agree with it (<see cref="StateHashWatch"/>). A leader in
    /// doubt brings the log to the others, so that they can say what they have. A node in doubt serves no request.
    /// </summary>
    public bool IsStateUnconfirmed { get; private set; }

    /// <summary>
    /// This node has the log and not the state in front of it. It stores and votes like any other; should it have to lead, because no other node has
    /// all that was acknowledged, it brings that to a node that has the state, and serves no request.
    /// </summary>
    public bool LacksState => _stateNeeded is not null;

    /// <summary>This node leads, and cannot answer requests.</summary>
    public bool CannotServe => IsStateUnconfirmed || (LacksState && Raft.Role == Role.Leader);

    /// <summary>
    /// This node does not lead, and its log or its apply loop hangs. It may not learn in time what the leader grants to its
    /// clients.
    /// </summary>
    public bool IsStalled => Raft.Role != Role.Leader && (Raft.LogHangs || _applyHangs);

    /// <summary>This node leads, and not enough others have room for new work.</summary>
    public bool VotersAreFull { get; private set; }

    /// <summary>The newest checkpoint of this node that a majority is known to have had.</summary>
    public LogIndex AgreedCheckpoint { get; set; }

    /// <summary>As leader: every voter that answers, but for <see cref="SkipsCheckpoint"/>, has told of a checkpoint here or behind.</summary>
    public LogIndex CheckpointOfAll { get; set; }

    /// <summary>
    /// The nodes that connected since the last checkpoint position was proposed. Mostly such a node has just started, and writes no checkpoint at what was
    /// committed before.
    /// </summary>
    public HashSet<NodeId> SkipsCheckpoint { get; } = [];

    /// <summary>Others are in doubt about each other at a checkpoint position that this node skipped.</summary>
    public bool OthersDiffer { get; set; }

    /// <summary>See <see cref="CheckpointRoots.IsOpenElsewhere"/>.</summary>
    public bool IsOpenElsewhere { get; set; }

    /// <summary>Bytes of entries since the last checkpoint position that this node applied.</summary>
    public long LogBytesSinceCheckpoint { get; set; }

    /// <summary>The stamp of the next entry: cluster time, never behind the last (section 6 of the design: time in the log).</summary>
    public long NextStampMs() => Math.Max(LastStampMs, Clock.NowMs);

    /// <summary>Of the last entry of the log.</summary>
    private long LastStampMs => Raft.Effects.EntriesToWrite is [.., { } last] ? last.Header.TimestampMs : _writtenStampMs;

    /// <summary>
    /// One round: timers, what the leader has to say, what waits to be proposed or sent, and everything consensus asks
    /// for, until it asks for nothing more.
    /// </summary>
    public void Advance(long nowMicroseconds)
    {
        if (Raft.NextDeadlineMs <= nowMicroseconds / 1000) Raft.Tick(nowMicroseconds / 1000);
        Invariant.That(Link.AppliedIndex <= Raft.CommitIndex, "only what is committed is applied");
        Clock.Look();
        bool roleChanged;
        do
        {
            ProposeOwnBeginning(nowMicroseconds);
            if (Raft.Role == Role.Leader && Raft.Term == _clockTerm && !Raft.WantsTermStart && KnowsTheTime(nowMicroseconds))
            {
                _duties.Run(nowMicroseconds);
                Proposals.Flush(nowMicroseconds);
            }

            Reads.Flush(nowMicroseconds);
            roleChanged = Drain(nowMicroseconds);
        }
        while (roleChanged || !Raft.Effects.IsEmpty);

        Router.Forwarder.Flush(nowMicroseconds);
        if (_getsBack) LookWhatIsBack();
    }

    /// <summary>When this shard wants to run again without an input, monotonic microseconds.</summary>
    public long NextDeadline(long nowMicroseconds)
    {
        long deadline = Raft.NextDeadlineMs >= long.MaxValue / 1000 ? long.MaxValue : Raft.NextDeadlineMs * 1000;
        if (Raft.Role == Role.Leader && Raft.Term != _clockTerm) deadline = Math.Min(deadline, _clockDueAt);
        if (Clock.MayHaveSlept) return deadline;
        return Math.Min(Math.Min(deadline, Proposals.NextDeadline(nowMicroseconds)), _duties.NextDeadline(nowMicroseconds));
    }

    /// <summary>Before the loop starts: see <see cref="ShardOpening.StateNeeded"/>.</summary>
    public void AwaitState(LogIndex index)
    {
        _stateNeeded = index;
        Raft.LacksState = true;
    }

    /// <summary>Housekeeping that need not be prompt, every few dozen milliseconds.</summary>
    public void Sweep(long nowMicroseconds)
    {
        if (_stateNeeded is { } index)
            Loop.Transfers.Need(this, new CheckpointNeeded(Raft.Leader, index), Loop.Peers.ConnectedPeers(), nowMicroseconds);
        Router.Retry(nowMicroseconds);
        if (nowMicroseconds - _expiredAt >= ExpireMicroseconds)
        {
            _expiredAt = nowMicroseconds;
            Router.Expire(nowMicroseconds);
        }

        Reads.Expire(nowMicroseconds);
        long unsyncedSince = _node.Wal.OldestUnsyncedMicroseconds;
        Raft.LogHangs = unsyncedSince != 0 && nowMicroseconds - unsyncedSince > HangTimeouts * _node.Options.ElectionTimeoutMs * 1000L;
        long stuckSince = Loop.ApplyWatch.StuckSinceMicroseconds;
        Raft.ApplyStuckSinceMs = stuckSince == 0 ? null : stuckSince / 1000;
        _applyHangs = stuckSince != 0 && nowMicroseconds - stuckSince > HangTimeouts * _node.Options.ElectionTimeoutMs * 1000L;
        Raft.IsUnfit = _node.IsDiskFull || Raft.ApplyHangs;
        Raft.WantsCheckpoint = _longFile.WantsCheckpoint();
        SetVotersFull(!Raft.HasRoom);
        if (Raft.Role == Role.Leader) _duties.Sweep(nowMicroseconds);
    }

    private void SetVotersFull(bool full)
    {
        if (full && !VotersAreFull) _node.Log.Error($"shard {Shard}: the disks of too many voters are full: new work is refused, finishing goes on with their reserve");
        if (!full && VotersAreFull) _node.Log.Info($"shard {Shard}: the disks of enough voters have room again: new work is taken");
        VotersAreFull = full;
    }

    /// <summary>The state here is in doubt from now on, or not any more. Requests that wait for what it says are not answered.</summary>
    public void SetInDoubt(bool inDoubt, long nowMicroseconds)
    {
        IsStateUnconfirmed = inDoubt;
        if (!inDoubt) return;
        if (Raft.Role == Role.Leader) Raft.StepDown("its state differs from others'", nowMicroseconds / 1000);
        Reads.LeaderChanged();
        Router.DoubtBegan(nowMicroseconds);
        Apply.Post(Apply.Abandon);
    }

    /// <summary>As leader: this voter answers, follows the log and says nothing against leading.</summary>
    public bool CouldLead(NodeId peer, long nowMs) => Raft.DescribePeers().Any(each =>
        each.Id == peer && each is { State: ProgressState.Replicate, IsUnfit: false } && nowMs - each.LastHeardMs < _node.Options.ElectionTimeoutMs);

    /// <summary>
    /// As leader: this member is connected, answered a moment ago and stores what it is sent, as far as this can be known. One that still
    /// fetches what it missed does not count: nothing could be committed with it.
    /// </summary>
    public bool IsThere(NodeId peer, long nowMs) => Raft.DescribePeers().Any(each =>
        each.Id == peer && Loop.IncarnationOf(peer) == each.Incarnation && nowMs - each.LastHeardMs < _node.Options.ElectionTimeoutMs / 2
        && each is { State: ProgressState.Replicate, IsUnfit: false } && Raft.CommitIndex.Value - each.Match.Value < NearbyEntries);

    /// <inheritdoc cref="LeaderDuties.StayLeader"/>
    public void StayLeader(long nowMicroseconds) => _duties.StayLeader(nowMicroseconds);

    /// <summary>A fetched checkpoint is durable and loaded here: the log goes on behind it, and then apply does.</summary>
    public void Install(CheckpointInfo info, ShardState state, long nowMicroseconds)
    {
        // What consensus took before stands in the log first: both begin behind the checkpoint with the same entries.
        Advance(nowMicroseconds);
        Raft.InstallCheckpoint(info.Index, info.Term, state.Membership!, nowMicroseconds / 1000);
        if (info.Index <= Raft.CommitIndex) Raft.Compacted(info.Index, info.Term, state.Membership!);
        // Where the log goes on behind the checkpoint this only releases what the checkpoint covers.
        _node.Wal.RestartAt(Shard, info.Index, info.Term);
        _stateNeeded = null;
        Raft.LacksState = false;
        if (Raft.LastIndex == Raft.CommitIndex) _writtenStampMs = Math.Max(_writtenStampMs, info.TimestampMs);
        LogBytesSinceCheckpoint = 0;
        Loop.Hashes.Installed(Shard);
        Router.EntriesSkipped();
        // Only now: nothing may be applied that consensus does not know to be committed.
        Apply.Install(state);
    }

    /// <summary>The connection to a peer is gone, and with it what was on its way.</summary>
    public void ConnectionLost(NodeId peer, long nowMicroseconds)
    {
        Raft.ConnectionClosed(peer, nowMicroseconds / 1000);
        Reads.Forget(peer);
        Apply.Post(() => Apply.Leases.ForgetFrom(peer));
        // Should the same leader be heard again in the same term, open requests are sent to it again.
        if (peer == _routedTo) _routedTo = NodeId.None;
    }

    /// <summary>What status pages show; made now and then, because it may be read from any thread.</summary>
    public ShardView Describe()
    {
        _commitToHave.Note((Raft.Leader, Raft.Term), Raft.KnownCommit, _node.Clock.MonotonicMicroseconds);
        return new ShardView(
            Raft.Role, Raft.Term, Raft.Leader, Raft.CommitIndex, _commitToHave.Index, Raft.LastIndex, Raft.Membership, Raft.DescribePeers(), IsStateUnconfirmed,
            Raft.LacksLog);
    }

    /// <summary>The node stops: a leader hands over, waiting leases are answered now.</summary>
    public void BeginStop(long nowMicroseconds)
    {
        if (Raft.Role == Role.Leader) Raft.TransferLeadership(NodeId.None, nowMicroseconds / 1000);
        Router.EndWaits(nowMicroseconds);
    }

    public void Abandon()
    {
        Reads.Abandon();
        Router.Abandon();
    }

    private void ProposeOwnBeginning(long nowMicroseconds)
    {
        // Before the first stamp of the term: what is stamped with an older time would fall due too early.
        if (Raft.Role == Role.Leader && Raft.Term != _clockTerm && !TryStartClock(nowMicroseconds)) return;
        if (Raft.WantsMembership is { } membership && !LetsLeave(nowMicroseconds))
        {
            bool isOfRestored = !Raft.HasBegun && Raft.LastIndex > LogIndex.Zero;
            Raft.Propose(
                LogEntry.ForMembership(Shard, Raft.Term, Raft.LastIndex.Next, NextStampMs(), membership, isOfRestored), nowMicroseconds / 1000);
        }

        if (Raft.WantsTermStart)
        {
            // The log may have taken nothing since the clock began. Nothing of the term is stamped yet: one more step does no harm, and a late
            // correction would be one between the first two entries.
            Clock.Start(LastStampMs, Raft.Membership!.Voters);
            Raft.Propose(LogEntry.TermStart(Shard, Raft.Term, Raft.LastIndex.Next, NextStampMs()), nowMicroseconds / 1000);
        }
    }

    /// <summary>A voter that is taken out gets the log a moment longer, so that it can answer what is under way there.</summary>
    private bool LetsLeave(long nowMicroseconds)
    {
        MembershipRecord membership = Raft.Membership!;
        if (!membership.Outgoing.Any(old => Removal.IsGoing(membership, old.Id) && Loop.IncarnationOf(old.Id) == old.Incarnation)) return false;
        if (_leavingIndex != Raft.MembershipIndex) (_leavingIndex, _leavesAt) = (Raft.MembershipIndex, nowMicroseconds + LeaveMicroseconds);
        return nowMicroseconds < _leavesAt;
    }

    /// <summary>
    /// False while connected voters may still say what their clocks show, for a short time: a leader that begins with a slow clock and only one
    /// other follows the slow one. Votes and the answers to the first heartbeats bring what is missing.
    /// </summary>
    private bool TryStartClock(long nowMicroseconds)
    {
        if (_electedTerm != Raft.Term)
        {
            _electedTerm = Raft.Term;
            _clockDueAt = nowMicroseconds + ClockWaitMicroseconds;
        }

        IReadOnlyList<MemberInfo> voters = Raft.Membership!.Voters;
        if (nowMicroseconds < _clockDueAt && AwaitsClockOf(voters)) return false;
        _clockTerm = Raft.Term;
        Clock.Start(LastStampMs, voters);
        return true;
    }

    /// <summary>
    /// False while a machine that may have slept asks the others what time it is: a delay that is counted from before the sleep would be over with the
    /// step that follows.
    /// </summary>
    private bool KnowsTheTime(long nowMicroseconds)
    {
        if (Clock.MayHaveSlept && Raft.LeaderReady) Reads.AskClocks(nowMicroseconds);
        return !Clock.MayHaveSlept;
    }

    private bool AwaitsClockOf(IReadOnlyList<MemberInfo> voters) => voters.Any(voter =>
        voter.Id != _node.Self && !Clock.HasHeard(voter.Id) && Loop.IncarnationOf(voter.Id) == voter.Incarnation);

    /// <summary>
    /// The state begins blank though there was one. A log that had more entries than were ever committed is not going to be as long again:
    /// that all of what it has is committed will do.
    /// </summary>
    private void LookWhatIsBack()
    {
        if (Raft.LacksLog || Raft.Leader.IsNone || Raft.LastIndex == LogIndex.Zero || Raft.CommitIndex < Raft.LastIndex) return;
        _getsBack = false;
        LogIndex all = Raft.CommitIndex;
        Apply.Post(() => Apply.HeldUpTo = LogIndex.Min(Apply.HeldUpTo, all));
    }

    /// <summary>Carries out what consensus asks for; true when role, term or leader changed, which may ask for more.</summary>
    private bool Drain(long nowMicroseconds)
    {
        Effects effects = Raft.Effects;
        if (effects.HardStateToSave is { } hardState)
        {
            _node.Wal.SaveHardState(Shard, hardState);
        }

        if (effects.LogRestart is { } restart)
        {
            _node.Wal.RestartAt(Shard, restart.Index, restart.Term, effects.LogFloor);
        }

        if (effects.EntriesToWrite.Count > 0)
        {
            _node.Wal.Append(Shard, effects.EntriesToWrite);
            _writtenStampMs = effects.EntriesToWrite[^1].Header.TimestampMs;
            foreach (LogEntry entry in effects.EntriesToWrite) LogBytesSinceCheckpoint += entry.SizeBytes;
        }

        foreach (Message message in effects.Messages) Loop.Outbox.Add(message);
        if (effects.CommitAdvanced) Apply.Committed(Raft.CommitIndex);
        if (effects.Checkpoint is { } needed) Loop.Transfers.Need(this, needed, Loop.Peers.ConnectedPeers(), nowMicroseconds);
        bool roleChanged = effects.RoleChanged;
        bool membershipChanged = effects.MembershipChanged;
        foreach (ReadResult result in effects.Reads) Reads.Decided(result, nowMicroseconds);

        effects.Clear();
        if (membershipChanged) Loop.MembershipChanged();
        if (roleChanged) RoleChanged(nowMicroseconds);
        return roleChanged;
    }

    private void RoleChanged(long nowMicroseconds)
    {
        bool leads = Raft.Role == Role.Leader;
        if (!leads) Proposals.Drop();
        NodeId leader = Raft.Leader;
        bool sameAsBefore = leader == _routedTo && Raft.Term == _routedTerm;
        Term term = leads ? Raft.Term : Term.Zero;
        Apply.Post(() => Apply.Leases.LeadershipChanged(term, Clock));
        if (leader.IsNone || sameAsBefore) return;
        _routedTo = leader;
        _routedTerm = Raft.Term;
        _duties.TermStarted(nowMicroseconds);
        _node.Log.Info($"shard {Shard}: node {leader} leads term {Raft.Term}{(leads ? " (this node)" : "")}");
        Reads.LeaderChanged();
        Proposals.Drop();
        Router.LeaderChanged(nowMicroseconds);
    }
}
