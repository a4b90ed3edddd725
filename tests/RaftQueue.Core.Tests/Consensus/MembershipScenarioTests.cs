using RaftQueue.Consensus.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Consensus.Tests;

public sealed class MembershipScenarioTests
{
    [Fact]
    public void AChangeWaitsForTheFirstCommitOfTheTerm()
    {
        var lab = new Lab(3);
        lab.Elect(1);
        lab.Isolate(1);
        lab.StuckDisks.Add(3);
        lab.NowMs = lab[2].NextDeadlineMs;
        lab[2].Tick(lab.NowMs);
        lab.Settle();
        lab.Sync(3);
        lab.Settle();
        Assert.Equal(Role.Leader, lab[2].Role);
        var remove = MembershipChange.Remove(new NodeId(1));
        Assert.Equal(MembershipChangeResult.NotReady, lab[2].ProposeMembershipChange(remove, lab.NowMs));
        lab[2].PeerIncarnation(new NodeId(1), new Incarnation(77), Entries.Member(1), lab.NowMs);
        Assert.Null(lab[2].WantsMembership);
        lab.StuckDisks.Clear();
        lab.Settle();
        Assert.Equal(new Incarnation(77), Assert.Single(lab[2].Membership!.Learners).Incarnation);
    }

    [Fact]
    public void AMembershipTakesEffectOnAppendAndIsRevertedOnTruncation()
    {
        var lab = new Lab(3);
        lab.Elect(1);
        lab.Isolate(1);
        Assert.Equal(
            MembershipChangeResult.Accepted,
            lab[1].ProposeMembershipChange(MembershipChange.Remove(new NodeId(3)), lab.NowMs)
        );
        lab.Settle();
        Assert.True(lab[1].Membership!.IsJoint);
        Assert.True(lab[1].MembershipIndex > lab[1].CommitIndex);

        lab.Elect(2);
        lab.HealLinks();
        lab.Advance(300);
        Assert.False(lab[1].Membership!.IsJoint);
        Assert.Equal(3, lab[1].Membership!.Voters.Count);
        Assert.Equal(lab[2].MembershipIndex, lab[1].MembershipIndex);
    }

    [Fact]
    public void AFoundingIdSurvivesTheChangesOfALeaderThatDoesNotKnowIt()
    {
        var lab = new Lab(3);
        lab.Elect(1);
        Update(2, newFoundingId: 22);
        Assert.Equal([22UL, 22, 22], Ids());

        Lead(1);
        lab.Node(3).Wipe(new Incarnation(77));
        lab[1].PeerIncarnation(new NodeId(3), new Incarnation(77), Entries.Member(3), lab.NowMs);
        lab.Advance(1_000);
        Assert.Equal([22UL, 22, 0], Ids());

        Update(3, newFoundingId: 33);
        Assert.Equal([22UL, 22, 22], Ids());

        IEnumerable<ulong> Ids() => lab[1].Membership!.Voters.Select(voter => voter.FoundingId);

        void Update(int node, ulong newFoundingId)
        {
            lab.Node(node).NewFoundingId = newFoundingId;
            lab.Node(node).Start();
            lab.Advance(100);
            Lead(node);
        }

        void Lead(int node)
        {
            Assert.True(lab[lab.Leader()].TransferLeadership(new NodeId(node), lab.NowMs));
            lab.Advance(200);
            Assert.Equal(node, lab.Leader());
        }
    }

    [Fact]
    public void AJointMembershipNeedsBothHalves()
    {
        var lab = new Lab(5);
        lab.Elect(1);
        lab.Advance(60);

        // Removing node 4 from {1..5} needs three of the five old voters and three of the four new ones. Nodes 1 and 2 alone
        // cannot commit.
        foreach (int away in new[] { 3, 4, 5 })
            lab.Isolate(away);
        Assert.Equal(
            MembershipChangeResult.Accepted,
            lab[1].ProposeMembershipChange(MembershipChange.Remove(new NodeId(4)), lab.NowMs)
        );
        lab.Settle();
        Assert.True(lab[1].Membership!.IsJoint);
        Assert.True(lab[1].MembershipIndex > lab[1].CommitIndex);
        Assert.Equal(
            MembershipChangeResult.InProgress,
            lab[1].ProposeMembershipChange(MembershipChange.Remove(new NodeId(5)), lab.NowMs)
        );
        lab.HealLinks();
        lab.Advance(1_500);
        RaftNode leader = lab[lab.Leader()];
        Assert.False(leader.Membership!.IsJoint);
    }

    [Fact]
    public void ARemovedNodeIsNotCounted()
    {
        var lab = new Lab(3);
        lab.Elect(1);
        Assert.Equal(
            MembershipChangeResult.Accepted,
            lab[1].ProposeMembershipChange(MembershipChange.Remove(new NodeId(3)), lab.NowMs)
        );
        lab.Settle();
        Assert.Equal([1, 2], lab[1].Membership!.Voters.Select(voter => voter.Id.Value));

        // Cut off node 2, so that nothing can commit. Nodes 1 and 3 would be a majority only if the removed node 3 still counted.
        lab.Cut(1, 2);
        LogIndex before = lab[1].CommitIndex;
        lab.Propose(1);
        lab.Settle();
        Assert.Equal(before, lab[1].CommitIndex);
        Assert.DoesNotContain(lab[1].DescribePeers(), peer => peer.Id.Value == 3);
    }

    [Fact]
    public void ARemovedLeaderLeadsUntilItsRemovalIsCommitted()
    {
        var lab = new Lab(3);
        lab.Elect(1);
        Assert.Equal(
            MembershipChangeResult.Accepted,
            lab[1].ProposeMembershipChange(MembershipChange.Remove(new NodeId(1)), lab.NowMs)
        );
        lab.Advance(100);
        Assert.NotEqual(1, lab.Leader());
        Assert.Equal([2, 3], lab[lab.Leader()].Membership!.Voters.Select(voter => voter.Id.Value));
        Term term = lab[lab.Leader()].Term;
        lab.Advance(3_000);
        Assert.Equal(term, lab[lab.Leader()].Term);
    }

    /// <summary>
    /// The leader must keep leading until its removal is committed, because the remaining nodes may not know the new membership
    /// yet (Raft thesis 4.2.2).
    /// </summary>
    [Fact]
    public void ARemovedLeaderDoesNotLeaveWhileOnlyItKnowsOfItsRemoval()
    {
        var lab = new Lab(3);
        lab.Elect(1);
        Assert.Equal(
            MembershipChangeResult.Accepted,
            lab[1].ProposeMembershipChange(MembershipChange.Remove(new NodeId(1)), lab.NowMs)
        );
        lab.Node(1).Drain();
        for (int round = 0; round < 10; round++)
        {
            lab.Deliver(message => !message.Entries.Any(entry => entry.Membership is { IsJoint: false }));
            for (int id = 1; id <= 3; id++)
                lab.Sync(id);
        }

        Assert.Equal([2, 3], lab[1].Membership!.Voters.Select(voter => voter.Id.Value));
        Assert.True(lab[1].MembershipIndex > lab[1].CommitIndex);
        Assert.Equal(Role.Leader, lab[1].Role);
        lab.Settle();
        Assert.Equal(Role.Follower, lab[1].Role);
        Assert.Equal(lab[1].MembershipIndex, lab[1].CommitIndex);
    }

    /// <summary>
    /// A removed leader must be able to win an election if it alone has the entry that removes it (Raft thesis 4.2.2). Here one
    /// of the other three nodes is down. The remaining two need the removed node's vote for a majority, but cannot get it because
    /// their logs are shorter.
    /// </summary>
    [Fact]
    public void ARemovedNodeLeadsAgainIfOnlyItHasItsRemoval()
    {
        var lab = new Lab(4);
        lab.Elect(1);
        Assert.Equal(
            MembershipChangeResult.Accepted,
            lab[1].ProposeMembershipChange(MembershipChange.Remove(new NodeId(1)), lab.NowMs)
        );
        lab.Node(1).Drain();
        for (int round = 0; round < 10; round++)
        {
            lab.Deliver(message => !message.Entries.Any(entry => entry.Membership is { IsJoint: false }));
            for (int id = 1; id <= 4; id++)
                lab.Sync(id);
        }

        Assert.Equal([2, 3, 4], lab[1].Membership!.Voters.Select(voter => voter.Id.Value));
        lab.Drop(_ => true);
        lab.Node(1).Crash();
        lab.Node(1).Start();
        lab.Isolate(4);
        lab.Advance(5_000);
        RaftNode leader = lab[lab.Leader()];
        Assert.NotEqual(1, lab.Leader());
        Assert.Equal([2, 3, 4], leader.Membership!.Voters.Select(voter => voter.Id.Value));
        Assert.True(leader.MembershipIndex <= leader.CommitIndex);
        Term term = leader.Term;
        lab.Advance(5_000);
        Assert.Equal(term, lab[lab.Leader()].Term);
    }

    /// <summary>
    /// A learner that was promoted before it stored the membership entry that adds it would count as a voter but be unable to
    /// vote.
    /// </summary>
    [Fact]
    public void ALearnerIsPromotedOnlyWhenItHoldsTheMembershipThatNamesIt()
    {
        var lab = new Lab(4, bootstrap: false);
        foreach (int id in new[] { 1, 2, 3 })
            lab.Node(id).Start();
        foreach (int id in new[] { 1, 2, 3 })
            lab.Node(id).Bootstrap(Entries.Voters(1, 2, 3));
        lab.Node(4).Start();
        lab.Elect(1);
        lab.Propose(1, count: 6, extraBytes: 200);
        lab.Settle();
        Assert.Equal(
            MembershipChangeResult.Accepted,
            lab[1].ProposeMembershipChange(MembershipChange.AddLearner(Entries.Member(4)), lab.NowMs)
        );
        lab.Node(1).Drain();
        for (int round = 0; round < 10; round++)
        {
            lab.Deliver(message => message.To.Value != 4 || !message.Entries.Any(entry => entry.Index >= lab[1].MembershipIndex));
            for (int id = 1; id <= 4; id++)
                lab.Sync(id);
        }

        LogIndex named = lab[1].MembershipIndex;
        PeerProgress learner = Assert.Single(lab[1].DescribePeers(), peer => peer.Id.Value == 4);
        Assert.Equal((ProgressState.Replicate, named.Previous, named), (learner.State, learner.Match, lab[1].CommitIndex));
        var promote = MembershipChange.Promote(new NodeId(4));
        Assert.Equal(MembershipChangeResult.NotCaughtUp, lab[1].ProposeMembershipChange(promote, lab.NowMs));
        lab.Settle();
        Assert.Equal(MembershipChangeResult.Accepted, lab[1].ProposeMembershipChange(promote, lab.NowMs));
    }

    [Fact]
    public void ALearnerIsReplicatedToButNotCountedUntilItIsPromoted()
    {
        var lab = new Lab(4, bootstrap: false);
        foreach (int id in new[] { 1, 2, 3 })
            lab.Node(id).Start();
        foreach (int id in new[] { 1, 2, 3 })
            lab.Node(id).Bootstrap(Entries.Voters(1, 2, 3));
        lab.Node(4).Start();
        lab.Elect(1);
        var add = MembershipChange.AddLearner(Entries.Member(4));
        Assert.Equal(MembershipChangeResult.Accepted, lab[1].ProposeMembershipChange(add, lab.NowMs));
        lab.Isolate(4);
        lab.Advance(60);
        Assert.Equal(
            MembershipChangeResult.NotCaughtUp,
            lab[1].ProposeMembershipChange(MembershipChange.Promote(new NodeId(4)), lab.NowMs)
        );
        lab.HealLinks();
        lab.Cut(1, 2);
        lab.Cut(1, 3);
        LogIndex before = lab[1].CommitIndex;
        lab.Propose(1);
        lab.Advance(100);
        Assert.Equal(lab[1].LastIndex, lab[4].DurableIndex);
        Assert.Equal(before, lab[1].CommitIndex);
        lab.HealLinks();
        lab.Advance(100);
        Assert.Equal(
            MembershipChangeResult.Accepted,
            lab[1].ProposeMembershipChange(MembershipChange.Promote(new NodeId(4)), lab.NowMs)
        );
        lab.Settle();
        Assert.Equal(4, lab[1].Membership!.Voters.Count);
        Assert.Equal(
            MembershipChangeResult.AlreadyDone,
            lab[1].ProposeMembershipChange(MembershipChange.Promote(new NodeId(4)), lab.NowMs)
        );
        Assert.Equal(
            MembershipChangeResult.Unknown,
            lab[1].ProposeMembershipChange(MembershipChange.Remove(new NodeId(9)), lab.NowMs)
        );
    }

    [Fact]
    public void AWipedNodeIsReplacedAutomaticallyAndNeverVotesBefore()
    {
        var lab = new Lab(3);
        lab.Elect(1);
        lab.Propose(1, 5);
        lab.Settle();
        lab.Node(3).Wipe(new Incarnation(999));
        Assert.False(lab[3].CanVote);

        // The wiped node grants no vote under its old identity, even for a request that is marked as a leadership transfer
        // (`Force`).
        lab[3]
            .Step(
                new Message
                {
                    Kind = MessageKind.Vote,
                    From = new NodeId(2),
                    To = new NodeId(3),
                    Term = new Term(50),
                    LogTerm = new Term(9),
                    Index = new LogIndex(99),
                    Force = true,
                },
                lab.NowMs
            );
        lab.Sync(3);
        Assert.All(lab.InFlight, packet => Assert.True(packet.Message.Reject));
        lab.InFlight.Clear();

        lab[1].PeerIncarnation(new NodeId(3), new Incarnation(999), lab.Node(3).Info, lab.NowMs);
        lab.Advance(800);
        RaftNode leader = lab[lab.Leader()];
        leader.PeerIncarnation(new NodeId(3), new Incarnation(999), lab.Node(3).Info, lab.NowMs);
        lab.Advance(800);
        leader = lab[lab.Leader()];
        Assert.False(leader.Membership!.IsJoint);
        Assert.Equal(new Incarnation(999), leader.Membership.Voters.Single(voter => voter.Id.Value == 3).Incarnation);
        Assert.True(lab[3].CanVote);
        Assert.Equal(leader.CommitIndex, lab[3].CommitIndex);
    }

    [Fact]
    public void RepliesFromAnotherIncarnationAreIgnored()
    {
        var lab = new Lab(3);
        lab.Isolate(2);
        lab.Isolate(3);
        lab.NowMs = lab[1].NextDeadlineMs;
        lab[1].Tick(lab.NowMs);
        lab.Node(1).Drain();
        var reply = new Message
        {
            Kind = MessageKind.PreVoteReply,
            From = new NodeId(2),
            To = new NodeId(1),
            Term = new Term(1),
        };
        reply.FromIncarnation = new Incarnation(31337);
        lab[1].Step(reply, lab.NowMs);
        Assert.Equal(Role.PreCandidate, lab[1].Role);
        reply.FromIncarnation = Entries.Member(2).Incarnation;
        lab[1].Step(reply, lab.NowMs);
        Assert.Equal(Role.Candidate, lab[1].Role);
    }

    [Fact]
    public void AnUnrequestedMembershipIsRejected()
    {
        var lab = new Lab(3);
        lab.Elect(1);
        LogEntry entry = LogEntry.ForMembership(Entries.Shard, lab[1].Term, lab[1].LastIndex.Next, 0, Entries.Voters(1));
        Assert.Equal(ProposeResult.NotWanted, lab[1].Propose(entry, lab.NowMs));
    }
}
