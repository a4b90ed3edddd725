using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Access;

/// <summary>A token gets only its share of the tables that all teams use.</summary>
public sealed class TokenShareTests : IDisposable
{
    private readonly Shard _shard = BulkShard.Create(jobsPerEntry: 1);
    private readonly PlainCaller _teamA;
    private readonly PlainCaller _teamB;

    public TokenShareTests() =>
        (_teamA, _teamB) = (new PlainCaller(_shard.CreateToken("a"), "a*"), new PlainCaller(_shard.CreateToken("b"), "b*"));

    public void Dispose() => _shard.Dispose();

    [Fact]
    [Trait("Category", "Long")]
    public void RunningOperationsAreSharedAlsoAfterTheirQueuesWereDeleted()
    {
        Assert.Equal(51, DeleteQueues(_teamA, "a"));
        Assert.Equal(10, DeleteQueues(_teamB, "b"));
        Assert.Equal(3, DeleteQueues(_teamB with { Queues = "*" }, "c"));
        _shard.FinishOperations();
        Assert.Equal(51, DeleteQueues(_teamA, "aa"));
    }

    [Fact]
    public void OnlyKeysThatCannotBeEvictedYetCountTowardAShare()
    {
        _shard.Run(CommandType.Settings, Bodies.Settings(_shard.Store.Settings with { MaxIdempotencyKeys = 10 }));
        string queue = BulkShard.QueueOf(0, "a");
        _shard.Enqueue(queue, new PlainJob());
        for (int key = 1; key <= 8; key++)
        {
            Assert.True(MayStoreKey("a"));
            Assert.Equal(ResultCode.Ok, _shard.RunAs(_teamA, CommandType.Redrive, Bodies.Operation(queue, (key, key))));
        }

        Assert.Equal((false, true), (MayStoreKey("a"), MayStoreKey("b")));
        _shard.Now += JobLimits.MinIdempotencyMs - 1;
        Assert.False(MayStoreKey("a"));
        _shard.Now += 60_000;
        Assert.True(MayStoreKey("a"));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void ATokenGetsFourFifthsOfTheSchedules()
    {
        const int Share = JobLimits.MaxSchedules / 5 * 4;
        (string own, string other) = (BulkShard.QueueOf(0, "a"), BulkShard.QueueOf(0, "b"));
        for (int first = 0; first < Share; first += 1000)
            _shard.RunTogether([
                .. Enumerable
                    .Range(first, 1000)
                    .Select(i => new Command(CommandType.PutSchedule, default, 0, _teamA.AddTo(Put($"a{i}", own)))),
            ]);

        Assert.Equal(ResultCode.SchedulesFull, _shard.RunAs(_teamA, CommandType.PutSchedule, Put("a-new", own)));
        Assert.Equal(ResultCode.SchedulesFull, _shard.Store.CheckRoomForSchedule(Encoding.ASCII.GetBytes(own), "a*"u8));
        Assert.Equal(ResultCode.Ok, _shard.RunAs(_teamA, CommandType.PutSchedule, Put($"a{Share - 1}", own)));
        Assert.Equal(ResultCode.Ok, _shard.RunAs(_teamB, CommandType.PutSchedule, Put("b-new", other)));

        static byte[] Put(string name, string queue) =>
            Bodies.PutSchedule(name, new PlainSchedule { EveryMs = 60_000, Queue = queue });
    }

    private bool MayStoreKey(string name) => _shard.Store.IsKeyWithinShare(_shard.Store.AccessTokens, name, _shard.Now);

    /// <summary>Deletes large queues until the caller is refused, and returns how many it deleted.</summary>
    private int DeleteQueues(PlainCaller caller, string prefix)
    {
        for (int deleted = 0; ; deleted++)
        {
            string queue = BulkShard.QueueOf(0, $"{prefix}{deleted}-");
            _shard.EnqueueMany(queue, 200);
            if (
                _shard.RunAs(caller, CommandType.DeleteQueue, Bodies.DeleteQueue(queue, force: true)) == ResultCode.OperationsFull
            )
                return deleted;
        }
    }
}
