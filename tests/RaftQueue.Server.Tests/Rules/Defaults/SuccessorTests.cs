using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>The latest version of a unique job runs, and runs last.</summary>
public sealed class SuccessorTests
{
    private const string Key = "'unique':{'key':'doc','onConflict':'replace'}";

    [Theory]
    [InlineData("")]
    [InlineData(",'group':'g'")]
    public Task AReplacementOfARunningJobRunsAfterIt(string group) => LongJobNode.RunAsync(1, node =>
        {
            string first = node.Enqueue("q", $"'payload':1,{Key}{group}");
            JsonNode? running = node.Lease("q");
            Reply created = node.Send("POST /v1/queues/q/jobs", $"{{'payload':2,{Key}{group}}}");
            Assert.Equal((201, first), (created.Status, (string?)created.Json["predecessor"]));
            string second = (string)created.Json["id"]!;
            Assert.Equal(second, node.Enqueue("q", $"'payload':3,{Key}{group}"));
            Assert.Equal("blocked/predecessor", node.State(second));
            Assert.Equal(
                LongJobNode.Expand($"[{{'id':'{second}','predecessor':'{first}'}}]"),
                node.Ok("GET /v1/jobs?state=blocked&fields=predecessor")["jobs"]!.ToJsonString()
            );
            Assert.Null(node.Ok("GET /v1/jobs?state=blocked&fields=state")["jobs"]![0]!["predecessor"]);
            Assert.Null(node.Lease("q"));

            node.Accepted("ack", running);
            JsonNode latest = node.Lease("q")!;
            Assert.Equal((3, null, null), ((int)latest["payload"]!, latest["predecessor"], latest["reason"]));
        });

    [Fact]
    public Task AReplacementWaitsForTheRetriesOfAJobThatNoLongerHoldsTheKey() => LongJobNode.RunAsync(1, node =>
        {
            const string UntilLeased = "'unique':{'key':'doc','until':'leased','onConflict':'replace'}";
            node.Enqueue("q", $"'payload':1,{UntilLeased}");
            node.Accepted("nack", node.Lease("q"), "'delayMs':5000");
            node.Enqueue("q", $"'payload':2,{UntilLeased}");
            Assert.Null(node.Lease("q"));
            node.Advance(5000);
            Assert.Equal("1 2", node.Drain("q"));
        });

    [Fact]
    public Task AnOlderVersionIsNotRetriedWhileItsSuccessorRuns() => LongJobNode.RunAsync(1, node =>
        {
            string first = node.Enqueue("q", $"'payload':1,{Key}");
            JsonNode? running = node.Lease("q");
            node.Enqueue("q", $"'payload':2,{Key}");
            node.Accepted("nack", running, "'dead':true");
            Assert.NotNull(node.Lease("q"));
            Assert.Equal("unique_conflict", (string?)node.Send($"POST /v1/jobs/{first}/retry").Json["code"]);
        });
}
