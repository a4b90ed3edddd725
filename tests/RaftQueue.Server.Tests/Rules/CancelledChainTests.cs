using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>The follow-up jobs of a job whose cancellation was requested are created as cancelled.</summary>
public sealed class CancelledChainTests
{
    [Theory]
    [InlineData(1, "ack", "")]
    [InlineData(3, "ack", "")]
    [InlineData(3, "nack", "")]
    [InlineData(3, "reschedule", "'delayMs':0,")]
    public Task TheyAreKeptLikeDeadJobsAndCanBeRetried(int shards, string verb, string members) =>
        LongJobNode.RunAsync(shards, node =>
        {
            const string Job = "{'queue':'$b','group':'g','keepMs':0,'keepDeadMs':20000}";
            node.Ok("PUT /v1/queues/$b", "{'keepFinished':0}");
            node.Accepted(verb, CancelledLease(node), $"{members}'then':[{Job},{Job}]");
            Assert.Null(node.Lease("$b"));
            node.Node.Restart();
            node.Advance(5_000);
            string[] ids = Cancelled(node);
            Assert.Equal(2, ids.Length);
            node.Ok($"POST /v1/jobs/{ids[1]}/retry");
            node.Accepted("ack", node.Lease("$b"), "'then':[{'queue':'$c'}]");
            Assert.NotNull(node.Lease("$c"));
            node.Advance(20_000);
            Assert.Empty(Cancelled(node));
        });

    [Theory]
    [InlineData(1, "'onConflict':'reject'")]
    [InlineData(1, "'onConflict':'replace'")]
    [InlineData(3, "'onConflict':'replace','until':'leased'")]
    [InlineData(3, "'until':'window','windowMs':60000")]
    public Task TheyTakeTheirKeyOnlyWhenTheyAreRetried(int shards, string options) => LongJobNode.RunAsync(shards, node =>
        {
            string holder = node.Enqueue("$b", "'payload':1,'unique':{'key':'held'}");
            string Job(string key) => $"{{'queue':'$b','payload':2,'unique':{{'key':'{key}',{options}}}}}";
            node.Accepted("ack", CancelledLease(node), $"'then':[{Job("held")},{Job("free")}]");
            string[] ids = Cancelled(node);
            Assert.Equal((2, 1), (ids.Length, (int)node.Job(holder)["payload"]!));
            Assert.NotEqual(ids[1], node.Enqueue("$b", "'unique':{'key':'free'}"));
            Assert.Equal(409, node.Send($"POST /v1/jobs/{ids[0]}/retry").Status);
            node.Accepted("ack", node.Lease("$b"));
            node.Ok($"POST /v1/jobs/{ids[0]}/retry");
            Assert.Equal(ids[0], node.Enqueue("$b", "'unique':{'key':'held'}"));
        });

    [Theory]
    [InlineData(1, "")]
    [InlineData(3, "")]
    [InlineData(1, ",'onDependencyFailure':'run'")]
    [InlineData(3, ",'onDependencyFailure':'run'")]
    public Task ARetriedOneStillWaitsForItsDependencies(int shards, string policy) => LongJobNode.RunAsync(shards, node =>
        {
            string then = $"'then':[{{'queue':'$a','ref':'x','external':true}},{{'queue':'$b','dependsOn':['#x']{policy}}}]";
            string first = node.Accepted("ack", CancelledLease(node), then)[0];
            string last = Assert.Single(Cancelled(node));
            node.Ok($"POST /v1/jobs/{last}/retry");
            Assert.Equal("blocked/dependency", node.State(last));
            node.Ok("POST /v1/jobs/bulk", "{'action':'retry','filter':{'queue':'$a','state':['dead','cancelled']}}");
            node.Ok($"POST /v1/jobs/{first}/complete");
            Assert.Equal("ready", node.State(last));
        });

    private static JsonNode CancelledLease(LongJobNode node)
    {
        string id = node.Enqueue("$a");
        JsonNode job = node.Lease("$a")!;
        node.Ok($"DELETE /v1/jobs/{id}");
        return job;
    }

    private static string[] Cancelled(LongJobNode node) =>
        [.. node.Ok("GET /v1/jobs?queue=$b&state=cancelled")["jobs"]!.AsArray().Select(job => (string)job!["id"]!)];
}
