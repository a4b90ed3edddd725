using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests pausing and deleting queues, attempt timeouts, and a queue's limits on concurrency, rate and size.</summary>
public sealed class LimitsTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public async Task APausedQueueGrantsNothingAndResumeWakesWaiters()
    {
        Reply paused = await node.Http.PostAsync("/v1/queues/held/pause", "{}");
        Assert.True(paused.Status == 200 && paused.Json["paused"]!.GetValue<bool>(), paused.Text);
        Assert.NotNull(paused.Header("RaftQueue-Index"));
        await node.Http.PostAsync("/v1/queues/held/jobs", "{}");
        Assert.Empty(Jobs(await node.Http.PostAsync("/v1/leases", """{"queues":["held"]}""")));
        Task<Reply> waiting = node.Http.PostAsync("/v1/leases", """{"queues":["held"],"waitMs":60000}""");
        Assert.Equal(200, (await node.Http.PostAsync("/v1/queues/held/resume", "{}")).Status);
        Assert.Single(Jobs(await waiting));
    }

    [Fact]
    public async Task AnUnknownQueueIsNotResumed()
    {
        Reply reply = await node.Http.PostAsync("/v1/queues/unheard-of/resume", "{}");
        Assert.Equal((404, "queue_not_found"), (reply.Status, reply.Code));
        Assert.Equal(400, (await node.Http.PostAsync("/v1/queues/held/pause", """{"for":1}""")).Status);
    }

    [Fact]
    public async Task AFreedSlotIsAvailableWhenTheAckReturnsAndWakesWaiters()
    {
        await PutAsync("slots", """{"concurrency":1}""");
        await node.Http.PostAsync("/v1/queues/slots/jobs", """{"jobs":[{},{},{}]}""");
        JsonNode first = Assert.Single(Jobs(await node.Http.PostAsync("/v1/leases", """{"queues":["slots"],"maxJobs":10}""")))!;
        await AckAsync(first);
        JsonNode second = Assert.Single(Jobs(await node.Http.PostAsync("/v1/leases", """{"queues":["slots"]}""")))!;
        Task<Reply> waiting = node.Http.PostAsync("/v1/leases", """{"queues":["slots"],"waitMs":60000}""");
        await AckAsync(second);
        Assert.Single(Jobs(await waiting));
    }

    [Fact]
    public async Task AWaiterGetsAJobWhenARatePermitBecomesAvailable()
    {
        await PutAsync("slow", """{"rate":{"permits":10,"perMs":1000,"burst":1}}""");
        await node.Http.PostAsync("/v1/queues/slow/jobs", """{"jobs":[{},{},{}]}""");
        Assert.Single(Jobs(await node.Http.PostAsync("/v1/leases", """{"queues":["slow"],"maxJobs":10}""")));
        Assert.Single(Jobs(await node.Http.PostAsync("/v1/leases", """{"queues":["slow"],"maxJobs":10,"waitMs":60000}""")));
        Assert.Single(Jobs(await node.Http.PostAsync("/v1/leases", """{"queues":["slow"],"maxJobs":10,"waitMs":60000}""")));
    }

    [Theory]
    [InlineData("""{"concurrency":0}""", "/concurrency")]
    [InlineData("""{"maxJobs":"many"}""", "/maxJobs")]
    [InlineData("""{"rate":{"permits":0,"perMs":1}}""", "/rate/permits")]
    [InlineData("""{"rate":{"permits":1}}""", "/rate")]
    [InlineData("""{"rate":{"permits":1,"perMs":1,"burst":"a"}}""", "/rate/burst")]
    public async Task AnErrorPointsToTheInvalidLimit(string settings, string pointer)
    {
        Reply reply = await node.Http.SendAsync(
            HttpMethod.Put,
            "/v1/queues/wrong",
            Encoding.UTF8.GetBytes(settings),
            "application/json"
        );
        Assert.Equal((400, "invalid_request"), (reply.Status, reply.Code));
        Assert.Equal([pointer], reply.Pointers);
    }

    [Fact]
    public async Task APartialRateIsRejectedUnlessTheQueueAlreadyHasARate()
    {
        byte[] half = Encoding.UTF8.GetBytes("""{"rate":{"permits":5}}""");
        Reply rejected = await node.Http.SendAsync(HttpMethod.Patch, "/v1/queues/half", half, "application/json");
        Assert.Equal((400, "invalid_request"), (rejected.Status, rejected.Code));
        Assert.Contains("rate needs both permits and perMs", rejected.Text, StringComparison.Ordinal);
        await PutAsync("half", """{"rate":{"permits":1,"perMs":1000}}""");
        Assert.Equal(200, (await node.Http.SendAsync(HttpMethod.Patch, "/v1/queues/half", half, "application/json")).Status);
    }

    [Fact]
    public async Task AFullQueueReturnsRetryAfter()
    {
        await PutAsync("full", """{"maxJobs":2,"onFull":"reject"}""");
        Assert.Equal(201, (await node.Http.PostAsync("/v1/queues/full/jobs", """{"jobs":[{},{}]}""")).Status);
        Reply rejected = await node.Http.PostAsync("/v1/queues/full/jobs", "{}");
        Assert.Equal((429, "queue_full"), (rejected.Status, rejected.Code));
        Assert.NotNull(rejected.Header("Retry-After"));
        Assert.NotNull(rejected.Header("RaftQueue-Index"));
        await AckAsync(Assert.Single(Jobs(await node.Http.PostAsync("/v1/leases", """{"queues":["full"]}""")))!);
        Assert.Equal(201, (await node.Http.PostAsync("/v1/queues/full/jobs", "{}")).Status);
    }

    [Fact]
    public async Task WithOnFullWaitAnEnqueueWaitsForCapacity()
    {
        await PutAsync("patient", """{"maxJobs":2,"onFull":"wait"}""");
        Assert.Equal(
            201,
            (await node.Http.PostAsync("/v1/queues/patient/jobs?waitMs=0", """{"jobs":[{},{"unique":{"key":"k"}}]}""")).Status
        );
        Task<Reply> waiting = node.Http.PostAsync("/v1/queues/patient/jobs?waitMs=60000", """{"jobs":[{},{}]}""");
        foreach (string now in new[] { "?waitMs=0", "?waitMs=100" })
        {
            Reply rejected = await node.Http.PostAsync($"/v1/queues/patient/jobs{now}", "{}");
            Assert.Equal((429, "queue_full"), (rejected.Status, rejected.Code));
            Assert.NotNull(rejected.Header("Retry-After"));
            Assert.NotNull(rejected.Header("RaftQueue-Index"));
        }

        // A batch that can never fit and a request that creates no new job both return without waiting.
        Assert.Equal(429, (await node.Http.PostAsync("/v1/queues/patient/jobs?waitMs=60000", """{"jobs":[{},{},{}]}""")).Status);
        Assert.Equal(
            200,
            (await node.Http.PostAsync("/v1/queues/patient/jobs?waitMs=60000", """{"unique":{"key":"k"}}""")).Status
        );
        Assert.Equal(["?waitMs"], (await node.Http.PostAsync("/v1/queues/patient/jobs?waitMs=60001", "{}")).Pointers);
        foreach (JsonNode? job in Jobs(await node.Http.PostAsync("/v1/leases", """{"queues":["patient"],"maxJobs":10}""")))
        {
            Assert.False(waiting.IsCompleted);
            await AckAsync(job!);
        }

        Assert.Equal(201, (await waiting).Status);
        Assert.Equal(4, (await node.Http.GetReplyAsync("/v1/queues/patient")).Json["enqueuedTotal"]!.GetValue<int>());
    }

    [Fact]
    public async Task AClientThatDisconnectsWhileWaitingForCapacityEnqueuesNothing()
    {
        await PutAsync("left", """{"maxJobs":1,"onFull":"wait"}""");
        await node.Http.PostAsync("/v1/queues/left/jobs", "{}");
        using (var disconnect = new CancellationTokenSource())
        {
            using var body = new StringContent("{}", Encoding.UTF8, "application/json");
            Task<HttpResponseMessage> waiting = node.Http.PostAsync(
                new Uri("/v1/queues/left/jobs?waitMs=60000", UriKind.Relative),
                body,
                disconnect.Token
            );
            while (node.Host.RequestsInFlight < 1)
                await Task.Delay(10);
            await disconnect.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        }

        await Eventually.TrueAsync(() => node.Host.RequestsInFlight <= 0);
        await AckAsync(Assert.Single(Jobs(await node.Http.PostAsync("/v1/leases", """{"queues":["left"]}""")))!);
        Assert.Equal(201, (await node.Http.PostAsync("/v1/queues/left/jobs?waitMs=0", "{}")).Status);
        Assert.Equal(2, (await node.Http.GetReplyAsync("/v1/queues/left")).Json["enqueuedTotal"]!.GetValue<int>());
    }

    /// <summary>
    /// Enqueues that wait for capacity in a full queue may use only half of the node's memory budget for request bodies. Beyond
    /// that, an enqueue that would have to wait is rejected immediately, so that other queues are still served.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task WaitingLargeBodiesLeaveCapacityForOtherRequests()
    {
        await PutAsync("large", """{"maxJobs":1,"onFull":"wait"}""");
        await node.Http.PostAsync("/v1/queues/large/jobs", "{}");
        string body = $"{{\"payload\":\"{new string('x', 1_000_000)}\"}}";
        List<Task<Reply>> waiting =
        [
            .. Enumerable.Range(0, 60).Select(_ => node.Http.PostAsync("/v1/queues/large/jobs?waitMs=60000", body)),
        ];
        Reply rejected = await await Task.WhenAny(waiting);
        Assert.Equal((429, "queue_full"), (rejected.Status, rejected.Code));
        Assert.Equal(201, (await node.Http.PostAsync("/v1/queues/other/jobs", body)).Status);
        Assert.Equal(
            200,
            (
                await node.Http.SendAsync(
                    HttpMethod.Patch,
                    "/v1/queues/large",
                    "{\"onFull\":null}"u8.ToArray(),
                    "application/json"
                )
            ).Status
        );
        // The setting change wakes all waiting enqueues together, which may overload the node, so 503 is also acceptable.
        Assert.All(await Task.WhenAll(waiting), reply => Assert.True(reply.Status is 429 or 503, reply.Text));
    }

    [Fact]
    public async Task AnAttemptThatExceedsItsTimeoutFails()
    {
        Reply created = await node.Http.PostAsync("/v1/queues/hung/jobs", """{"timeoutMs":100,"maxAttempts":1}""");
        JsonNode job = Assert.Single(Jobs(await node.Http.PostAsync("/v1/leases", """{"queues":["hung"],"leaseMs":60000}""")))!;
        Assert.InRange(job["lease"]!["remainingMs"]!.GetValue<long>(), 0, 100);
        Reply ended = await node.Http.GetReplyAsync($"/v1/jobs/{created.Json["id"]}?waitMs=60000");
        Assert.Equal(("dead", "timeout"), (ended.Json["state"]!.GetValue<string>(), ended.Json["error"]!.GetValue<string>()));
        Reply late = await node.Http.PostAsync("/v1/leases/ack", $$$"""{"acks":[{"token":"{{{job["lease"]!["token"]}}}"}]}""");
        Assert.Equal("lease_lost", late.Json["results"]![0]!["status"]!.GetValue<string>());
    }

    [Fact]
    public async Task ADeletedQueueIsGoneWithItsJobs()
    {
        await PutAsync("gone", """{"concurrency":2}""");
        Reply two = await node.Http.PostAsync("/v1/queues/gone/jobs", """{"jobs":[{},{}]}""");
        JsonNode leased = Assert.Single(Jobs(await node.Http.PostAsync("/v1/leases", """{"queues":["gone"]}""")))!;
        Reply rejected = await DeleteAsync("gone");
        Assert.Equal((409, "wrong_state"), (rejected.Status, rejected.Code));
        Assert.Equal(400, (await DeleteAsync("gone?force=yes")).Status);
        Assert.Equal(404, (await DeleteAsync("unheard-of")).Status);

        Reply done = await DeleteAsync("gone?force=true");
        Assert.Equal((204, 0), (done.Status, done.Body.Length));
        Assert.NotNull(done.Header("RaftQueue-Index"));
        Assert.Equal(404, (await node.Http.GetReplyAsync("/v1/queues/gone")).Status);
        foreach (JsonNode? job in two.Json["jobs"]!.AsArray())
            Assert.Equal(404, (await node.Http.GetReplyAsync($"/v1/jobs/{job!["id"]}")).Status);
        Reply late = await node.Http.PostAsync("/v1/leases/ack", $$$"""{"acks":[{"token":"{{{leased["lease"]!["token"]}}}"}]}""");
        Assert.Equal("lease_lost", late.Json["results"]![0]!["status"]!.GetValue<string>());
    }

    private Task<Reply> DeleteAsync(string queue) => node.Http.SendAsync(HttpMethod.Delete, $"/v1/queues/{queue}", null, null);

    private async Task PutAsync(string queue, string settings)
    {
        Reply reply = await node.Http.SendAsync(
            HttpMethod.Put,
            $"/v1/queues/{queue}",
            Encoding.UTF8.GetBytes(settings),
            "application/json"
        );
        Assert.True(reply.Status == 201, reply.Text);
    }

    private async Task AckAsync(JsonNode job) =>
        Assert.Equal(
            200,
            (await node.Http.PostAsync("/v1/leases/ack", $$$"""{"acks":[{"token":"{{{job["lease"]!["token"]}}}"}]}""")).Status
        );

    private static JsonArray Jobs(Reply reply) =>
        reply.Status == 200 ? reply.Json["jobs"]!.AsArray() : throw new InvalidOperationException(reply.Text);
}
