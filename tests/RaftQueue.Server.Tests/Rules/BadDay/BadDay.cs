using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>Shorthands for failing, counting and changing jobs.</summary>
internal static class BadDay
{
    /// <summary>Enqueues a job that precedes the queue's others, and fails it for good or for an hour.</summary>
    public static string Fail(this LongJobNode node, string queue, bool dead = true, string members = "'type':'t'")
    {
        string id = node.Enqueue(queue, $"'priority':9,{members}");
        node.Accepted("nack", node.Lease(queue), dead ? "'dead':true" : "'delayMs':3600000");
        return id;
    }

    public static string Cancelled(this LongJobNode node, string queue)
    {
        string id = node.Enqueue(queue, "'type':'t'");
        node.Ok($"DELETE /v1/jobs/{id}");
        return id;
    }

    public static long Count(this LongJobNode node, string query) => (long)node.Ok($"GET /v1/jobs/count?{query}")["count"]!;

    /// <summary>Runs a bulk change to its end, and returns its operation.</summary>
    public static JsonNode Change(this LongJobNode node, string action, string filter, string members = "'all':true")
    {
        JsonNode accepted = node.Ok("POST /v1/jobs/bulk", $"{{'action':'{action}','filter':{{{filter}}},{members}}}");
        node.Advance(100);
        JsonNode operation = node.Ok($"GET /v1/operations/{accepted["operation"]}");
        Assert.Equal("done", (string?)operation["state"]);
        return operation;
    }

    public static string States(this LongJobNode node, params string[] ids) =>
        string.Join(' ', ids.Select(id => node.Job(id)["state"]));
}
