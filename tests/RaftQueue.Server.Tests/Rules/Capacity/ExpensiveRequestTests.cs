using System.Text.Json.Nodes;
using static RaftQueue.Server.Tests.Rules.SmallNode;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>What a client sees of the bounds on the work of one command.</summary>
public sealed class ExpensiveRequestTests
{
    [Theory]
    [InlineData("""["/a","/b","/a"]""", 400)]
    [InlineData("""["/a/b","/a!","/a"]""", 400)]
    [InlineData("""["","/a"]""", 400)]
    [InlineData("""["/a","/ab","/a~1b","/b/a","/b/c","/"]""", 201)]
    public void UniqueByRejectsRepeatedAndNestedPointers(string pointers, int status)
    {
        using var node = new SmallNode(shards: 1);
        var reply = node.Node.Send("PUT /v1/queues/q", $$"""{"uniqueBy":{{pointers}}}""");
        Assert.Equal(status, reply.Status);
        Assert.Equal(status == 400, reply.Text.Contains("\"/uniqueBy\"", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("ack", "acks")]
    [InlineData("extend", "extends")]
    [Trait("Category", "Long")]
    public void ItemsBeyondTheBudgetAreAppliedWhenRepeated(string verb, string list)
    {
        using var node = new SmallNode(shards: 1);
        node.Enqueue("q", new { }, verb == "ack" ? 40 : 100);
        JsonNode[] jobs = node.Lease("q");
        var then = Enumerable.Repeat(new { queue = "next" }, 1_000);
        if (verb == "extend")
            Array.ForEach(jobs, job => Send([Extend(job, lines: 4_000)]));
        object[] items = [.. jobs.Select(job => verb == "ack" ? new { token = TokenOf(job), then } : Extend(job, lines: 1))];

        Assert.Equal(["ok", "not_applied"], Send(items).Distinct());
        Assert.Equal(["ok"], Send(items).Distinct());
        Assert.Equal(verb == "ack" ? 40_000 : 0, node.Count("next", "ready"));
        Assert.Equal(0, node.Metric("raftqueue.deferred_outcomes"));

        static object Extend(JsonNode job, int lines) =>
            new
            {
                token = TokenOf(job),
                leaseMs = 3_600_000,
                logs = Enumerable.Repeat(new { message = "x" }, lines),
            };

        IEnumerable<string> Send(object[] sent) =>
            node.Ok($"POST /v1/leases/{verb}", new Dictionary<string, object> { [list] = sent })["results"]!
                .AsArray()
                .Select(result => $"{result!["status"]}{result["retryAfterMs"]}");
    }
}
