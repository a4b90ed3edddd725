using System.Text.Json.Nodes;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Faktory.Tests;

/// <summary>Verifies how a job maps between the Faktory and HTTP front ends.</summary>
public sealed class MappingTests(FaktoryNode node) : IClassFixture<FaktoryNode>
{
    [Fact]
    public async Task APushedJobIsVisibleInTheHttpApi()
    {
        using FaktoryClient client = await node.ConnectAsync();
        await client.PushAsync(
            """{"jid":"http-0001","queue":"http","jobtype":"mail","args":[1.0,12345678901234567890,{"a":"ü"}],"priority":9,"retry":3,"at":"2198-02-03T04:05:06.5+01:00"}"""
        );
        JsonNode job = (await JobsAsync("http"))[0]!;
        Assert.Equal(
            ("mail", """[1.0,12345678901234567890,{"a":"ü"}]""", 9, 4, "2198-02-03T03:05:06.500Z", "scheduled"),
            (
                job["type"]!.GetValue<string>(),
                TextOf(await node.Http.GetReplyAsync($"/v1/jobs/{job["id"]}"), "payload"),
                job["priority"]!.GetValue<int>(),
                job["maxAttempts"]!.GetValue<int>(),
                job["runAt"]!.GetValue<string>(),
                job["state"]!.GetValue<string>()
            )
        );
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task QueueLimitsApplyToJobsPushedEarlier()
    {
        using FaktoryClient client = await node.ConnectAsync("w1");
        await client.PushAsync("""{"jid":"limit-001","queue":"limited","jobtype":"t","args":[]}""");
        await client.PushAsync("""{"jid":"limit-002","queue":"limited","jobtype":"t","args":[]}""");
        await node.Http.SendAsync(HttpMethod.Put, "/v1/limits/api", """{"concurrency":1}"""u8.ToArray(), "application/json");
        byte[] settings = """{"defaults":{"limits":["api"]}}"""u8.ToArray();
        await node.Http.SendAsync(HttpMethod.Patch, "/v1/queues/limited", settings, "application/json");
        Assert.NotNull(await client.FetchAsync("limited"));
        Assert.Null(await client.FetchAsync("limited"));
    }

    [Fact]
    public async Task OmittedFieldsGetFaktoryDefaults()
    {
        using FaktoryClient client = await node.ConnectAsync("w1");
        await client.PushAsync("""{"jid":"bare-0001","jobtype":"t","args":[]}""");
        JsonNode job = (await JobsAsync("default"))[0]!;
        Assert.Equal(
            (5, 26, "ready"),
            (job["priority"]!.GetValue<int>(), job["maxAttempts"]!.GetValue<int>(), job["state"]!.GetValue<string>())
        );
        JsonNode fetched = (await client.FetchAsync())!;
        Assert.Equal((25, "default"), (fetched["retry"]!.GetValue<int>(), fetched["queue"]!.GetValue<string>()));
        Assert.Equal(job["createdAt"]!.GetValue<DateTime>(), fetched["created_at"]!.GetValue<DateTime>());
    }

    [Fact]
    public async Task OtherFieldsRoundTripUnchanged()
    {
        using FaktoryClient client = await node.ConnectAsync("w1");
        const string Kept = """
            "created_at":"2026-12-23T01:02:03.123456789Z","custom":{"locale":"de","big":12345678901234567890,"f":1.0,"text":"a\"b<ü>\u0001","nested":[null,{}]},"backtrace":20,"reserve_for":600,"mine":[1,2],"at":"","failure":null
            """;
        await client.PushAsync($$"""{"jid":"kept-0001","queue":"kept","jobtype":"t","args":[],{{Kept.Trim()}}}""");
        string fetched = (await client.RequestAsync("FETCH kept"))!;
        Assert.All(Kept.Trim().Split(",\"b", 2)[0].Split("\"text\""), part =>
            Assert.Contains(part, fetched, StringComparison.Ordinal)
        );
        Assert.Equal("a\"b<ü>\u0001", JsonNode.Parse(fetched)!["custom"]!["text"]!.GetValue<string>());
        Assert.Null(JsonNode.Parse(fetched)!.AsObject().FirstOrDefault(static field => field.Key is "at" or "failure").Key);
        Assert.Equal(
            (20, 600, "[1,2]"),
            (
                JsonNode.Parse(fetched)!["backtrace"]!.GetValue<int>(),
                JsonNode.Parse(fetched)!["reserve_for"]!.GetValue<int>(),
                JsonNode.Parse(fetched)!["mine"]!.ToJsonString()
            )
        );
    }

    [Theory]
    [InlineData("", 1800)]
    [InlineData(""","reserve_for":7200""", 7200)]
    [InlineData(""","reserve_for":5""", 60)]
    public async Task ReserveForSetsTheLeaseDuration(string field, int seconds)
    {
        string queue = $"reserve{seconds}";
        using FaktoryClient client = await node.ConnectAsync("w1");
        await client.PushAsync($$"""{"jid":"{{queue}}","queue":"{{queue}}","jobtype":"t","args":[]{{field}}}""");
        Assert.NotNull(await client.FetchAsync(queue));
        JsonNode job = (await JobsAsync(queue))[0]!;
        JsonNode lease = job["lease"]!;
        Assert.Equal("w1", lease["worker"]!.GetValue<string>());

        // The exact start of the lease is unknown. Check that it lies between the job's start time and the creation of a later
        // job, both on the cluster's clock.
        JsonNode later = (await node.Http.PostAsync($"/v1/queues/{queue}/jobs", "{}")).Json;
        DateTime reservedAt = lease["expiresAt"]!.GetValue<DateTime>().AddSeconds(-seconds);
        Assert.InRange(reservedAt, job["startedAt"]!.GetValue<DateTime>(), later["createdAt"]!.GetValue<DateTime>());
    }

    [Theory]
    [InlineData("""{"payload":{"a":1},"type":"mail"}""", """[{"a":1}]""", "mail")]
    [InlineData("""{"payload":[1, 2]}""", "[1,2]", "other3")]
    [InlineData("{\"payload\":[1,\r\n \"a\\r\\nb\"]}", "[1,\"a\\r\\nb\"]", "other8")]
    [InlineData("""{"payload":"text"}""", """["text"]""", "other4")]
    [InlineData("{}", "[null]", "other5")]
    [InlineData("""{"payloadBase64":"AQI=","contentType":"application/octet-stream"}""", """["AQI="]""", "other6")]
    [InlineData("""{"payload":[],"headers":{"faktory.job":"a foreign value"}}""", "[]", "other7")]
    public async Task AJobEnqueuedOverHttpCanBeFetched(string job, string arguments, string type)
    {
        string queue = type == "mail" ? "other2" : type;
        string id = (await node.Http.PostAsync($"/v1/queues/{queue}/jobs", job)).Json["id"]!.GetValue<string>();
        using FaktoryClient worker = await node.ConnectAsync("w1");
        string line = (await worker.RequestAsync($"FETCH {queue}"))!;
        Assert.DoesNotContain('\n', line);
        JsonNode fetched = JsonNode.Parse(line)!;
        Assert.Equal(
            (id, arguments, type),
            (fetched["jid"]!.GetValue<string>(), fetched["args"]!.ToJsonString(), fetched["jobtype"]!.GetValue<string>())
        );
        Assert.Equal("+OK", await worker.RequestAsync($$"""ACK {"jid":"{{id}}"}"""));
        Assert.Equal("succeeded", (await JobsAsync(queue))[0]!["state"]!.GetValue<string>());
    }

    [Fact]
    public async Task AJobWithoutRetriesBecomesDeadOrIsDiscarded()
    {
        using FaktoryClient client = await node.ConnectAsync("w1");
        foreach (int retry in new[] { -1, 0 })
        {
            await client.PushAsync(
                $$"""{"jid":"retry-000{{-retry}}","queue":"noretry","jobtype":"t","args":[],"retry":{{retry}}}"""
            );
            JsonNode job = (await client.FetchAsync("noretry"))!;
            Assert.Equal("+OK", await client.RequestAsync($$"""FAIL {"jid":"{{job["jid"]}}"}"""));
        }

        await Eventually.TrueAsync(async () => (await JobsAsync("noretry")).Count <= 1);
        Assert.Equal("dead", Assert.Single(await JobsAsync("noretry"))!["state"]!.GetValue<string>());
    }

    [Fact]
    public async Task ALateAckIsAcceptedUntilTheJobIsLeasedAgain()
    {
        using FaktoryClient worker = await node.ConnectAsync("w1");
        await worker.PushAsync("""{"jid":"slow-0001","queue":"slow","jobtype":"t","args":[]}""");
        Assert.NotNull(await worker.FetchAsync("slow"));
        await ExpireLeaseAsync("slow");
        Assert.Equal("+OK", await worker.RequestAsync("""ACK {"jid":"slow-0001"}"""));
        Assert.Equal("succeeded", (await JobsAsync("slow"))[0]!["state"]!.GetValue<string>());
    }

    [Fact]
    public async Task ALateWorkerCannotFinishAnotherWorkersLease()
    {
        using FaktoryClient slow = await node.ConnectAsync("w1");
        using FaktoryClient next = await node.ConnectAsync("w2");
        await slow.PushAsync("""{"jid":"next-0001","queue":"next","jobtype":"t","args":[]}""");
        Assert.NotNull(await slow.FetchAsync("next"));
        await ExpireLeaseAsync("next");
        Assert.Equal(
            200,
            (
                await node.Http.SendAsync(
                    HttpMethod.Patch,
                    $"/v1/jobs/{(await JobsAsync("next"))[0]!["id"]}",
                    """{"delayMs":0}"""u8.ToArray(),
                    "application/json"
                )
            ).Status
        );
        Assert.NotNull(await next.FetchSoonAsync("next"));
        Assert.Equal("+OK", await slow.RequestAsync("""ACK {"jid":"next-0001"}"""));
        Assert.Equal("+OK", await slow.RequestAsync("""FAIL {"jid":"next-0001"}"""));
        Assert.Equal("w2", (await JobsAsync("next"))[0]!["lease"]!["worker"]!.GetValue<string>());
        Assert.Equal("+OK", await next.RequestAsync("""ACK {"jid":"next-0001"}"""));
        Assert.Equal("succeeded", (await JobsAsync("next"))[0]!["state"]!.GetValue<string>());
    }

    private static Jobs.JobId IdOf(JsonNode job)
    {
        Assert.True(Jobs.JobId.TryParse(Encoding.ASCII.GetBytes(job["id"]!.GetValue<string>()), out Jobs.JobId id));
        return id;
    }

    private static string TextOf(Reply reply, string field)
    {
        using var json = System.Text.Json.JsonDocument.Parse(reply.Text);
        return json.RootElement.GetProperty(field).GetRawText();
    }

    /// <summary>Expires the lease, as if the worker had exceeded its reservation.</summary>
    private async Task ExpireLeaseAsync(string queue)
    {
        JsonNode job = (await JobsAsync(queue))[0]!;
        string token = new Jobs.LeaseToken(IdOf(job), job["lease"]!["fence"]!.GetValue<ulong>()).ToString();
        await node.Http.PostAsync("/v1/leases/extend", $$"""{"extends":[{"token":"{{token}}","leaseMs":100}]}""");
        await Eventually.TrueAsync(async () => (await JobsAsync(queue))[0]!["state"]!.GetValue<string>() != "leased");
        Assert.Equal("scheduled", (await JobsAsync(queue))[0]!["state"]!.GetValue<string>());
    }

    private async Task<JsonArray> JobsAsync(string queue) =>
        (await node.Http.GetReplyAsync($"/v1/jobs?queue={queue}")).Json["jobs"]!.AsArray();
}
