using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

/// <summary><c>uniqueBy</c> drops only a job that repeats another.</summary>
public sealed class DerivedKeyTests
{
    [Fact]
    public Task AnErasureIsNoDuplicateOfAnExport() => LongJobNode.RunAsync(1, node =>
        {
            const string Payload = "'payload':{'tenant':1,'customer':7}";
            node.Ok("PUT /v1/queues/q", "{'uniqueBy':['/tenant','/customer']}");
            string export = node.Enqueue("q", $"'type':'export',{Payload}");
            string erasure = node.Enqueue("q", $"'type':'erase',{Payload}");
            Assert.NotEqual(export, erasure);
            Assert.Equal(erasure, node.Enqueue("q", $"'type':'erase',{Payload}"));
            Assert.Equal([export, erasure], node.List("uniqueKey=[1,7]"));
        });

    [Fact]
    public Task AMisspelledFieldDropsOnlyIdenticalPayloads() => LongJobNode.RunAsync(1, node =>
        {
            node.Ok("PUT /v1/queues/q", "{'uniqueBy':['/tenant','/custmer']}");
            for (int i = 0; i < 40; i++)
                node.Enqueue("q", $"'payload':{{'tenant':1,'customer':{i % 20}}}");
            Assert.Equal(20, node.List("queue=q").Length);
        });

    /// <summary>The key is a hash of the payload, with which a reader could confirm a guess.</summary>
    [Fact]
    public Task TheKeyOfAWholePayloadNeedsThePermissionForPayloads() => LongJobNode.RunAsync(1, node =>
        {
            node.Ok("PUT /v1/queues/q", "{'uniqueBy':['/missing']}");
            string id = node.Enqueue("q", "'payload':{'pin':1234}");
            string key = (string)node.Job(id)["uniqueKey"]!;
            Assert.StartsWith("sha256:", key, StringComparison.Ordinal);
            string reader = node.Token("'roles':['read'],'queues':['*']");
            JsonNode hidden = node.Send($"GET /v1/jobs/{id}", token: reader).Json;
            Assert.Equal((true, null), ((bool?)hidden["payloadHidden"], hidden["uniqueKey"]));
            Assert.Equal(403, node.Send($"GET /v1/jobs?uniqueKey={key}", token: reader).Status);
        });
}
