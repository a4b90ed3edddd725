using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Limits;

/// <summary>
/// Jobs that limits hold back still count towards the age of a queue's oldest ready job, and the queue's <c>heldBy</c> field
/// names the limits that are exhausted.
/// </summary>
public sealed class HeldJobsTests : IDisposable
{
    private readonly Shard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Theory]
    [InlineData("anything")]
    [InlineData("stopped")]
    public void AJobWithLimitsCountsAsTheOldestReadyJob(string limit)
    {
        _shard.SetLimit("stopped", 0);
        long enqueuedAt = _shard.Now;
        _shard.EnqueueLimited("q", 1, limit);
        _shard.Advance(5000);
        _shard.EnqueueLimited("q", 1);
        Assert.Contains($"oldest {enqueuedAt} ", _shard.Replica.Queue("q"), StringComparison.Ordinal);
    }

    [Fact]
    public void OnlyLimitsWithoutAFreePermitAreNamed()
    {
        _shard.SetLimit("customer:*", 1);
        _shard.SetLimit("stripe", 9);
        _shard.SetQueueLimits("q", "stripe");
        _shard.EnqueueLimited("q", 3, "customer:1");
        _shard.EnqueueLimited("q", 6, "customer:2", "unset");
        Assert.Equal("", HeldBy());
        List<LeaseToken> tokens = _shard.LeaseAll("q");
        Assert.Equal("customer:2=5,customer:1=2", HeldBy());
        _shard.SetLimit("stripe", 1);
        _shard.Ack(tokens[1]);
        Assert.Equal("stripe=7,customer:1=2", HeldBy());
    }

    [Fact]
    public void TheTenLimitsThatHoldTheMostJobsAreNamed()
    {
        _shard.SetLimit("c*", 0);
        for (int i = 1; i <= 12; i++)
            _shard.EnqueueLimited("q", i, $"c{i}");
        Assert.Equal(string.Join(',', Enumerable.Range(3, 10).Reverse().Select(i => $"c{i}={i}")), HeldBy());
    }

    private string HeldBy() => _shard.Replica.Queue("q")!.Split(" held by ") is [_, var rest] ? rest.Split(' ')[0] : "";
}
