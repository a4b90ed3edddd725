using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// Leader election: timeouts, pre-vote (Raft thesis 9.6), voting, leader stickiness (4.2.3), and fast failover when the
/// connection to the leader closes.
/// </summary>
/// <remarks>
/// An election takes as long as the disks need, because no timeout ends it. A candidate that times out asks for pre-votes for the
/// next term, but keeps counting the votes of its current term. A node that is still saving a vote grants no pre-vote, so the
/// next term begins only when a majority has finished voting without electing a leader.
/// </remarks>
internal sealed class Elections
{
    /// <summary>
    /// After the connection to the leader closes, the voters start their campaigns at different times within this interval, in
    /// node id order, to avoid a split vote.
    /// </summary>
    private const int QuickCampaignMs = 30;

    /// <summary>
    /// The minimum delay before a candidate that lost an election tries again. Up to <see cref="RetrySpreadMs"/> of jitter is
    /// added.
    /// </summary>
    private const int RetryMinMs = 10;

    private const int RetrySpreadMs = 40;

    /// <summary>
    /// The number of consecutive lost elections that are retried after a short delay. After that, the node waits a full election
    /// timeout.
    /// </summary>
    private const int QuickRetries = 10;

    /// <summary>
    /// A node that is still fetching its state machine from a peer waits this many election timeouts before campaigning, so that
    /// nodes that can serve requests win first.
    /// </summary>
    private const int LastResortTimeouts = 4;

    /// <summary>The number of consecutive terms without a leader after which the election timeout starts to grow.</summary>
    private const int TermsBeforeBackoff = 2;

    private const int MaxDoublings = 4;

    private const long Never = long.MinValue / 2;

    private readonly NodeState _state;
    private readonly Messages _messages;
    private readonly RaftNode _node;
    private readonly Dictionary<NodeId, bool> _votes = [];
    private readonly Dictionary<NodeId, bool> _preVotes = []; // Empty unless a round of pre-votes is open.
    private readonly HashSet<NodeId> _closed = [];
    private readonly bool _hardStateLost;
    private (Term Term, LogIndex Index)? _voteFloor;
    private long _leaderHeardMs = Never;
    private long _suppressedUntilMs = Never;
    private int _lostRounds;
    private int _timeoutsWithoutLeader; // Election timeouts that have passed without a leader.
    private long _votesRequestedMs;
    private long _preVoteRejectedMs = Never;
    private long _turnMs = Never; // The deadline that lets the only other remaining voter campaign first.
    private string _reason = "it has found no leader since it started"; // Why the next election begins.

    public Elections(NodeState state, Messages messages, RaftNode node, RaftStart start)
    {
        _state = state;
        _messages = messages;
        _node = node;
        _hardStateLost = start.HardState is null;
        _voteFloor = new[] { start.VoteFloor, state.Log.LostTail }.Max();
        LogChanged();
        SetDeadline(IsSoleVoter() ? 0 : RandomTimeout());
    }

    /// <summary>
    /// The time at which the node campaigns unless it hears from a leader. Unused while this node is the leader.
    /// </summary>
    public long DeadlineMs { get; private set; }

    /// <summary>
    /// Whether the node may campaign and vote for any candidate that is at least as up to date. This requires that the membership
    /// lists the node with its current incarnation (data directory id), its stored term and vote are intact, and it is not
    /// missing entries that it once held.
    /// </summary>
    public bool CanVote => !_hardStateLost && !IsLogIncomplete && _state.IsMember;

    /// <summary>
    /// Whether the log lost entries, for example to disk corruption, and has not yet grown back to its previous end.
    /// </summary>
    public bool IsLogIncomplete => _voteFloor is { } floor && (_state.Log.LastTerm, _state.Log.LastIndex).CompareTo(floor) < 0;

    /// <summary>
    /// Called after the log changes. Clears the vote floor (the last entry that the log held before it lost entries) once the log
    /// has reached it again. This is safe because a later truncation cannot remove acknowledged entries.
    /// </summary>
    public void LogChanged()
    {
        if (!IsLogIncomplete)
            _voteFloor = null;
    }

    /// <summary>
    /// Whether both on-disk copies of the term and vote were corrupt. The node could then vote twice in a term, so it must not
    /// participate under its current incarnation (the identity of its data directory).
    /// </summary>
    public bool HardStateLost => _hardStateLost;

    /// <summary>
    /// Whether this node ignores vote requests (leader stickiness), because it is the leader or has heard from the leader within
    /// the election timeout.
    /// </summary>
    private bool IsSticky =>
        _state.Role == Role.Leader || (!_state.Leader.IsNone && _state.NowMs - _leaderHeardMs < _state.Options.ElectionTimeoutMs);

    private bool MayWin => CanVote && _state.MayLead && (!_state.IsApplyStalled || IsLastResort);

    private bool MayCampaign => MayWin && !_state.IsLogStalled;

    /// <summary>
    /// How often the random part of the election timeout is doubled. Candidates keep splitting the vote if messages take longer
    /// than that part, so it grows with each term that has added no entry to the log.
    /// </summary>
    private int Doublings =>
        _state.Leader.IsNone
            ? (int)Math.Clamp(_state.Term.Value - _state.Log.LastTerm.Value - TermsBeforeBackoff, 0, MaxDoublings)
            : 0;

    /// <summary>
    /// Whether this node should campaign although it is still fetching its state machine. It cannot serve requests, but after a
    /// long time without a leader it may lead in order to replicate its log to a node that can.
    /// </summary>
    private bool IsLastResort => _state.LacksState && _timeoutsWithoutLeader >= LastResortTimeouts;

    public void Tick()
    {
        if (_state.Role == Role.Leader || _state.NowMs < DeadlineMs)
            return;
        _timeoutsWithoutLeader++;
        if (!_state.Leader.IsNone)
            _reason = $"it stopped receiving heartbeats from the leader, node {_state.Leader}";
        if (MayCampaign && !_state.IsSavingHardState && _state.NowMs >= _suppressedUntilMs)
            StartPreVote();
        else if (_state.Role == Role.Candidate && MayWin)
            SetDeadline(RandomTimeout());
        else
            FollowWithoutLeader();
    }

    /// <summary>Called when a message arrives from the leader of the current term.</summary>
    public void HeardFromLeader()
    {
        _leaderHeardMs = _state.NowMs;
        _lostRounds = 0;
        _timeoutsWithoutLeader = 0;
        RoundEnded();
    }

    public void TermStarted()
    {
        _preVotes.Clear();
        _reason = "the previous election produced no leader";
    }

    /// <summary>
    /// Called when the leader campaigns for a later term, which shows that it has stepped down. Ends leader stickiness, which
    /// would otherwise prevent an election for this node's whole timeout even if the former leader's is much shorter.
    /// </summary>
    public void LeaderSteppedDown() => _leaderHeardMs = Never;

    /// <summary>Called when the node becomes a follower again. Discards the votes of the current round.</summary>
    public void RoundEnded()
    {
        _preVotes.Clear();
        SetDeadline(RandomTimeout());
    }

    /// <summary>Prevents the node from campaigning or accepting a leadership transfer for one election timeout.</summary>
    public void SuppressCampaigns()
    {
        _suppressedUntilMs = _state.NowMs + _state.Options.ElectionTimeoutMs;
        DeadlineMs = Math.Max(DeadlineMs, _suppressedUntilMs);
    }

    public void PeerOpened(NodeId peer) => _closed.Remove(peer);

    public void PeerClosed(NodeId peer)
    {
        _closed.Add(peer);
        if (_state.Role == Role.Leader)
            return;
        if (_state.Leader == peer)
        {
            _reason = $"its connection to the leader, node {peer}, closed";
            _leaderHeardMs = Never;
            _lostRounds = 0;
            _state.SetRole(_state.Role, NodeId.None);
            CampaignSoon(peer);
        }

        CountVotes();
    }

    /// <summary>
    /// Schedules an election within 0 to 30 ms. The delay grows with this node's position, by id, among the voters other than
    /// <paramref name="except"/>, so that they do not all campaign at once.
    /// </summary>
    public void CampaignSoon(NodeId except)
    {
        if (!MayCampaign)
            return;
        int rank = 0;
        int others = 0;
        foreach (MemberInfo voter in _state.Members!.Voters)
        {
            if (voter.Id == except)
                continue;
            others++;
            if (voter.Id < _state.Self)
                rank++;
        }

        DeadlineMs = Math.Min(
            DeadlineMs,
            Math.Max(_suppressedUntilMs, _state.NowMs + (QuickCampaignMs * rank / Math.Max(1, others)))
        );
        _turnMs = others == 2 ? DeadlineMs : Never;
        TakeTurnEarly();
    }

    /// <summary>
    /// Stops waiting for the only other remaining voter if this node has just rejected its pre-vote, without which it cannot win.
    /// That happens if this node has the longer log, or noticed the loss of the leader a moment later.
    /// </summary>
    private void TakeTurnEarly()
    {
        if (DeadlineMs == _turnMs && _state.NowMs - _preVoteRejectedMs < RetryMinMs)
            SetDeadline(0);
    }

    public void HandlePreVote(Message message)
    {
        bool canSaveVote = !_state.IsLogStalled && !_state.IsSavingHardState;
        bool grant = message.Term > _state.Term && MayVoteFor(message) && canSaveVote && !IsSticky;
        Term term = grant ? message.Term : _state.Term;
        _messages.VoteReply(MessageKind.PreVoteReply, message.From, term, !grant);
        if (grant)
            return;
        _preVoteRejectedMs = _state.NowMs;
        TakeTurnEarly();
    }

    public void HandlePreVoteReply(Message message)
    {
        if (_preVotes.Count == 0)
            return;
        if (!message.Reject && message.Term != _state.Term.Next)
            return;
        _preVotes[message.From] = !message.Reject;
        CountVotes();
    }

    /// <summary>
    /// Returns whether this node is allowed to vote for the candidate, based on their logs and this node's membership.
    /// </summary>
    /// <remarks>
    /// A node that lost part of its log only votes for a candidate whose log reaches the vote floor, the point where the local
    /// log used to end, because a vote promises that no entry acknowledged here is lost (Raft thesis 3.6.1). Such a node does not
    /// campaign but must still vote: otherwise two of them in a cluster of three would prevent the intact node from leading, and
    /// nothing could repair them. The node may also have lost its membership, which is safe because a candidate counts votes
    /// using its own membership and the incarnations that it lists.
    /// </remarks>
    private bool MayVoteFor(Message candidate)
    {
        if (!_state.Log.IsUpToDate(candidate.LogTerm, candidate.Index))
            return false;
        if (_hardStateLost || !IsLogIncomplete || _voteFloor is not { } floor)
            return CanVote;
        return (candidate.LogTerm, candidate.Index).CompareTo(floor) >= 0
            && _state.Members?.Contains(_state.Self, _state.Options.SelfIncarnation) != false;
    }

    /// <summary>
    /// Returns false if the vote request must be ignored, including its term, because this node still has a live leader (leader
    /// stickiness, Raft thesis 4.2.3). A request that is part of a leadership transfer is always considered.
    /// </summary>
    public bool ShouldConsider(Message vote) => vote.Force || !IsSticky;

    /// <summary>Handles a vote request for the current term.</summary>
    public void HandleVote(Message message)
    {
        bool alreadyVoted = _state.Vote == message.From;
        bool free = _state.Vote.IsNone && _state.Leader.IsNone;
        bool grant = (alreadyVoted || free) && MayVoteFor(message);
        if (grant && !alreadyVoted)
        {
            _state.SetRole(Role.Follower, NodeId.None);
            _state.CastVote(message.From);
            RoundEnded();
        }

        _messages.VoteReply(MessageKind.VoteReply, message.From, _state.Term, !grant);
    }

    public void HandleVoteReply(Message message)
    {
        if (_state.Role != Role.Candidate)
            return;
        _votes[message.From] = !message.Reject;
        CountVotes();
    }

    /// <summary>
    /// Handles a leadership transfer by campaigning immediately, overriding leader stickiness (Raft thesis 3.10).
    /// </summary>
    public void HandleTimeoutNow()
    {
        if (!MayCampaign || _state.NowMs < _suppressedUntilMs)
            return;
        _reason = $"the leader, node {_state.Leader}, asked it to take over";
        Campaign(force: true);
    }

    /// <summary>
    /// Called when the hard state becomes durable. The election timer restarts, because a vote or a request for votes is sent
    /// only now. A candidate's vote for itself also counts only from now on.
    /// </summary>
    public void HardStatePersisted()
    {
        if (_state.IsSavingHardState || _state.Vote.IsNone || !_state.Leader.IsNone)
            return;
        SetDeadline(RandomTimeout());
        if (_state.Role != Role.Candidate)
            return;
        _votesRequestedMs = _state.NowMs;
        _votes[_state.Self] = true;
        CountVotes();
    }

    private void FollowWithoutLeader()
    {
        _state.SetRole(Role.Follower, NodeId.None);
        RoundEnded();
    }

    private void StartPreVote()
    {
        if (_state.Role != Role.Candidate)
            _state.SetRole(Role.PreCandidate, NodeId.None);
        _preVotes.Clear();
        _preVotes[_state.Self] = true;
        SetDeadline(RandomTimeout());
        foreach (NodeId voter in OtherVoters())
            _messages.PreVote(voter);
        CountVotes();
    }

    private void Campaign(bool force)
    {
        _state.Effects.ElectionReason = _reason;
        _node.StartTerm(_state.Term.Next, _state.Self);
        _state.SetRole(Role.Candidate, NodeId.None);
        _votes.Clear();
        SetDeadline(RandomTimeout());
        foreach (NodeId voter in OtherVoters())
            _messages.Vote(voter, force);
    }

    private void CountVotes()
    {
        if (_state.Role is not (Role.PreCandidate or Role.Candidate))
            return;
        if (!MayWin)
        {
            LoseRound();
            return;
        }

        VoteTally election = _state.Role == Role.Candidate ? Tally(_votes) : VoteTally.Lost;
        VoteTally preVote = _preVotes.Count > 0 && !_state.IsLogStalled ? Tally(_preVotes) : VoteTally.Lost;
        if (election == VoteTally.Won)
            Win();
        else if (preVote == VoteTally.Won)
            Campaign(force: false);
        else if (election == VoteTally.Lost && preVote == VoteTally.Lost)
            LoseRound();
    }

    private void Win()
    {
        _lostRounds = 0;
        _preVotes.Clear();
        _reason = "no other node took over after it stepped down";
        _node.BecomeLeader(votingMs: _state.NowMs - _votesRequestedMs);
    }

    private void LoseRound()
    {
        // A lost pre-vote disturbs no other node, so only a lost election backs off.
        bool isQuick = _lostRounds < QuickRetries && (_state.Role == Role.PreCandidate || Doublings == 0);
        _state.SetRole(Role.Follower, NodeId.None);
        _preVotes.Clear();
        _lostRounds++;
        SetDeadline(isQuick ? RetryMinMs + _state.Random.NextBelow(RetrySpreadMs + 1) : RandomTimeout());
    }

    private VoteTally Tally(Dictionary<NodeId, bool> votes) => Quorum.Tally(_state.Members!, voter => VoteOf(voter, votes));

    /// <summary>
    /// Returns 1 if the voter granted its vote, -1 if it rejected the request, and 0 if it has not responded yet. A disconnected
    /// voter cannot respond, so it counts as a rejection.
    /// </summary>
    private long VoteOf(NodeId voter, Dictionary<NodeId, bool> votes)
    {
        if (votes.TryGetValue(voter, out bool granted))
            return granted ? 1 : -1;
        return _closed.Contains(voter) ? -1 : 0;
    }

    private List<NodeId> OtherVoters()
    {
        var voters = new List<NodeId>();
        MembershipRecord members = _state.Members!;
        foreach (MemberInfo member in members.Voters.Concat(members.Outgoing))
        {
            if (member.Id != _state.Self && members.IsVoter(member.Id) && !voters.Contains(member.Id))
                voters.Add(member.Id);
        }

        return voters;
    }

    private bool IsSoleVoter() => _state.IsVoter && OtherVoters().Count == 0;

    private long RandomTimeout() =>
        _state.Options.ElectionTimeoutMs + _state.Random.NextBelow(_state.Options.ElectionTimeoutMs << Doublings);

    private void SetDeadline(long fromNow) => DeadlineMs = Math.Max(_state.NowMs + fromNow, _suppressedUntilMs);
}
