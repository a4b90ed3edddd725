using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Paths;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Capacity;

public sealed class QuotaTests
{
    private static readonly PlainJob Kilobyte = new() { Payload = new string('1', 1_000) };

    [Fact]
    public void EveryMatchingQuotaApplies()
    {
        using var shard = new Shard();
        shard.Run(CommandType.PutQuota, QuotaBodies.Put("team.*", maxQueues: 2));
        shard.Run(CommandType.PutQuota, QuotaBodies.Put("team.a", maxBytes: 2_000));
        Assert.Equal(ResultCode.Ok, Enqueue(shard, "team.a"));
        Assert.Equal(ResultCode.ByteQuotaExceeded, Enqueue(shard, "team.a"));
        Assert.Equal(ResultCode.Ok, Enqueue(shard, "team.ab", Kilobyte, Kilobyte));
        Assert.Equal(ResultCode.QueueQuotaExceeded, Enqueue(shard, "team.c"));
        Assert.Equal(ResultCode.Ok, Enqueue(shard, "team"));
        Assert.Equal(new QuotaUsage(2, 3 * 1_128), shard.Store.Quotas.Find("team.*")!.Local);
    }

    [Fact]
    public void TheItemsOfOneCommandShareWhatIsLeftInAnotherShard()
    {
        using var cluster = new TwoShards();
        (string source, string target) = (BulkShard.QueueOf(0, "source"), BulkShard.QueueOf(1, "team"));
        cluster.PutQuota(target, maxBytes: 1_500);
        JobId[] jobs = [.. Enumerable.Range(0, 5).Select(_ => cluster.Enqueue(source, new()))];
        byte[] acks = Bodies.Ack(cluster.Lease(source), followUps: [new(target, Kilobyte)]);
        var usage = new RemoteUsage { ByShard = { [1] = new ShardRoom(FreeQueues: 1, IsNearlyFull: true) } };
        cluster.Run(source, CommandType.Ack, QuotaBodies.WithUsage(acks, usage));
        Assert.Equal(2, jobs.Count(job => cluster.Read(job).State == JobState.Succeeded));
        Assert.InRange(cluster.UsageOf(target).Bytes, 2_000, 3_000);
    }

    [Fact]
    public void ARejectedRunIsPostponedAndRetriedLessOftenAsItGetsLate()
    {
        using var shard = new Shard();
        var schedule = new PlainSchedule
        {
            EveryMs = 86_400_000,
            Queue = "q",
            Job = Kilobyte,
        };
        shard.Run(CommandType.PutSchedule, Bodies.PutSchedule("s", schedule));
        ScheduleTiming timing = Assert.Single(shard.Store.AwaitingTimes());
        shard.Run(
            CommandType.ScheduleTimes,
            Bodies.ScheduleTimes("s", timing.Number, timing.AfterMs, shard.Now + 1, shard.Now + 86_400_001)
        );
        shard.Run(CommandType.PutQuota, QuotaBodies.Put("q", maxBytes: 2_000));
        int attempts = 0;
        for (long end = shard.Now + 3_600_000; shard.Now < end; attempts++)
            shard.Advance(shard.Store.NextDueMs - shard.Now);
        Assert.InRange(attempts, 60, 200);
        Assert.Equal(0, shard.Store.JobCount);

        shard.Run(CommandType.PutQuota, QuotaBodies.Put("q"));
        shard.Advance(60_000);
        Assert.Equal(1, shard.Store.JobCount);
    }

    [Fact]
    public void AnOutdatedCopyOfTheQuotasIsIgnoredExceptAfterARestore()
    {
        using var shard = new Shard(new Replica(shard: 1));
        shard.Run(CommandType.SyncQuotas, QuotaBodies.Sync(2, (new Quota("q", 0, null), default)));
        shard.Run(CommandType.SyncQuotas, QuotaBodies.Sync(1));
        Assert.Equal(ResultCode.QueueQuotaExceeded, Enqueue(shard, "q"));
        shard.BeginRestored();
        Assert.True(new SyncQuotasCommand(0, []).IsNeededBy(shard.Store.Quotas));
        shard.Run(CommandType.SyncQuotas, QuotaBodies.Sync(0));
        Assert.Equal(ResultCode.Ok, Enqueue(shard, "q"));
    }

    [Theory]
    [InlineData(1_000, 1_000, false)]
    [InlineData(1_000, 1_900, false)]
    [InlineData(1_000, 2_100, true)]
    [InlineData(9_990, 9_992, true)]
    [InlineData(10_001, 9_999, true)]
    public void AChangeInOtherShardsIsSentOnlyIfItMatters(long stored, long current, bool isNeeded)
    {
        using var shard = new Shard();
        var quota = new Quota("q", null, 10_000);
        shard.Run(CommandType.SyncQuotas, QuotaBodies.Sync(1, (quota, new QuotaUsage(1, stored))));
        Assert.Equal(isNeeded, new SyncQuotasCommand(1, [(quota, new QuotaUsage(2, current))]).IsNeededBy(shard.Store.Quotas));
    }

    [Fact]
    public void TheNumberOfQuotasIsBounded()
    {
        using var shard = new Shard();
        var rows = Enumerable.Range(0, JobLimits.MaxQuotas).Select(i => (new Quota($"q{i:D4}", 1, null), default(QuotaUsage)));
        shard.Run(CommandType.SyncQuotas, QuotaBodies.Sync(1, [.. rows]));
        Assert.Equal(ResultCode.QuotasFull, shard.RunAs(null, CommandType.PutQuota, QuotaBodies.Put("more", 1)));
        Assert.Equal(ResultCode.Ok, shard.RunAs(null, CommandType.PutQuota, QuotaBodies.Put("q0001", 2)));
    }

    private static ResultCode Enqueue(Shard shard, string queue, params PlainJob[] jobs) =>
        shard.RunAs(null, CommandType.Enqueue, Bodies.Enqueue(queue, single: false, jobs.Length == 0 ? [Kilobyte] : jobs));
}
