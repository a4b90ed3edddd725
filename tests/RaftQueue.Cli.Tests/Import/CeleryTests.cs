using System.Text;
using RaftQueue.Import.Sources;

namespace RaftQueue.Import.Tests;

public sealed class CeleryTests
{
    private static readonly RedisCollection Queue = new("celery", JobKind.Waiting, ReadEnd.Right, "celery");
    private static readonly RedisCollection Unacked = new("unacked_index", JobKind.Waiting);

    private static string Message(
        string embed = """{"callbacks": null, "chain": null, "chord": null}""",
        string eta = "null",
        int priority = 0
    )
    {
        string body = Convert.ToBase64String(Encoding.UTF8.GetBytes($"[[1, 2], {{}}, {embed}]"));
        return $$$"""{"body": "{{{body}}}", "content-type": "application/json", "headers": {"task": "tasks.add", "id": "0c75", "eta": {{{eta}}}, "expires": null, "retries": 1}, "properties": {"body_encoding": "base64", "priority": {{{priority}}}}}""";
    }

    /// <summary>
    /// Celery's own SQS transport sends the whole message in Base64, so imported jobs must have the same format.
    /// </summary>
    [Fact]
    public void ThePayloadIsTheWholeMessageInBase64()
    {
        string message = Message();
        SourceJob found = Celery.Read(Queue, new Entry(message), message);
        Assert.True(found.Job!.Payload!.Value.TryGetString(out string? payload));
        Assert.Equal(message, Encoding.UTF8.GetString(Convert.FromBase64String(payload)));
        Assert.Equal(
            ("tasks.add", null, null, "celery:celery:0c75:1"),
            (found.Job.Type, found.Job.RunAt, found.Job.Priority, found.Job.Unique!.Key)
        );
    }

    [Fact]
    public void QueueNamesMatchWhatCeleryWorkersExpect() =>
        Assert.Equal("shop-mail_new_a-b", new Celery(null!, new KeyIndex(), "").MapQueueName("shop.mail:new_a-b"));

    [Theory]
    [InlineData("\"2026-12-23T02:24:17.867002\"")]
    [InlineData("\"2026-12-23T03:24:17.867002+01:00\"")]
    public void ATimeWithoutAnOffsetIsInUtc(string eta)
    {
        SourceJob found = Celery.Read(Queue, new Entry(""), Message(eta: eta));
        Assert.Equal(
            new DateTimeOffset(2026, 12, 23, 2, 24, 17, TimeSpan.Zero),
            found.Job!.RunAt!.Value.AddMicroseconds(-867002)
        );
    }

    [Fact]
    public void AnUnackedMessageNamesItsQueue() =>
        Assert.Equal("other", Celery.Read(Unacked, new Entry("tag"), $"""[{Message()}, "", "other"]""").Queue);

    [Fact]
    public void AnUnackedMessageWithoutARouteIsSkipped() =>
        Assert.NotNull(Celery.Read(Unacked, new Entry("tag"), $"""[{Message()}, "events", "order.paid"]""").SkipReason);

    /// <summary>A worker records an expired task as revoked. If the job expired instead, the task would stay pending.</summary>
    [Fact]
    public void AnExpiredTaskIsStillDelivered()
    {
        string message = Message().Replace("\"expires\": null", "\"expires\": \"2020-01-01T00:00:00\"", StringComparison.Ordinal);
        Assert.Null(Celery.Read(Queue, new Entry(""), message).Job!.ExpireAfter);
    }

    [Theory]
    [InlineData("a::b\u0006\u0016\u0006\u0016mail", "mail", "\u0006\u0016")]
    [InlineData("shop:mail::shop:mail", "shop:mail", ":")]
    [InlineData("mailSEPSEPmail", "mail", "SEP")]
    [InlineData("key::::mail", "mail", "::")]
    [InlineData("::celery@host.celery.pidbox", "celery@host.celery.pidbox", ":")]
    [InlineData(@"order.*|^order\..*?[^\.]$|mail", "mail", "|")]
    public void ABindingRevealsItsSeparator(string member, string queue, string separator)
    {
        CeleryBinding binding = CeleryBinding.Parse("exchange", member)!;
        Assert.Equal((queue, separator), (binding.Queue, binding.Separator));
    }

    [Fact]
    public void RedisPriorityZeroMapsToTheHighestPriority() =>
        Assert.Equal(
            [9, 6, 0],
            new[] { 0, 3, 9 }.Select(priority =>
                Celery.Read(Queue with { HasPriorities = true }, new Entry(""), Message(priority: priority)).Job!.Priority!.Value
            )
        );

    [Theory]
    [InlineData("""{"chain": [{"task": "tasks.add"}], "chord": null}""")]
    [InlineData("""{"chain": null, "chord": {"task": "tasks.sum"}}""")]
    public void APartOfAChainOrChordIsSkipped(string embed)
    {
        SourceJob found = Celery.Read(Queue, new Entry(""), Message(embed));
        Assert.Equal((null, "is part of a chain or chord"), (found.Job, found.SkipReason));
    }
}
