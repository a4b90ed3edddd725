using RaftQueue.Consensus.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Consensus.Tests;

/// <summary>
/// Tests <see cref="RaftNode.ShouldStepDown"/>: when a leader whose log writer or apply loop is stalled should step down.
/// </summary>
public sealed class HungLeaderScenarioTests
{
    private const long TimeoutMs = 300;

    private readonly Lab _lab = new(3);

    public HungLeaderScenarioTests()
    {
        _lab.Elect(1);
        _lab.Advance(200);
    }

    [Fact]
    public void TheLeaderStaysAsLongAsAllNodesAreStalled()
    {
        for (int id = 1; id <= 3; id++)
            Hang(id);
        _lab.Advance(20 * TimeoutMs);
        Assert.False(StepsDownForApply(20 * TimeoutMs));

        // Node 3's apply loop recovers, and its next response reports that. The stalled leader now has a successor and should
        // step down.
        _lab[3].ApplyStuckSinceMs = null;
        _lab.Advance(60);
        Assert.True(StepsDownForApply());
    }

    [Fact]
    public void AFollowerThatRecentlyMadeProgressCountsAsWorking()
    {
        Hang(1);
        Hang(2);
        _lab[3].ApplyStuckSinceMs = _lab.NowMs - 10;
        _lab.Advance(60);
        Assert.True(StepsDownForApply());
        _lab.Advance(60);
        Assert.False(StepsDownForApply());
    }

    [Fact]
    public void ASuccessorMustFirstStoreAllCommittedEntries()
    {
        Hang(1);
        Hang(2);
        _lab.StuckDisks.Add(3);
        _lab.Propose(1);
        _lab.Advance(100);
        Assert.Equal(_lab[1].LastIndex, _lab[1].CommitIndex);
        Assert.False(StepsDownForApply());
        _lab.StuckDisks.Remove(3);
        _lab.Advance(100);
        Assert.True(StepsDownForApply());
    }

    [Fact]
    public void AFollowerWithAHungDiskIsNoSuccessor()
    {
        Hang(1);
        Hang(2);
        _lab.StuckDisks.Add(2);
        _lab.StuckDisks.Add(3);
        _lab.Propose(1);
        _lab.Advance(TimeoutMs);
        Assert.False(StepsDownForApply());
    }

    /// <summary>
    /// A leader with a hung disk must not step down while the followers' apply loops are stalled. It can still commit through
    /// their disks, and they would not campaign to replace it.
    /// </summary>
    [Fact]
    public void AFollowerThatStoresButDoesNotApplyIsNoSuccessor()
    {
        _lab.StuckDisks.Add(1);
        Hang(2);
        Hang(3);
        _lab.Propose(1);
        _lab.Advance(2 * TimeoutMs);
        Assert.Equal(_lab[1].LastIndex, _lab[1].CommitIndex);
        Assert.False(StepsDownForLog());
        _lab[2].ApplyStuckSinceMs = null;
        _lab.Advance(60);
        Assert.True(StepsDownForLog());
        Assert.False(StepsDownForLog(TimeoutMs));
    }

    /// <summary>
    /// The leader must not step down because of a stalled log if too few voters have working disks to elect a successor. It can
    /// at least still confirm reads.
    /// </summary>
    [Fact]
    public void TheLeaderStaysIfTooFewDisksCanStoreVotes()
    {
        _lab.StuckDisks.Add(2);
        _lab[2].IsLogStalled = true;
        _lab.Advance(60);
        Assert.False(StepsDownForLog());
        Assert.True(StepsDownForApply());
        _lab.Isolate(3);
        _lab.Advance(11 * TimeoutMs);
        Assert.False(StepsDownForLog(11 * TimeoutMs));
        Assert.True(StepsDownForApply(11 * TimeoutMs));
    }

    [Fact]
    public void TheLeaderEventuallyStepsDownForAnUnreachableVoter()
    {
        Hang(1);
        Hang(2);
        _lab.Isolate(3);
        _lab.Advance(9 * TimeoutMs);
        Assert.Equal((Role.Leader, false), (_lab[1].Role, StepsDownForApply(9 * TimeoutMs)));
        _lab.Advance(2 * TimeoutMs);
        Assert.Equal((Role.Leader, true), (_lab[1].Role, StepsDownForApply(11 * TimeoutMs)));
    }

    /// <summary>
    /// The leader must stop trusting an old report of a stalled disk, because the disk may have recovered. Otherwise a leader
    /// whose own disk hangs would keep leading for as long as it cannot reach that voter.
    /// </summary>
    [Fact]
    public void TheDiskStatusOfAnUnreachableVoterExpires()
    {
        _lab[3].IsLogStalled = true;
        _lab.StuckDisks.Add(1);
        _lab.Propose(1);
        _lab.Advance(TimeoutMs);
        _lab.Cut(1, 3);
        _lab[3].IsLogStalled = false;
        Assert.False(StepsDownForLog());
        _lab.Advance(2 * TimeoutMs);
        Assert.Equal((Role.Leader, true), (_lab[1].Role, StepsDownForLog()));
    }

    /// <summary>
    /// Heartbeat replies from an older version do not say how long the follower has been stalled, only whether it is unfit to
    /// lead. A stalled leader must step down for such a follower only if the follower is fit.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void AFollowerWithoutStallInformationCountsByItsFitness(bool unfit)
    {
        Hang(1);
        Hang(2);
        _lab.Cut(1, 3);
        _lab.Advance(TimeoutMs + 100);
        Assert.False(StepsDownForApply());
        _lab[1].Step(HeartbeatReply(round: 1_000, stuckMs: null, unfit), _lab.NowMs);
        Assert.Equal(!unfit, StepsDownForApply());
    }

    [Fact]
    public void AStaleResponseIsIgnored()
    {
        Hang(1);
        Hang(2);
        Hang(3);
        _lab.Advance(TimeoutMs);
        _lab[1].Step(HeartbeatReply(round: 1, stuckMs: 0, unfit: false), _lab.NowMs);
        Assert.False(StepsDownForApply());
    }

    [Fact]
    public void ANodeWithAStalledApplyLoopDoesNotCampaign()
    {
        Hang(2);
        _lab.Isolate(1);
        _lab.StuckDisks.Add(3);
        Term term = _lab[2].Term;
        _lab.NowMs = Math.Max(_lab.NowMs + TimeoutMs + 1, _lab[2].NextDeadlineMs);
        _lab[2].Tick(_lab.NowMs);
        Assert.Equal((Role.Follower, term, true), (_lab[2].Role, _lab[2].Term, _lab[2].IsApplyStalled));
    }

    /// <summary>Returns whether the leader should step down if its apply loop has been stalled for the given time.</summary>
    private bool StepsDownForApply(long stuckMs = TimeoutMs + 1) => _lab[1].ShouldStepDown(0, stuckMs, _lab.NowMs);

    /// <summary>Returns whether the leader should step down if its log writer has been stalled for the given time.</summary>
    private bool StepsDownForLog(long stuckMs = TimeoutMs + 1) => _lab[1].ShouldStepDown(stuckMs, 0, _lab.NowMs);

    private void Hang(int id) => _lab[id].ApplyStuckSinceMs = _lab.NowMs;

    private Message HeartbeatReply(ulong round, long? stuckMs, bool unfit) =>
        new()
        {
            Kind = MessageKind.HeartbeatReply,
            Shard = Entries.Shard,
            From = new NodeId(3),
            To = new NodeId(1),
            Term = _lab[1].Term,
            Context = round,
            Unfit = unfit,
            ApplyStuckMs = stuckMs,
            FromIncarnation = Entries.Member(3).Incarnation,
        };
}
