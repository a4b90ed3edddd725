using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Access;
using RaftQueue.Server.Tests.LongJobs;
using RaftQueue.Server.Tests.Shards;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>The <c>pointer</c> of a rejected ack, nack, extend, release or reschedule.</summary>
public sealed class ItemPointerTests(SecuredCluster cluster) : IClassFixture<SecuredCluster>
{
    private static readonly string Own = VirtualNode.QueueIn(1, 4);
    private static readonly string Other = VirtualNode.QueueIn(2, 4);
    private static readonly string TooLarge = new('1', (1 << 20) + 1);

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task ARejectedItemPointsToItsField(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            node.Enqueue(Own, "'group':'g'");
            JsonNode job = node.Lease(Own)!;
            node.Enqueue(Own, "'unique':{'key':'k'}");
            string removed = node.Enqueue(Own, "'keepMs':0");
            node.Ok($"DELETE /v1/jobs/{removed}");
            string child = $"'dependsOn':['#c'],'then':[{{'ref':'c','queue':'{Own}'";
            List<(string Verb, string Members, string Pointer)> items =
            [
                ("ack", $"'result':'{TooLarge}','then':[{{'queue':'{Other}'}}]", "/result"),
                ("ack", $"'result':1,'then':[{{'queue':'{Own}'}},{{'queue':'{Other}','priority':10}}]", "/then/1/priority"),
                ("ack", $"'then':[{{'queue':'{Own}','unique':{{'key':'k','onConflict':'reject'}}}}]", "/then/0/unique"),
                ("nack", $"'then':[{{'queue':'{Own}','dependsOn':['{removed}']}}]", "/then/0/dependsOn"),
                ("nack", $"'resumeState':'{TooLarge}'", "/resumeState"),
                ("nack", "'delayMs':-1", "/delayMs"),
                ("extend", "'leaseMs':1", "/leaseMs"),
                ("extend", $"'leaseMs':1000,'progress':'{TooLarge}'", "/progress"),
                ("reschedule", $"'delayMs':0,'payload':'{TooLarge}'", "/payload"),
                ("release", "'dependsOn':['#unknown']", "/dependsOn"),
                ("release", $"'dependsOn':['{node.Enqueue(Other)}']", "/dependsOn"),
                ("release", child + ",'group':'g'}]", "/then/0/group"),
                ("release", child + ",'unique':{'key':'k'}}]", "/then/0/unique"),
            ];
            if (shards > 1)
                items.Add(("release", $"'dependsOn':['#c'],'then':[{{'ref':'c','queue':'{Other}'}}]", "/then/0/queue"));
            foreach ((string verb, string members, string pointer) in items)
            {
                JsonNode result = node.Call(verb, job, members);
                Assert.Equal(("invalid", pointer), ((string?)result["status"], (string?)result["pointer"]));
                if (verb is "extend" or "release")
                    continue;
                string lease = $"{{'queues':['empty'],'finish':{LongJobNode.Items(verb, job, members)}}}";
                Assert.Equal(pointer, (string?)node.Ok("POST /v1/leases", lease)["results"]![0]!["pointer"]);
            }

            Assert.Null(node.Call("ack", job)["pointer"]);
        });

    [Fact]
    public async Task AMessagePackResponseHasThePointer()
    {
        Reply reply = await cluster.Admin.Http.SendAsync(
            HttpMethod.Post,
            "/v1/leases/ack",
            Pack.Map(("acks", Pack.Array(Pack.Map(("token", Pack.Text("t")), ("result", Pack.Text($"\"{TooLarge}\"")))))),
            "application/msgpack",
            [("Authorization", $"Bearer {SecuredCluster.AdminToken}"), ("Accept", "application/msgpack")]
        );
        byte[] member = [.. Pack.Text("pointer"), .. Pack.Text("/result")];
        Assert.Contains(Convert.ToHexString(member), Convert.ToHexString(reply.Body), StringComparison.Ordinal);
    }
}
