using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Paths;
using RaftQueue.Jobs.Tests.Support;
using static RaftQueue.Jobs.Tests.Bulk.BulkShard;

namespace RaftQueue.Jobs.Tests.Logs;

public sealed class JobLogTests : IDisposable
{
    private static readonly ModelLog.Line[] Large =
    [
        .. Enumerable.Range(0, 3).Select(i => new ModelLog.Line(new('x', 9_000), i)),
    ];

    private readonly Shard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void TheLogOutlastsFailuresReschedulesAndRetries()
    {
        JobId id = Enqueue();
        _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease("q"), delayMs: 0, logs: [new("a")]));
        _shard.Run(CommandType.Reschedule, Bodies.Reschedule(_shard.Lease("q"), 0, logs: [new("b")]));
        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("q"), logs: [new("c")]));
        _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(id));
        Extend(_shard.Lease("q"), new ModelLog.Line("d"));
        Assert.Equal("1a 2b 1c 1d", Text(id));
        Assert.All(_shard.Replica.Log(id)!.Lines, line => Assert.Equal(_shard.Now, line.AtMs));
    }

    [Fact]
    public void ARepeatedCallAddsNoDuplicates()
    {
        JobId id = Enqueue();
        List<LeaseToken> lease = _shard.Lease("q");
        ModelLog.Line[] timed = [new("a", 1), new("b", 2), new("c", 3)];
        Extend(lease, timed[0]);
        Extend(lease, new ModelLog.Line("untimed"));
        _shard.Advance(5);
        Extend(lease, new ModelLog.Line("untimed"));
        Extend(lease, timed[1]);
        Extend(lease, timed[0]);
        Extend(lease, new ModelLog.Line("untimed"));
        for (int i = 0; i < 2; i++)
            _shard.Run(CommandType.Nack, Bodies.Nack(lease, delayMs: 0, logs: timed[1..]));
        Extend(_shard.Lease("q"), timed[1]);
        Assert.Equal("1a 1untimed 1b 1untimed 1c 2b", Text(id));
    }

    [Fact]
    public void ALateTokenAddsLinesAndAStaleOneDoesNot()
    {
        JobId id = Enqueue();
        List<LeaseToken> first = _shard.Lease("q");
        _shard.Advance(1_001);
        Extend(first, new ModelLog.Line("late"));
        _shard.Advance(1_001);
        _shard.Advance(60_000);
        Assert.Single(_shard.Lease("q"));
        Extend(first, new ModelLog.Line("stale"));
        _shard.Run(CommandType.Ack, Bodies.Ack(first, logs: [new("stale")]));
        Assert.Equal("1late", Text(id));
    }

    [Fact]
    public void AJobKeepsItsNewestLines()
    {
        JobId id = Enqueue();
        List<LeaseToken> lease = _shard.Lease("q");
        string message = new('x', 1024 - LogLine.OverheadBytes);
        ModelLog.Line[] lines = [.. Enumerable.Range(0, 100).Select(i => new ModelLog.Line(message, i))];
        Extend(lease, lines[..90]);
        Extend(lease, lines[..90]);
        Extend(lease, lines[90..]);
        ModelLog log = _shard.Replica.Log(id)!;
        Assert.Equal(36, log.Dropped);
        Assert.Equal(lines[36..].Select(line => line.AtMs), log.Lines.Select(line => line.AtMs));
    }

    [Fact]
    public void AFullStateFinishesJobsAndKeepsTheLinesThatTheyHave()
    {
        JobId id = Enqueue();
        List<LeaseToken> lease = _shard.Lease("q");
        Extend(lease, new ModelLog.Line("old"));
        _shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { StateHighWaterPages = 1 }));
        _shard.Run(CommandType.Ack, Bodies.Ack(lease, logs: [.. Large, new("new")]));
        Assert.Equal(JobState.Succeeded, _shard.Replica.Snapshot(id)!.State);
        Assert.Equal(("1old", 4), (Text(id), _shard.Replica.Log(id)!.Dropped));

        ModelLog model = new ModelLog(0, [new("old")]).Append(
            new(),
            [.. Large, new("new")],
            0,
            endsLease: true,
            isStateFull: true
        );
        Assert.Equal(("old", 4), (Assert.Single(model.Lines).Message, model.Dropped));
    }

    [Theory]
    [InlineData("retention")]
    [InlineData("retention with a held key")]
    [InlineData("delete")]
    [InlineData("purge")]
    [InlineData("delete queue")]
    public void RemovingAJobFreesItsLog(string removal) => Assert.Equal(PagesAfter(removal, []), PagesAfter(removal, Large));

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void ADeadLetterInheritsTheLogAndAMovedJobLeavesItWithItsOrigin(int targetShard)
    {
        using var shards = new TwoShards();
        (string queue, string letters) = (QueueOf(0, "q"), QueueOf(targetShard, "letters"));
        var settings = new SettingsPatch { Limits = [("deadLetterQueue", letters)] };
        shards.Run(queue, CommandType.PutQueue, Bodies.PutQueue(queue, replaceAll: false, settings.Write));
        JobId original = shards.Enqueue(queue, new PlainJob());
        for (int i = 0; i < 2; i++)
            shards.Run(queue, CommandType.Release, Bodies.Release(shards.Lease(queue), reason: "busy"));
        shards.Run(queue, CommandType.Nack, Bodies.Nack(shards.Lease(queue), dead: true, logs: [new("why", 7, "error")]));
        JobId letter = shards.LastCreated;
        shards.Run(letters, CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = letters }, to: queue));
        shards.Restore();

        Assert.NotEqual(original, letter);
        Assert.Equal([new("why", 7, "error", 1)], shards.Log(letter)!.Lines);
        Assert.Equal(shards.Log(original)!.Lines, shards.Log(letter)!.Lines);
        Assert.Contains("Released:busy x2", shards.Read(letter).Attempts, StringComparison.Ordinal);
        Assert.Empty(shards.Log(shards.LastCreated)!.Lines);
    }

    [Fact]
    public void AProducerThatTakesOverAJobDoesNotGetItsLog()
    {
        var job = new PlainJob { Key = "k", OnConflict = ConflictChoice.Replace };
        JobId id = _shard.Enqueue("q", job)[0];
        _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease("q"), logs: [new("secret")]));
        _shard.Enqueue("q", job);
        Assert.Equal("1secret", Text(id));
        var producer = new PlainCaller(_shard.CreateToken("producer"), Owner: 5);
        Assert.Equal(ResultCode.Ok, _shard.RunAs(producer, CommandType.Enqueue, Bodies.Enqueue("q", false, [job])));
        Assert.Equal("", Text(id));
    }

    [Fact]
    public void AnInvalidLineOrReasonInvalidatesTheCommand()
    {
        Enqueue();
        List<LeaseToken> lease = _shard.Lease("q");
        string tooLong = new('x', JobLimits.MaxLogMessageBytes + 1);
        Assert.Equal(ResultCode.InvalidCommand, _shard.RunAs(null, CommandType.Ack, Bodies.Ack(lease, logs: [new(tooLong)])));
        Assert.Equal(ResultCode.InvalidCommand, _shard.RunAs(null, CommandType.Ack, Bodies.Ack(lease, logs: [new("", -1)])));
        Assert.Equal(ResultCode.InvalidCommand, _shard.RunAs(null, CommandType.Release, Bodies.Release(lease, reason: tooLong)));
    }

    [Fact]
    public void ConsecutiveReleasesAreOneEntryAndDisplaceNoFailure()
    {
        JobId id = Enqueue();
        for (int i = 0; i < 9; i++)
            _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease("q"), $"error {i}", delayMs: 0));
        long firstMs = _shard.Now;
        for (int i = 0; i < 20; i++, _shard.Now++)
            _shard.Run(CommandType.Release, Bodies.Release(_shard.Lease("q"), reason: $"reason {i}"));
        JobDetails job = _shard.Replica.Snapshot(id)!;
        Assert.Equal("error 8", job.Error);
        Assert.EndsWith($"error 8;10:w:{firstMs}-{firstMs + 19}:Released:reason 19 x20", job.Attempts, StringComparison.Ordinal);

        _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease("q"), "error 9"));
        Assert.Equal(
            Enumerable.Range(0, 10).Select(i => $"error {i}"),
            _shard.Replica.Snapshot(id)!.Attempts.Split(';').Select(attempt => attempt.Split(':')[^1])
        );
    }

    [Fact]
    public void ReleasesAfterTenFailuresDisplaceOnlyTheOldest()
    {
        JobId id = Enqueue();
        for (int i = 0; i < 10; i++)
            _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease("q"), $"error {i}", delayMs: 0));
        for (int i = 0; i < 3; i++)
            _shard.Run(CommandType.Release, Bodies.Release(_shard.Lease("q"), reason: "busy"));
        Assert.Equal(
            [.. Enumerable.Range(1, 9).Select(i => $"error {i}"), "busy x3"],
            _shard.Replica.Snapshot(id)!.Attempts.Split(';').Select(attempt => attempt.Split(':')[^1])
        );
    }

    private static long PagesAfter(string removal, ModelLog.Line[] logs)
    {
        using var shard = new Shard();
        var job = new PlainJob { KeepMs = 10 };
        if (removal == "retention with a held key")
            job = job with { Key = "k", Until = UniqueUntil.Window, WindowMs = 1_000_000 };
        JobId id = shard.Enqueue("q", job)[0];
        List<LeaseToken> lease = shard.Lease("q");
        shard.Run(CommandType.Extend, Bodies.Extend(lease, 50, logs: logs));
        if (removal == "delete queue")
            shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("q", force: true));
        else if (removal.StartsWith("retention", StringComparison.Ordinal))
            shard.Run(CommandType.Ack, Bodies.Ack(lease));
        else
            shard.Run(CommandType.Nack, Bodies.Nack(lease, dead: removal == "delete"));
        if (removal == "purge")
            shard.Run(CommandType.Purge, Bodies.Operation("q"));
        if (removal == "delete")
            shard.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Delete, new ModelFilter { Queue = "q" }));
        shard.Advance(100);
        Assert.Null(shard.Replica.Log(id));
        return shard.Replica.Pages.AllocatedPages;
    }

    private JobId Enqueue() => _shard.Enqueue("q", new PlainJob())[0];

    private void Extend(List<LeaseToken> lease, params ModelLog.Line[] lines) =>
        _shard.Run(CommandType.Extend, Bodies.Extend(lease, 1_000, logs: lines));

    private string Text(JobId id) =>
        string.Join(' ', _shard.Replica.Log(id)!.Lines.Select(line => $"{line.Attempt}{line.Message}"));
}
