using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>The state that the components of a Raft node share: identity, term, role, log and pending effects.</summary>
internal sealed class NodeState(RaftOptions options, LogView log, IRandomSource random)
{
    private const int LacksStateTimeouts = 10;

    public RaftOptions Options { get; } = options;

    public PeerTimeouts PeerTimeouts { get; } = new(options);

    public LogView Log { get; } = log;

    public Membership Membership { get; } = new();

    public Effects Effects { get; } = new();

    public IRandomSource Random { get; } = random;

    public NodeId Self => Options.Self;

    public Term Term { get; private set; }

    public NodeId Vote { get; private set; }

    /// <summary>The latest hard state that is known to be durable.</summary>
    public HardState Durable { get; private set; }

    /// <summary>Whether the current term or vote is still being written.</summary>
    public bool IsSavingHardState => Durable.Term < Term || (Durable.Vote.IsNone && !Vote.IsNone);

    public Role Role { get; private set; }

    public NodeId Leader { get; private set; }

    public LogIndex CommitIndex { get; private set; }

    /// <summary>The current monotonic time, which never decreases.</summary>
    public long NowMs { get; set; }

    /// <summary>Whether writes to the local log are stalled. See <see cref="RaftNode.IsLogStalled"/>.</summary>
    public bool IsLogStalled { get; set; }

    /// <summary>
    /// The monotonic time since which the apply loop has been stalled, or null if it is not stalled. See
    /// <see cref="RaftNode.ApplyStuckSinceMs"/>.
    /// </summary>
    public long? ApplyStuckSinceMs { get; set; }

    /// <summary>
    /// Whether the node is still fetching the state machine that precedes its log. See <see cref="RaftNode.LacksState"/>.
    /// </summary>
    public bool LacksState { get; set; }

    /// <summary>
    /// How long the loop that applies committed entries has been stalled, or 0 if it is progressing or idle. A node that is still
    /// fetching its state machine from a peer (<see cref="LacksState"/>) cannot apply entries, so it reports a fixed, long stall.
    /// </summary>
    public long ApplyStuckMs =>
        LacksState ? LacksStateTimeouts * Options.ElectionTimeoutMs
        : ApplyStuckSinceMs is { } since ? Math.Max(0, NowMs - since)
        : 0;

    /// <summary>
    /// Whether the apply loop has been stalled for longer than an election timeout. See <see cref="RaftNode.IsApplyStalled"/>.
    /// </summary>
    public bool IsApplyStalled => ApplyStuckMs > Options.ElectionTimeoutMs;

    /// <summary>
    /// Whether this node can replicate but should not lead, for example because its disk is full. See
    /// <see cref="RaftNode.IsUnfit"/>.
    /// </summary>
    public bool IsUnfit { get; set; }

    /// <summary>
    /// Whether this node asks the leader to start a new checkpoint. See <see cref="RaftNode.WantsCheckpoint"/>.
    /// </summary>
    public bool WantsCheckpoint { get; set; }

    public CommitTimer CommitTimer { get; } = new();

    public MembershipRecord? Members => Membership.Current;

    /// <summary>
    /// Whether this node knows that the cluster has been initialized: it has a log entry, or a checkpoint that was not restored
    /// from a backup. See <see cref="RaftNode.IsBootstrapped"/>.
    /// </summary>
    public bool IsBootstrapped => Log.LastIndex > Log.CheckpointIndex || Membership.CurrentIndex.Value > 0;

    /// <summary>
    /// Whether this node counts toward quorums: the membership lists it as a voter with its current incarnation (data directory
    /// id).
    /// </summary>
    public bool IsVoter => IsVoterIn(Members);

    /// <summary>
    /// Whether this node is a voter, or was one before a membership change that is not known to be committed. A removed voter may
    /// still have to lead, because it may be the only node that has the new membership, and the others may not form a majority of
    /// the old one (Raft thesis 4.2.2).
    /// </summary>
    public bool MayLead => IsVoter || (Membership.CurrentIndex > CommitIndex && IsVoterIn(Membership.Previous));

    /// <summary>
    /// Whether the membership lists this node with its current incarnation (data directory id), or did so before a change that is
    /// not yet committed. <see cref="MayLead"/> explains why the earlier membership counts.
    /// </summary>
    public bool IsMember => IsMemberOf(Members) || (Membership.CurrentIndex > CommitIndex && IsMemberOf(Membership.Previous));

    private bool IsMemberOf(MembershipRecord? members) => members?.Contains(Self, Options.SelfIncarnation) == true;

    private bool IsVoterIn(MembershipRecord? members) => IsMemberOf(members) && members!.IsVoter(Self);

    public void Restore(HardState durable, Term term, LogIndex commit)
    {
        Durable = durable;
        Term = durable.Term;
        Vote = durable.Vote;
        if (term > Term)
            StartTerm(term, NodeId.None);
        CommitIndex = commit;
    }

    /// <summary>Starts a higher term with a vote for <paramref name="vote"/>, which may be none.</summary>
    public void StartTerm(Term term, NodeId vote)
    {
        Invariant.That(term > Term, "a new term is higher than the current term");
        Term = term;
        Vote = vote;
        Leader = NodeId.None;
        Effects.HardStateToSave = new HardState(Term, Vote);
        Effects.RoleChanged = true;
    }

    public void CastVote(NodeId candidate)
    {
        Invariant.That(Vote.IsNone || Vote == candidate, "a node votes at most once per term");
        if (Vote == candidate)
            return;
        Vote = candidate;
        Effects.HardStateToSave = new HardState(Term, Vote);
    }

    /// <summary>Records a durable hard state. Returns false if a newer one was already known to be durable.</summary>
    public bool HardStatePersisted(HardState state)
    {
        if (state.Term < Durable.Term || (state.Term == Durable.Term && !Durable.Vote.IsNone))
            return false;
        Invariant.That(state.Term <= Term, "the durable term does not exceed the current term");
        Durable = state;
        return true;
    }

    public void SetRole(Role role, NodeId leader)
    {
        if (Role == role && Leader == leader)
            return;
        Role = role;
        Leader = leader;
        CommitTimer.Stop();
        Effects.RoleChanged = true;
    }

    public void Commit(LogIndex index)
    {
        Invariant.That(index <= Log.LastIndex, "the commit index does not exceed the last index");
        if (index <= CommitIndex)
            return;
        CommitIndex = index;
        CommitTimer.Update(Log.LastIndex, CommitIndex, NowMs);
        Effects.CommitAdvanced = true;
    }

    /// <summary>Appends an entry to the log and requests that it be written. Committed entries are never overwritten.</summary>
    public void Append(LogEntry entry)
    {
        Invariant.That(entry.Index > CommitIndex, "a committed entry is never overwritten");
        if (entry.Index <= Log.LastIndex && Membership.Truncate(entry.Index))
            Effects.MembershipChanged = true;
        Log.Append(entry);
        CommitTimer.Update(Log.LastIndex, CommitIndex, NowMs);
        Effects.Write(entry);
        if (entry.Membership is { } record)
        {
            Membership.Append(entry.Index, record);
            Effects.MembershipChanged = true;
        }
    }
}
