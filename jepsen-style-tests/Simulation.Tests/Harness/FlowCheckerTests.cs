using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Jobs;
using static RaftQueue.Harness.Tests.FlowHistoryBuilder;

namespace RaftQueue.Harness.Tests;

/// <summary>Tests the flow rules on handwritten histories. Jobs 1 to 9 are in shard 0, and jobs 10 to 19 in shard 1.</summary>
public sealed class FlowCheckerTests
{
    private readonly FlowHistoryBuilder _history = new();

    public static TheoryData<int> InBothShards => [2, 12];

    [Fact]
    public void FlowsUseEveryShardAndPlainJobsOnlyTheFirst()
    {
        static int ShardOf(string queue) => QueueName.ShardOf(Encoding.UTF8.GetBytes(queue), 4).Value;
        Assert.Equal([0, 1, 2, 3], FlowQueues.Names.Select(ShardOf));
        Assert.Equal([0, 0, 0], HistoryClient.Queues.Select(ShardOf));
    }

    [Fact]
    public void ACorrectHistoryPassesAndCountsEachKind()
    {
        _history.Enqueue(1, "g");
        _history.Enqueue(2, "g");
        _history.Enqueue(3);
        _history.Enqueue(13);
        _history.Enqueue(4, after: [1, 13]);
        Assert.All(FlowEvidence.Of(_history.Record, shards: 4), kind => Assert.Equal(0, kind.Count));
        _history.Lease(1);
        _history.Release(1, waitsFor: [3, 13]);
        _history.Complete(3);
        _history.Complete(13);
        _history.Lease(1, Succeeded(3), Succeeded(13));
        _history.Release(1, then: [5], waitsFor: [5]);
        _history.Run(5);
        _history.Run(1, Succeeded(3), Succeeded(13), Succeeded(5));
        _history.Run(4, Succeeded(1), Succeeded(13));
        _history.Lease(2);
        _history.Ack(2, then: 16);
        _history.Ack(2, then: 16);
        _history.Release(2, then: [7]).Status = LeaseVerbStatus.LeaseLost;
        _history.Jobs.Remove(Id(7));
        _history.Kill(16);
        Assert.Empty(_history.Violations);
        Assert.All(FlowEvidence.Of(_history.Record, shards: 4), kind => Assert.Equal(1, kind.Count));
    }

    [Theory]
    [InlineData(JobState.Ready)]
    [InlineData(JobState.Leased)]
    [InlineData(JobState.Blocked)]
    public void AJobThatOvertakesItsGroupIsDetected(JobState predecessor)
    {
        _history.Enqueue(1, "g");
        _history.Enqueue(2, "g");
        _history.Enqueue(3);
        if (predecessor != JobState.Ready)
            _history.Lease(1);
        if (predecessor == JobState.Blocked)
            _history.Release(1, waitsFor: [3]);
        _history.Run(2);
        _history.Complete(3);
        if (predecessor != JobState.Leased)
            _history.Lease(1, predecessor == JobState.Blocked ? [Succeeded(3)] : []);
        _history.Ack(1);
        Assert.Equal(["P7"], _history.Violations);
    }

    [Theory]
    [MemberData(nameof(InBothShards))]
    public void ALeaseBeforeADependencySucceedsIsDetected(int dependency)
    {
        _history.Enqueue(dependency);
        _history.Enqueue(3, after: [dependency]);
        _history.Run(3, Succeeded(dependency));
        _history.Run(dependency);
        Assert.Equal(["P15"], _history.Violations);
    }

    [Theory]
    [InlineData(true, true, new string[0])]
    [InlineData(true, false, new[] { "P15" })]
    [InlineData(false, true, new[] { "P11", "P15" })]
    public void ADeathMeetsADependencyOnlyAfterwardAndOnRequest(bool runsAfterFailure, bool diesFirst, string[] expected)
    {
        _history.Enqueue(12);
        _history.Enqueue(3, after: [12], runsAfterFailure: runsAfterFailure);
        if (diesFirst)
            _history.Kill(12);
        _history.Run(3, new SeenDependency(Id(12), JobState.Dead, null));
        if (!diesFirst)
            _history.Kill(12);
        Assert.Equal(expected, _history.Violations);
    }

    [Theory]
    [InlineData(2, null)]
    [InlineData(12, "another")]
    public void AMissingOrWrongResultIsDetected(int dependency, string? result)
    {
        _history.Enqueue(dependency);
        _history.Enqueue(3, after: [dependency]);
        _history.Run(dependency);
        _history.Run(3, Succeeded(dependency) with { Result = result });
        Assert.Equal(["P15"], _history.Violations);
    }

    [Theory]
    [MemberData(nameof(InBothShards))]
    public void ALostOrDuplicateFollowUpIsDetected(int followUp)
    {
        _history.Enqueue(1);
        _history.Lease(1);
        _history.Ack(1, followUp);
        _history.Run(followUp);
        _history.Jobs[Id(followUp + 1)] = _history.Jobs[Id(followUp)];
        Assert.Equal(["P13"], _history.Violations);
        _history.Jobs.Remove(Id(followUp + 1));
        _history.Jobs.Remove(Id(followUp));
        Assert.Equal(["P13"], _history.Violations);
    }

    [Theory]
    [MemberData(nameof(InBothShards))]
    public void AFollowUpOfALostLeaseIsDetected(int followUp)
    {
        _history.Enqueue(1);
        _history.Run(1);
        _history.Release(1, then: [followUp]).Status = LeaseVerbStatus.LeaseLost;
        _history.Run(followUp);
        Assert.Equal(["P13"], _history.Violations);
    }

    [Theory]
    [MemberData(nameof(InBothShards))]
    public void ResumingBeforeTheEventIsDetected(int external)
    {
        _history.Enqueue(1);
        _history.Enqueue(external);
        _history.Lease(1);
        _history.Release(1, waitsFor: [external]);
        _history.Run(1, Succeeded(external));
        _history.Complete(external);
        Assert.Equal(["P22"], _history.Violations);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ResumingWithoutOneChildIsDetected(bool hasChildFinished)
    {
        _history.Enqueue(1);
        _history.Lease(1);
        _history.Release(1, then: [2, 3], waitsFor: [2, 3]);
        _history.Run(2);
        if (hasChildFinished)
            _history.Run(3);
        _history.Run(1, Succeeded(2));
        if (!hasChildFinished)
            _history.Run(3);
        Assert.Equal(["P22"], _history.Violations);
    }

    [Fact]
    public void OnlyALostLeaseExplainsAHigherAttemptAfterAWait()
    {
        _history.Enqueue(1);
        _history.Lease(1);
        _history.Release(1, then: [2], waitsFor: [2]);
        _history.Run(2);
        Operation between = _history.Lease(1);
        between.Grants = [];
        Operation resumed = _history.Lease(1, Succeeded(2));
        resumed.Grants = [resumed.Grants[0] with { Attempt = 2 }];
        Assert.Throws<PropertyViolatedException>(() => WaitChecker.Check(_history.Record));
        between.End = OperationEnd.Info;
        WaitChecker.Check(_history.Record);
    }

    [Theory]
    [InlineData(JobState.Blocked)]
    [InlineData(JobState.Dead)]
    public void ADependentThatNeverRunsIsDetected(JobState end)
    {
        _history.Enqueue(12);
        _history.Enqueue(3, after: [12]);
        _history.Run(12);
        _history.SetState(3, end);
        Assert.Equal(["P11"], _history.Violations);
    }

    [Theory]
    [InlineData(OperationEnd.Info)]
    [InlineData(OperationEnd.NotApplied)]
    public void AWriteThatIsNeverAcceptedIsDetected(OperationEnd end)
    {
        _history.Enqueue(1);
        _history.Lease(1);
        _history.Release(1).End = end;
        _history.Run(1);
        Assert.Equal(["P11"], _history.Violations);
    }
}
