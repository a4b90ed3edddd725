using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// The leader's side of replication. It sends entries to each follower within a flow-control window, tracks what is durable on
/// each node and commits (Raft thesis 3.5, 3.6.2; pipelining 10.2.1). It also sends heartbeats and checks that a quorum still
/// responds (6.2).
/// </summary>
internal sealed class LeaderReplication
{
    /// <summary>
    /// A leader whose log writes or apply loop are stalled normally steps down only if another voter is known to be able to lead.
    /// If a voter is not responding, its ability is unknown, so the leader steps down once the stall has lasted this many
    /// election timeouts.
    /// </summary>
    private const int SilenceTimeouts = 10;

    /// <summary>
    /// A peer is not considered able to take over leadership if its apply loop has been stalled for longer than the election
    /// timeout, its own or the leader's, divided by this value.
    /// </summary>
    private const int ProgressDivisor = 4;

    private readonly NodeState _state;
    private readonly Messages _messages;
    private readonly Reads _reads;
    private readonly List<Progress> _peers = [];
    private readonly Queue<(LogIndex Index, int Bytes)> _uncommitted = new();
    private ulong _countedFromRound;
    private long _uncommittedBytes;
    private LogIndex _termStart;
    private LogIndex _awaitedElsewhere;
    private long _firstRepliesDueMs;

    public LeaderReplication(NodeState state, Messages messages, Reads reads)
    {
        _state = state;
        _messages = messages;
        _reads = reads;
    }

    /// <summary>The followers and learners, ordered by id. Empty unless this node is the leader.</summary>
    public IReadOnlyList<Progress> Peers => _peers;

    /// <summary>Whether this leader has committed an entry in its own term.</summary>
    public bool Ready => _state.Role == Role.Leader && _termStart.Value > 0 && _state.CommitIndex >= _termStart;

    /// <summary>Whether this leader has proposed an entry in its own term.</summary>
    public bool TermStarted => _termStart.Value > 0;

    public long HeartbeatDueMs { get; private set; }

    public long QuorumCheckMs { get; private set; }

    /// <summary>The time at which peers that do not yet know the commit index are notified of it.</summary>
    public long CommitNoticeDueMs { get; private set; } = long.MaxValue;

    /// <summary>Whether too many bytes of this leader's entries are uncommitted or not yet durable locally.</summary>
    public bool IsBacklogFull =>
        TermStarted && Math.Max(_uncommittedBytes, _state.Log.UnstableBytes) >= _state.Options.MaxUncommittedBytes;

    private bool AwaitsFirstReplies => _state.NowMs < _firstRepliesDueMs && Quorum.Reached(_state.Members!, RoundOf) == 0;

    /// <param name="votingMs">How long the voters took to respond. Their first heartbeat replies may take as long.</param>
    public void Begin(long votingMs)
    {
        End();
        _firstRepliesDueMs = _state.NowMs + votingMs + _state.Options.ElectionTimeoutMs;
        SyncPeers();
        QuorumCheckMs = _state.NowMs + _state.Options.ElectionTimeoutMs;
        BroadcastHeartbeat();
        foreach (Progress peer in _peers)
            SendEntries(peer);
    }

    public void End()
    {
        _peers.Clear();
        _uncommitted.Clear();
        _uncommittedBytes = 0;
        _countedFromRound = 0;
        _termStart = LogIndex.Zero;
        _awaitedElsewhere = LogIndex.Zero;
        CommitNoticeDueMs = long.MaxValue;
        _reads.Reset();
    }

    /// <summary>Updates the peers to match the effective membership.</summary>
    public void SyncPeers()
    {
        MembershipRecord members = _state.Members!;
        _peers.RemoveAll(peer => members.Find(peer.Id)?.Incarnation != peer.Incarnation);
        foreach (MemberInfo member in members.Voters.Concat(members.Learners).Concat(members.Outgoing))
        {
            if (member.Id == _state.Self || PeerOf(member.Id) is not null || members.Find(member.Id) != member)
                continue;
            var added = new Progress(member, _state.Log.LastIndex.Next) { Active = true };
            int at = _peers.FindIndex(peer => peer.Id > member.Id);
            _peers.Insert(at < 0 ? _peers.Count : at, added);
        }
    }

    public Progress? PeerOf(NodeId id)
    {
        foreach (Progress peer in _peers)
        {
            if (peer.Id == id)
                return peer;
        }

        return null;
    }

    /// <summary>
    /// Appends an entry to the leader's log and sends it to every peer that has not reached its limit of unacknowledged appends.
    /// </summary>
    public void Propose(LogEntry entry, bool awaitedElsewhere)
    {
        if (awaitedElsewhere)
            _awaitedElsewhere = entry.Index;
        _state.Append(entry);
        if (_termStart.Value == 0)
            _termStart = entry.Index;
        _uncommitted.Enqueue((entry.Index, entry.SizeBytes));
        _uncommittedBytes += entry.SizeBytes;
        if (entry.Membership is not null)
            MembershipAppended();
        foreach (Progress peer in _peers)
            SendEntries(peer);
        if (CommitNoticeDueMs != long.MaxValue && _peers.TrueForAll(peer => peer.SentCommit >= _state.CommitIndex))
            CommitNoticeDueMs = long.MaxValue;
    }

    public void HandleAppendReply(Progress peer, Message message)
    {
        RecordReply(peer, message.Context);
        if (message.Reject)
        {
            LogIndex possible = _state.Log.LastPossibleMatch(message.HintIndex, message.HintTerm, LogIndex.Zero);
            if (peer.HandleRejection(message.Index, possible))
                SendEntries(peer);
            return;
        }

        Invariant.That(message.Index <= _state.Log.LastIndex, "a peer's match index does not exceed the leader's last index");
        peer.Acknowledge(message.Index, _state.Log.FirstIndex, _state.NowMs);
        if (peer.Match > _state.Log.Durable)
            peer.AheadSinceMs ??= _state.NowMs;
        AdvanceCommitIndex();
        SendEntries(peer);
    }

    /// <summary>Called when more of the leader's own log is durable.</summary>
    public void Persisted()
    {
        foreach (Progress peer in _peers)
            peer.AheadSinceMs = peer.Match > _state.Log.Durable ? _state.NowMs : null;
        AdvanceCommitIndex();
    }

    public void HandleHeartbeatReply(Progress peer, Message message)
    {
        peer.IsLogStalled = message.Reject;
        peer.IsUnfit = message.Unfit;
        peer.WantsCheckpoint = message.Force;
        // An older version does not report its apply stall, so assume one election timeout if the peer should not lead.
        long applyStuckMs = message.ApplyStuckMs ?? (message.Unfit ? _state.Options.ElectionTimeoutMs : 0);
        peer.IsFull = message.Unfit && applyStuckMs <= ElectionTimeoutMsOf(peer);
        // A reply is stale if, for example, it was buffered in a socket while this process was paused.
        if (message.Context >= Math.Max(_countedFromRound, peer.Round))
            peer.RecordApplyStall(applyStuckMs, _state.NowMs);
        RecordReply(peer, message.Context);
        peer.AwaitsDisk = false;
        switch (peer.State)
        {
            case ProgressState.Probe:
                if (peer.Stalled)
                    peer.ProbeSent = false;
                peer.Stalled = false;
                SendEntries(peer);
                break;
            case ProgressState.Replicate:
                // The entries in flight are still unacknowledged and may be lost. Send an empty Append that follows the last of
                // them, which the peer rejects if it lacks that entry.
                if (peer.Stalled)
                    SendAppend(peer, peer.Next.Previous, []);
                peer.Stalled = false;
                SendEntries(peer);
                break;
        }
    }

    /// <summary>
    /// Returns whether a leader whose log or apply loop has been stalled for the given time should step down. It should as soon
    /// as another voter could do better. If none could, for example because all disks are equally slow or too few disks could
    /// persist votes, an election would only be disruptive. A silent voter is usually dead, but it may just be partitioned from
    /// this leader and able to win an election, so the leader eventually steps down in that case too.
    /// </summary>
    public bool ShouldStepDown(long logStuckMs, long applyStuckMs, long recentWriteMs)
    {
        long timeoutMs = _state.Options.ElectionTimeoutMs;
        long stuckMs = Math.Max(logStuckMs, applyStuckMs);
        if (stuckMs <= timeoutMs)
            return false;
        long own = logStuckMs > timeoutMs ? 0 : 1;
        if (Quorum.Reached(_state.Members!, id => id == _state.Self ? own : CanPersistOf(id)) == 0)
            return false;
        bool someSilent = false;
        foreach (Progress peer in _peers)
        {
            if (!_state.Members!.IsVoter(peer.Id))
                continue;
            bool silent = IsStale(peer.ApplyReportedMs);
            if (!silent && CouldLead(peer) && (applyStuckMs > timeoutMs || HasFasterDisk(peer, recentWriteMs)))
                return true;
            someSilent |= silent;
        }

        long hungMs = logStuckMs > RaftNode.StalledAfterWrites * recentWriteMs ? stuckMs : applyStuckMs;
        return someSilent && hungMs > SilenceTimeouts * timeoutMs;
    }

    /// <summary>
    /// Returns whether the peer has stayed ahead of the leader's log for longer than an equally slow disk could. Disks sync out
    /// of phase, so such a disk is ahead for up to one write. A slow leader is replaced only if commits are faster than its
    /// writes, because otherwise a successor would wait for the same disks.
    /// </summary>
    private bool HasFasterDisk(Progress peer, long recentWriteMs)
    {
        long commitMs = Math.Max(_state.CommitTimer.Times.MaxMs, _state.CommitTimer.WaitMs(_state.NowMs));
        long phaseMs = 2 * Math.Min(recentWriteMs, commitMs);
        return _state.NowMs - peer.AheadSinceMs > Math.Max(phaseMs, _state.Options.ElectionTimeoutMs * 2 / 3);
    }

    /// <summary>
    /// Returns whether enough voters have disk space to form a quorum for new work. A full node does not count, because its
    /// remaining space is reserved for finishing jobs. Unresponsive nodes do not count either, but the result is always true if
    /// no peer is full.
    /// </summary>
    public bool HasCapacity() => !_peers.Exists(static peer => peer.IsFull) || Quorum.Reached(_state.Members!, CapacityOf) > 0;

    /// <summary>Returns whether any responsive peer has a full disk.</summary>
    public bool IsAnyFull() => _peers.Exists(peer => peer.IsFull && !IsStale(peer.LastHeardMs));

    /// <summary>Returns whether any responsive peer has asked for a new checkpoint.</summary>
    public bool IsCheckpointWanted() => _peers.Exists(peer => peer.WantsCheckpoint && !IsStale(peer.LastHeardMs));

    /// <summary>Called for a new connection. Messages that were in flight on the old connection may have been lost.</summary>
    public void PeerOpened(NodeId id)
    {
        HeartbeatDueMs = Math.Min(HeartbeatDueMs, _state.NowMs + _state.PeerTimeouts.HeartbeatMs);
        if (PeerOf(id) is not { } peer)
            return;
        if (peer.State == ProgressState.Replicate)
            peer.BecomeProbe(peer.Match.Next);
        peer.ProbeSent = false;
        SendEntries(peer);
    }

    /// <summary>Sends any heartbeats that are due. Returns false if no quorum has responded for an election timeout.</summary>
    public bool Tick()
    {
        if (_state.NowMs >= QuorumCheckMs)
        {
            if (Quorum.Reached(_state.Members!, ActiveOf) == 0 && !AwaitsFirstReplies)
                return false;
            foreach (Progress peer in _peers)
                peer.Active = false;
            QuorumCheckMs = _state.NowMs + _state.Options.ElectionTimeoutMs;
        }

        if (_state.NowMs >= HeartbeatDueMs)
            BroadcastHeartbeat();
        if (_state.NowMs >= CommitNoticeDueMs)
            NotifyCommit();
        return true;
    }

    /// <summary>
    /// Called after this process was paused for longer than an election timeout. Earlier replies, including those buffered in the
    /// sockets, no longer prove leadership, so only replies to a new round are counted.
    /// </summary>
    public void ResumeAfterPause()
    {
        foreach (Progress peer in _peers)
            peer.Active = false;
        QuorumCheckMs = _state.NowMs + _state.Options.ElectionTimeoutMs;
        _reads.ResumeAfterPause();
        _countedFromRound = _reads.Round + 1;
        BroadcastHeartbeat();
    }

    /// <summary>Sends a round of heartbeats, which pending reads wait for.</summary>
    public void SendRound()
    {
        ulong round = _reads.NextRound();
        foreach (Progress peer in _peers)
            SendHeartbeat(peer, round);
        ConfirmRounds();
    }

    /// <summary>Commits the highest entry that is durable on a quorum, if that entry belongs to the current term.</summary>
    public void AdvanceCommitIndex()
    {
        var index = new LogIndex(Quorum.Reached(_state.Members!, MatchOf));
        if (index <= _state.CommitIndex || _state.Log.TermAt(index) != _state.Term)
            return;
        bool awaited = _state.CommitIndex < _awaitedElsewhere;
        _state.Commit(index);
        while (_uncommitted.TryPeek(out (LogIndex Index, int Bytes) oldest) && oldest.Index <= index)
        {
            _uncommittedBytes -= oldest.Bytes;
            _uncommitted.Dequeue();
        }

        if (awaited)
            NotifyCommit();
        else
            CommitNoticeDueMs = Math.Min(CommitNoticeDueMs, _state.NowMs + _state.Options.CommitNoticeMs);
    }

    private void NotifyCommit()
    {
        CommitNoticeDueMs = long.MaxValue;
        foreach (Progress peer in _peers)
        {
            if (peer.SentCommit < _state.CommitIndex)
                SendHeartbeat(peer, 0);
        }
    }

    private void BroadcastHeartbeat()
    {
        HeartbeatDueMs = _state.NowMs + _state.PeerTimeouts.HeartbeatMs;
        SendRound();
        foreach (Progress peer in _peers)
        {
            peer.OnHeartbeat();
            if (peer.State == ProgressState.Checkpoint)
                _messages.CheckpointOffer(peer.Id);
        }
    }

    /// <summary>
    /// Sends a heartbeat with the commit index and the peer's match index. The match index is included because a follower that
    /// restarted no longer knows how much of its log matches the leader's.
    /// </summary>
    private void SendHeartbeat(Progress peer, ulong round)
    {
        peer.SentCommit = _state.CommitIndex;
        Term? term = _state.Log.TermAt(peer.Match);
        _messages.Heartbeat(peer.Id, round, term is null ? LogIndex.Zero : peer.Match, term ?? Term.Zero);
    }

    private void MembershipAppended()
    {
        SyncPeers();
        AdvanceCommitIndex();
        ConfirmRounds();
    }

    private void RecordReply(Progress peer, ulong round)
    {
        if (round < _countedFromRound)
            return;
        peer.RecordReply(round, _state.NowMs);
        ConfirmRounds();
    }

    private void ConfirmRounds()
    {
        ulong reached = (ulong)Quorum.Reached(_state.Members!, RoundOf);
        if (_reads.Confirm(Math.Min(reached, _reads.Round)))
            SendRound();
    }

    private void SendEntries(Progress peer)
    {
        while (true)
        {
            if (peer.State == ProgressState.Checkpoint)
                return;
            LogIndex previous = peer.Next.Previous;
            if (peer.Next < _state.Log.FirstIndex || _state.Log.TermAt(previous) is null)
            {
                peer.BecomeCheckpoint();
                _messages.CheckpointOffer(peer.Id);
                return;
            }

            if (peer.State == ProgressState.Probe)
            {
                if (!peer.ProbeSent)
                    SendAppend(peer, previous, ReadFor(peer));
                return;
            }

            if (peer.AwaitsDisk || peer.Next > _state.Log.LastIndex || peer.WindowFull(_state.Options))
                return;
            List<LogEntry> entries = ReadFor(peer);
            peer.AwaitsDisk = entries.Count == 0;
            if (peer.AwaitsDisk)
                return;
            SendAppend(peer, previous, entries);
        }
    }

    /// <summary>
    /// Reads the next entries to send to a peer. Returns none when probing a peer that has not responded recently, because they
    /// would only fill up a dead connection.
    /// </summary>
    private List<LogEntry> ReadFor(Progress peer)
    {
        var entries = new List<LogEntry>();
        if (peer.State == ProgressState.Probe && IsStale(peer.LastHeardMs))
            return entries;
        long capacity = Math.Min(_state.Options.MaxAppendBytes, _state.Options.MaxInflightBytes - peer.InflightBytes);
        _state.Log.Read(peer.Next, _state.Log.LastIndex, capacity, entries);
        return entries;
    }

    private void SendAppend(Progress peer, LogIndex previous, List<LogEntry> entries)
    {
        Term? term = _state.Log.TermAt(previous);
        if (term is null)
            return;
        peer.SentCommit = _state.CommitIndex;
        _messages.Append(peer.Id, previous, term.Value, entries, _reads.Round);
        if (entries.Count > 0 || peer.State == ProgressState.Probe)
            peer.Sent(previous + entries.Count, entries.Sum(entry => (long)entry.SizeBytes));
    }

    private bool IsStale(long ms) => ms < 0 || _state.NowMs - ms > _state.Options.ElectionTimeoutMs;

    /// <summary>
    /// Returns whether the peer is healthy enough to lead: its apply loop and log writes progress, and it has all committed
    /// entries.
    /// </summary>
    private bool CouldLead(Progress peer) =>
        peer.ApplyStuckMs <= Math.Min(_state.Options.ElectionTimeoutMs, ElectionTimeoutMsOf(peer)) / ProgressDivisor
        && peer.Match >= _state.CommitIndex
        && IsPersisting(peer);

    /// <summary>Returns whether the peer has every entry, or has stored a new one within half an election timeout.</summary>
    private bool IsPersisting(Progress peer)
    {
        if (peer.IsLogStalled)
            return false;
        if (peer.Match >= _state.Log.LastIndex)
            return true;
        return peer.StoredMs >= 0 && _state.NowMs - peer.StoredMs <= _state.Options.ElectionTimeoutMs / 2;
    }

    private long MatchOf(NodeId id) => id == _state.Self ? _state.Log.Durable.Value : PeerOf(id)?.Match.Value ?? 0;

    private long RoundOf(NodeId id) => id == _state.Self ? long.MaxValue : (long)(PeerOf(id)?.Round ?? 0);

    private long ActiveOf(NodeId id) =>
        id == _state.Self || (PeerOf(id) is { Active: true } peer && !(peer.IsLogStalled && OthersMayFormQuorum())) ? 1 : 0;

    /// <summary>
    /// Returns whether the voters with working disks might form a quorum without this leader. If so, peers that respond but
    /// cannot write do not count in the leader's periodic quorum check, so that the leader steps down and those voters can take
    /// over. With three voters, no such quorum exists, because it would have to include this leader. If too many disks are
    /// stalled for any quorum, no other leader could commit either, while this one can still confirm reads.
    /// </summary>
    private bool OthersMayFormQuorum() => _state.Members!.Voters.Count > 3 && Quorum.Reached(_state.Members!, CanPersistOf) == 1;

    private int ElectionTimeoutMsOf(Progress peer) => _state.PeerTimeouts.ElectionTimeoutMsOf(peer.Id);

    private long CapacityOf(NodeId id)
    {
        if (PeerOf(id) is not { } peer)
            return 1;
        bool silent = peer.LastHeardMs < 0 ? !peer.Active : IsStale(peer.LastHeardMs);
        return silent || peer.IsFull ? 0 : 1;
    }

    /// <summary>
    /// Returns 0 if the node recently reported stalled log writes and therefore cannot persist a vote, otherwise 1.
    /// </summary>
    private long CanPersistOf(NodeId id) => PeerOf(id) is { IsLogStalled: true } peer && !IsStale(peer.ApplyReportedMs) ? 0 : 1;
}
