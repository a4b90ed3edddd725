using RaftQueue.Consensus.Tests.Support;

namespace RaftQueue.Consensus.Tests;

/// <summary>
/// Tests <see cref="RaftNode.HasCapacity"/>: whether a leader with free disk space may accept new work while other disks are
/// full.
/// </summary>
public sealed class FullDiskScenarioTests
{
    private const long LongMs = 2_000;

    [Fact]
    public void OneFullFollowerDoesNotBlockWorkWhileTheOtherIsReachable()
    {
        Lab lab = Begin(3);
        lab[2].IsUnfit = true;
        lab.Advance(LongMs);
        Assert.True(lab[1].HasCapacity);

        lab.Isolate(3);
        lab.Advance(LongMs);
        Assert.Equal(1, lab.Leader());
        Assert.False(lab[1].HasCapacity);

        lab.HealLinks();
        lab.Advance(LongMs);
        Assert.True(lab[lab.Leader()].HasCapacity);
    }

    [Fact]
    public void AMajorityOfFullDisksBlocksWorkUntilOneHasSpace()
    {
        Lab lab = Begin(5);
        lab[2].IsUnfit = lab[3].IsUnfit = true;
        lab.Advance(LongMs);
        Assert.True(lab[1].HasCapacity);
        lab[4].IsUnfit = true;
        lab.Advance(LongMs);
        Assert.False(lab[1].HasCapacity);
        lab[2].IsUnfit = false;
        lab.Advance(LongMs);
        Assert.True(lab[1].HasCapacity);
    }

    [Fact]
    public void AFollowerWithAStalledApplyLoopDoesNotCountAsFull()
    {
        Lab lab = Begin(3);
        lab[2].IsUnfit = lab[3].IsUnfit = true;
        lab[2].ApplyStuckSinceMs = lab[3].ApplyStuckSinceMs = lab.NowMs;
        lab.Advance(LongMs);
        Assert.True(lab[1].HasCapacity);
    }

    [Fact]
    public void AStaleReplyOfAStalledFollowerDoesNotCountAsFull()
    {
        Lab lab = Begin(3);
        lab.Advance(LongMs);
        for (; lab.InFlight.Count == 0; lab.Node(1).Drain())
            lab[1].Tick(++lab.NowMs);
        var heartbeats = lab.InFlight.ToList();
        lab.Advance(LongMs);

        lab[2].IsUnfit = lab[3].IsUnfit = true;
        lab[2].ApplyStuckSinceMs = lab[3].ApplyStuckSinceMs = lab.NowMs - LongMs;
        lab.InFlight.AddRange(heartbeats);
        lab.Settle();
        Assert.True(lab[1].HasCapacity);
    }

    [Fact]
    public void AnUnreachableFollowerAloneDoesNotBlockWork()
    {
        Lab lab = Begin(3);
        lab.Isolate(3);
        lab.Advance(LongMs);
        Assert.True(lab[1].HasCapacity);
    }

    private static Lab Begin(int nodes)
    {
        var lab = new Lab(nodes);
        lab.Elect(1);
        lab.Advance(200);
        return lab;
    }
}
