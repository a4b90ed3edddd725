using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;
using RaftQueue.Server.Tests.Shards;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>Tests retries of cancelled jobs that have dependencies, and late acks of dependencies.</summary>
public sealed class RetryingTests
{
    private const string Runs = "'onDependencyFailure':'run'";
    private const string Force = "{'force':true}";

    private static readonly string Own = VirtualNode.QueueIn(1, 4);
    private static readonly string Other = VirtualNode.QueueIn(2, 4);

    [Theory]
    [InlineData("ack", "", 2)]
    [InlineData("nack", "'dead':true", 0)]
    public Task OnlyTheRetryOfASucceededJobBeginsAnotherRun(string verb, string members, int runs) =>
        LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a");
            node.Accepted(verb, node.Lease("$a"), members);
            node.Ok($"POST /v1/jobs/{id}/retry");
            node.Accepted(verb, node.Lease("$a"), members);
            node.Ok($"POST /v1/jobs/{id}/retry");
            Assert.Equal(runs, (int)node.Lease("$a")!["runs"]!);
        });

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(4, false)]
    [InlineData(4, true)]
    [Trait("Category", "Long")]
    public Task ParentsThatAreCancelledAndRetriedInBulkWaitForTheirChildren(int shards, bool isWait) =>
        LongJobNode.RunAsync(shards, node =>
        {
            const int Parents = 20;
            const int Children = 100;
            string queue = isWait ? Own : Other;
            string children = string.Join(
                ',',
                Enumerable.Range(0, Children).Select(i => isWait ? $"{{'queue':'{Own}','ref':'c{i}'}}" : "{}")
            );
            string references = string.Join(',', Enumerable.Range(0, Children).Select(i => $"'#c{i}'"));
            for (int i = 0; i < Parents; i++)
            {
                if (isWait)
                {
                    node.Enqueue(Own, "'type':'parent','priority':1");
                    node.Accepted("release", node.Lease(Own), $"'then':[{children}],'dependsOn':[{references}],{Runs}");
                    continue;
                }

                JsonArray jobs = node.Ok($"POST /v1/queues/{Other}/jobs", $"{{'jobs':[{children}]}}")["jobs"]!.AsArray();
                node.Enqueue(
                    Own,
                    $"'type':'parent','dependsOn':[{string.Join(',', jobs.Select(job => $"'{job!["id"]}'"))}],{Runs}"
                );
            }

            Bulk(node, "'action':'cancel','all':true");
            Bulk(node, "'action':'retry','filter':{'type':'parent','state':['dead','cancelled']}");
            Assert.Null(node.Lease(Own));
            Bulk(node, "'action':'retry','filter':{'state':['dead','cancelled']}");
            foreach (JsonArray jobs in (JsonArray[])[LeaseAll(queue), LeaseAll(queue)])
            {
                string acks = string.Join(',', jobs.Select(job => $"{{'token':'{job!["lease"]!["token"]}','result':1}}"));
                node.Ok("POST /v1/leases/ack", $"{{'acks':[{acks}]}}");
            }

            Assert.Equal(
                Enumerable.Repeat(Children, Parents),
                LeaseAll(Own).Select(job => job!["dependencies"]!.AsArray().Count(one => one!["result"] is not null))
            );

            JsonArray LeaseAll(string name) =>
                node.Ok("POST /v1/leases", $"{{'queues':['{name}'],'maxJobs':1000}}")["jobs"]!.AsArray();
        });

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(4, false)]
    [InlineData(4, true)]
    public Task ARetriedJobWaitsUntilItsCancelledDependencyFinishesAgain(int shards, bool isCancelledAfterRetry) =>
        LongJobNode.RunAsync(shards, node =>
        {
            (string id, string dependency) = CancelWhileWaiting(node);
            if (isCancelledAfterRetry)
                node.Ok($"POST /v1/jobs/{id}/retry");
            node.Ok($"DELETE /v1/jobs/{dependency}");
            node.Node.Restart();
            node.Ok($"POST /v1/jobs/{id}/retry");
            Assert.Equal(("blocked/dependency", true), (node.State(id), (bool?)node.Job(id)["dependencies"]![0]!["open"]));
            node.Ok($"POST /v1/jobs/{dependency}/retry");
            Assert.Null(node.Lease(Own));
            node.Accepted("nack", node.Lease(Other), "'dead':true");
            Assert.Equal("dead:", LongJobNode.Outcomes(node.Lease(Own)!));
        });

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task TheJobDiesIfItsCancelledDependencyIsRemoved(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            (string id, string dependency) = CancelWhileWaiting(node);
            node.Ok($"DELETE /v1/jobs/{dependency}");
            node.Ok($"POST /v1/jobs/{id}/retry");
            node.Advance(LongJobNode.DayMs);
            Assert.Equal("dead/dependency", node.State(id));
            Assert.Contains(dependency, (string?)node.Job(id)["error"], StringComparison.Ordinal);
            Assert.Equal(409, node.Send($"POST /v1/jobs/{id}/retry").Status);
            Assert.Equal("ready", (string?)node.Ok($"POST /v1/jobs/{id}/retry", Force)["state"]);
        });

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task AForcedRetryAcceptsACancelledDependencyOnlyIfThePolicyDoes(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            (string id, string dependency) = CancelWhileWaiting(node);
            string strict = node.Enqueue(Own, $"'dependsOn':['{dependency}']");
            node.Ok($"DELETE /v1/jobs/{dependency}");
            node.Ok($"POST /v1/jobs/{id}/retry");
            node.Ok($"POST /v1/jobs/{id}/retry", Force);
            node.Ok($"POST /v1/jobs/{strict}/retry", Force);
            Assert.Equal(("ready", "blocked/dependency"), (node.State(id), node.State(strict)));
        });

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task ADependencyThatWasCancelledBeforeTheJobDoesNotBlockItsRetry(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string dependency = node.Enqueue(Other);
            string id = node.Enqueue(Own, $"'dependsOn':['{dependency}'],{Runs}");
            node.Ok($"DELETE /v1/jobs/{dependency}");
            node.Ok($"DELETE /v1/jobs/{id}");
            node.Ok($"POST /v1/jobs/{id}/retry");
            Assert.Equal("cancelled:", LongJobNode.Outcomes(node.Lease(Own)!));
        });

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task ALateAckRevivesTheDependentsThatDiedWithItsJob(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string second = node.Enqueue(Own, $"'dependsOn':['{node.Enqueue(Other, "'maxAttempts':1")}']");
            string third = node.Enqueue(Other, $"'dependsOn':['{second}']");
            JsonNode? first = node.Lease(Other);
            node.Advance(60_000);
            Assert.Equal("dead/dependency", node.State(third));
            node.Accepted("ack", first, "'result':7");
            Assert.Equal(("ready", "blocked/dependency"), (node.State(second), node.State(third)));
            Assert.Equal("succeeded:7", LongJobNode.Outcomes(node.Lease(Own)!));
        });

    private static (string Id, string Dependency) CancelWhileWaiting(LongJobNode node)
    {
        string dependency = node.Enqueue(Other);
        string id = node.Enqueue(Own, $"'dependsOn':['{dependency}'],{Runs}");
        node.Ok($"DELETE /v1/jobs/{id}");
        return (id, dependency);
    }

    private static void Bulk(LongJobNode node, string members)
    {
        JsonNode accepted = node.Ok("POST /v1/jobs/bulk", $"{{{members}}}");
        node.Advance(1_000);
        Assert.Equal("done", (string?)node.Ok($"GET /v1/operations/{accepted["operation"]}")["state"]);
    }
}
