using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;
using static RaftQueue.Server.Tests.LongJobs.LongJobNode;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>A job that failed, or missed a message, stays with its progress until someone deals with it.</summary>
public sealed class KeptJobTests
{
    [Theory]
    [InlineData("", null, 200)]
    [InlineData("'keepDeadMs':1209600000", null, 404)]
    [InlineData("", 14 * DayMs, 404)]
    public Task ADeadJobStaysUnlessARetentionWasSet(string members, long? defaultMs, int status) =>
        RunAsync(
            1,
            options => defaultMs is { } set ? options with { DefaultKeepDeadMs = set } : options,
            node =>
            {
                string id = node.Enqueue("q", members);
                node.Accepted("nack", node.Lease("q"), "'dead':true");
                node.Advance(13 * DayMs);
                Assert.Equal("dead/nacked", node.State(id));
                node.Advance(8 * DayMs);
                node.Node.Restart();
                Assert.Equal(status, node.Send($"GET /v1/jobs/{id}").Status);
            }
        );

    [Fact]
    [Trait("Category", "Long")]
    public void OldDeadJobsMakeRoomInAFullStateAndAreCounted()
    {
        using var node = new SmallNode(1, maxStateMiB: 4);
        object dead = new { state = "dead", payload = SmallNode.Text(20_000) };
        int stored = 0;
        while (node.TryEnqueue("q", dead).Status == 201)
            stored++;
        node.Pass(13 * DayMs);
        Assert.Equal(stored, node.Count("q", "dead"));

        node.Pass(2 * DayMs);
        node.Pass(1000);
        node.Enqueue("q", new { payload = SmallNode.Text(20_000) });
        Assert.InRange(node.Count("q", "dead"), stored / 2, stored - 1);
        Assert.Equal(stored - node.Count("q", "dead"), node.Metric("raftqueue.failed_jobs.removed"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public Task TheLatestVersionRunsLastDespiteADeadLetterQueue(int shards) => RunAsync(shards, node =>
        {
            const string Replace = "'unique':{'key':'k','onConflict':'replace'}";
            node.Ok("PUT /v1/queues/$a", "{'deadLetterQueue':'$b'}");
            string first = node.Enqueue("$a", $"'payload':1,{Replace}");
            node.Accepted("nack", node.Lease("$a"), "'dead':true");
            node.Enqueue("$a", $"'payload':2,{Replace}");
            Assert.Equal("2", node.Drain("$a"));

            node.Ok("POST /v1/jobs/bulk", "{'filter':{'queue':'$b'},'action':'return'}");
            node.Ok("POST /v1/queues/$a/redrive");
            Assert.Equal(("", "dead/nacked"), (node.Drain("$a"), node.State(first)));
        });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public Task ASagaStaysInItsQueueDespiteADeadLetterQueue(int shards) => RunAsync(shards, node =>
        {
            node.Ok("PUT /v1/queues/$a", "{'deadLetterQueue':'$b'}");
            string id = node.Enqueue("$a");
            node.Accepted("nack", node.Lease("$a"), "'dead':true,'resumeState':'charged'");
            Assert.Equal("dead/nacked", node.State(id));
            node.Ok($"POST /v1/jobs/{id}/messages", "{'name':'paid'}");
            node.Ok($"POST /v1/jobs/{id}/retry");
            Assert.Equal("charged", (string?)node.Lease("$a")!["resumeState"]);
        });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public Task ABillingRunKeepsItsOccurrenceThroughADeadLetterQueue(int shards) => RunAsync(shards, node =>
        {
            node.Ok("PUT /v1/queues/$a", "{'deadLetterQueue':'$b'}");
            node.Ok("PUT /v1/schedules/billing", "{'everyMs':86400000,'queue':'$a','job':{}}");
            node.Advance(DayMs);
            JsonNode run = node.Lease("$a")!;
            node.Accepted("nack", run, "'dead':true");
            node.Ok("POST /v1/jobs/bulk", "{'filter':{'queue':'$b'},'action':'move','to':'$a'}");
            JsonNode copy = node.Lease("$a")!;
            Assert.Equal(("billing", (string)run["scheduledFor"]!), ((string?)copy["schedule"], (string?)copy["scheduledFor"]));
        });

    [Fact]
    public Task ADifferentPayloadClearsTheStepsOnlyOnRequest() => RunAsync(1, node =>
        {
            string id = node.Enqueue("q", "'payload':{'a': 1}");
            node.Accepted("nack", node.Lease("q"), "'dead':true,'resumeState':'refunded'");
            JsonNode problem = node.Send($"PATCH /v1/jobs/{id}", "{'payload':{'a':2}}").Json;
            Assert.Equal("wrong_state", (string?)problem["code"]);
            Assert.Contains("\"resumeState\": null", (string?)problem["detail"], StringComparison.Ordinal);
            Assert.Equal("refunded", (string?)node.Ok($"PATCH /v1/jobs/{id}", "{'payload':{'a':1}}")["resumeState"]);

            JsonNode changed = node.Ok($"PATCH /v1/jobs/{id}", "{'payload':{'a':2},'resumeState':null}");
            Assert.Equal((2, null), ((int)changed["payload"]!["a"]!, changed["resumeState"]));
        });

    [Theory]
    [InlineData("retry")]
    [InlineData("delete")]
    public Task AMessageThatArrivesWhileItsJobFinishesStays(string remedy) => RunAsync(1, node =>
        {
            node.Ok("PUT /v1/queues/q", "{'keepFinished':1}");
            string id = node.Enqueue("q");
            JsonNode? job = node.Lease("q");
            node.Ok($"POST /v1/jobs/{id}/messages", "{'name':'paid','payload':5}");
            node.Accepted("ack", job);
            node.Enqueue("q");
            node.Drain("q");
            Assert.Equal([id], node.List("unreadMessages=true"));
            node.Advance(21 * DayMs);
            Assert.Equal(1, (int)node.Ok("GET /v1/jobs?fields=unreadMessages")["jobs"]![0]!["unreadMessages"]!);
            Assert.Equal(5, (int)node.Ok($"GET /v1/jobs/{id}/messages")["messages"]![0]!["payload"]!);
            Assert.Equal(1, (int)node.Ok("GET /v1/queues/q")["jobsWithUnreadMessages"]!);

            if (remedy == "retry")
                Assert.Null(node.Ok($"POST /v1/jobs/{id}/retry", "{'messages':'keep'}")["unreadMessages"]);
            else
                node.Ok("POST /v1/jobs/bulk", "{'filter':{'unreadMessages':true},'action':'delete'}");
            Assert.Equal(0, (int)node.Ok("GET /v1/queues/q")["jobsWithUnreadMessages"]!);
        });
}
