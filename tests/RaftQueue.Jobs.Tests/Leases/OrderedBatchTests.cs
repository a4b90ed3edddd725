using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests;

/// <summary>Tests which consecutive jobs of a group one lease request receives, and in which order they return.</summary>
public sealed class OrderedBatchTests : IDisposable
{
    private static readonly PlainJob Change = new() { Group = "g", Type = "change" };
    private readonly Shard _shard = new();
    private List<JobId> _ids = [];

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, TestRuns.Times(12))];

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void GroupsFillTheResponseInTurnsAfterTheReadyJobs()
    {
        PlainJob other = Change with { Group = "h" };
        Enqueue(Change, Change, Change, Change, other, other, new());
        Assert.Equal([0, 4, 6, 1, 5, 2], Numbers(Lease(maxJobs: 6)));
        Assert.Empty(Lease());
    }

    [Theory]
    [InlineData(3, "0 4 6 1 5 2")]
    [InlineData(4, "0 1 2 4 5 6")]
    public void ASizeFillsEachBatchBeforeTheNextGroup(byte version, string expected)
    {
        _shard.ClusterVersion = version;
        PlainJob other = Change with { Group = "h" };
        Enqueue(Change, Change, Change, Change, other, other, new());
        Assert.Equal(expected, string.Join(' ', Numbers(Lease(maxJobs: 6, size: 3))));
    }

    [Fact]
    public void ABatchDoesNotOvertakeAReadyJobOfAHigherPriority()
    {
        Enqueue(Change with { Priority = 9 }, Change with { Priority = 5 }, Change, new() { Priority = 5 }, new());
        Assert.Equal([0, 1, 3, 4], Numbers(Lease(size: 10)));
    }

    [Fact]
    public void ManyGroupsGetWholeBatchesAndALargeGroupTakesTurns()
    {
        for (int i = 0; i < 10; i++)
            _shard.Enqueue("q", [.. Enumerable.Repeat(Change, 1_000)]);
        _ids =
        [
            .. Enumerable
                .Range(0, 150)
                .SelectMany(i => _shard.Enqueue("q", [.. Enumerable.Repeat(Change with { Group = $"{i}" }, 10)])),
        ];
        var batches = new List<int>();
        for (int request = 0; request < 16; request++)
        {
            List<LeaseToken> tokens = Lease(maxJobs: 100, size: 100, prefetch: 100);
            batches.AddRange(Numbers(tokens).CountBy(job => job < 0 ? -1 : job / 10).Select(group => group.Value));
            _shard.Ack([.. tokens]);
        }

        Assert.Equal([100, .. Enumerable.Repeat(10, 150)], batches);
    }

    [Theory]
    [InlineData(3, "0 1 2", "0")]
    [InlineData(4, "0 1 2", "0 1 2")]
    [InlineData(4, "2 1 0", "0 1 2")]
    public void RetryingAFailedBatchNowRunsAllOfIt(byte version, string order, string expected)
    {
        _shard.ClusterVersion = version;
        _shard.Run(CommandType.Settings, Bodies.Settings(new() { Shards = 1 }));
        Enqueue(Change, Change, Change);
        List<LeaseToken> tokens = Lease();
        _shard.Run(
            CommandType.Nack,
            Bodies.Nack([.. order.Split(' ').Select(int.Parse).Select(i => tokens[i])], delayMs: 3_600_000)
        );
        Assert.Empty(Lease());
        _shard.Begin(BulkAction.RetryNow, new ModelFilter { Queue = "q", Retrying = true });
        _shard.FinishOperations();
        Assert.Equal(expected, string.Join(' ', Drain()));
    }

    [Theory]
    [InlineData(2, "change", 1)]
    [InlineData(3, "other", 1)]
    [InlineData(3, "change", 2)]
    [InlineData(3, "*", 2)]
    public void ASequenceNeedsItsClusterVersionAndItsType(byte version, string type, int expected)
    {
        _shard.ClusterVersion = version;
        Enqueue(Change, Change);
        Assert.Equal(expected, Lease(type: type).Count);
    }

    [Fact]
    public void AnotherTypeASingleAttemptOrALimitIsLeasedAlone()
    {
        Enqueue(
            Change,
            Change with
            {
                Type = "x",
            },
            Change,
            Change with
            {
                MaxAttempts = 1,
            },
            Change,
            Change with
            {
                Limits = ["l"],
            },
            Change,
            Change
        );
        Assert.Equal(["0", "1", "2", "3", "4", "5", "6 7"], Drain());
    }

    [Fact]
    public void AFailedJobRunsAloneAndBeforeItsReleasedSuccessors()
    {
        Enqueue(Change, Change, Change, Change, Change);
        List<LeaseToken> tokens = Lease(maxJobs: 4);
        _shard.Run(CommandType.Release, Bodies.Release([tokens[3]]));
        _shard.Ack(tokens[0]);
        _shard.Run(CommandType.Nack, Bodies.Nack([tokens[1]], delayMs: 100));
        Assert.Empty(Lease());
        _shard.Run(CommandType.Release, Bodies.Release([tokens[2]]));
        Assert.Empty(Lease());
        _shard.Advance(100);
        Assert.Equal(["1", "2 3 4"], Drain());
    }

    [Theory]
    [InlineData(false, "0 2")]
    [InlineData(true, "1 2")]
    public void ALateAckCountsOnlyUntilAnEarlierJobRunsAgain(bool runsAgain, string remaining)
    {
        Enqueue(Change, Change, Change);
        List<LeaseToken> expired = Lease();
        _shard.Advance(1_000);
        _shard.Advance(60_000);
        if (runsAgain)
            _shard.Ack(Lease().Single());
        _shard.Ack(expired[1]);
        Assert.Equal(remaining.Split(' '), Drain());
    }

    [Theory]
    [InlineData(3, "0 1 2", "Succeeded Leased Succeeded")]
    [InlineData(4, "0 1 2", "Succeeded Leased Leased")]
    [InlineData(4, "1 2 0", "Succeeded Leased Leased")]
    [InlineData(4, "0 1 2", "Succeeded Ready Blocked", true)]
    [InlineData(4, "1 0 2", "Succeeded Ready Blocked", true)]
    public void ADeferredAckDefersOnlyTheLaterJobsOfItsSequence(byte version, string order, string expected, bool isLate = false)
    {
        _shard.ClusterVersion = version;
        _shard.Run(CommandType.Settings, Bodies.Settings(new() { Shards = 1 }));
        Enqueue(Change, Change, Change, Change with { Group = "h" }, Change with { Group = "h" });
        _shard.Run(CommandType.PutQuota, QuotaBodies.Put("next*", maxQueues: 1));
        _shard.Enqueue("next-1", new PlainJob());
        Dictionary<int, LeaseToken> tokens = Lease().ToDictionary(token => _ids.IndexOf(token.Job));
        _shard.Advance(isLate ? 1_000 : 0);
        ModelItem[] acks =
        [
            .. $"{order} 3 4"
                .Split(' ')
                .Select(int.Parse)
                .Select(job => new ModelItem(tokens[job]) { FollowUps = job == 1 ? [new("next-2", new PlainJob())] : [] }),
        ];
        _shard.Run(CommandType.Ack, ItemBodies.Of(CommandType.Ack, acks, idempotency: (1, 1)));
        Assert.Equal($"{expected} Succeeded Succeeded", States());

        _shard.Run(CommandType.PutQuota, QuotaBodies.Put("next*", maxQueues: 2));
        _shard.Run(CommandType.Ack, ItemBodies.Of(CommandType.Ack, acks, idempotency: (1, 1)));
        Assert.Equal(string.Join(' ', _ids.Select(_ => "Succeeded")), States());

        string States() => string.Join(' ', _ids.Select(id => _shard.StateOf(id)));
    }

    [Fact]
    public void ARestoreKeepsTheOrder()
    {
        Enqueue(Change, Change, Change, Change);
        Lease(maxJobs: 3);
        _shard.BeginRestored();
        _shard.Advance(1_000);
        _shard.Advance(60_000);
        Assert.Equal("0 1 2 3", string.Join(' ', Drain()));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void OrderedBatchesMatchTheReferenceModel(int seed) => ModelRun.CheckOrderedBatches(seed);

    private void Enqueue(params PlainJob[] jobs) => _ids = _shard.Enqueue("q", jobs);

    private List<LeaseToken> Lease(int maxJobs = 10, string type = "*", int size = 0, int prefetch = 0)
    {
        _shard.Tokens.Clear();
        _shard.Run(
            CommandType.Lease,
            Bodies.Lease(["q"], maxJobs, leaseMs: 1_000, prefetch: prefetch, orderedBatchTypes: [type], orderedBatchSize: size)
        );
        return [.. _shard.Tokens];
    }

    private List<int> Numbers(List<LeaseToken> tokens) => tokens.ConvertAll(token => _ids.IndexOf(token.Job));

    private List<string> Drain()
    {
        List<string> responses = [];
        while (Lease() is [_, ..] tokens)
        {
            responses.Add(string.Join(' ', Numbers(tokens)));
            _shard.Ack([.. tokens]);
        }

        return responses;
    }
}
