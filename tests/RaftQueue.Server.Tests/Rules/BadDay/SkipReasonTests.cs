using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>Operations and single retries say why they left a job alone.</summary>
public sealed class SkipReasonTests
{
    [Theory]
    [InlineData(4, null)]
    [InlineData(5, """{"moved":1,"uniqueConflict":2}""")]
    public Task TheReasonsOfAllShardsAreAddedUp(byte version, string? skippedBy) => RunAsync(version, node =>
        {
            node.Ok("PUT /v1/queues/$a", "{'deadLetterQueue':'letters'}");
            node.Fail("$a");
            foreach (string queue in new[] { "$b", "$c" })
            {
                node.Fail(queue, members: "'unique':{'key':'k'}");
                node.Enqueue(queue, "'unique':{'key':'k'}");
            }

            node.Advance(1_000);
            JsonNode operation = node.Change("retry", "'state':['dead','cancelled']");
            Assert.Equal((3, skippedBy), ((int)operation["skipped"]!, operation["skippedBy"]?.ToJsonString()));
        });

    [Fact]
    public Task AMoveSaysWhatTiesEachJobToItsQueue() => RunAsync(5, node =>
        {
            node.Enqueue("$a", $"'dependsOn':['{node.Enqueue("$a")}']");
            node.Enqueue("$a", "'external':true");
            node.Enqueue("$b");
            JsonNode skippedBy = node.Change("move", "", "'all':true,'to':'$b'")["skippedBy"]!;
            Assert.Equal("""{"external":1,"hasDependencies":2,"sameQueue":1}""", skippedBy.ToJsonString());
        });

    [Theory]
    [InlineData(4)]
    [InlineData(5)]
    public Task ARejectedRetryNamesItsOneCause(byte version) => RunAsync(version, node =>
        {
            node.Ok("PUT /v1/queues/$a", "{'deadLetterQueue':'$b'}");
            string moved = node.Fail("$a");
            string dependency = node.Fail("$c");
            string dependent = node.Enqueue("$c", $"'dependsOn':['{dependency}']");
            node.Change("delete", $"'id':'{dependency}'");
            string duplicate = node.Fail("$c", members: "'unique':{'key':'k'}");
            string ready = node.Enqueue("$c", "'unique':{'key':'k'}");
            string[] causes = [$"is job {node.Job(moved)["movedTo"]!["id"]}", "dependencies", "unique key", "is ready"];

            foreach ((string id, string cause) in new[] { moved, dependent, duplicate, ready }.Zip(causes))
            {
                string detail = (string)node.Send($"POST /v1/jobs/{id}/retry").Json["detail"]!;
                Assert.Equal(
                    [cause],
                    causes.Append("later version").Where(one => detail.Contains(one, StringComparison.Ordinal))
                );
            }
        });

    [Fact]
    public Task ARejectionDoesNotNameAQueueThatTheTokenMayNotUse() => RunAsync(5, node =>
        {
            node.Ok("PUT /v1/queues/$a", "{'deadLetterQueue':'secret'}");
            string moved = node.Fail("$a");
            Reply reply = node.Send($"POST /v1/jobs/{moved}/retry", token: node.Token("'roles':['operate'],'queues':['$a']"));
            Assert.Contains("has moved to another queue, so", reply.Text, StringComparison.Ordinal);
        });

    private static Task RunAsync(byte version, Action<LongJobNode> test) =>
        LongJobNode.RunAsync(3, options => options with { MaxClusterVersion = version }, test);
}
