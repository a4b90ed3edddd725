using System.Text.Json.Nodes;
using RaftQueue.Jobs;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>A node with two shards, with request helpers for the tests of job dependencies and dead letters.</summary>
public sealed class TwoShardNode : IAsyncLifetime
{
    private readonly TestNode _node = new(new Dictionary<string, string?> { ["RaftQueue:Shards"] = "2" });
    private int _lastQueue;

    public HttpClient Http => _node.Http;

    public Task InitializeAsync() => _node.InitializeAsync();

    public Task DisposeAsync() => _node.DisposeAsync();

    /// <summary>Returns the name of an unused queue that maps to <paramref name="shard"/>.</summary>
    public string NewQueue(int shard)
    {
        while (true)
        {
            string name = $"q{Interlocked.Increment(ref _lastQueue)}";
            if (QueueName.ShardOf(Encoding.UTF8.GetBytes(name), 2).Value == shard)
                return name;
        }
    }

    public async Task ConfigureAsync(string queue, string settings)
    {
        Reply reply = await Http.SendAsync(
            HttpMethod.Patch,
            $"/v1/queues/{queue}",
            Encoding.UTF8.GetBytes(settings),
            "application/json"
        );
        Assert.True(reply.Status < 300, reply.Text);
    }

    /// <summary>Enqueues a job and returns its id.</summary>
    /// <param name="job">The job as a JSON object.</param>
    /// <param name="dependsOn">The ids of the job's dependencies, if any.</param>
    public async Task<string> EnqueueAsync(string queue, string job = "{}", params string[] dependsOn)
    {
        JsonNode body = JsonNode.Parse(job)!;
        if (dependsOn.Length > 0)
            body["dependsOn"] = new JsonArray([.. dependsOn.Select(id => (JsonNode)id)]);
        Reply reply = await Http.PostAsync($"/v1/queues/{queue}/jobs", body.ToJsonString());
        Assert.True(reply.Status < 300, reply.Text);
        return (string)reply.Json["id"]!;
    }

    public async Task<JsonNode> GetAsync(string id) => (await Http.GetReplyAsync($"/v1/jobs/{id}")).Json;

    public Task<Reply> RetryAsync(string id) => Http.PostAsync($"/v1/jobs/{id}/retry", "{}");

    public Task<Reply> CancelAsync(string id) => Http.SendAsync(HttpMethod.Delete, $"/v1/jobs/{id}", null, null);

    /// <summary>Leases one job from the queue, waiting if none is ready.</summary>
    public async Task<JsonNode> LeaseAsync(string queue) =>
        Assert.Single(
            (await Http.PostAsync("/v1/leases", $$"""{"queues":["{{queue}}"],"waitMs":30000}""")).Json["jobs"]!.AsArray()
        )!;

    public async Task AssertNothingToLeaseAsync(string queue) =>
        Assert.Empty(
            (await Http.PostAsync("/v1/leases", $$"""{"queues":["{{queue}}"],"pullAheadMs":60000}""")).Json["jobs"]!.AsArray()
        );

    public Task SucceedAsync(string queue, string result = "1") => FinishAsync(queue, "ack", $"\"result\":{result}");

    public Task KillAsync(string queue) => FinishAsync(queue, "nack", "\"dead\":true,\"error\":\"bank down\"");

    /// <summary>Starts a bulk operation, a purge or a redrive, and waits until it is done.</summary>
    public async Task OperateAsync(string path, string body = "{}")
    {
        Reply accepted = await Http.PostAsync(path, body);
        Assert.True(accepted.Status == 202, accepted.Text);
        await AwaitFieldAsync($"/v1/operations/{accepted.Json["operation"]}", "state", "done");
    }

    /// <summary>Polls until the job is in the given state, because changes from other shards arrive asynchronously.</summary>
    public Task<JsonNode> AwaitAsync(string id, string state) => AwaitFieldAsync($"/v1/jobs/{id}", "state", state);

    public Task<JsonNode> AwaitErrorAsync(string id, string error) => AwaitFieldAsync($"/v1/jobs/{id}", "error", error);

    private async Task<JsonNode> AwaitFieldAsync(string path, string field, string value)
    {
        for (int poll = 0; ; poll++)
        {
            JsonNode current = (await Http.GetReplyAsync(path)).Json;
            if ((string?)current[field] == value)
                return current;
            Assert.True(poll < 1_500, $"The {field} did not become {value}: {current.ToJsonString()}");
            await Task.Delay(20);
        }
    }

    /// <summary>Leases a job and acks or nacks it, sending the given JSON members in addition to the token.</summary>
    public async Task FinishAsync(string queue, string verb, string fields)
    {
        JsonNode job = await LeaseAsync(queue);
        Reply reply = await Http.PostAsync(
            $"/v1/leases/{verb}",
            $$"""{"{{verb}}s":[{"token":"{{job["lease"]!["token"]}}",{{fields}}}]}"""
        );
        Assert.Equal("ok", (string?)reply.Json["results"]![0]!["status"]);
    }
}
