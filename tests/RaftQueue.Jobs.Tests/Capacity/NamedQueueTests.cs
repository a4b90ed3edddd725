using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Paths;
using RaftQueue.Jobs.Tests.Support;
using static RaftQueue.Jobs.Tests.Bulk.BulkShard;

namespace RaftQueue.Jobs.Tests.Capacity;

/// <summary>Tests that a queue exists while a schedule or a <c>deadLetterQueue</c> setting names it.</summary>
public sealed class NamedQueueTests
{
    private static readonly string Source = QueueOf(0, "source");
    private static readonly string OtherSource = QueueOf(1, "source");

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void ADeadLetterQueueExistsUntilTheLastQueueStopsNamingIt(ushort shard)
    {
        using var shards = new TwoShards();
        (string target, string next) = (QueueOf(shard, "dead"), QueueOf(shard, "next"));
        SetDeadLetterQueue(shards, Source, target);
        Assert.True(shards.Exists(target));
        SetDeadLetterQueue(shards, OtherSource, target);
        shards.Restore();
        Assert.True(SurvivesItsLastJob(shards, target));

        SetDeadLetterQueue(shards, Source, next);
        Assert.Equal((true, true), (shards.Exists(target), shards.Exists(next)));
        Delete(shards, OtherSource);
        SetDeadLetterQueue(shards, Source, null);
        Assert.Equal((false, false), (shards.Exists(target), shards.Exists(next)));
    }

    [Fact]
    public void TheQueueOfAScheduleExistsUntilTheLastScheduleStopsNamingIt()
    {
        using var shards = new TwoShards();
        string next = QueueOf(0, "next");
        PutSchedule(shards, "one", Source);
        Assert.True(shards.Exists(Source));
        PutSchedule(shards, "two", Source);
        shards.Restore();
        Assert.True(SurvivesItsLastJob(shards, Source));

        PutSchedule(shards, "one", next);
        Assert.Equal((true, true), (shards.Exists(Source), shards.Exists(next)));
        shards.Run(Source, CommandType.DeleteSchedule, Bodies.Schedule("one"));
        shards.Run(Source, CommandType.DeleteSchedule, Bodies.Schedule("two"));
        Assert.Equal((false, false), (shards.Exists(Source), shards.Exists(next)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void ANamedQueueCanBeDeletedAndIsKeptAgainOnceItIsRecreated(ushort shard)
    {
        using var shards = new TwoShards();
        string target = QueueOf(shard, "dead");
        SetDeadLetterQueue(shards, Source, target);
        Delete(shards, target);
        Patch(shards, Source, "maxJobs", 5L);
        Assert.False(shards.Exists(target));
        Assert.True(SurvivesItsLastJob(shards, target));
    }

    [Fact]
    public void AFullTableOfQueuesRejectsTheSettingAndChangesNothing()
    {
        using var shards = new TwoShards();
        shards.Run(Source, CommandType.Settings, Bodies.Settings(new ReplicatedSettings { Shards = 2, MaxQueues = 1 }));
        string target = QueueOf(0, "dead");
        Assert.StartsWith("TooManyQueues", SetDeadLetterQueue(shards, Source, target), StringComparison.Ordinal);
        Assert.Equal((false, false), (shards.Exists(Source), shards.Exists(target)));

        Assert.StartsWith("Ok", PutSchedule(shards, "one", Source), StringComparison.Ordinal);
        Assert.StartsWith("TooManyQueues", PutSchedule(shards, "one", target), StringComparison.Ordinal);
        Assert.True(SurvivesItsLastJob(shards, Source));
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public void TheOrderInWhichChangesArriveFromAnotherShardDoesNotMatter(int changes, bool isNamed)
    {
        using Shard sender = Create(jobsPerEntry: 1);
        using var receiver = new Shard();
        string target = QueueOf(1, "dead");
        for (int i = 0; i < changes; i++)
        {
            var settings = new ModelMap { ["deadLetterQueue"] = i % 2 == 0 ? target : null };
            sender.Run(CommandType.PutQueue, Bodies.PutQueue(Source, replaceAll: false, settings.Write));
        }

        Assert.Equal(changes, sender.Store.Messages().Count());
        foreach (Views.ShardMessage message in sender.Store.Messages().Reverse())
            Assert.Equal(ResultCode.Ok, receiver.RunAs(null, message.Type, message.Body));

        Assert.Equal(isNamed, receiver.Replica.Queue(target) is not null);
    }

    private static bool SurvivesItsLastJob(TwoShards shards, string queue)
    {
        shards.Enqueue(queue, new PlainJob());
        shards.Run(queue, CommandType.Purge, Bodies.Operation(queue));
        return shards.Exists(queue);
    }

    private static void Delete(TwoShards shards, string queue) =>
        shards.Run(queue, CommandType.DeleteQueue, Bodies.DeleteQueue(queue, force: true));

    private static string SetDeadLetterQueue(TwoShards shards, string queue, string? target) =>
        Patch(shards, queue, "deadLetterQueue", target);

    private static string Patch(TwoShards shards, string queue, string setting, object? value) =>
        shards.Run(
            queue,
            CommandType.PutQueue,
            Bodies.PutQueue(queue, replaceAll: false, new ModelMap { [setting] = value }.Write)
        );

    private static string PutSchedule(TwoShards shards, string name, string queue) =>
        shards.Run(
            queue,
            CommandType.PutSchedule,
            Bodies.PutSchedule(name, new PlainSchedule { EveryMs = 1_000, Queue = queue })
        );
}
