using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// A membership change requested by an operator. A learner with <see cref="MemberInfo.PromoteWhenCaughtUp"/> is promoted
/// automatically.
/// </summary>
public sealed record MembershipChange
{
    private MembershipChange(MembershipChangeKind kind, NodeId node, MemberInfo? member)
    {
        Kind = kind;
        Node = node;
        Member = member;
    }

    public MembershipChangeKind Kind { get; }

    public NodeId Node { get; }

    /// <summary>The learner to add, or null for other kinds of change.</summary>
    public MemberInfo? Member { get; }

    public static MembershipChange AddLearner(MemberInfo member) => new(MembershipChangeKind.AddLearner, member.Id, member);

    public static MembershipChange Promote(NodeId learner) => new(MembershipChangeKind.Promote, learner, null);

    public static MembershipChange Remove(NodeId node) => new(MembershipChangeKind.Remove, node, null);
}
