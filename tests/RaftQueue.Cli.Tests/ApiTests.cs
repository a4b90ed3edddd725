using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;

namespace RaftQueue.Cli.Tests;

/// <summary>
/// Tests the HTTP API of three real nodes: a change made through one node is visible on all, and all respond the same way.
/// </summary>
[Collection(OnSteadyCluster.Name)]
[Trait("Category", "Long")]
public sealed class ApiTests(SteadyCluster cluster)
{
    private static readonly HttpClient Client = new() { Timeout = Run.DefaultTimeout };

    public static TheoryData<int> Nodes => [1, 2, 3];

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task AJobGoesThroughAllNodes(int first)
    {
        int second = (first % 3) + 1;
        int third = (second % 3) + 1;
        string queue = $"way{first}";
        ApiResponse created = await PostAsync(first, $"/v1/queues/{queue}/jobs", """{"payload":{"n":1.0},"priority":3}""");
        Assert.Equal(HttpStatusCode.Created, created.Status);
        string id = created.Text("id");
        Assert.Equal($"/v1/jobs/{id}", created.Location);
        ApiResponse leased = await PostAsync(second, "/v1/leases", $$"""{"queues":["{{queue}}"],"worker":"w"}""");
        JsonElement grant = Assert.Single(leased.Body.GetProperty("jobs").EnumerateArray());
        Assert.Equal(id, grant.GetProperty("id").GetString());
        string token = grant.GetProperty("lease").GetProperty("token").GetString()!;
        ApiResponse extended = await PostAsync(
            third,
            "/v1/leases/extend",
            $$"""{"extends":[{"token":"{{token}}","leaseMs":60000,"progress":{"half":true} }]}"""
        );
        Assert.Equal("ok", extended.Result(0).GetProperty("status").GetString());
        ApiResponse acked = await PostAsync(
            first,
            "/v1/leases/ack",
            $$"""{"acks":[{"token":"{{token}}","result":1.50},{"token":"none"}]}"""
        );
        Assert.Equal("ok", acked.Result(0).GetProperty("status").GetString());
        Assert.Equal("lease_lost", acked.Result(1).GetProperty("status").GetString());
        Assert.True(created.Index < leased.Index && leased.Index < extended.Index && extended.Index < acked.Index);
        foreach (int node in new[] { 1, 2, 3 })
        {
            ApiResponse job = await GetAsync(node, $"/v1/jobs/{id}");
            Assert.Equal("succeeded", job.Text("state"));
            Assert.Equal("1.50", job.Body.GetProperty("result").GetRawText());
            Assert.Equal("""{"n":1.0}""", job.Body.GetProperty("payload").GetRawText());
            Assert.True(job.Index >= acked.Index, "a read reflects every write that completed before it");
        }
    }

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task ARequestThatWaitsAtOneNodeIsWokenByAnother(int node)
    {
        int other = (node % 3) + 1;
        string queue = $"wake{node}";
        Task<ApiResponse> waiting = PostAsync(node, "/v1/leases", $$"""{"queues":["{{queue}}"],"waitMs":60000}""");
        ApiResponse created = await PostAsync(other, $"/v1/queues/{queue}/jobs", """{"jobs":[{"payload":1}]}""");
        ApiResponse leased = await waiting;
        JsonElement grant = Assert.Single(leased.Body.GetProperty("jobs").EnumerateArray());
        string id = grant.GetProperty("id").GetString()!;
        Assert.Equal(created.Body.GetProperty("jobs")[0].GetProperty("id").GetString(), id);
        Task<ApiResponse> finished = GetAsync(node, $"/v1/jobs/{id}?waitMs=60000");
        string token = grant.GetProperty("lease").GetProperty("token").GetString()!;
        await PostAsync(other, "/v1/leases/nack", $$"""{"nacks":[{"token":"{{token}}","error":"no","dead":true}]}""");
        Assert.Equal("dead", (await finished).Text("state"));
    }

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task ARetryWithAnIdempotencyKeyIsReplayedByAnyNode(int node)
    {
        string path = $"/v1/queues/repeat{node}/jobs";
        ApiResponse first = await PostAsync(node, path, """{"payload":1}""", key: "k");
        foreach (int other in new[] { 1, 2, 3 })
        {
            ApiResponse again = await PostAsync(other, path, """{"payload":1}""", key: "k");
            Assert.Equal((HttpStatusCode.Created, first.Text("id"), first.Index), (again.Status, again.Text("id"), again.Index));
            Assert.True(again.IsReplay);
            ApiResponse another = await PostAsync(other, path, """{"payload":2}""", key: "k");
            Assert.Equal((HttpStatusCode.Conflict, "idempotency_conflict"), (another.Status, another.Text("code")));
        }

        Assert.Equal(1, (await GetAsync(node, $"/v1/queues/repeat{node}")).Body.GetProperty("enqueuedTotal").GetInt32());
    }

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task AUniqueKeyHasOneHolderOnEveryNode(int node)
    {
        string path = $"/v1/queues/unique{node}/jobs";
        string id = (await PostAsync(node, path, """{"payload":1,"unique":{"key":"k"}}""")).Text("id");
        foreach (int other in new[] { 1, 2, 3 })
        {
            ApiResponse same = await PostAsync(other, path, """{"unique":{"key":"k"}}""");
            Assert.Equal(
                (HttpStatusCode.OK, id, true),
                (same.Status, same.Text("id"), same.Body.GetProperty("duplicate").GetBoolean())
            );
            ApiResponse rejected = await PostAsync(other, path, """{"jobs":[{},{"unique":{"key":"k","onConflict":"reject"}}]}""");
            Assert.Equal(
                (HttpStatusCode.Conflict, "unique_conflict", id),
                (rejected.Status, rejected.Text("code"), rejected.Text("jobId"))
            );
            ApiResponse replaced = await PostAsync(
                other,
                path,
                $$"""{"payload":{{other}},"unique":{"key":"k","onConflict":"replace"} }"""
            );
            Assert.True(replaced.Body.GetProperty("replaced").GetBoolean());
            Assert.Equal($"{other}", (await GetAsync(node, $"/v1/jobs/{id}")).Body.GetProperty("payload").GetRawText());
        }

        ApiResponse cancelled = await SendAsync(node, HttpMethod.Delete, $"/v1/jobs/{id}");
        Assert.Equal((HttpStatusCode.OK, "cancelled"), (cancelled.Status, cancelled.Text("state")));
        Assert.Equal(HttpStatusCode.Created, (await PostAsync((node % 3) + 1, path, """{"unique":{"key":"k"}}""")).Status);
    }

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task QueueSettingsApplyOnEveryNode(int node)
    {
        string path = $"/v1/queues/settings{node}";
        const string settings = """{"defaults":{"priority":7,"leaseMs":1234},"uniqueBy":["/customer"]}""";
        Assert.Equal(HttpStatusCode.Created, (await SendAsync(node, HttpMethod.Put, path, settings)).Status);
        foreach (int other in new[] { 1, 2, 3 })
        {
            ApiResponse seen = await GetAsync(other, path);
            Assert.Equal(settings, seen.Body.GetProperty("settings").GetRawText());
            ApiResponse job = await PostAsync(other, $"{path}/jobs", $$"""{"payload":{"customer":{{other}} } }""");
            Assert.Equal((7, $"[{other}]"), (job.Body.GetProperty("priority").GetInt32(), job.Text("uniqueKey")));
        }
    }

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task EveryNodeRejectsInvalidRequestsTheSameWay(int node)
    {
        string path = $"/v1/queues/wrong{node}/jobs";
        (string Body, string Says)[] bodies =
        [
            ("""{"payload":""", "not valid JSON"),
            ("""{"paylod":1}""", "/paylod"),
            ("""{"delayMs":-1}""", "/delayMs"),
            ("""{"delayMs":99999999999999}""", "/delayMs"),
            ("""{"type":"\ud800"}""", "lone surrogate"),
            ("""{"jobs":[{},{"priority":"x"}]}""", "/jobs/1/priority"),
        ];
        foreach ((string body, string expectedDetail) in bodies)
        {
            ApiResponse rejected = await PostAsync(node, path, body);
            Assert.Equal((HttpStatusCode.BadRequest, "invalid_request"), (rejected.Status, rejected.Text("code")));
            Assert.Contains(expectedDetail, rejected.Text("detail"), StringComparison.Ordinal);
        }

        Assert.Equal("payload_too_large", (await PostAsync(node, path, $"\"{new string('x', 9_000_000)}\"")).Text("code"));
        Assert.Equal("queue_not_found", (await GetAsync(node, $"/v1/queues/wrong{node}")).Text("code"));
        Assert.Equal("job_not_found", (await GetAsync(node, "/v1/jobs/nothing")).Text("code"));
        Assert.Equal("job_not_found", (await PostAsync(node, path, """{"dependsOn":["nothing"]}""")).Text("code"));
    }

    private Task<ApiResponse> GetAsync(int node, string path) => SendAsync(node, HttpMethod.Get, path);

    private Task<ApiResponse> PostAsync(int node, string path, string body, string? key = null) =>
        SendAsync(node, HttpMethod.Post, path, body, key);

    private async Task<ApiResponse> SendAsync(int node, HttpMethod method, string path, string? body = null, string? key = null)
    {
        using var request = new HttpRequestMessage(method, new Uri(cluster.Http(node), path));
        if (body is not null)
            request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        if (key is not null)
            request.Headers.Add("Idempotency-Key", key);
        using HttpResponseMessage reply = await Client.SendAsync(request);
        HttpResponseHeaders headers = reply.Headers;
        string index = headers.TryGetValues("RaftQueue-Index", out IEnumerable<string>? values) ? values.Single() : "0:0";
        return new ApiResponse(
            reply.StatusCode,
            JsonElement.Parse(await reply.Content.ReadAsStringAsync()),
            long.Parse(index.Split(':')[1], System.Globalization.CultureInfo.InvariantCulture),
            headers.Location?.ToString(),
            headers.Contains("Idempotency-Replayed")
        );
    }

    private sealed record ApiResponse(HttpStatusCode Status, JsonElement Body, long Index, string? Location, bool IsReplay)
    {
        public string Text(string field) => Body.GetProperty(field).GetString()!;

        public JsonElement Result(int index) => Body.GetProperty("results")[index];
    }
}
