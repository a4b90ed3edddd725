using System.Text.Json.Nodes;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Tests.Shards;

namespace RaftQueue.Server.Tests.LongJobs;

/// <summary>
/// A node in virtual time with shorthands for job requests. In a request, <c>'</c> stands for a double quote, and the queues
/// <c>$a</c>, <c>$b</c> and <c>$c</c> are in different shards if there are three.
/// </summary>
internal sealed class LongJobNode(int shards, Func<ServerOptions, ServerOptions>? configure = null) : IDisposable
{
    public const long DayMs = 86_400_000;

    public VirtualNode Node { get; } = new(shards, configure: configure);

    /// <summary>Runs a test on a thread without a synchronization context, as <see cref="VirtualNode"/> requires.</summary>
    public static Task RunAsync(int shards, Action<LongJobNode> test) => RunAsync(shards, configure: null, test);

    public static Task RunAsync(int shards, Func<ServerOptions, ServerOptions>? configure, Action<LongJobNode> test) =>
        Task.Run(() =>
        {
            using var node = new LongJobNode(shards, configure);
            test(node);
        });

    public static string Expand(string text) =>
        text.Replace('\'', '"')
            .Replace("$a", VirtualNode.QueueIn(0, 3), StringComparison.Ordinal)
            .Replace("$b", VirtualNode.QueueIn(1, 3), StringComparison.Ordinal)
            .Replace("$c", VirtualNode.QueueIn(2, 3), StringComparison.Ordinal);

    /// <summary>Returns the state and result of each of a job's dependencies, for example <c>succeeded:1 dead:</c>.</summary>
    public static string Outcomes(JsonNode job) =>
        string.Join(' ', (job["dependencies"]?.AsArray() ?? []).Select(one => $"{one!["state"]}:{one["result"]}"));

    public Reply Send(string request, string? json = null, string token = VirtualNode.AdminToken)
    {
        Reply reply = Node.Send(Expand(request), json is null ? null : Expand(json), token);
        Node.Settle();
        return reply;
    }

    public JsonNode Ok(string request, string? json = null) => Node.Ok(Expand(request), json is null ? null : Expand(json)).Json;

    public string Enqueue(string queue, string members = "") =>
        (string)Ok($"POST /v1/queues/{queue}/jobs", $"{{{members}}}")["id"]!;

    public JsonNode Job(string id) => Ok($"GET /v1/jobs/{id}");

    /// <summary>Returns a job's state and its reason, if any, for example <c>blocked/external</c>.</summary>
    public string State(string id) =>
        Job(id) is var job && job["reason"] is { } why ? $"{job["state"]}/{why}" : $"{job["state"]}";

    public JsonNode? Lease(string queue) =>
        Ok("POST /v1/leases", $"{{'queues':['{queue}']}}")["jobs"]!.AsArray().SingleOrDefault();

    /// <summary>Returns the ids of the jobs that a query lists.</summary>
    public string[] List(string query) => [.. Ok($"GET /v1/jobs?{query}")["jobs"]!.AsArray().Select(job => (string)job!["id"]!)];

    /// <summary>Acks a queue's jobs one at a time, and returns their payloads in that order.</summary>
    public string Drain(string queue)
    {
        List<JsonNode?> payloads = [];
        while (Lease(queue) is { } job)
        {
            payloads.Add(job["payload"]);
            Accepted("ack", job);
        }

        return string.Join(' ', payloads);
    }

    /// <summary>Sends one item for the lease of a job, and returns its result.</summary>
    public JsonNode Call(string verb, JsonNode? job, string members = "") =>
        Ok($"POST /v1/leases/{verb}", Items(verb, job, members))["results"]![0]!;

    /// <summary>Like <see cref="Call"/>, but the item must be accepted. Returns the ids of its follow-up jobs.</summary>
    public string[] Accepted(string verb, JsonNode? job, string members = "")
    {
        JsonNode result = Call(verb, job, members);
        Assert.True((string?)result["status"] == "ok", result.ToJsonString());
        return [.. (result["then"]?.AsArray() ?? []).Select(id => (string)id!)];
    }

    public static string Items(string verb, JsonNode? job, string members) =>
        $"{{'{verb}s':[{{'token':'{job!["lease"]!["token"]}'{(members.Length > 0 ? "," : "")}{members}}}]}}";

    public string Token(string members) => (string)Ok("POST /v1/tokens", $"{{'name':'t{Guid.NewGuid():N}',{members}}}")["token"]!;

    public void Advance(long milliseconds) => Node.AdvanceTo(Node.Time.WallUnixMs + milliseconds);

    public void Dispose() => Node.Dispose();
}
