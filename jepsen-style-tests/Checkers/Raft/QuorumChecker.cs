using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks that elections and commits have a quorum (property P10), using the messages that nodes send during the run. Each check
/// is O(members).
/// </summary>
/// <remarks>
/// A leader must have received votes from a majority of the voters (during joint consensus, of both the incoming and the outgoing
/// voters). The entries that it commits must have been acknowledged to it in its term by such majorities, and must end with an
/// entry of its own term (Raft thesis 3.6.2).
/// </remarks>
public sealed class QuorumChecker
{
    private readonly HashSet<(ShardId Shard, long Term, NodeId Candidate, NodeId Voter, Incarnation Life)> _votes = [];
    private readonly Dictionary<(ShardId Shard, long Term, NodeId Voter, Incarnation Life), long> _acknowledged = [];

    public void OnVote(ShardId shard, long term, NodeId candidate, NodeId voter, Incarnation incarnation) =>
        _votes.Add((shard, term, candidate, voter, incarnation));

    /// <summary>Records that a node acknowledged to the leader of a term that its log is durable through an index.</summary>
    /// <param name="term">The leader's term.</param>
    /// <param name="voter">The acknowledging node.</param>
    /// <param name="incarnation">The incarnation of that node.</param>
    /// <param name="index">The acknowledged index.</param>
    /// <param name="durable">
    /// The index through which the node's log is actually durable; null if the node has moved to a later term.
    /// </param>
    public void OnAcknowledge(ShardId shard, long term, NodeId voter, Incarnation incarnation, long index, long? durable)
    {
        Require.That(
            durable is not { } held || index <= held,
            $"P10: node {voter} acknowledges shard {shard} up to {index} in term {term}, "
                + $"but its log is durable only up to {durable}"
        );
        (ShardId, long, NodeId, Incarnation) key = (shard, term, voter, incarnation);
        if (index > _acknowledged.GetValueOrDefault(key))
            _acknowledged[key] = index;
    }

    /// <summary>Checks that a new leader has a majority of the votes, including its own.</summary>
    public void OnElected(ShardId shard, long term, NodeId leader, JointQuorum members) =>
        Require.That(
            members.HasQuorum((id, incarnation) => id == leader || _votes.Contains((shard, term, leader, id, incarnation))),
            $"P10: node {leader} leads term {term} of shard {shard} without the votes of a majority"
        );

    /// <summary>Checks that a leader has a quorum when it advances its commit index.</summary>
    /// <remarks>
    /// Each membership takes effect at its own entry, and must be committed by its own quorum before the next one is proposed.
    /// The new commit index needs a quorum of the newest membership at or before it, or of a later membership.
    /// </remarks>
    /// <param name="ownDurable">The index through which the leader's own log is durable.</param>
    /// <param name="from">The previous commit index.</param>
    /// <param name="to">The new commit index.</param>
    /// <param name="memberships">
    /// In log order, the membership in effect at <paramref name="from"/> or at the start of the term, and all later ones.
    /// </param>
    public void OnCommit(
        ShardId shard,
        long term,
        NodeId leader,
        long ownDurable,
        long from,
        long to,
        IReadOnlyList<(long Index, JointQuorum Halves)> memberships
    )
    {
        string Violation() =>
            $"P10: node {leader} leads term {term} of shard {shard} and treats {to} as committed without a majority";
        bool agreed = false;
        for (int at = 0; at < memberships.Count; at++)
        {
            (long index, JointQuorum halves) = memberships[at];
            bool isCommitted = index > from && index <= to;
            Require.That(
                !isCommitted || MayCommit(shard, term, leader, ownDurable, index, halves),
                $"{Violation()} by the membership at {index}, {halves}"
            );
            bool isReplaced = at + 1 < memberships.Count && memberships[at + 1].Index <= to;
            agreed |= !isReplaced && MayCommit(shard, term, leader, ownDurable, to, halves);
        }

        Require.That(
            agreed,
            $"{Violation()} by "
                + $"{string.Join(" or ", memberships.Select(each => $"the membership at {each.Index}, {each.Halves}"))}"
        );
    }

    /// <summary>
    /// Returns whether a quorum has durably stored the log through <paramref name="index"/>, so that the leader may commit it.
    /// The leader's own log is durable through <paramref name="ownDurable"/>.
    /// </summary>
    public bool MayCommit(ShardId shard, long term, NodeId leader, long ownDurable, long index, JointQuorum members) =>
        members.HasQuorum(
            (id, incarnation) =>
                (id == leader ? ownDurable : _acknowledged.GetValueOrDefault((shard, term, id, incarnation))) >= index
        );

    /// <summary>Checks that a leader commits by counting replicas only for an entry of its own term.</summary>
    public static void OnCountReplicas(ShardId shard, long term, NodeId leader, long index, long entryTerm) =>
        Require.That(
            entryTerm == term,
            $"P10: node {leader} leads term {term} of shard {shard} but counts the replicas of entry {index} "
                + $"from term {entryTerm}"
        );
}
