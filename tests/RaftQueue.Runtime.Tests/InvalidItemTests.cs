using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>An item that one of the leader's duties cannot handle delays no other item. All times are virtual.</summary>
public sealed class InvalidItemTests : IDisposable
{
    private readonly SimulatedCluster _cluster = new(1, 2, seed: 146);
    private readonly SimulatedNode _node;

    public InvalidItemTests()
    {
        _cluster.StartAll();
        _node = _cluster.AwaitLeader();
        _cluster.AwaitLeader(1);
        _cluster.RunFor(1_000);
    }

    private ShardApply First => _node.Node!.Parts.Applies[0];

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData("0 5 * * *", "Mars/Olympus_Mons")]
    [InlineData("0 5 * *", null)]
    [InlineData("0 0 31 2 *", null)]
    public void SchedulesThatCannotBeComputedAreReportedAndDelayNoOther(string cron, string? zone)
    {
        for (int i = 0; i < 70; i++)
            Put(
                $"bad-{i}",
                new PlainSchedule
                {
                    Cron = cron,
                    TimeZone = zone,
                    Queue = QueueIn(0),
                }
            );
        Put("good", new PlainSchedule { EveryMs = 60_000, Queue = QueueIn(0) });
        _cluster.RunUntil(() => First.Link.NextDueMs < long.MaxValue, "the good schedule has its timer", ms: 100);

        LogIndex index = First.Link.AppliedIndex;
        _cluster.RunFor(30_000);
        Assert.Equal(index, First.Link.AppliedIndex);
        Assert.Equal(1, CountInLog("schedule bad-69 cannot advance"));
    }

    [Theory]
    [InlineData(CommandType.FollowUps)]
    [InlineData(CommandType.LimitPermits)]
    [InlineData(CommandType.MovedJob)]
    public void InvalidMessagesToAnotherShardAreKeptAndDelayNoOther(CommandType type)
    {
        Send(type, [0xC0], count: JobLimits.MaxMessagesInFlight + 1);
        _cluster.RunFor(300);
        using var permits = new PooledBuffer();
        new LimitPermitCommand { Name = "limit"u8, Released = 1 }.WriteContent(new MessagePackWriter(permits));
        Send(CommandType.LimitPermits, permits.WrittenSpan.ToArray(), count: 1);
        _cluster.RunUntil(
            () => First.Store.Messages().Count() == JobLimits.MaxMessagesInFlight + 1,
            "only the valid message is delivered",
            ms: 200,
            everyMs: 20
        );

        LogIndex index = _node.Node!.Parts.Applies[1].Link.AppliedIndex;
        _cluster.RunFor(5_000);
        Assert.Equal(index, _node.Node.Parts.Applies[1].Link.AppliedIndex);
        Assert.NotEqual(0, CountInLog($"rejected the {type} message"));
    }

    [Fact]
    public void ADutyPausesAfterItsCommandWasRejected()
    {
        First.Replica.Loop.Post(_ => First.Replica.Proposals.AddOwn(CommandType.ScheduleTimes, new byte[] { 0xC0 }));
        _cluster.RunFor(100);
        Assert.Equal(1, CountInLog("the leader's ScheduleTimes command is invalid"));
        Put("good", new PlainSchedule { EveryMs = 60_000, Queue = QueueIn(0) });
        _cluster.RunFor(500);
        Assert.True(First.Store.AwaitsScheduleTimes);
        _cluster.RunUntil(() => !First.Store.AwaitsScheduleTimes, "the duty resumes", ms: 1_000);
    }

    /// <summary>
    /// No request can produce an invalid message, so it is written to the only replica, before an entry commits it.
    /// </summary>
    private void Send(CommandType type, byte[] content, int count)
    {
        for (int i = 0; i < count; i++)
        {
            First.Store.Tables.Pages.BeginStep();
            First.Store.Tables.Send(new ShardId(1), type, content);
        }

        _cluster.Enqueue(_node, QueueIn(0), "1");
    }

    private void Put(string name, PlainSchedule schedule)
    {
        using var body = new PooledBuffer();
        schedule.Write(new MessagePackWriter(body), Encoding.UTF8.GetBytes(name));
        ValueTask<CommandOutcome> put = _node.Node!.SubmitAsync(default, CommandType.PutSchedule, body.WrittenSpan);
        Assert.Equal(ResultCode.Ok, _cluster.Await(put, "a schedule").Code);
    }

    private int CountInLog(string text) => _cluster.History.AsSpan().Count(text);

    private static string QueueIn(int shard) =>
        Enumerable
            .Range(0, 100)
            .Select(i => $"q{i}")
            .First(name => QueueName.ShardOf(Encoding.UTF8.GetBytes(name), 2).Value == shard);
}
