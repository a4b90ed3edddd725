using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Tests the requests that enqueue a batch of jobs plus one job that runs when all of them are done.</summary>
public sealed class BatchTests
{
    private readonly FakeServers _servers;
    private int _jobs;
    private int _rejectedRequest = -1;

    public BatchTests() =>
        _servers = new FakeServers(request =>
        {
            if (_servers!.Requests.Count - 1 == _rejectedRequest)
                return FakeServers.Problem(429, "queue_full");
            JsonElement body = JsonElement.Parse(request.Body);
            if (!body.TryGetProperty("jobs", out JsonElement jobs))
                return FakeServers.Json(201, """{"id":"last","state":"blocked"}""");
            return FakeServers.Json(
                201,
                $$"""{"jobs":[{{string.Join(',', jobs.EnumerateArray().Select(_ => $$"""{"id":"job{{_jobs++}}","state":"ready"}"""))}}]}"""
            );
        });

    private static NewJob[] Jobs(int count, string payload = "1") =>
        [.. Enumerable.Repeat(new NewJob { Payload = new JsonText(payload) }, count)];

    [Fact]
    public async Task ABatchThatFitsInOneRequestIsAtomic()
    {
        using RaftQueueClient client = _servers.Client();
        EnqueuedJob last = await client.EnqueueWithContinuationAsync(
            "q",
            Jobs(2),
            new NewJob { DependsOn = ["a"], OnDependencyFailure = DependencyFailureBehavior.Run },
            new() { IdempotencyKey = "key" }
        );
        Assert.Equal("job2", last.Id);
        FakeRequest request = _servers.Requests.Single();
        Assert.Equal("key", request.Key);
        Assert.Equal(
            """{"jobs":[{"payload":1,"ref":"0"},{"payload":1,"ref":"1"},{"dependsOn":["a","#0","#1"],"onDependencyFailure":"run"}]}""",
            request.Body
        );
    }

    [Fact]
    public async Task AnEmptyBatchEnqueuesTheFinalJobDirectly()
    {
        using RaftQueueClient client = _servers.Client();
        await client.EnqueueWithContinuationAsync("q", Array.Empty<NewJob>(), new NewJob());
        Assert.Equal("{}", _servers.Requests.Single().Body);
    }

    [Fact]
    public async Task ALargeBatchIsSplitIntoPartsWithDerivedKeys()
    {
        using RaftQueueClient client = _servers.Client();
        Assert.Equal(
            "last",
            (await client.EnqueueWithContinuationAsync("q", Jobs(1500), new NewJob(), new() { IdempotencyKey = "key" })).Id
        );
        Assert.Equal(["key:0", "key:1", "key"], _servers.Requests.Select(request => request.Key));
        Assert.Equal(
            [1000, 500],
            _servers.Requests.SkipLast(1).Select(request => JsonElement.Parse(request.Body).GetProperty("jobs").GetArrayLength())
        );
        IEnumerable<string?> ids = JsonElement
            .Parse(_servers.Requests.Last().Body)
            .GetProperty("dependsOn")
            .EnumerateArray()
            .Select(id => id.GetString());
        Assert.Equal(Enumerable.Range(0, 1500).Select(i => $"job{i}"), ids);
    }

    /// <summary>The payloads are non-ASCII, so splitting by characters instead of bytes would exceed the limit.</summary>
    [Fact]
    public async Task NoPartExceedsTheRequestSizeLimit()
    {
        using RaftQueueClient client = _servers.Client();
        await client.EnqueueWithContinuationAsync(
            "q",
            Jobs(10, $"\"{new string('ä', 1 << 19)}\""),
            new NewJob { Queue = "other" }
        );
        Assert.Equal(3, _servers.Requests.Count);
        Assert.All(_servers.Requests, request =>
            Assert.InRange(System.Text.Encoding.UTF8.GetByteCount(request.Body), 1, 8 << 20)
        );
        Assert.Equal("/v1/queues/other/jobs", _servers.Requests.Last().Path);
    }

    /// <summary>
    /// A large batch is sent in several requests. If a request after the first is rejected, the error must report an unknown
    /// outcome, because some jobs have already been enqueued.
    /// </summary>
    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    [InlineData(2, true)]
    public async Task ARejectionAfterTheFirstPartLeavesTheOutcomeUnknown(int rejectedRequest, bool isUnknown)
    {
        _rejectedRequest = rejectedRequest;
        using RaftQueueClient client = _servers.Client(retryFor: TimeSpan.Zero);
        RaftQueueException rejected = await Assert.ThrowsAsync<RaftQueueException>(() =>
            client.EnqueueWithContinuationAsync("q", Jobs(1500), new NewJob())
        );
        Assert.Equal(("queue_full", 429, isUnknown), (rejected.Code, rejected.Status, rejected.IsOutcomeUnknown));
    }

    [Fact]
    public async Task TooManyDependenciesAreRejectedBeforeAnythingIsEnqueued()
    {
        using RaftQueueClient client = _servers.Client();
        await Assert.ThrowsAsync<ArgumentException>(() =>
            client.EnqueueWithContinuationAsync("q", Jobs(10_000), new NewJob { DependsOn = ["a"] })
        );
        Assert.Empty(_servers.Requests);
    }

    [Fact]
    public async Task AJobExposesItsDependenciesAndDependents()
    {
        const string Shown =
            """{"id":"a","queue":"q","state":"blocked","dependencies":[{"id":"b","open":true},{"id":"c","result":{"n":1.0}}],"dependents":["d"]}""";
        var servers = new FakeServers(_ => FakeServers.Json(200, Shown));
        using RaftQueueClient client = servers.Client();
        JobInfo job = (await client.GetJobAsync("a"))!;
        Assert.Equal(
            [new JobDependency("b") { IsPending = true }, new JobDependency("c", new JsonText("""{"n":1.0}"""))],
            job.Dependencies
        );
        Assert.Equal(["d"], job.Dependents);
    }

    [Fact]
    public async Task AllPagesOfAJobsDependenciesAreListed()
    {
        Queue<string> pages = new([
            """{"dependencies":[{"id":"b","state":"succeeded","result":1}],"next":"1"}""",
            """{"dependencies":[{"id":"c","state":"dead"}]}""",
        ]);
        var servers = new FakeServers(_ => FakeServers.Json(200, pages.Dequeue()));
        using RaftQueueClient client = servers.Client();
        Assert.Equal(
            [
                new JobDependency("b", new JsonText("1")) { State = JobState.Succeeded },
                new JobDependency("c") { State = JobState.Dead },
            ],
            await client.ListDependenciesAsync("a").ToListAsync()
        );
    }
}
