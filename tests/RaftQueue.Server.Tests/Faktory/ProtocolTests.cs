using System.Text.Json.Nodes;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Primitives;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Faktory.Tests;

public sealed class ProtocolTests(FaktoryNode node) : IClassFixture<FaktoryNode>
{
    [Fact]
    public async Task AJobIsPushedFetchedAndAcknowledged()
    {
        using FaktoryClient producer = await node.ConnectAsync();
        Assert.Equal("""{"v":2}""", producer.Greeting.ToJsonString());
        await producer.PushAsync("""{"jid":"life-0001","queue":"life","jobtype":"greet","args":[1,"two"]}""");
        using FaktoryClient worker = await node.ConnectAsync("w1");
        Assert.Equal("+OK", await worker.RequestAsync("""BEAT {"wid":"w1"}"""));
        JsonNode job = (await worker.FetchAsync("other", "life"))!;
        Assert.Equal(
            ("life-0001", "greet", """[1,"two"]"""),
            (job["jid"]!.GetValue<string>(), job["jobtype"]!.GetValue<string>(), job["args"]!.ToJsonString())
        );

        // Acknowledge on another connection, as clients with a connection pool do.
        using FaktoryClient other = await node.ConnectAsync("w1");
        Assert.Equal("+OK", await other.RequestAsync("""ACK {"jid":"life-0001"}"""));
        Assert.Equal("+OK", await other.RequestAsync("""ACK {"jid":"life-0001"}"""));
        Assert.Equal(
            "succeeded",
            (await node.Http.GetReplyAsync("/v1/jobs?queue=life")).Json["jobs"]![0]!["state"]!.GetValue<string>()
        );
        Assert.Equal("+OK", await other.RequestAsync("END"));
        Assert.Null(await other.ReadAsync());
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task WithoutAJobFetchWaitsAndFindsNothing()
    {
        using FaktoryClient worker = await node.ConnectAsync("w1");
        using FaktoryClient producer = await node.ConnectAsync();
        Assert.Null(await worker.FetchAsync("empty"));
        Task<JsonNode?> waiting = worker.FetchAsync("empty", "filled");
        await producer.PushAsync("""{"jid":"wait-0001","queue":"filled","jobtype":"t","args":[]}""");
        Assert.Equal("wait-0001", (await waiting)!["jid"]!.GetValue<string>());
    }

    [Fact]
    public async Task AFailedJobIsRetriedWithItsFailureDetails()
    {
        using FaktoryClient worker = await node.ConnectAsync("w1");
        await worker.PushAsync("""{"jid":"fail-0001","queue":"fail","jobtype":"t","args":[],"retry":1}""");
        Assert.Null((await worker.FetchAsync("fail"))!["failure"]);
        Assert.Equal(
            "+OK",
            await worker.RequestAsync(
                """FAIL {"jid":"fail-0001","errtype":"TypeError","message":"boom","backtrace":["at a","at b"]}"""
            )
        );
        JsonNode job = (await node.Http.GetReplyAsync("/v1/jobs?queue=fail")).Json["jobs"]![0]!;
        Assert.Equal(
            ("scheduled", "TypeError: boom\nat a\nat b", 2),
            (job["state"]!.GetValue<string>(), job["error"]!.GetValue<string>(), job["maxAttempts"]!.GetValue<int>())
        );

        // Make the failed job due now, instead of waiting about 15 seconds for its retry.
        Assert.Equal(
            200,
            (
                await node.Http.SendAsync(
                    HttpMethod.Patch,
                    $"/v1/jobs/{job["id"]}",
                    """{"delayMs":0}"""u8.ToArray(),
                    "application/json"
                )
            ).Status
        );
        JsonNode again = await worker.FetchSoonAsync("fail");
        JsonNode failure = again["failure"]!;
        Assert.Equal(
            (0, 1, "TypeError: boom\nat a\nat b"),
            (
                failure["retry_count"]!.GetValue<int>(),
                failure["remaining"]!.GetValue<int>(),
                failure["message"]!.GetValue<string>()
            )
        );
        Assert.True(failure["failed_at"]!.GetValue<DateTime>() > DateTime.UtcNow.AddMinutes(-10));
        Assert.Equal("+OK", await worker.RequestAsync("""FAIL {"jid":"fail-0001"}"""));
        Assert.Equal(
            "dead",
            (await node.Http.GetReplyAsync("/v1/jobs?queue=fail")).Json["jobs"]![0]!["state"]!.GetValue<string>()
        );
        // The Go worker repeats FAIL until it receives +OK.
        Assert.Equal("+OK", await worker.RequestAsync("""FAIL {"jid":"fail-0001"}"""));
    }

    [Fact]
    public async Task ARepeatedPushCreatesOneJob()
    {
        using FaktoryClient client = await node.ConnectAsync();
        const string Job = """{"jid":"once-0001","queue":"once","jobtype":"t","args":[]}""";
        await client.PushAsync(Job);
        await client.PushAsync(Job);
        await client.PushAsync("""{"jid":"once-0001","queue":"once","jobtype":"t","args":["snoozed"]}""");
        Assert.Equal(2, (await node.Http.GetReplyAsync("/v1/jobs?queue=once")).Json["jobs"]!.AsArray().Count);
    }

    [Fact]
    public async Task ABulkPushReportsTheInvalidJobs()
    {
        using FaktoryClient client = await node.ConnectAsync();
        string jobs = string.Join(
            ',',
            Enumerable
                .Range(0, 2500)
                .Select(static i => $$"""{"jid":"many-{{i:D5}}","queue":"many{{i % 2}}","jobtype":"t","args":[{{i}}]}""")
        );
        Assert.Equal("{}", await client.RequestAsync($"PUSHB [{jobs}]"));
        JsonNode info = JsonNode.Parse((await client.RequestAsync("INFO"))!)!;
        Assert.Equal($"RaftQueue {Release.Version}", (string?)info["server"]!["faktory_version"]);
        Assert.Equal(
            (1250, 1250),
            (info["faktory"]!["queues"]!["many0"]!.GetValue<int>(), info["faktory"]!["queues"]!["many1"]!.GetValue<int>())
        );
        string errors = (
            await client.RequestAsync(
                """PUSHB [{"jid":"good-0001","queue":"mixed","jobtype":"t","args":[]},{"jid":"bad-00001","jobtype":"t"},7]"""
            )
        )!;
        Assert.Equal(["", "bad-00001"], JsonNode.Parse(errors)!.AsObject().Select(static error => error.Key));
        using FaktoryClient worker = await node.ConnectAsync("w1");
        Assert.Equal("good-0001", (await worker.FetchAsync("mixed"))!["jid"]!.GetValue<string>());
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task QueuesArePausedResumedAndEmptied()
    {
        using FaktoryClient client = await node.ConnectAsync("w1");
        await client.PushAsync("""{"jid":"stop-0001","queue":"stop","jobtype":"t","args":[]}""");
        Assert.Equal("+OK", await client.RequestAsync("QUEUE PAUSE stop never-seen"));
        Assert.Null(await client.FetchAsync("stop"));
        Assert.True(JsonNode.Parse((await client.RequestAsync("QUEUE LATENCY stop"))!)!["stop"]!.GetValue<double>() > 0);
        Assert.Equal("+OK", await client.RequestAsync("QUEUE RESUME *"));
        Assert.Equal("stop-0001", (await client.FetchAsync("stop"))!["jid"]!.GetValue<string>());
        await client.PushAsync("""{"jid":"stop-0002","queue":"stop","jobtype":"t","args":[]}""");
        Assert.Equal("+OK", await client.RequestAsync("QUEUE REMOVE stop"));
        await WaitForAsync("/v1/jobs?queue=stop&state=cancelled");
        Assert.Equal("+OK", await client.RequestAsync("""ACK {"jid":"stop-0001"}"""));
        Assert.Single((await node.Http.GetReplyAsync("/v1/jobs?queue=stop&state=succeeded")).Json["jobs"]!.AsArray());
    }

    [Fact]
    public async Task MutateChangesDeadAndScheduledJobs()
    {
        using FaktoryClient client = await node.ConnectAsync("w1");
        await client.PushAsync("""{"jid":"late-0001","queue":"late","jobtype":"late","args":[],"at":"2199-01-01T00:00:00Z"}""");
        Assert.Equal(
            "+OK",
            await client.RequestAsync("""MUTATE {"cmd":"discard","target":"scheduled","filter":{"jobtype":"late"}}""")
        );
        await WaitForAsync("/v1/jobs?queue=late&state=cancelled");
        await client.PushAsync("""{"jid":"dead-0001","queue":"dead","jobtype":"deadly","args":[],"retry":-1}""");
        await client.FetchAsync("dead");
        Assert.Equal("+OK", await client.RequestAsync("""FAIL {"jid":"dead-0001"}"""));
        Assert.Equal(
            "+OK",
            await client.RequestAsync("""MUTATE {"cmd":"requeue","target":"dead","filter":{"jobtype":"deadly"}}""")
        );
        Assert.Equal("dead-0001", (await client.FetchSoonAsync("dead"))["jid"]!.GetValue<string>());
        await client.PushAsync("""{"jid":"again-001","queue":"again","jobtype":"again","args":[]}""");
        Reply leased = await node.Http.PostAsync("/v1/leases", """{"queues":["again"]}""");
        await node.Http.PostAsync(
            "/v1/leases/nack",
            $$"""{"nacks":[{"token":"{{leased.Json["jobs"]![0]!["lease"]!["token"]}}","delayMs":3600000}]}"""
        );
        Assert.Equal(
            "+OK",
            await client.RequestAsync("""MUTATE {"cmd":"requeue","target":"retries","filter":{"jobtype":"again"}}""")
        );
        Assert.Equal("again-001", (await client.FetchSoonAsync("again"))["jid"]!.GetValue<string>());
        Assert.StartsWith(
            "-ERR ",
            await client.RequestAsync("""MUTATE {"cmd":"kill","target":"retries"}"""),
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "-ERR ",
            await client.RequestAsync("""MUTATE {"cmd":"clear","target":"dead","filter":{"jids":["a"]}}"""),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("FLUSH")]
    [InlineData("TRACK GET 1")]
    [InlineData("BATCH NEW {}")]
    [InlineData("NONSENSE")]
    [InlineData("QUEUE")]
    [InlineData("QUEUE BURN a")]
    [InlineData("")]
    public async Task AnUnsupportedCommandIsRejectedAndTheConnectionStaysOpen(string line)
    {
        using FaktoryClient client = await node.ConnectAsync();
        Assert.StartsWith("-ERR ", await client.RequestAsync(line), StringComparison.Ordinal);
        Assert.Equal("+OK", await client.RequestAsync("""BEAT {"wid":"w"}"""));
    }

    private Task WaitForAsync(string jobs) =>
        Eventually.TrueAsync(async () => (await node.Http.GetReplyAsync(jobs)).Json["jobs"]!.AsArray().Count > 0, jobs);
}
