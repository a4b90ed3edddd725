using System.Net;
using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Tests what a worker reports after the server has rejected an outcome.</summary>
public sealed class RejectedOutcomeTests
{
    private static readonly JsonText Rejected = JsonText.FromString("rejected value");
    private static readonly JobOutcome WithFallback = new JobOutcome.Success(Rejected) { FallbackResult = JsonText.Parse("0") };

    private readonly FakeQueue _queue = new("1");

    [Theory]
    [InlineData("payload_too_large", "/result", true)]
    [InlineData("invalid_request", "/result/name", true)]
    [InlineData("payload_too_large", "/then/0/payload", true)]
    [InlineData("invalid_request", "/then", true)]
    [InlineData("job_not_found", "/then/0/dependsOn", true)]
    [InlineData("invalid_request", "/then/0/unique", false)]
    [InlineData("unique_conflict", "/then/0/unique", false)]
    [InlineData("forbidden", "/then/0/queue", false)]
    [InlineData("too_many_queues", "/then/0", false)]
    public async Task TheCodeAndThePointerDecideWhetherTheJobIsDead(string code, string field, bool isDead)
    {
        await RunAsync(() => Invalid(code, field), _ => JobOutcome.Done(Rejected));
        JsonElement nack = Assert.Single(_queue.Calls("nack"));
        Assert.Equal((isDead, isDead), (nack.TryGetProperty("dead", out _), nack.TryGetProperty("then", out _)));
        Assert.Contains(code, nack.GetProperty("error").GetString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/result")]
    [InlineData("/result/name")]
    [InlineData("request")]
    [InlineData("size")]
    [InlineData("proxy")]
    public async Task TheFallbackReplacesARejectedResult(string cause)
    {
        await RunAsync(Respond, _ => WithFallback);
        JsonElement ack = Assert.Single(_queue.Calls("ack"));
        Assert.Equal((0, 1), (ack.GetProperty("result").GetInt32(), ack.GetProperty("then").GetArrayLength()));

        HttpResponseMessage Respond() =>
            cause switch
            {
                "request" => FakeServers.Json(
                    400,
                    """{"code":"invalid_request","errors":[{"pointer":"/acks/0/result","detail":""}]}"""
                ),
                "size" => FakeServers.Problem(413, "payload_too_large"),
                "proxy" => new HttpResponseMessage(HttpStatusCode.RequestEntityTooLarge),
                _ => Invalid("invalid_request", cause),
            };
    }

    [Fact]
    public async Task ARejectedFallbackMakesTheJobDead()
    {
        await RunAsync(
            () => Invalid("payload_too_large", "/result"),
            _ => new JobOutcome.Success(Rejected) { FallbackResult = Rejected }
        );
        Assert.True(Assert.Single(_queue.Calls("nack")).GetProperty("dead").GetBoolean());
    }

    [Fact]
    public async Task ARejectedStateDoesNotCostANackItsFollowUps()
    {
        await RunAsync(
            () => Invalid("payload_too_large", "/resumeState"),
            job =>
            {
                job.SetResumeState(Rejected);
                return JobOutcome.Dead("declined");
            }
        );
        Assert.True(Assert.Single(_queue.Calls("nack")).TryGetProperty("then", out _));
    }

    [Fact]
    public async Task AnOutcomeIsRepeatedAfterARejectedToken()
    {
        int requests = 0;
        await RunAsync(() => ++requests == 1 ? FakeServers.Problem(401, "unauthorized") : null, _ => JobOutcome.Done(Rejected));
        Assert.Equal(Rejected.Text, Assert.Single(_queue.Calls("ack")).GetProperty("result").GetRawText());
    }

    [Fact]
    public async Task AnOutcomeThatCannotBeSerializedFailsOnlyItsJob()
    {
        var queue = new FakeQueue("1", "2", "3", "4");
        using RaftQueueClient client = queue.Servers.Client();
        var worker = new Worker(
            client,
            new WorkerOptions
            {
                Queues = ["q"],
                MaxJobs = 4,
                Concurrency = 2,
            },
            (job, _) =>
            {
                job.Then("parcels", new NewJob { Retry = new RetryOptions { Jitter = job.Token == "t1" ? double.NaN : 0 } });
                return Task.FromResult(JobOutcome.Done());
            }
        );
        await worker.RunAsync(CancellationToken.None).WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Equal(3, queue.Calls("ack").Count);
        Assert.Equal("t1", Assert.Single(queue.Calls("nack")).GetProperty("token").GetString());
    }

    private static HttpResponseMessage Invalid(string code, string field) =>
        FakeServers.Json(200, $$"""{"results":[{"token":"t1","status":"invalid","code":"{{code}}","pointer":"{{field}}"}]}""");

    private async Task RunAsync(Func<HttpResponseMessage?> reject, Func<RunningJob, JobOutcome> handle)
    {
        _queue.Before = request => request.Body.Contains(Rejected.Text, StringComparison.Ordinal) ? reject() : null;
        using RaftQueueClient client = _queue.Servers.Client();
        var worker = new Worker(client, new WorkerOptions { Queues = ["q"], MaxJobs = 1 }, (job, _) =>
        {
            job.Then("parcels", new NewJob());
            job.ThenIfDead("apologies", new NewJob());
            return Task.FromResult(handle(job));
        });
        await worker.RunAsync(CancellationToken.None).WaitAsync(TimeSpan.FromSeconds(60));
    }
}
