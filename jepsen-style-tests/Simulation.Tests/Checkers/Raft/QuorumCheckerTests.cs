using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Tests;

public sealed class QuorumCheckerTests
{
    private static readonly ShardId Shard = new(0);
    private static readonly NodeId One = new(1);
    private static readonly NodeId Two = new(2);
    private static readonly NodeId Three = new(3);

    /// <summary>
    /// A joint membership in which node 3 rejoins with a new incarnation (data directory id). The new configuration has three
    /// voters, and the old one has two.
    /// </summary>
    private static readonly JointQuorum Joint = new(
        [(One, IncarnationOf(1)), (Two, IncarnationOf(2)), (Three, IncarnationOf(9))],
        [(One, IncarnationOf(1)), (Two, IncarnationOf(2))]
    );

    private static readonly JointQuorum Simple = new(
        [(One, IncarnationOf(1)), (Two, IncarnationOf(2)), (Three, IncarnationOf(3))],
        []
    );

    private readonly QuorumChecker _checker = new();

    [Fact]
    public void ALeaderHasTheVotesOfAMajorityInItsTerm()
    {
        _checker.OnVote(Shard, 3, One, Two, IncarnationOf(2));
        _checker.OnElected(Shard, 3, One, Simple);
        Fails(() => _checker.OnElected(Shard, 4, One, Simple), "leads term 4 of shard 0 without");
        Fails(() => _checker.OnElected(new ShardId(1), 3, One, Simple), "without the votes");
        Fails(() => _checker.OnElected(Shard, 3, Three, Simple), "without the votes");
    }

    [Fact]
    public void AVoteFromAnotherIncarnationDoesNotCount()
    {
        _checker.OnVote(Shard, 3, One, Two, IncarnationOf(8));
        Fails(() => _checker.OnElected(Shard, 3, One, Simple), "without the votes");
    }

    [Fact]
    public void BothHalvesOfAJointMembershipMustVote()
    {
        _checker.OnVote(Shard, 3, One, Three, IncarnationOf(9));
        Fails(() => _checker.OnElected(Shard, 3, One, Joint), "without the votes");
        _checker.OnVote(Shard, 3, One, Two, IncarnationOf(2));
        _checker.OnElected(Shard, 3, One, Joint);
    }

    [Fact]
    public void ACommittedEntryWasAcknowledgedByAMajorityOfVoters()
    {
        Assert.False(_checker.MayCommit(Shard, 3, One, ownDurable: 12, index: 12, Simple));
        _checker.OnAcknowledge(Shard, 3, Two, IncarnationOf(2), 11, durable: 11);
        _checker.OnAcknowledge(Shard, 2, Two, IncarnationOf(2), 12, durable: 12);
        Assert.False(_checker.MayCommit(Shard, 3, One, ownDurable: 12, index: 12, Simple));
        Assert.True(_checker.MayCommit(Shard, 3, One, ownDurable: 11, index: 11, Simple));
        Assert.False(_checker.MayCommit(Shard, 3, One, ownDurable: 10, index: 11, Simple));
        // The two followers form a majority without the leader's own disk.
        _checker.OnAcknowledge(Shard, 3, Three, IncarnationOf(3), 11, durable: 11);
        Assert.True(_checker.MayCommit(Shard, 3, One, ownDurable: 10, index: 11, Simple));
    }

    [Fact]
    public void BothHalvesOfAJointMembershipMustAcknowledge()
    {
        _checker.OnAcknowledge(Shard, 3, Three, IncarnationOf(9), 12, durable: 12);
        Assert.False(_checker.MayCommit(Shard, 3, One, ownDurable: 12, index: 12, Joint));
        _checker.OnAcknowledge(Shard, 3, Two, IncarnationOf(2), 12, durable: 12);
        Assert.True(_checker.MayCommit(Shard, 3, One, ownDurable: 12, index: 12, Joint));
    }

    /// <summary>
    /// One advance of the commit index covers both the joint membership at index 12 and the entry that ends it at 13. The checker
    /// must still require majorities of both the old and the new voters for index 12.
    /// </summary>
    [Fact]
    public void BothHalvesMustAcknowledgeAJointMembershipCommittedAndLeftInOneStep()
    {
        JointQuorum after = Joint with { Outgoing = [] };
        JointQuorum old = new(Joint.Outgoing, []);
        _checker.OnAcknowledge(Shard, 3, Three, IncarnationOf(9), 13, durable: 13);
        Fails(
            () => _checker.OnCommit(Shard, 3, One, ownDurable: 13, from: 11, to: 13, [(1, old), (12, Joint), (13, after)]),
            "treats 13 as committed without a majority by the membership at 12"
        );
        _checker.OnAcknowledge(Shard, 3, Two, IncarnationOf(2), 12, durable: 12);
        _checker.OnCommit(Shard, 3, One, ownDurable: 13, from: 11, to: 13, [(1, old), (12, Joint), (13, after)]);
    }

    [Fact]
    public void TheLastCommittedEntryNeedsAQuorumOfItsOwnOrALaterMembership()
    {
        JointQuorum old = new(Joint.Outgoing, []);
        _checker.OnAcknowledge(Shard, 3, Three, IncarnationOf(9), 12, durable: 12);
        Fails(
            () => _checker.OnCommit(Shard, 3, One, 12, from: 11, to: 12, [(1, old)]),
            "without a majority by the membership at 1, (1:0000000000000001 2:0000000000000002)"
        );
        // Only a majority of the new configuration has the entry. That is insufficient during the joint membership, but
        // sufficient once the old configuration has been removed.
        Fails(() => _checker.OnCommit(Shard, 3, One, 12, from: 11, to: 12, [(10, Joint)]), "by the membership at 10");
        _checker.OnCommit(Shard, 3, One, 12, from: 11, to: 12, [(10, Joint), (13, Joint with { Outgoing = [] })]);
        _checker.OnCommit(Shard, 3, One, 12, from: 11, to: 12, [(5, Joint), (10, Joint with { Outgoing = [] })]);
        // A membership that was replaced before the last committed entry no longer counts.
        JointQuorum alone = new([(One, IncarnationOf(1))], []);
        Fails(
            () => _checker.OnCommit(Shard, 3, One, 14, from: 13, to: 14, [(12, alone), (13, Simple)]),
            "treats 14 as committed"
        );
        _checker.OnCommit(Shard, 3, One, 14, from: 13, to: 14, [(12, Simple), (13, alone)]);
    }

    [Fact]
    public void AnAcknowledgedEntryIsDurable()
    {
        _checker.OnAcknowledge(Shard, 3, Two, IncarnationOf(2), 11, durable: 12);
        _checker.OnAcknowledge(Shard, 3, Two, IncarnationOf(2), 12, durable: null);
        Fails(
            () => _checker.OnAcknowledge(Shard, 3, Two, IncarnationOf(2), 13, durable: 12),
            "acknowledges shard 0 up to 13 in term 3, but its log is durable only up to 12"
        );
    }

    [Fact]
    public void ReplicasAreCountedOnlyForEntriesOfTheLeadersTerm()
    {
        QuorumChecker.OnCountReplicas(Shard, 3, One, 12, 3);
        Fails(() => QuorumChecker.OnCountReplicas(Shard, 3, One, 12, 2), "counts the replicas of entry 12 from term 2");
    }

    private static Incarnation IncarnationOf(ulong number) => new(number);

    private static void Fails(Action act, string finding)
    {
        var violated = Assert.Throws<PropertyViolatedException>(act);
        Assert.Equal("P10", violated.Property);
        Assert.Contains(finding, violated.Message, StringComparison.Ordinal);
    }
}
