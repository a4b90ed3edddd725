using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

public sealed class YieldingAckTests
{
    [Theory]
    [InlineData(true, true, "cancelled")]
    [InlineData(true, false, "succeeded")]
    [InlineData(false, true, "succeeded")]
    public Task AnAckYieldsToACancellationOnlyIfItAsksTo(bool isCancelled, bool yields, string state) =>
        LongJobNode.RunAsync(3, node =>
        {
            string id = node.Enqueue("$a");
            string continuation = node.Enqueue("$b", $"'dependsOn':['{id}']");
            JsonNode? job = node.Lease("$a");
            if (isCancelled)
                node.Ok($"DELETE /v1/jobs/{id}");
            for (int repetition = 0; repetition < 2; repetition++)
                node.Accepted("ack", job, $"'result':7,'unlessCancelled':{(yields ? "true" : "false")}");
            Assert.Equal((state, state == "succeeded"), (node.State(id), node.Job(id)["result"] is not null));
            Assert.Equal(state == "succeeded", node.State(continuation) == "ready");
        });

    [Fact]
    public Task AnAckInALeaseRequestYieldsToo() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("q");
            string acks = LongJobNode.Items("ack", node.Lease("q"), "'unlessCancelled':true");
            node.Ok($"DELETE /v1/jobs/{id}");
            node.Ok("POST /v1/leases", $"{{'queues':['q'],'finish':{acks}}}");
            Assert.Equal("cancelled", node.State(id));
        });
}
