using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>Naming a <c>parent</c> is no way around a token's queues or a quota.</summary>
public sealed class ParentTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void TheParentMustBeInTheTokensQueues(int shards)
    {
        using var node = new SmallNode(shards);
        string token =
            $"{node.Node.Ok("POST /v1/tokens", """{"name":"t","roles":["enqueue","work"],"queues":["team*"]}""").Json["token"]}";
        (string own, string foreign) = (node.Enqueue(node.Queue("team"), new { }), node.Enqueue(node.Queue("other"), new { }));
        string events = node.Queue("team-events", 1);

        Assert.Equal(403, Send(foreign));
        Assert.Equal(403, Send(own, foreign));
        Assert.Equal(403, Send($"{new JobId(999, default, 999)}"));
        Assert.Equal(403, Send($"{new JobId(1, new ShardId(9), 1)}"));
        Assert.InRange(Send(own), 200, 201);
        Assert.Equal(1, node.Count(events, "blocked"));

        int Send(params string[] parents)
        {
            string body = JsonSerializer.Serialize(new { jobs = parents.Select(parent => new { external = true, parent }) });
            return node.Node.Send($"POST /v1/queues/{events}/jobs", body, token).Status;
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void OnlyALeasedParentWaitsForAnEventInAFullQuota(int shards)
    {
        using var node = new SmallNode(shards);
        (string refunds, string events) = (node.Queue("team"), node.Queue("team-events", 1));
        object approval = new { external = true, parent = node.Enqueue(refunds, new { }) };
        object orphan = new { external = true, parent = $"{new JobId(999, default, 999)}" };
        node.Ok("PUT /v1/quotas/team*", new { maxBytes = 1 });
        Assert.Equal("quota_exceeded", node.TryEnqueue(events, approval).Code);

        JsonNode refund = node.Lease(refunds)[0];
        Assert.Equal("quota_exceeded", node.TryEnqueue(events, new { jobs = new[] { approval, orphan } }).Code);
        string[] dependsOn = [node.Enqueue(events, approval)];
        node.Ok("POST /v1/leases/release", new { releases = new[] { new { token = SmallNode.TokenOf(refund), dependsOn } } });
        Assert.Equal("quota_exceeded", node.TryEnqueue(events, approval).Code);

        node.Ok($"POST /v1/jobs/{dependsOn[0]}/complete", new { result = true });
        Assert.Single(node.Drain(refunds));
        Assert.Equal("quota_exceeded", node.TryEnqueue(events, approval).Code);
    }
}
