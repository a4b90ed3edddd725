using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// The members of a shard's Raft group. During a change the membership is joint (Raft thesis 4.3), and a quorum needs a majority
/// of both <see cref="Voters"/> and <see cref="Outgoing"/>. Instances are immutable and compared by value, and each list is
/// ordered by node id.
/// </summary>
public sealed class MembershipRecord : IEquatable<MembershipRecord>
{
    /// <summary>The maximum number of voters, of learners and of outgoing voters, each counted separately.</summary>
    public const int MaxMembers = 31;

    /// <summary>The maximum length of an address, in UTF-8 bytes.</summary>
    public const int MaxAddressBytes = 255;

    private readonly MemberInfo[] _voters;
    private readonly MemberInfo[] _outgoing;
    private readonly MemberInfo[] _learners;

    /// <summary>
    /// Throws <see cref="ArgumentException"/> if the lists are not a valid membership. See <see cref="GetValidationError"/>.
    /// </summary>
    public MembershipRecord(
        IEnumerable<MemberInfo> voters,
        IEnumerable<MemberInfo>? learners = null,
        IEnumerable<MemberInfo>? outgoing = null
    )
        : this(Ordered(voters), Ordered(learners ?? []), Ordered(outgoing ?? []))
    {
        string? error = GetValidationError(_voters, _learners, _outgoing);
        if (error is not null)
            throw new ArgumentException(error, nameof(voters));
    }

    private MembershipRecord(MemberInfo[] voters, MemberInfo[] learners, MemberInfo[] outgoing)
    {
        _voters = voters;
        _learners = learners;
        _outgoing = outgoing;
    }

    /// <summary>The voters. In a joint membership, these are the incoming voters.</summary>
    public IReadOnlyList<MemberInfo> Voters => _voters;

    /// <summary>The previous voters in a joint membership, otherwise empty.</summary>
    public IReadOnlyList<MemberInfo> Outgoing => _outgoing;

    /// <summary>The members that receive the log but do not count toward any quorum.</summary>
    public IReadOnlyList<MemberInfo> Learners => _learners;

    public bool IsJoint => _outgoing.Length > 0;

    internal UnknownFields Unknown { get; private init; } = UnknownFields.None;

    /// <summary>
    /// Returns the current member with this id, searching voters, learners and outgoing voters (the old voters of a joint
    /// membership) in that order. An outgoing voter is never returned if its node has since rejoined with a new data directory.
    /// </summary>
    public MemberInfo? Find(NodeId id) => FindIn(_voters, id) ?? FindIn(_learners, id) ?? FindIn(_outgoing, id);

    /// <summary>Returns whether the node is a current member with exactly this incarnation (data directory id).</summary>
    public bool Contains(NodeId id, Incarnation incarnation) => Find(id)?.Incarnation == incarnation;

    /// <summary>
    /// Returns whether the current member with this id counts toward a quorum, either as a voter or as an outgoing voter of a
    /// joint membership.
    /// </summary>
    public bool IsVoter(NodeId id)
    {
        if (FindIn(_voters, id) is not null)
            return true;
        return FindIn(_outgoing, id) is { } outgoing
            && (FindIn(_learners, id) is not { } learner || learner.Incarnation == outgoing.Incarnation);
    }

    public byte[] Encode() => MembershipCodec.Encode(this);

    /// <summary>Returns false for any input that <see cref="Encode"/> would not reproduce. Never throws.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> data, out MembershipRecord? record) =>
        MembershipCodec.TryDecode(data, out record);

    public bool Equals(MembershipRecord? other) =>
        other is not null
        && _voters.AsSpan().SequenceEqual(other._voters)
        && _learners.AsSpan().SequenceEqual(other._learners)
        && _outgoing.AsSpan().SequenceEqual(other._outgoing)
        && Unknown.Equals(other.Unknown);

    public override bool Equals(object? obj) => Equals(obj as MembershipRecord);

    public override int GetHashCode()
    {
        int hash = _outgoing.Length;
        foreach (MemberInfo voter in _voters)
            hash = unchecked((hash * 31) + voter.Id.Value);
        foreach (MemberInfo learner in _learners)
            hash = unchecked((hash * 31) + learner.Id.Value);
        return hash;
    }

    public override string ToString()
    {
        string voters = string.Join(' ', _voters.Select(Brief));
        string learners = _learners.Length == 0 ? "" : " learners " + string.Join(' ', _learners.Select(Brief));
        string outgoing = _outgoing.Length == 0 ? "" : " outgoing " + string.Join(' ', _outgoing.Select(Brief));
        return $"voters {voters}{learners}{outgoing}";
    }

    /// <summary>
    /// Creates a record from lists that are already ordered, or returns null if they are not a valid membership.
    /// </summary>
    internal static MembershipRecord? FromOrdered(
        MemberInfo[] voters,
        MemberInfo[] learners,
        MemberInfo[] outgoing,
        UnknownFields? unknown = null
    ) =>
        IsOrdered(voters) && IsOrdered(learners) && IsOrdered(outgoing) && GetValidationError(voters, learners, outgoing) is null
            ? new MembershipRecord(voters, learners, outgoing) { Unknown = unknown ?? UnknownFields.None }
            : null;

    /// <summary>
    /// Returns why the lists are not a valid membership, or null if they are valid. A valid membership has at least one voter, no
    /// duplicate id in a list, no node that is both voter and learner, and lengths within the limits. A node that is both an old
    /// and a new voter must have the same incarnation (data directory id) in both lists.
    /// </summary>
    internal static string? GetValidationError(MemberInfo[] voters, MemberInfo[] learners, MemberInfo[] outgoing)
    {
        if (voters.Length == 0)
            return "a membership must have at least one voter";
        foreach (MemberInfo[] list in new[] { voters, learners, outgoing })
        {
            if (list.Length > MaxMembers)
                return "a membership must have at most 31 members per list";
            for (int i = 0; i < list.Length; i++)
            {
                if (list[i].Id.Value <= 0)
                    return "a member's id must be at least 1";
                if (list[i].Incarnation.IsNone)
                    return "a member must have an incarnation";
                if (!MembershipCodec.AddressFits(list[i].PeerAddress) || !MembershipCodec.AddressFits(list[i].HttpAddress))
                {
                    return "a member's address must be well formed and at most 255 bytes";
                }

                if (i > 0 && list[i].Id == list[i - 1].Id)
                    return "a member must not appear twice in a list";
            }
        }

        if (learners.Any(learner => FindIn(voters, learner.Id) is not null))
            return "a learner must not also be a voter";
        if (outgoing.Any(old => FindIn(voters, old.Id) is { } now && now.Incarnation != old.Incarnation))
        {
            return "a new incarnation must join as a learner first";
        }

        return null;
    }

    private static MemberInfo[] Ordered(IEnumerable<MemberInfo> members) => [.. members.OrderBy(member => member.Id.Value)];

    private static bool IsOrdered(MemberInfo[] members)
    {
        for (int i = 1; i < members.Length; i++)
        {
            if (members[i].Id <= members[i - 1].Id)
                return false;
        }

        return true;
    }

    private static MemberInfo? FindIn(MemberInfo[] members, NodeId id)
    {
        foreach (MemberInfo member in members)
        {
            if (member.Id == id)
                return member;
        }

        return null;
    }

    private static string Brief(MemberInfo member) => $"{member.Id}@{member.Incarnation.Value:x}";
}
