using RaftQueue.Client;
using RaftQueue.Import.Sources;
using StackExchange.Redis;

namespace RaftQueue.Import.Tests;

public sealed class RqTests
{
    private static readonly RedisCollection Queue = new("rq:queue:mail", JobKind.Waiting, ReadEnd.Left, "mail");

    private static Dictionary<string, RedisValue> Job =>
        new(StringComparer.Ordinal)
        {
            ["data"] = new byte[] { 0x78, 0x9c, 0xff },
            ["description"] = "shop.send('ada', (1, 2))",
            ["created_at"] = "2026-12-23T01:24:18Z",
            ["timeout"] = "180",
            ["retries_left"] = "3",
            ["dependency_ids"] = "",
        };

    [Fact]
    public void ThePickledCallIsImportedAsBytes()
    {
        NewJob job = Rq.Read(Queue, new Entry("5663"), Job, hasDependents: false, error: null).Job!;
        Assert.Equal([0x78, 0x9c, 0xff], job.PayloadBytes!);
        Assert.Equal(
            ("shop.send", "application/zlib", 4, TimeSpan.FromMinutes(3)),
            (job.Type, job.ContentType, job.MaxAttempts, job.Timeout)
        );
    }

    [Fact]
    public void AnExpiredJobIsNamedButIsNoFailure()
    {
        SourceJob found = Rq.Read(Queue, new Entry("5663"), [], hasDependents: false, error: null);
        Assert.Equal((null, null), (found.Job, found.SkipReason));
        Assert.Single(found.Dropped);
    }

    [Theory]
    [InlineData("5663:0123456789abcdef0123456789abcdef", "5663")]
    [InlineData("order:5663", "order:5663")]
    public void AStartedJobIsFoundWithOrWithoutAnExecutionId(string entry, string id)
    {
        var started = new RedisCollection("rq:wip:mail", JobKind.Waiting, Queue: "mail");
        Assert.Contains("rq:job:" + id, Rq.Read(started, new Entry(entry), Job, hasDependents: false, error: null).Keys);
        Assert.NotNull(Rq.Read(started, new Entry(entry), [], hasDependents: false, error: null).SkipReason);
    }

    [Theory]
    [InlineData("", 0, 0)]
    [InlineData("[1, 21600, 21600, 21600]", 21600, 0)]
    [InlineData("[10, 30, 60]", 60, 1)]
    public void RetryIntervalsAreKeptOrNamed(string intervals, int seconds, int dropped)
    {
        Dictionary<string, RedisValue> job = Job;
        job["retry_intervals"] = intervals;
        SourceJob found = Rq.Read(Queue, new Entry("5663"), job, hasDependents: false, error: null);
        TimeSpan delay = TimeSpan.FromSeconds(seconds);
        Assert.Equal((delay, delay, dropped), (found.Job!.Retry!.Base, found.Job.Retry.Max, found.Dropped.Count));
    }

    [Fact]
    public void ARepeatingJobIsSkipped()
    {
        Dictionary<string, RedisValue> job = Job;
        job["repeats_left"] = "2";
        Assert.NotNull(Rq.Read(Queue, new Entry("5663"), job, hasDependents: false, error: null).SkipReason);
    }

    [Fact]
    public void JobsWithDependenciesAreSkipped()
    {
        Dictionary<string, RedisValue> second = Job;
        second["dependency_ids"] = """["5663"]""";
        SourceJob[] both =
        [
            Rq.Read(Queue, new Entry("5663"), Job, hasDependents: true, error: null),
            Rq.Read(Queue, new Entry("6d99"), second, hasDependents: false, error: null),
        ];
        Assert.All(both, found => Assert.Equal((null, "is part of a flow"), (found.Job, found.SkipReason)));
    }
}
