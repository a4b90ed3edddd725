using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Access;

/// <summary>Creates the resources for the requests of <see cref="RoleMatrix"/>. Their queues match <c>q-*</c>.</summary>
/// <param name="producer">Enqueues all jobs, so that its token may read them.</param>
internal sealed class MatrixResources(SecuredCluster cluster, ApiClient producer)
{
    public const string Schedule = """{"cron":"@yearly","queue":"q-scheduled","job":{}}""";
    public const string Backfill = """{"from":"2020-01-01T00:00:00Z","to":"2020-02-01T00:00:00Z"}""";
    public const string Limit = """{"concurrency":1}""";
    public const string Move = """{"SourceArn":"arn:aws:sqs:r:1:$queue","DestinationArn":"arn:aws:sqs:r:1:$queue"}""";

    private int _created;

    private ApiClient Admin => cluster.Admin;

    /// <summary>Replaces each <c>$name</c> in the text with the name or id of a new resource.</summary>
    public async Task<string> ExpandAsync(string text)
    {
        foreach (Match match in Regex.Matches(text, @"\$\w+", RegexOptions.NonBacktracking).Reverse())
            text = text[..match.Index] + await CreateAsync(match.Value) + text[(match.Index + match.Length)..];
        return text;
    }

    private async Task<string> CreateAsync(string kind)
    {
        string name = cluster.NewQueue(shard: _created++ % SecuredCluster.Shards);
        JsonNode? created = kind switch
        {
            "$schedule" => (await Admin.OkAsync($"PUT /v1/schedules/{name}", Schedule))["name"],
            "$limit" => (await Admin.OkAsync($"PUT /v1/limits/{name}", Limit))["name"],
            "$quota" => (await Admin.OkAsync($"PUT /v1/quotas/{name}", """{"maxQueues":2}"""))["pattern"],
            "$token" => (await Admin.OkAsync("POST /v1/tokens", ApiClient.TokenBody(name, "read")))["name"],
            "$finishedTask" => await FinishTaskAsync(),
            _ => await CreateFromJobAsync(kind, name),
        };
        return (string)created!;
    }

    private async Task<JsonNode?> CreateFromJobAsync(string kind, string queue)
    {
        JsonNode id = (await producer.OkAsync($"POST /v1/queues/{queue}/jobs", "{}"))["id"]!;
        return kind switch
        {
            "$queue" => queue,
            "$queueWithKey" => (await Admin.OkAsync($"POST /v1/queues/{queue}/jobs", """{"unique":{"key":"k"}}"""))["queue"],
            "$job" => id,
            "$cancelledJob" => (await Admin.OkAsync($"DELETE /v1/jobs/{id}"))["id"],
            "$externalJob" => (await Admin.OkAsync($"POST /v1/queues/{queue}/jobs", """{"external":true}"""))["id"],
            "$leasedJob" => (await LeaseAsync(queue))["id"],
            "$lease" => (await LeaseAsync(queue))["lease"]!["token"],
            "$operation" => (await Admin.OkAsync($"POST /v1/queues/{queue}/purge"))["operation"],
            _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, "There is no such kind of resource."),
        };
    }

    private async Task<JsonNode> LeaseAsync(string queue)
    {
        string request = $$"""{"queues":["{{queue}}"],"worker":"worker","leaseMs":3600000}""";
        return (await Admin.OkAsync("POST /v1/leases", request))["jobs"]![0]!;
    }

    private async Task<JsonNode> FinishTaskAsync()
    {
        JsonNode handle = (await Admin.SqsAsync("StartMessageMoveTask", await ExpandAsync(Move))).Json["TaskHandle"]!;
        await Eventually.TrueAsync(async () => (string?)(await Admin.OkAsync($"GET /v1/operations/{handle}"))["state"] == "done");
        return handle;
    }
}
