using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Limits;

/// <summary>
/// A queue's <c>defaults.limits</c> applies at lease time to all jobs of the queue, in addition to their own limits.
/// </summary>
public sealed class QueueWideLimitTests : IDisposable
{
    private readonly Shard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void AJobWithItsOwnLimitsAlsoNeedsThoseOfItsQueue()
    {
        _shard.SetLimit("stripe", 0);
        _shard.SetQueueLimits("refunds", "stripe");
        JobId job = _shard.EnqueueLimited("refunds", 1, "customer:42")[0];
        Assert.Empty(_shard.LeaseAll("refunds"));
        Assert.Equal("stripe", _shard.HeldBackBy(job));
    }

    [Fact]
    public void TheSettingAppliesToTheBacklogUntilItIsRemoved()
    {
        _shard.SetLimit("stripe", 0);
        JobId job = _shard.EnqueueLimited("refunds", 1)[0];
        _shard.SetQueueLimits("refunds", "stripe");
        _shard.EnqueueLimited("refunds", 1);
        Assert.Empty(_shard.LeaseAll("refunds"));
        Assert.Equal("stripe", _shard.HeldBackBy(job));
        Assert.False(_shard.Store.CanLease("refunds"u8, 0));
        _shard.SetQueueLimits("refunds");
        Assert.True(_shard.Store.CanLease("refunds"u8, 0));
        Assert.Equal(2, _shard.LeaseAll("refunds").Count);
    }

    [Fact]
    public void APermitThatAnotherQueueFreesMakesTheQueueLeasable()
    {
        _shard.SetLimit("stripe", 1);
        _shard.EnqueueLimited("refunds", 50);
        _shard.SetQueueLimits("refunds", "stripe");
        _shard.EnqueueLimited("invoices", 1, "stripe");
        LeaseToken invoice = Assert.Single(_shard.LeaseAll("invoices"));
        Assert.Empty(_shard.LeaseAll("refunds"));
        Assert.Equal(0, _shard.Store.LeasableCount("refunds"u8));
        _shard.Ack(invoice);
        Assert.Equal(1, _shard.Store.LeasableCount("refunds"u8));
        Assert.Single(_shard.LeaseAll("refunds"));
    }

    [Fact]
    public void ALimitNamedByBothTheJobAndItsQueueTakesOnePermit()
    {
        _shard.SetLimit("stripe", 2);
        _shard.SetQueueLimits("q", "stripe");
        _shard.EnqueueLimited("q", 3, "stripe");
        Assert.Equal(2, _shard.LeaseAll("q").Count);
        Assert.Equal(2, _shard.Running("stripe"));
    }

    [Fact]
    public void JobsArePulledAheadOnlyWithAPermit()
    {
        _shard.SetLimit("stripe", 1);
        _shard.Enqueue("q", new PlainJob { DelayMs = 500 }, new PlainJob { DelayMs = 500 });
        _shard.SetQueueLimits("q", "stripe");
        Assert.Single(_shard.Lease("q", maxJobs: 9, pullAheadMs: 1000));
        Assert.False(_shard.Store.CanLease("q"u8, 1000));
    }

    [Fact]
    public void ALateExtendNeedsAPermit()
    {
        _shard.SetLimit("stripe", 0);
        _shard.EnqueueLimited("q", 1);
        List<LeaseToken> tokens = _shard.Lease("q");
        _shard.SetQueueLimits("q", "stripe");
        _shard.Advance(1000);
        Assert.Contains("LeaseLost", _shard.Run(CommandType.Extend, Bodies.Extend(tokens, 1000)), StringComparison.Ordinal);
        _shard.SetLimit("stripe", 1);
        Assert.DoesNotContain("LeaseLost", _shard.Run(CommandType.Extend, Bodies.Extend(tokens, 1000)), StringComparison.Ordinal);
        Assert.Equal(1, _shard.Running("stripe"));
    }

    [Fact]
    public void LeasedJobsAreCountedOnceWhileTheSettingChanges()
    {
        _shard.SetLimit("stripe", 9);
        _shard.EnqueueLimited("other", 1, "stripe");
        _shard.LeaseAll("other");
        _shard.EnqueueLimited("q", 2);
        _shard.EnqueueLimited("q", 2, "stripe");
        List<LeaseToken> tokens = _shard.LeaseAll("q");
        _shard.SetQueueLimits("q", "stripe");
        Assert.Equal(5, _shard.Running("stripe"));
        _shard.Ack(tokens[0], tokens[2]);
        _shard.SetQueueLimits("q", "mail", "stripe");
        Assert.Equal(3, _shard.Running("stripe"));
        _shard.SetQueueLimits("q");
        Assert.Equal(2, _shard.Running("stripe"));
        _shard.Ack(tokens[1], tokens[3]);
        Assert.Equal(1, _shard.Running("stripe"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void TheSettingDoesNotFollowAJobIntoAnotherQueue(bool isDeadLetter)
    {
        _shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { Shards = 1 }));
        _shard.SetLimit("stripe", 0);
        _shard.SetQueueLimits("q", "stripe");
        _shard.Patch("q", new SettingsPatch { Limits = [("deadLetterQueue", "other")] });
        _shard.Enqueue("q", new PlainJob { ExpireAfterMs = isDeadLetter ? 5 : null });
        if (!isDeadLetter)
            _shard.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = "q" }, to: "other"));
        _shard.Advance(10);
        Assert.Single(_shard.LeaseAll("other"));
    }
}
