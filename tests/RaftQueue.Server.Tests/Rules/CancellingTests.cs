using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;
using RaftQueue.Server.Tests.Shards;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>Tests how a job is cancelled together with its children.</summary>
public sealed class CancellingTests
{
    private static readonly string Own = VirtualNode.QueueIn(1, 4);
    private static readonly string Other = VirtualNode.QueueIn(2, 4);
    private static readonly string Wait =
        $"'dependsOn':['#x'],'then':[{{'queue':'{Own}','ref':'x'}},{{'queue':'{Other}'}}],'resumeState':'waiting'";

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task AJobWhoseCancellationWasRequestedBeginsNoWait(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string id = node.Enqueue(Own);
            JsonNode? job = node.Lease(Own);
            node.Accepted("extend", job, "'leaseMs':30000,'resumeState':'before'");
            node.Ok($"DELETE /v1/jobs/{id}");
            Assert.Empty(node.Accepted("release", job, Wait));
            Assert.Empty(node.Accepted("release", job, Wait));
            Assert.Equal([id], List(node, ""));
            Assert.Equal("cancelled", node.State(id));

            // With the state of the release, the handler would take the wait for finished.
            node.Ok($"POST /v1/jobs/{id}/retry");
            job = node.Lease(Own)!;
            Assert.Equal(("before", ""), ((string?)job["resumeState"], LongJobNode.Outcomes(job)));
        });

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task TheFilterParentSelectsTheChildrenInAllShards(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            // With four shards, the first jobs of the two queues differ only in their shard.
            (string id, string unrelated) = (node.Enqueue(Own), node.Enqueue(Other));
            string spared = node.Accepted("ack", node.Lease(Other), $"'then':[{{'queue':'{Other}'}}]")[0];
            node.Accepted("release", node.Lease(Own), Wait + ",'onDependencyFailure':'run'");
            string[] children = List(node, $"parent={id}");
            Assert.Equal(2, children.Length);
            Assert.Equal([spared], List(node, $"parent={unrelated}&queue={Other}"));
            node.Ok("POST /v1/jobs/bulk", $"{{'action':'cancel','filter':{{'parent':'{id}'}}}}");
            Assert.Equal(children, List(node, "state=cancelled"));
            Assert.Equal(400, node.Send("GET /v1/jobs?parent=x").Status);
            Assert.Equal(400, node.Send("POST /v1/jobs/bulk", "{'action':'cancel','filter':{'queue':'q','parent':''}}").Status);
        });

    private static string[] List(LongJobNode node, string query) =>
        [.. node.Ok($"GET /v1/jobs?{query}")["jobs"]!.AsArray().Select(job => (string)job!["id"]!)];
}
