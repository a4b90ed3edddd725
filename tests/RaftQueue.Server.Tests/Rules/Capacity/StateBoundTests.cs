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

    /// <summary>Cancelled follow-up jobs take space too, so the lease must be able to end without them.</summary>
    [Theory]
    [InlineData(1, "nack")]
    [InlineData(4, "nack")]
    [InlineData(1, "expiry")]
    public void ACancelledJobEndsAlthoughItsFollowUpsDoNotFit(int shards, string end)
    {
        using var node = new SmallNode(shards, maxStateMiB: 1);
        (string first, string next) = (node.Queue("first"), node.Queue("next", 1));
        node.Enqueue(first, new { }, 2);
        JsonNode[] jobs = node.Lease(first);
        object[] children = [.. Enumerable.Repeat(new { queue = next, payload = Text(15_000) }, 100)];
        Assert.Equal("ok", node.Ack(jobs[0], children));
        node.Ok("POST /v1/jobs/bulk", new { action = "cancel", filter = new { queue = first } });
        Assert.Equal(Deferred, node.Ack(jobs[1], children));

        string token = TokenOf(jobs[1]);
        JsonNode extended = node.Ok("POST /v1/leases/extend", new { extends = new[] { new { token, leaseMs = 5_000 } } });
        Assert.True((bool)extended["results"]![0]!["cancelRequested"]!);
        if (end == "nack")
            node.Ok("POST /v1/leases/nack", new { nacks = new[] { new { token } } });
        else
            node.Pass(6_000);
        Assert.Equal((0, 1, 0), (node.Count(first, "leased"), node.Count(first, "cancelled"), node.Count(next, "cancelled")));
    }

    [Fact]
    public void AFullStateNamesItsDeadAndCancelledJobs()
    {
        using var node = new SmallNode(shards: 1, maxStateMiB: 1);
        node.Enqueue("failed", new { state = "dead" }, 3);
        node.Enqueue("q", new { });
        JsonNode job = node.Lease("q")[0];
        node.Ok("POST /v1/jobs/bulk", new { action = "cancel", filter = new { queue = "q" } });
        Assert.Equal("ok", node.Ack(job, [.. Enumerable.Repeat(new { queue = "q", payload = Text(15_000) }, 100)]));
        AssertRejected("3 dead and 100 cancelled jobs");
        AssertRejected("raftqueue jobs delete QUEUE --state dead --state cancelled");

        node.Node.Restart();
        Delete("failed");
        AssertRejected("0 dead and 100 cancelled jobs");
        Delete("q");
        node.Enqueue("other", new { payload = Text(15_000) }, 100);
        AssertRejected("history");
        Assert.DoesNotContain("cancelled", Detail(), StringComparison.Ordinal);

        string Detail() => $"{node.TryEnqueue("other", new { }).Json["detail"]}";

        void AssertRejected(string text) => Assert.Contains(text, Detail(), StringComparison.Ordinal);

        void Delete(string queue)
        {
            string[] state = ["dead", "cancelled"];
            node.Ok("POST /v1/jobs/bulk", new { action = "delete", filter = new { queue, state } });
            node.Pass(0);
        }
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
