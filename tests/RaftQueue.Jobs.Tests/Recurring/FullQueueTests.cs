using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using static RaftQueue.Jobs.Tests.Recurring.ScheduleShard;

namespace RaftQueue.Jobs.Tests.Recurring;

/// <summary>Tests the occurrences that fall due while their queue has its maximum number of jobs.</summary>
public sealed class FullQueueTests
{
    [Theory]
    [InlineData(5, MissedChoice.All, new double[] { 1, 2, 3 })]
    [InlineData(5, MissedChoice.One, new double[] { 1, 3 })]
    [InlineData(5, MissedChoice.Skip, new double[] { 1 })]
    [InlineData(4, MissedChoice.All, new double[] { 1 })]
    public void TheyAreMissedRunsOnceTheQueueHasRoom(byte version, MissedChoice missed, double[] expected)
    {
        using var shard = new ScheduleShard(version);
        shard.Shard.Run(CommandType.PutQueue, Bodies.PutQueue("a", true, new SettingsPatch { Limits = [("maxJobs", 1L)] }.Write));
        shard.Put(Daily with { Queue = "a", Missed = missed });
        for (int day = 0; day <= 3; day++)
            shard.RunTo(day);
        Assert.Equal([1], shard.Fired);
        Assert.Equal(ResultCode.QueueFull, shard.View.Error);

        foreach (double day in (double[])[3.1, 3.2, 3.3])
        {
            if (shard.Shard.Lease("a") is [_, ..] leases)
                shard.Try(CommandType.Ack, Bodies.Ack(leases));
            shard.RunTo(day);
        }

        Assert.Equal(expected, shard.Fired);
    }
}
