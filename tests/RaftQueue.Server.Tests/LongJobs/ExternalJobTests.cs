using System.Text.Json.Nodes;

namespace RaftQueue.Server.Tests.LongJobs;

public sealed class ExternalJobTests
{
    [Theory]
    [InlineData(null, "succeeded")]
    [InlineData("{}", "succeeded")]
    [InlineData("{'result':{'by':'ada'}}", "succeeded")]
    [InlineData("{'error':'denied'}", "dead/external")]
    public Task OnlyTheFirstOutcomeCounts(string? body, string expected) => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a", "'external':true");
            Assert.Equal("blocked/external", node.State(id));
            Assert.Null(node.Lease("$a"));
            JsonNode done = node.Ok($"POST /v1/jobs/{id}/complete", body);
            Assert.Equal((expected, 0), (node.State(id), (int)done["attempt"]!));
            Assert.Equal(done.ToJsonString(), node.Ok($"POST /v1/jobs/{id}/complete", body).ToJsonString());
            foreach (string other in new[] { "{'result':2}", "{'error':'other'}" })
                Assert.Equal("wrong_state", (string?)node.Send($"POST /v1/jobs/{id}/complete", other).Json["code"]);
        });

    [Fact]
    public Task AnOrdinaryJobCannotBeCompleted() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a");
            Assert.Equal(409, node.Send($"POST /v1/jobs/{id}/complete").Status);
            node.Accepted("ack", node.Lease("$a"));
            Assert.Equal(409, node.Send($"POST /v1/jobs/{id}/complete").Status);
        });

    [Fact]
    public Task ContradictoryRequestsAreRejected() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a", "'external':true");
            Assert.Equal(400, node.Send("POST /v1/queues/$a/jobs", $"{{'external':true,'dependsOn':['{id}']}}").Status);
            foreach (string body in new[] { "{'result':1,'error':'e'}", "{'error':''}", "{'approved':true}" })
                Assert.Equal(400, node.Send($"POST /v1/jobs/{id}/complete", body).Status);
            Assert.Equal("blocked/external", node.State(id));
        });

    [Fact]
    public Task TheJobExpiresAndWaitsAgainAfterARetry() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a", $"'external':true,'expireAfterMs':{7 * LongJobNode.DayMs}");
            JsonNode job = node.Job(id);
            Assert.Equal(TimeSpan.FromDays(7), (DateTime)job["expiresAt"]! - (DateTime)job["runAt"]!);
            node.Advance(7 * LongJobNode.DayMs);
            Assert.Equal("dead/expired", node.State(id));
            Assert.Equal(409, node.Send($"POST /v1/jobs/{id}/complete").Status);
            node.Ok($"POST /v1/jobs/{id}/retry");
            node.Ok($"POST /v1/jobs/{id}/complete", "{'error':'denied'}");
            node.Ok($"POST /v1/jobs/{id}/retry");
            node.Advance(6 * LongJobNode.DayMs);
            Assert.Equal("blocked/external", node.State(id));
            Assert.Null(node.Ok($"POST /v1/jobs/{id}/complete")["error"]);
        });

    [Fact]
    public Task NoChangeMakesTheJobAvailableToWorkers() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a", "'external':true,'group':'g','delayMs':1000,'unique':{'key':'k'}");
            node.Ok($"PATCH /v1/jobs/{id}", "{'delayMs':0,'priority':3}");
            Assert.Equal(id, node.Enqueue("$a", "'payload':2,'unique':{'key':'k','onConflict':'replace'}"));
            string ordinary = node.Enqueue("$a", "'group':'g'");
            Assert.Equal(id, node.Enqueue("$a", $"'dependsOn':['{ordinary}'],'unique':{{'key':'k','onConflict':'replace'}}"));
            node.Accepted("ack", node.Lease("$a"));
            Assert.Equal("succeeded", node.State(ordinary));
            Assert.Empty(node.Ok("POST /v1/leases", "{'queues':['$a'],'pullAheadMs':60000}")["jobs"]!.AsArray());
            Assert.Equal(id, (string?)node.Ok("GET /v1/jobs?queue=$a&uniqueKey=k&state=blocked")["jobs"]![0]!["id"]);
        });
}
