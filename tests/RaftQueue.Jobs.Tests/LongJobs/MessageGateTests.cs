using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.MessagePack;
using static RaftQueue.Jobs.Tests.Support.MessageAndTreeBodies;

namespace RaftQueue.Jobs.Tests.LongJobs;

/// <summary>Cluster version 3 deletes the messages of a job that starts over, and must keep doing so until the upgrade.</summary>
public sealed class MessageGateTests : IDisposable
{
    private static readonly PlainJob Order = new() { Key = "order", Payload = "10" };
    private static readonly PlainJob Replacement = Order with { Payload = "9999", OnConflict = ConflictChoice.Replace };
    private readonly Shard _shard = new() { ClusterVersion = 3 };
    private readonly JobId _order;

    public MessageGateTests()
    {
        _order = _shard.Enqueue("q", Order)[0];
        _shard.Run(CommandType.SendMessage, Send(_order, "1"));
    }

    private bool HasMessages
    {
        get
        {
            using var messages = new PooledBuffer();
            return _shard.Store.TryWriteMessages(_order, new MessagePosition([], 0), messages) && messages.Length > 0;
        }
    }

    public void Dispose() => _shard.Dispose();

    public static TheoryData<byte, MessageChoice, ResultCode, bool> Choices =>
        new()
        {
            { 3, MessageChoice.None, ResultCode.Ok, false },
            { 3, MessageChoice.Keep, ResultCode.Ok, false },
            { 4, MessageChoice.None, ResultCode.HasMessages, true },
            { 4, MessageChoice.Keep, ResultCode.Ok, true },
            { 4, MessageChoice.Delete, ResultCode.Ok, false },
        };

    [Theory]
    [MemberData(nameof(Choices))]
    public void AnotherPayloadNeedsAChoice(byte version, MessageChoice choice, ResultCode code, bool keeps)
    {
        _shard.ClusterVersion = version;
        byte[] change = Bodies.Change(_order, ChangedFields.Payload, new PlainJob { Payload = "11" }, messages: choice);
        Assert.Equal((code, keeps), (_shard.RunAs(null, CommandType.Change, change), HasMessages));
    }

    [Theory]
    [MemberData(nameof(Choices))]
    public void ARetryAfterSuccessNeedsAChoice(byte version, MessageChoice choice, ResultCode code, bool keeps)
    {
        _shard.Ack(_shard.Lease("q")[0]);
        _shard.ClusterVersion = version;
        Assert.Equal((code, keeps), (_shard.RunAs(null, CommandType.Retry, Bodies.Retry(_order, choice)), HasMessages));
        _shard.Enqueue("q", new PlainJob());
        _shard.Ack([.. _shard.Lease("q", maxJobs: 2)]);
        _shard.Advance(86_400_000);
        Assert.Equal((0, 0), (_shard.Store.Tables.Root.JobBytes, _shard.Store.Tables.Root.HistoryBytes));
    }

    [Theory]
    [InlineData(3, ResultCode.Ok, false)]
    [InlineData(4, ResultCode.UniqueConflict, true)]
    public void AReplacementIsAConflict(byte version, ResultCode code, bool keeps)
    {
        _shard.ClusterVersion = version;
        Assert.Equal(
            (code, keeps),
            (_shard.RunAs(null, CommandType.Enqueue, Bodies.Enqueue("q", single: false, [Replacement])), HasMessages)
        );
    }

    [Theory]
    [InlineData(3, "Ready", false)]
    [InlineData(4, "Dead", true)]
    public void AScheduleStoresItsReplacementAsADeadJob(byte version, string state, bool keeps)
    {
        _shard.ClusterVersion = version;
        _shard.Run(
            CommandType.PutSchedule,
            Bodies.PutSchedule(
                "s",
                new()
                {
                    EveryMs = 60_000,
                    Queue = "q",
                    Job = Replacement,
                }
            )
        );
        _shard.Run(CommandType.RunSchedule, Bodies.Schedule("s"), single: true);
        Assert.Equal(
            (state, keeps),
            (_shard.StateOf(_shard.Replica.Output.Created!.DefaultIfEmpty(_order).Single()), HasMessages)
        );
    }
}
