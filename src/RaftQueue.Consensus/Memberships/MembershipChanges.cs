using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// Drives membership changes on the leader, using joint consensus (Raft thesis 4.3). Each step is derived from the effective
/// membership, so a new leader resumes where the previous one stopped. Steps run one at a time, and only after the leader has
/// committed an entry in its term.
/// </summary>
internal sealed class MembershipChanges(NodeState state, LeaderReplication replication)
{
    /// <summary>A learner counts as caught up if it lags by at most this many entries.</summary>
    private const long CaughtUpEntries = 128;

    private readonly SortedDictionary<int, MemberInfo> _swaps = [];
    private MembershipRecord? _requested;

    /// <summary>
    /// The membership that the leader should append to the log next, or null if no change is needed or possible now.
    /// </summary>
    public MembershipRecord? Wanted
    {
        get
        {
            if (state.Role != Role.Leader)
                return null;
            MembershipRecord current = state.Members!;
            if (!state.IsBootstrapped)
                return WithFoundingId(current);
            if (!replication.Ready || IsUncommitted)
                return null;
            MembershipRecord? next = current.IsJoint
                ? new MembershipRecord(current.Voters, current.Learners)
                : _requested ?? NextSwap(current) ?? NextPromotion(current);
            return next is not null || LacksFoundingId(current) ? WithFoundingId(next ?? current) : null;
        }
    }

    private bool IsUncommitted => state.Membership.CurrentIndex > state.CommitIndex;

    public void Begin()
    {
        _requested = null;
        _swaps.Clear();
    }

    /// <summary>Called after the membership from <see cref="Wanted"/> was proposed, so that it is not requested again.</summary>
    public void Proposed() => _requested = null;

    /// <summary>
    /// Replaces a member that lost its data and now runs with a new incarnation (data directory id). The old incarnation never
    /// returns, so it is removed. The new one joins as a learner and is then promoted to the role of the old one.
    /// </summary>
    public void Swap(MemberInfo seen)
    {
        MemberInfo? member = state.Members!.Find(seen.Id);
        if (seen.Id == state.Self || member is null || member.Incarnation == seen.Incarnation)
            _swaps.Remove(seen.Id.Value);
        else
            _swaps[seen.Id.Value] = seen;
    }

    public MembershipChangeResult Request(MembershipChange change)
    {
        if (state.Role != Role.Leader)
            return MembershipChangeResult.NotLeader;
        if (!replication.Ready)
            return MembershipChangeResult.NotReady;
        MembershipRecord current = state.Members!;
        bool changing = current.IsJoint || _requested is not null || IsUncommitted;
        if (changing)
            return MembershipChangeResult.InProgress;
        return change.Kind switch
        {
            MembershipChangeKind.AddLearner => AddLearner(current, change.Member!),
            MembershipChangeKind.Promote => Promote(current, change.Node),
            _ => Remove(current, change.Node),
        };
    }

    private bool LacksFoundingId(MembershipRecord record)
    {
        // This runs in every iteration of the leader's loop, so it allocates nothing.
        static bool Lacks(IReadOnlyList<MemberInfo> members)
        {
            for (int i = 0; i < members.Count; i++)
            {
                if (members[i].FoundingId == 0)
                    return true;
            }

            return false;
        }

        return state.Options.NewFoundingId != 0 && (Lacks(record.Voters) || Lacks(record.Learners));
    }

    /// <summary>
    /// Gives all members the id that any current member has, or else a new one. A committed id therefore stays the same while any
    /// member that knows it remains.
    /// </summary>
    private MembershipRecord WithFoundingId(MembershipRecord next)
    {
        if (!LacksFoundingId(next))
            return next;
        MembershipRecord current = state.Members!;
        ulong id = current
            .Voters.Concat(current.Learners)
            .Concat(current.Outgoing)
            .Select(static member => member.FoundingId)
            .FirstOrDefault(static each => each != 0, state.Options.NewFoundingId);
        return new MembershipRecord(next.Voters.Select(WithId), next.Learners.Select(WithId), next.Outgoing.Select(WithId));

        MemberInfo WithId(MemberInfo member) => member.WithFoundingId(id);
    }

    private MembershipChangeResult AddLearner(MembershipRecord current, MemberInfo member)
    {
        if (current.Find(member.Id) is { } held)
        {
            return held.Incarnation == member.Incarnation
                ? MembershipChangeResult.AlreadyDone
                : MembershipChangeResult.Impossible;
        }

        return RequestMembership(current.Voters, [.. current.Learners, member], []);
    }

    private MembershipChangeResult Promote(MembershipRecord current, NodeId id)
    {
        if (current.Voters.Any(voter => voter.Id == id))
            return MembershipChangeResult.AlreadyDone;
        MemberInfo? learner = current.Learners.FirstOrDefault(member => member.Id == id);
        if (learner is null)
            return MembershipChangeResult.Unknown;
        if (!HasCaughtUp(id))
            return MembershipChangeResult.NotCaughtUp;
        return RequestMembership([.. current.Voters, AsVoter(learner)], Without(current.Learners, id), current.Voters);
    }

    private MembershipChangeResult Remove(MembershipRecord current, NodeId id)
    {
        if (current.Find(id) is null)
            return MembershipChangeResult.Unknown;
        if (current.Learners.Any(member => member.Id == id))
            return RequestMembership(current.Voters, Without(current.Learners, id), []);
        if (current.Voters.Count == 1)
            return MembershipChangeResult.LastVoter;
        return RequestMembership(Without(current.Voters, id), current.Learners, current.Voters);
    }

    private MembershipChangeResult RequestMembership(
        IEnumerable<MemberInfo> voters,
        IEnumerable<MemberInfo> learners,
        IEnumerable<MemberInfo> outgoing
    )
    {
        _requested = TryCreate(voters, learners, outgoing);
        return _requested is null ? MembershipChangeResult.Impossible : MembershipChangeResult.Accepted;
    }

    private MembershipRecord? NextSwap(MembershipRecord current)
    {
        foreach (MemberInfo seen in _swaps.Values)
        {
            MemberInfo? old = current.Find(seen.Id);
            if (old is null || old.Incarnation == seen.Incarnation)
                continue;
            bool wasVoter = current.IsVoter(seen.Id);
            MemberInfo fresh = seen with { PromoteWhenCaughtUp = wasVoter || old.PromoteWhenCaughtUp };
            if (!wasVoter)
                return TryCreate(current.Voters, [.. Without(current.Learners, seen.Id), fresh], []);
            if (current.Voters.Count == 1)
                continue;
            return TryCreate(Without(current.Voters, seen.Id), [.. current.Learners, fresh], current.Voters);
        }

        return null;
    }

    private MembershipRecord? NextPromotion(MembershipRecord current)
    {
        MemberInfo? ready = current.Learners.FirstOrDefault(learner => learner.PromoteWhenCaughtUp && HasCaughtUp(learner.Id));
        if (ready is null)
            return null;
        return TryCreate([.. current.Voters, AsVoter(ready)], Without(current.Learners, ready.Id), current.Voters);
    }

    private static MembershipRecord? TryCreate(
        IEnumerable<MemberInfo> voters,
        IEnumerable<MemberInfo> learners,
        IEnumerable<MemberInfo> outgoing
    ) =>
        MembershipRecord.FromOrdered(
            [.. voters.OrderBy(member => member.Id.Value)],
            [.. learners.OrderBy(member => member.Id.Value)],
            [.. outgoing]
        );

    /// <summary>
    /// Returns whether a learner is responsive and close enough to the end of the log to be promoted. It must also have stored
    /// the membership that lists it, because until then it would not vote.
    /// </summary>
    private bool HasCaughtUp(NodeId id) =>
        replication.PeerOf(id) is { State: ProgressState.Replicate } peer
        && peer.Match >= state.Membership.CurrentIndex
        && state.Log.LastIndex - peer.Match <= CaughtUpEntries
        && state.NowMs - peer.LastHeardMs <= state.Options.ElectionTimeoutMs;

    private static MemberInfo AsVoter(MemberInfo learner) => learner with { PromoteWhenCaughtUp = false };

    private static IEnumerable<MemberInfo> Without(IEnumerable<MemberInfo> members, NodeId id) =>
        members.Where(member => member.Id != id);
}
