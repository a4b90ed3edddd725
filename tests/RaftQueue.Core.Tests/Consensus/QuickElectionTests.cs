using RaftQueue.Consensus.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Consensus.Tests;

/// <summary>After the leader's connections close, node 3 waits for node 2 to campaign only while node 2 can win.</summary>
public sealed class QuickElectionTests
{
    private readonly Lab _lab = new(3);

    public QuickElectionTests() => _lab.Elect(1);

    [Fact]
    public void TheSecondVoterWaitsForTheFirst()
    {
        LoseLeader(3, 2);
        Assert.Equal((Role.Leader, Role.Follower), (_lab[2].Role, _lab[3].Role));
    }

    [Fact]
    public void AVoterThatNoticesTheLossLateCampaignsImmediately()
    {
        LoseLeader(2, 3);
        Assert.Equal(Role.Leader, _lab[3].Role);
    }

    [Fact]
    public void AVoterWithALongerLogCampaignsImmediately()
    {
        _lab.Cut(1, 2);
        _lab.Propose(1);
        _lab.Settle();
        LoseLeader(3, 2);
        Assert.Equal(Role.Leader, _lab[3].Role);
    }

    private void LoseLeader(params int[] order)
    {
        _lab.Isolate(1);
        foreach (int id in order)
        {
            _lab[id].ConnectionClosed(new NodeId(1), _lab.NowMs);
            _lab.Advance(1);
        }

        _lab.Advance(1);
    }
}
