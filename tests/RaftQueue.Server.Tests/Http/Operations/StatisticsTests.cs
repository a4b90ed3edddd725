using System.Text.Json.Nodes;
using RaftQueue.Jobs.Statistics;
using RaftQueue.JobService;
using RaftQueue.Testing;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests <c>GET /v1/stats</c> on a node whose clock the test controls.</summary>
public sealed class StatisticsTests : IAsyncLifetime
{
    private readonly SteppedTime _time = new();
    private readonly InProcessNode _node;

    public StatisticsTests()
    {
        _node = new InProcessNode(_time);
        Http = new HttpClient(new OpenApiValidationHandler(_node.CreateHandler())) { BaseAddress = new(InProcessNode.Address) };
    }

    private HttpClient Http { get; }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        Http.Dispose();
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task TheBacklogIncludesGroupsLastsWhileNothingHappensAndEndsWithTheQueue()
    {
        await Http.PostAsync("/v1/queues/q/jobs", """{"jobs":[{"group":"g"},{"group":"g"},{},{"delayMs":999999999}]}""");
        _time.Minutes += 2;
        await Http.PostAsync("/v1/leases", """{"queues":["q"],"leaseMs":3600000}""");
        _time.Minutes += 2;
        Assert.EndsWith("0,3,3,3,2,2]", await StepsAsync("backlog"), StringComparison.Ordinal);
        (await Http.DeleteAsync(new Uri("/v1/queues/q?force=true", UriKind.Relative))).EnsureSuccessStatusCode();
        _time.Minutes++;
        Assert.EndsWith("0,3,3,3,2,2,0]", await StepsAsync("backlog"), StringComparison.Ordinal);
        _time.Minutes += 60;
        Assert.EndsWith("0,4,0,0,0,0]", await StepsAsync("enqueued"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task AnExpiredLeaseIsAFailureAndADeadLetterIsDeadInItsFirstQueue()
    {
        await Http.SendAsync(HttpMethod.Put, "/v1/queues/q", """{"deadLetterQueue":"letters"}"""u8.ToArray(), "application/json");
        Reply job = await Http.PostAsync("/v1/queues/q/jobs", """{"type":"t","maxAttempts":1}""");
        await Http.PostAsync("/v1/leases", """{"queues":["q"],"leaseMs":60000,"worker":"w"}""");
        _time.Minutes++;
        JsonNode row = Assert.Single((await Http.GetReplyAsync("/v1/stats")).Json["types"]!.AsArray())!;
        Assert.Equal($"{job.Json["id"]}", $"{row["lastFailedJob"]}");
        Assert.Equal("q 1 1 60000", $"{row["queue"]} {row["total"]!["failed"]} {row["total"]!["dead"]} {row["total"]!["runMs"]}");
        Assert.Equal(1, (int)(await Http.GetReplyAsync("/v1/stats/workers")).Json["workers"]![0]!["expiredLeases"]!);
        Assert.Empty((await Http.GetReplyAsync("/v1/stats?type=")).Json["types"]!.AsArray());
    }

    [Theory]
    [InlineData("""{"queues":["q"],"maxJobs":1,"prefetch":3}""", 80)]
    [InlineData("""{"queues":["q"],"maxJobs":4}""", 200)]
    public async Task WaitingInAWorkerIsNotRunTime(string lease, int runMs)
    {
        await Http.PostAsync("/v1/queues/q/jobs", """{"jobs":[{},{},{},{}]}""");
        foreach (JsonNode? job in (await Http.PostAsync("/v1/leases", lease)).Json["jobs"]!.AsArray())
        {
            _time.Ms += 20;
            await Http.PostAsync("/v1/leases/ack", $$"""{"acks":[{"token":"{{job!["lease"]!["token"]}}"}]}""");
        }

        Assert.Equal(runMs, (int)(await Http.GetReplyAsync("/v1/stats")).Json["total"]!["runMs"]!);
    }

    [Fact]
    public async Task InvalidParametersAreRejected() =>
        Assert.Equal(
            ["?queue", "?period", "?sort", "?limit"],
            (await Http.GetReplyAsync("/v1/stats?queue=&period=week&sort=name&limit=501")).Pointers
        );

    [Fact]
    public void AGapIsUnknownInsteadOfZero()
    {
        const long Minute = Period.MinuteMs;
        var snapshot = new StatisticsSnapshot([], [new Gap(97 * Minute, 98 * Minute), new Gap(0, Minute)], 0);
        var report = new StatisticsReport(snapshot, new([(byte)'q'], null, IsDay: false, _ => 0, 1), backlog: 7, 100 * Minute);
        Assert.Single(report.All.Gaps);
        Assert.Equal([0, null, null, 0, 0], report.All.Steps[^5..].Select(step => step?.Succeeded));
        Assert.Equal(new long?[] { null, null, null, 7, 7 }, report.Backlog![^5..]);
    }

    private async Task<string> StepsAsync(string field) =>
        (await Http.GetReplyAsync("/v1/stats?queue=q")).Json["steps"]![field]!.ToJsonString();

    private sealed class SteppedTime : TimeProvider
    {
        public int Minutes { get; set; }

        public int Ms { get; set; }

        public override DateTimeOffset GetUtcNow() =>
            DateTimeOffset.UnixEpoch.AddYears(57).AddMinutes(Minutes).AddMilliseconds(Ms);
    }
}
