using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Tests;

public sealed class LeaderCheckerTests
{
    private static readonly ShardId Shard = new(0);
    private static readonly NodeId One = new(1);
    private static readonly NodeId Two = new(2);

    private readonly LeaderChecker _checker = new(maxStuckMs: 400, maxLateMs: 200);

    [Fact]
    public void ALeaderWithAHungDiskStepsDown()
    {
        _checker.ObserveProgress(Shard, One, null, 1_000);
        _checker.ObserveProgress(Shard, One, 1_000, 1_400);
        Fails(() => _checker.ObserveProgress(Shard, One, 1_000, 1_401), "node 1 still leads shard 0, 401 ms");
    }

    [Fact]
    public void DueWorkIsDoneOnTime()
    {
        _checker.ObserveDueWork(Shard, One, 3, isDue: true, 1_000);
        _checker.ObserveDueWork(Shard, One, 3, isDue: true, 1_200);
        Fails(() => _checker.ObserveDueWork(Shard, One, 3, isDue: true, 1_201), "has not processed due work after 201 ms");
    }

    [Fact]
    public void DueWorkIsLateOnlyIfTheLeaderCouldHaveDoneItThroughout()
    {
        _checker.ObserveDueWork(Shard, One, 3, isDue: true, 1_000);
        _checker.ObserveDueWork(Shard, One, 3, isDue: false, 1_150);
        _checker.ObserveDueWork(Shard, One, 3, isDue: true, 1_151);
        _checker.ObserveDueWork(Shard, One, 4, isDue: true, 1_352);
        _checker.ObserveDueWork(Shard, Two, 4, isDue: true, 1_353);
        _checker.ObserveInactive(Shard, One);
        _checker.ObserveDueWork(Shard, One, 4, isDue: true, 1_600);
        Fails(() => _checker.ObserveDueWork(Shard, Two, 4, isDue: true, 1_600), "node 2 leads term 4");
    }

    private static void Fails(Action act, string finding)
    {
        var violated = Assert.Throws<PropertyViolatedException>(act);
        Assert.Equal("P11", violated.Property);
        Assert.Contains(finding, violated.Message, StringComparison.Ordinal);
    }
}
