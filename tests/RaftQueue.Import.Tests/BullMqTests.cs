using RaftQueue.Client;
using RaftQueue.Import.Sources;
using StackExchange.Redis;

namespace RaftQueue.Import.Tests;

public sealed class BullMqTests
{
    private const double DueMs = 1_797_989_160_192;
    private static readonly RedisCollection Waiting = new("bull:mail:wait", JobKind.Waiting, ReadEnd.Right, "mail");
    private static readonly RedisCollection Delayed = new("bull:mail:delayed", JobKind.Scheduled, Queue: "mail");

    private static Dictionary<string, RedisValue> Job(string options, params (string Name, RedisValue Value)[] more)
    {
        var job = new Dictionary<string, RedisValue>(StringComparer.Ordinal)
        {
            ["name"] = "send",
            ["data"] = """{"to":"ada"}""",
            ["opts"] = options,
            ["timestamp"] = "1797989060143",
            ["priority"] = "0",
        };
        foreach ((string name, RedisValue value) in more)
            job[name] = value;
        return job;
    }

    [Fact]
    public void ARetryingJobKeepsItsRemainingAttemptsAndBackoff()
    {
        SourceJob found = BullMq.Read(
            Delayed,
            new Entry("7", (DueMs * 4096) + 5),
            Job("""{"attempts":5,"backoff":{"type":"exponential","delay":1000}}""", ("atm", "2"))
        );
        Assert.Equal(
            (JobKind.Retrying, "send", """{"to":"ada"}""", 3),
            (found.Kind, found.Job!.Type, found.Job.Payload!.Value.Text, found.Job.MaxAttempts)
        );
        Assert.Equal((Backoff.Exponential, TimeSpan.FromSeconds(1)), (found.Job.Retry!.Backoff, found.Job.Retry.Base));
        Assert.Equal(DueMs, found.Job.RunAt!.Value.ToUnixTimeMilliseconds());
    }

    /// <summary>In BullMQ, jobs without a priority run first, then priority 1, 2 and so on.</summary>
    [Fact]
    public void PrioritiesAreInverted()
    {
        Assert.Equal(
            [9, 8, 0],
            new[] { 0, 1, 1000 }.Select(priority =>
                BullMq
                    .Read(Waiting with { HasPriorities = true }, new Entry("7"), Job("{}", ("priority", priority)))
                    .Job!.Priority!.Value
            )
        );
        Assert.Null(BullMq.Read(Waiting, new Entry("7"), Job("{}")).Job!.Priority);
    }

    [Fact]
    public void TheNextJobOfAScheduleIsImportedAsASchedule()
    {
        SourceJob found = BullMq.Read(
            Delayed,
            new Entry("repeat:daily:1798002000000"),
            Job("""{"repeat":{"pattern":"0 5 * * *","tz":"Europe/Berlin","count":1}}""", ("rjk", "daily"))
        );
        Assert.Equal(
            ("0 5 * * *", "Europe/Berlin", "mail", "send"),
            (found.Schedule!.Cron, found.Schedule.TimeZone, found.Schedule.Queue, found.Schedule.Job!.Type)
        );
        Assert.Contains("bull:mail:repeat:daily", found.Keys);
    }

    [Fact]
    public void AScheduleWithUnsupportedOptionsIsSkipped()
    {
        SourceJob found = BullMq.Read(
            Delayed,
            new Entry("repeat:daily:1798002000000"),
            Job("""{"repeat":{"pattern":"0 5 * * *","limit":10}}""", ("rjk", "daily"))
        );
        Assert.Equal((null, null, "belongs to a schedule that is not understood"), (found.Job, found.Schedule, found.SkipReason));
    }

    [Fact]
    public void AChildOfAFlowIsSkipped() =>
        Assert.Equal(
            "is part of a flow",
            BullMq.Read(Waiting, new Entry("7"), Job("{}", ("parentKey", "bull:mail:6"))).SkipReason
        );
}
