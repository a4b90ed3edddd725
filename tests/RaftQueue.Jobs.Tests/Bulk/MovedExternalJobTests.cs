using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Bulk;

public sealed class MovedExternalJobTests
{
    [Theory]
    [InlineData(2, "Cancelled", "Cancelled")]
    [InlineData(3, "Blocked", "Dead")]
    public void AWaitingExternalJobStaysAndTimesOutAfterTheUpgrade(byte version, string afterMove, string afterTimeout)
    {
        using var shard = new Shard { ClusterVersion = 2 };
        shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { Shards = 1 }));
        List<JobId> jobs = shard.Enqueue("approvals", new PlainJob { IsExternal = true, ExpireAfterMs = 5_000 }, new PlainJob());
        shard.ClusterVersion = version;
        shard.Begin(BulkAction.Move, new ModelFilter { Queue = "approvals" }, to: "other");
        shard.FinishOperations();
        Assert.Equal([afterMove, "Cancelled"], jobs.Select(shard.StateOf));
        shard.Advance(5_000);
        Assert.Equal(afterTimeout, shard.StateOf(jobs[0]));
    }

    [Theory]
    [InlineData(3, "Cancelled")]
    [InlineData(4, "Dead")]
    public void AnExternalJobThatHasTimedOutStaysToo(byte version, string expected)
    {
        using var shard = new Shard { ClusterVersion = version };
        shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { Shards = 1 }));
        JobId job = shard.Enqueue("approvals", new PlainJob { IsExternal = true, ExpireAfterMs = 5_000 })[0];
        shard.Advance(5_000);
        shard.Begin(BulkAction.Move, new ModelFilter { Queue = "approvals" }, to: "other");
        shard.FinishOperations();
        Assert.Equal(expected, shard.StateOf(job));
    }
}
