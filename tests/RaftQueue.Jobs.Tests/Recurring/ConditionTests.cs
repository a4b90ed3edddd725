using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Golden;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using static RaftQueue.Jobs.Tests.Bulk.BulkShard;
using static RaftQueue.Jobs.Tests.Recurring.ScheduleShard;

namespace RaftQueue.Jobs.Tests.Recurring;

/// <summary>Tests the entity tags of schedules, and the conditions of their writes.</summary>
public sealed class ConditionTests
{
    [Fact]
    public void TheTagChangesOnlyWithTheDefinition()
    {
        using var shard = new ScheduleShard();
        shard.Put(Daily);
        long first = shard.Tag;
        shard.RunTo(3);
        shard.Try(CommandType.PauseSchedule, Bodies.Schedule("s"));
        shard.Put(Daily);
        Assert.Equal(first, shard.Tag);
        shard.Put(Daily with { Job = new() { Priority = 1 } });
        long changed = shard.Tag;
        shard.Put(Daily);
        long restored = shard.Tag;
        shard.Try(CommandType.DeleteSchedule, Bodies.Schedule("s"));
        shard.Put(Daily);
        Assert.Distinct([first, changed, restored, shard.Tag]);
    }

    [Fact]
    public void AScheduleOfVersion4GetsATagAndItsConditionsApplyAfterTheUpgrade()
    {
        using var shard = new ScheduleShard(version: 4);
        Assert.Equal(ResultCode.Ok, shard.TryPut(Daily, WriteCondition.Exists));
        Assert.Null(shard.View.Tag);
        shard.Shard.ClusterVersion = 5;
        Assert.Equal(ResultCode.VersionMismatch, shard.TryPut(Daily, WriteCondition.Absent));
        var seen = new WriteCondition(shard.Tag);
        Assert.Equal(ResultCode.Ok, shard.TryPut(Daily with { SkipsOverlap = true }, seen));
        Assert.Equal(ResultCode.VersionMismatch, shard.TryPut(Daily, seen));
    }

    [Fact]
    public void ARepeatedWriteSucceedsWithoutUndoingALaterOne()
    {
        using var shard = new ScheduleShard();
        Assert.Equal(ResultCode.Ok, shard.TryPut(Daily, WriteCondition.Absent, key: (1, 1)));
        byte[] delete = Bodies.Schedule("s", (2, 1), new(shard.Tag));
        Assert.Equal(ResultCode.Ok, shard.Try(CommandType.DeleteSchedule, delete));
        Assert.Equal(ResultCode.Ok, shard.TryPut(Daily, WriteCondition.Absent, key: (1, 1)));
        Assert.Empty(shard.Shard.Replica.Schedules());
        shard.Put(Daily);
        Assert.Equal(ResultCode.Ok, shard.Try(CommandType.DeleteSchedule, delete));
        Assert.Single(shard.Shard.Replica.Schedules());
    }

    [Fact]
    public void AMovedScheduleIsAsItsPutReturnedIt()
    {
        using var cluster = new RecordedCluster(version: 5) { Now = Day(0) };
        cluster.RunEverywhere(CommandType.Settings, Bodies.Settings(new() { Shards = 2 }));
        cluster.Run(
            0,
            CommandType.PutSchedule,
            Bodies.PutSchedule("s", Daily with { Queue = QueueOf(0, "q"), EndAtMs = Day(3) })
        );
        cluster.Now = Day(5);
        NameClaim claim = NameClaim.Of(bucket: 1, ballot: 1);
        cluster.RunEverywhere(CommandType.ClaimName, NameBodies.Claim(claim));
        PlainSchedule moved = Daily with { Queue = QueueOf(1, "q"), EndAtMs = Day(9) };
        byte[] put = cluster.Run(0, CommandType.PutSchedule, CommandEnvelope.WithClaim(Bodies.PutSchedule("s", moved), claim));
        cluster.Settle();

        Assert.True(CommandResultReader.TryRead(put, out CommandResultReader result));
        Assert.True(result.Body.TryReadRecordHeader(2, out _) && result.Body.TryReadBool(out _));
        Assert.True(ScheduleView.TryRead(ref result.Body, out ScheduleView returned));
        ScheduleView arrived = cluster.Schedule(1, "s");
        Assert.Equal((returned.Tag, Day(3), Day(5)), (arrived.Tag, arrived.SkipFromMs, arrived.SkipThroughMs));
    }
}
