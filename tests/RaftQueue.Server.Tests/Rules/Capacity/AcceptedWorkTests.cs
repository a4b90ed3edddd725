using System.Text.Json;
using System.Text.Json.Nodes;
using static RaftQueue.Server.Tests.Rules.SmallNode;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>A full quota rejects producers, but lets the jobs that it has accepted finish.</summary>
public sealed class AcceptedWorkTests
{
    private const string Deferred = "not_applied quota_exceeded";

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void ABacklogThatFillsItsQuotaFinishesWithItsFollowUps(int shards)
    {
        using var node = new SmallNode(shards);
        (string first, string next) = (node.Queue("team-first"), node.Queue("team-next", 1));
        node.Ok("PUT /v1/quotas/team*", new { maxBytes = 470_000 });
        node.Enqueue(first, new { payload = Text(10_000) }, 46);
        Assert.Equal("quota_exceeded", node.TryEnqueue(next, new { payload = Text(9_000) }).Code);

        Assert.All(node.Lease(first), job => Assert.Equal("ok", node.Ack(job, new { queue = next, payload = Text(9_000) })));
        Assert.Equal(46, node.Drain(next).Count);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    [Trait("Category", "Long")]
    public void ParentsFinishAlthoughTheirChildrenExceedTheQuota(int shards)
    {
        using var node = new SmallNode(shards);
        node.Ok("PUT /v1/quotas/team*", new { maxBytes = 1_000_000 });
        string[] queues = [node.Queue("team-a"), node.Queue("team-b", 1)];
        Array.ForEach(queues, queue => node.Enqueue(queue, new { }, 30));
        foreach (string queue in queues)
        {
            var then = Enumerable
                .Range(0, 100)
                .Select(i => new
                {
                    queue,
                    @ref = $"c{i}",
                    payload = Text(1_000),
                })
                .ToList();
            IEnumerable<string> dependsOn = then.Select(child => $"#{child.@ref}");
            foreach (JsonNode parent in node.Lease(queue))
                node.Ok(
                    "POST /v1/leases/release",
                    new
                    {
                        releases = new[]
                        {
                            new
                            {
                                token = TokenOf(parent),
                                then,
                                dependsOn,
                            },
                        },
                    }
                );
        }

        Assert.Equal(60 * 101, queues.Sum(queue => node.Drain(queue).Count));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void AHandlerCreatesItsEventWhereProducersAreRejected(int shards)
    {
        using var node = new SmallNode(shards, maxStateMiB: 1);
        (string refunds, string approvals) = (node.Queue("team"), node.Queue("team-approvals", 1));
        object approval = new { external = true, parent = node.Enqueue(refunds, new { }) };
        node.Lease(refunds);
        node.Ok("PUT /v1/quotas/team*", new { maxBytes = 1 });
        Assert.Equal("quota_exceeded", node.TryEnqueue(approvals, new { external = true }).Code);
        Assert.Equal("quota_exceeded", node.TryEnqueue(approvals, new { jobs = new[] { approval, new { } } }).Code);
        node.Enqueue(approvals, approval);

        node.Ok("PUT /v1/quotas/team*", new { maxBytes = 10_000 });
        node.Ok($"PUT /v1/queues/{approvals}", new { maxJobs = 1 });
        node.Enqueue(node.Queue("other", 1), new { payload = Text(600_000) }, 2);
        node.Enqueue(approvals, approval);
        Assert.Equal(2, node.Count(approvals, "blocked"));

        string producer =
            $"{node.Node.Ok("POST /v1/tokens", """{"name":"p","roles":["enqueue"],"queues":["*"]}""").Json["token"]}";
        Assert.Equal(
            403,
            node.Node.Send($"POST /v1/queues/{approvals}/jobs", JsonSerializer.Serialize(approval), producer).Status
        );
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void ADeadLetterEntersAFullQuota(int shards)
    {
        using var node = new SmallNode(shards);
        (string queue, string dead) = (node.Queue("team"), node.Queue("team-dead", 1));
        node.Ok($"PUT /v1/queues/{queue}", new { deadLetterQueue = dead });
        node.Enqueue(queue, new { });
        node.Ok("PUT /v1/quotas/team*", new { maxBytes = 1 });
        node.Ok("POST /v1/leases/nack", new { nacks = new[] { new { token = TokenOf(node.Lease(queue)[0]), dead = true } } });
        Assert.Equal(1, node.Count(dead, "ready"));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(4, 0)]
    [InlineData(4, 1)]
    public void ANearlyFullShardDefersOnlyGrowthBeyondTwiceTheQuota(int shards, int fullShard)
    {
        using var node = new SmallNode(shards, maxStateMiB: 4);
        (string first, string next, string other) = (node.Queue("team"), node.Queue("team-next", 1), node.Queue("o", fullShard));
        node.Ok("PUT /v1/quotas/team*", new { maxBytes = 10_000 });
        node.Enqueue(first, new { payload = Text(1_000) }, 5);
        JsonNode[] jobs = node.Lease(first);
        while (node.Node.Status.Shards[fullShard].Pages.AllocatedPages < 0.91 * 1024)
            node.Enqueue(other, new { payload = Text(50_000) });

        Assert.Equal("ok", node.Ack(jobs[0], Job(13_000)));
        Assert.Equal(Deferred, node.Ack(jobs[1], Job(900), Job(900)));
        Assert.Equal("ok", node.Ack(jobs[2], Job(1_000)));
        Assert.Equal("ok", node.Ack(jobs[3], Job(1_000)));
        Assert.Equal("ok", node.Ack(jobs[4], new { queue = other, payload = Text(30_000) }));
        Assert.Equal(1, node.Metric("raftqueue.deferred_outcomes"));

        node.Ok($"POST /v1/queues/{other}/purge");
        Assert.Equal("ok", node.Ack(jobs[1], Job(900), Job(900)));
        Assert.Equal(5, node.Count(next, "ready"));

        object Job(int bytes) => new { queue = next, payload = Text(bytes) };
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    [Trait("Category", "Long")]
    public void ALowDiskDefersOnlyGrowthBeyondTwiceTheQuota(int shards)
    {
        using var node = new SmallNode(shards, maxStateMiB: 1_024);
        (string first, string next) = (node.Queue("team", 2), node.Queue("team-next", 1));
        node.Enqueue(first, new { payload = Text(1_000) }, 2);
        node.Ok("PUT /v1/quotas/team*", new { maxBytes = 1_000 });
        JsonNode[] jobs = node.Lease(first);
        node.Node.Disk.CapacityBytes = node.Node.Disk.UsedBytes;
        for (int i = 0; i < 200 && !node.Node.Status.IsDiskFull; i++)
            node.TryEnqueue("other", new { payload = Text(1_000_000), unique = new { key = "k" } });
        node.Pass(0);
        Assert.True(node.Node.Status.IsDiskFull);

        Assert.Equal("ok", node.Ack(jobs[0], new { queue = next }));
        Assert.Equal(Deferred, node.Ack(jobs[1], new { queue = next, payload = Text(2_000) }));
        node.Node.Disk.CapacityBytes = null;
        node.Node.Time.RunUntil(() => !node.Node.Status.IsDiskFull);
        node.Pass(0);
        Assert.Equal("ok", node.Ack(jobs[1], new { queue = next, payload = Text(2_000) }));
        Assert.Equal(2, node.Count(next, "ready"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void AnItemWaitsUntilAllOfItsNewQueuesFit(int shards)
    {
        using var node = new SmallNode(shards, maxQueues: shards == 1 ? 3 : 2);
        (string first, string old) = (node.Queue("first"), node.Queue("old", 1));
        object[] then = [new { queue = node.Queue("a", 1) }, new { queue = node.Queue("b", 1) }];
        node.Enqueue(old, new { });
        node.Enqueue(first, new { }, 2);
        JsonNode[] jobs = node.Lease(first);
        Assert.Equal("not_applied too_many_queues", node.Ack(jobs[0], then));

        // The items of one request share what is left, and a queue counts once.
        var acks = jobs.Select((job, i) => new { token = TokenOf(job), then = new[] { then[i], then[i] } });
        JsonArray results = node.Ok("POST /v1/leases/ack", new { acks })["results"]!.AsArray();
        Assert.Equal(["ok", "not_applied"], results.Select(result => $"{result!["status"]}"));

        node.Node.Ok($"DELETE /v1/queues/{old}?force=true");
        Assert.Equal("ok", node.Ack(jobs[1], then));
        Assert.Equal(1, node.Count(node.Queue("b", 1), "ready"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void AcceptedFollowUpsArriveInAFullShardAndQuota(int shards)
    {
        using var node = new SmallNode(shards, maxStateMiB: 1);
        (string first, string next) = (node.Queue("team"), node.Queue("team-next", 1));
        node.Enqueue(first, new { });
        node.Enqueue(next, new { payload = Text(600_000) }, 2);
        node.Ok("PUT /v1/quotas/team*", new { maxBytes = 1 });
        Assert.Equal("overloaded", node.TryEnqueue(next, new { }).Code);
        Assert.Equal("ok", node.Ack(node.Lease(first)[0], new { queue = next }));
        Assert.Equal(3, node.Count(next, "ready"));
    }
}
