using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>Bulk retries skip the jobs that could run only if a rejected event were reopened.</summary>
public sealed class RejectedEventTests
{
    private static readonly string[] Queues = ["$a", "$b", "$c"];

    public static TheoryData<int, string> Histories
    {
        get
        {
            var data = new TheoryData<int, string>();
            foreach (string history in new[] { "waiting", "enqueued later", "dead before", "cancelled before", "event deleted" })
            {
                data.Add(1, history);
                data.Add(3, history);
            }

            return data;
        }
    }

    [Theory]
    [MemberData(nameof(Histories))]
    public Task DependentsStayFinishedUntilTheEventIsRetried(int shards, string history) => LongJobNode.RunAsync(shards, node =>
        {
            (string approval, string other) = (node.Enqueue("$a", "'external':true"), node.Enqueue("$a"));
            if (history == "enqueued later")
                Reject(node, approval);
            List<string> chain = [node.Enqueue("$b", $"'dependsOn':['{other}','{approval}'],'unique':{{'key':'refund'}}")];
            chain.Add(node.Enqueue("$c", $"'dependsOn':['{chain[0]}']"));
            chain.Add(node.Enqueue("$b", $"'dependsOn':['{chain[1]}']"));
            if (history == "dead before")
                node.Accepted("nack", node.Lease("$a"), "'dead':true");
            if (history == "cancelled before")
                node.Ok($"DELETE /v1/jobs/{other}");
            Reject(node, approval);
            if (history == "event deleted")
                node.Ok("POST /v1/jobs/bulk", "{'action':'delete','filter':{'queue':'$a'}}");

            List<string> before = chain.ConvertAll(node.State);
            RetryAll(node);
            Assert.Equal(before, chain.ConvertAll(node.State));
            Assert.Equal("ready", node.State(other));
            if (history == "event deleted")
                return;
            node.Ok($"POST /v1/jobs/{approval}/retry");
            Assert.All(chain, id => Assert.Equal("blocked/dependency", node.State(id)));

            // The earlier rejection does not apply to a later failure.
            node.Ok($"DELETE /v1/jobs/{approval}");
            node.Ok("POST /v1/jobs/bulk", "{'action':'retry','filter':{'queue':'$c','state':['dead','cancelled']}}");
            Assert.Equal("blocked/dependency", node.State(chain[1]));
        });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public Task AJobThatHandlesTheRejectionIsRetried(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string approval = node.Enqueue("$a", "'external':true");
            string handler = node.Enqueue("$b", $"'dependsOn':['{approval}'],'onDependencyFailure':'run'");
            string next = node.Enqueue("$c", $"'dependsOn':['{handler}']");
            Reject(node, approval);
            node.Accepted("nack", node.Lease("$b"), "'dead':true");
            RetryAll(node);
            Assert.Equal(("ready", "blocked/dependency"), (node.State(handler), node.State(next)));
        });

    private static void Reject(LongJobNode node, string id) => node.Ok($"POST /v1/jobs/{id}/complete", "{'error':'denied'}");

    private static void RetryAll(LongJobNode node)
    {
        foreach (string queue in Queues)
        {
            node.Ok($"POST /v1/queues/{queue}/redrive");
            node.Ok("POST /v1/jobs/bulk", $"{{'action':'retry','filter':{{'queue':'{queue}','state':['dead','cancelled']}}}}");
        }
    }
}
