using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;
using RaftQueue.Server.Tests.Shards;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>Jobs in groups that wait for their children.</summary>
public sealed class GroupWaitTests
{
    private const string Ada = "'group':'ada'";
    private const string Tolerant = ",'onDependencyFailure':'run'";

    // A job can wait only for children in its own shard.
    private static readonly string Orders = VirtualNode.QueueIn(2, 4, "orders");
    private static readonly string Invoices = VirtualNode.QueueIn(2, 4, "invoices");
    private static readonly string Taxes = VirtualNode.QueueIn(2, 4, "taxes");
    private static readonly string Remote = VirtualNode.QueueIn(3, 4, "remote");

    public static TheoryData<int> Shards => [1, 4];

    [Theory, MemberData(nameof(Shards))]
    public Task AChildInTheGroupOfAWaitingAncestorIsInvalid(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            node.Enqueue(Orders, Ada);
            Wait(node, Orders, Invoices);
            node.Node.Restart();
            JsonNode? invoice = node.Lease(Invoices);
            AssertRejected(node, invoice, WaitFor(Orders));
            node.Accepted("release", invoice, WaitFor(Taxes));
            JsonNode? tax = node.Lease(Taxes);
            Assert.All([Orders, Invoices, Taxes], queue => AssertRejected(node, tax, WaitFor(queue)));
            node.Ok($"PATCH /v1/queues/{Orders}", $"{{'defaults':{{{Ada}}}}}");
            AssertRejected(node, tax, WaitFor(Orders, "'payload':1"));

            node.Accepted("release", tax, WaitFor(Orders, "'group':'grace'"));
            Finish(node, Orders, Taxes, Invoices, Orders);
        });

    [Theory, MemberData(nameof(Shards))]
    public Task OnlyAnAncestorThatWaitsForTheJobCounts(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            node.Enqueue(Orders, Ada);
            node.Accepted(
                "release",
                node.Lease(Orders),
                $"'dependsOn':['#join'],'then':[{{'queue':'{Invoices}','ref':'a'}},"
                    + $"{{'queue':'{Invoices}','ref':'join','dependsOn':['#a']}},{{'queue':'{Remote}'}}]"
            );
            JsonNode? joined = node.Lease(Invoices);
            AssertRejected(node, joined, WaitFor(Orders));

            node.Accepted("ack", node.Lease(Remote), $"'then':[{{'queue':'{Taxes}'}}]");
            Wait(node, Taxes, Orders);
            node.Accepted("ack", joined);
            Finish(node, Invoices, Orders, Orders, Taxes);
        });

    [Theory, MemberData(nameof(Shards))]
    public Task AnAncestorCountsWhileTheJobInBetweenCanBeRetried(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            node.Enqueue(Orders, Ada);
            string invoice = Wait(node, Orders, Invoices, Tolerant);
            Wait(node, Invoices, Taxes);
            node.Ok($"DELETE /v1/jobs/{invoice}");
            AssertRejected(node, node.Lease(Taxes), WaitFor(Orders));
        });

    [Theory, MemberData(nameof(Shards))]
    public Task ARetriedAncestorDoesNotBlockAChildThatWasCreatedWhileItWasCancelled(int shards) =>
        LongJobNode.RunAsync(shards, node =>
        {
            string order = node.Enqueue(Orders, Ada);
            Wait(node, Orders, Invoices, Tolerant);
            node.Ok($"DELETE /v1/jobs/{order}");
            string child = Wait(node, Invoices, Orders);
            node.Ok($"POST /v1/jobs/{order}/retry");
            node.Accepted("nack", node.Lease(Orders), "'dead':true");
            Assert.Equal("ready", node.State(order));

            node.Ok($"POST /v1/jobs/{child}/retry");
            Assert.Equal("ready", node.State(child));
            Finish(node, Orders, Invoices, Orders);
        });

    [Theory, MemberData(nameof(Shards))]
    public Task JobsInAFairQueueWaitForChildrenInTheirOwnGroup(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            node.Ok($"PUT /v1/queues/{Orders}", "{'groupConcurrency':2}");
            string[] parents = [node.Enqueue(Orders, Ada), node.Enqueue(Orders, Ada)];
            string[] children = [Wait(node, Orders, Orders, Tolerant), Wait(node, Orders, Orders, Tolerant)];
            Assert.All(children, _ => node.Accepted("nack", node.Lease(Orders), "'dead':true"));
            Assert.Equal(["ready", "ready"], parents.Select(node.State));

            node.Ok($"POST /v1/queues/{Orders}/redrive");
            node.Advance(1_000);
            Assert.Equal(["ready", "ready"], children.Select(node.State));
            Finish(node, Orders, Orders, Orders, Orders);
            Assert.Equal(["succeeded", "succeeded"], parents.Select(node.State));
        });

    [Theory, MemberData(nameof(Shards))]
    public Task AWaitingJobInAFairQueueNeedsASlotToResume(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            node.Ok($"PUT /v1/queues/{Orders}", "{'groupConcurrency':2}");
            string approval = node.Enqueue(Remote, "'external':true");
            string[] jobs = [.. Enumerable.Range(0, 3).Select(_ => node.Enqueue(Orders, Ada))];
            node.Accepted("release", node.Lease(Orders), $"'dependsOn':['{approval}']");
            Assert.Equal(["blocked/dependency", "ready", "ready"], jobs.Select(node.State));
            node.Ok($"POST /v1/jobs/{approval}/complete", "{}");
            Assert.Equal("blocked", node.State(jobs[0]));
            Finish(node, Orders);
            Assert.Equal("ready", node.State(jobs[0]));
        });

    [Theory, MemberData(nameof(Shards))]
    public Task ACycleBetweenUnrelatedJobsIsReportedUntilTheConcurrencyIsRaised(int shards) =>
        LongJobNode.RunAsync(shards, node =>
        {
            const string Replacing = Ada + ",'unique':{'key':'k','onConflict':'replace'}";
            node.Enqueue(Orders, Ada);
            node.Enqueue(Invoices, Ada);
            node.Advance(LongJobNode.DayMs);
            Assert.Null(BlockedMs());
            node.Enqueue(Orders, Replacing);
            Wait(node, Orders, Invoices);
            Wait(node, Invoices, Orders);
            node.Advance(60_000);
            node.Enqueue(Orders, Replacing);
            node.Node.Restart();
            Assert.InRange(BlockedMs() ?? 0, 60_000, 120_000);

            node.Ok($"PATCH /v1/queues/{Orders}", "{'groupConcurrency':2}");
            Finish(node, Orders, Orders, Invoices, Invoices, Orders);
            Assert.Null(BlockedMs());

            long? BlockedMs() => (long?)node.Ok($"GET /v1/queues/{Orders}")["oldestGroupBlockedAgeMs"];
        });

    [Theory, MemberData(nameof(Shards))]
    public Task AJobThatFailedBeforeItsWaitAlsoWaitsForARetriedChild(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string order = node.Enqueue(Orders, Ada);
            node.Accepted("nack", node.Lease(Orders), "'delayMs':0");
            string invoice = Wait(node, Orders, Invoices, Tolerant);
            node.Accepted("nack", node.Lease(Invoices), "'dead':true");
            node.Ok($"POST /v1/jobs/{invoice}/retry");
            Assert.Equal("blocked/dependency", node.State(order));
        });

    private static string WaitFor(string queue, string members = Ada) =>
        $"'dependsOn':['#child'],'then':[{{'queue':'{queue}','ref':'child',{members}}}]";

    /// <summary>Makes the next job of a queue wait for a new child in Ada's group, and returns the child's id.</summary>
    private static string Wait(LongJobNode node, string queue, string childQueue, string policy = "") =>
        node.Accepted("release", node.Lease(queue), WaitFor(childQueue) + policy)[0];

    private static void Finish(LongJobNode node, params string[] queues)
    {
        foreach (string queue in queues)
            node.Accepted("ack", node.Lease(queue));
    }

    private static void AssertRejected(LongJobNode node, JsonNode? job, string members)
    {
        JsonNode result = node.Call("release", job, members);
        Assert.Equal("invalid", (string?)result["status"]);
        Assert.Contains("/then/0/group", result.ToJsonString(), StringComparison.Ordinal);
    }
}
