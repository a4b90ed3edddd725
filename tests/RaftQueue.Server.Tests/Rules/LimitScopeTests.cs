using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;
using RaftQueue.Server.Tests.Shards;

namespace RaftQueue.Server.Tests.Rules;

public sealed class LimitScopeTests
{
    [Theory]
    [InlineData(1, "")]
    [InlineData(4, "")]
    [InlineData(4, ",'scope':null")]
    public Task ALimitAppliesToTheWholeClusterByDefault(int shards, string scope) => LongJobNode.RunAsync(shards, node =>
        {
            JsonNode limit = node.Ok("PUT /v1/limits/bank", $"{{'concurrency':1{scope}}}");
            string[] queues = [.. Enumerable.Range(0, 4).Select(shard => VirtualNode.QueueIn(shard, 4))];
            string[] jobs = Array.ConvertAll(queues, queue => node.Enqueue(queue, "'limits':['bank']"));
            for (int round = 0; round < jobs.Length; round++)
                node.Accepted("ack", Assert.Single(queues.Select(node.Lease).OfType<JsonNode>().ToList()));
            Assert.All(jobs, id => Assert.Equal("succeeded", node.State(id)));
            Assert.Equal("cluster", (string?)limit["scope"]);
        });
}
