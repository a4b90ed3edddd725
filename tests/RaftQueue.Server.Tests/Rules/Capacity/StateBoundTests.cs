using System.Text.Json.Nodes;
using static RaftQueue.Server.Tests.Rules.SmallNode;

namespace RaftQueue.Server.Tests.Rules;

/// <summary><c>MaxStateMiB</c> bounds accepted work too, but holds nothing back for pages that are mostly empty.</summary>
public sealed class StateBoundTests
{
    private const int MiB = 1 << 20;
    private const string Deferred = "not_applied overloaded";

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void JobsThatMultiplyStopWithoutAQuota(int shards)
    {
        using var node = new SmallNode(shards, maxStateMiB: 1);
        (string first, string next) = (node.Queue("first"), node.Queue("next", 1));
        node.Enqueue(first, new { payload = Text(1_000) }, 30);
        JsonNode[] jobs = node.Lease(first);
        object child = new { queue = next, payload = Text(1_000) };
        string[] results = [.. jobs.Select(job => node.Ack(job, [.. Enumerable.Repeat(child, 100)]))];

        Assert.Equal(["ok", Deferred], results.Distinct());
        Assert.InRange(node.Node.Status.Shards[1 % shards].Pages.AllocatedPages * 4096, 1.25 * MiB, 1.4 * MiB);
        Assert.Equal(results.Count(result => result == Deferred), node.Metric("raftqueue.deferred_outcomes"));
        Assert.Equal("overloaded", node.TryEnqueue(next, new { external = true, parent = $"{jobs[^1]["id"]}" }).Code);

        // A job that runs again remains, so even one follow-up job of its own size doubles it.
        object[] items =
        [
            new
            {
                token = TokenOf(jobs[^1]),
                delayMs = 0,
                then = new[] { child },
            },
        ];
        foreach (string verb in (string[])["reschedule", "release", "nack"])
        {
            JsonNode reply = node.Ok($"POST /v1/leases/{verb}", new Dictionary<string, object> { [$"{verb}s"] = items });
            Assert.Equal("overloaded", $"{reply["results"]![0]!["code"]}");
        }

        Assert.Equal("ok", node.Ack(jobs[^1], child));
        Assert.Equal("ok", node.Ack(jobs[^2]));

        node.Node.Restart();
        Assert.Equal(Deferred, node.Ack(jobs[^3], child, child));
        node.Ok($"POST /v1/queues/{next}/purge");
        Assert.Equal("ok", node.Ack(jobs[^3], child, child));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void AFewSurvivorsInEveryPageHoldNothingBack()
    {
        using var node = new SmallNode(shards: 1, maxStateMiB: 4);
        var jobs = Enumerable
            .Range(0, 500)
            .Select(i => new { payload = Text(200), keepMs = i % 10 == 0 ? 3_600_000 : (int?)null });
        while (node.TryEnqueue("q", new { jobs }).Status < 300) { }
        node.Drain("q");
        node.Pass(75_000);
        Assert.True(node.Node.StateBytes > 4 * MiB, $"{node.Node.StateBytes}");

        string parent = node.Enqueue("team", new { });
        JsonNode state = node.Ok("GET /v1/cluster")["capacity"]!.AsArray().Single(one => $"{one!["bound"]}" == "state_bytes")!;
        Assert.False((bool)state["reached"]!);
        Assert.InRange((long)state["used"]!, 0, 0.7 * 4 * MiB);
        node.Ok("PUT /v1/quotas/next", new { maxBytes = 1 });
        Assert.Equal("ok", node.Ack(node.Lease("team")[0], new { queue = "next", payload = Text(5_000) }));
        node.Ok(
            "PUT /v1/schedules/s",
            new
            {
                everyMs = 70_000,
                queue = "runs",
                job = new { },
            }
        );
        node.Pass(75_000);
        Assert.NotEqual(0, node.Count("runs", "ready"));
        Assert.True(node.Exists(parent));
    }

    [Fact]
    public void OtherDataStopsNewWorkAtTwiceTheLimit()
    {
        using var node = new SmallNode(shards: 1, maxStateMiB: 1);
        object schedule = new
        {
            everyMs = 3_600_000,
            queue = "q",
            job = new { payload = Text(50_000) },
        };
        for (int i = 0; i < 30 && node.TryEnqueue("q", new { }).Status < 300; i++)
            node.Ok($"PUT /v1/schedules/s{i}", schedule);
        Assert.InRange(node.Node.StateBytes, 2 * MiB, 2.2 * MiB);
    }
}
