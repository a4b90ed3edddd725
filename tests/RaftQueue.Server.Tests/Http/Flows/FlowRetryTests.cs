using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>
/// Tests failing and retrying dependent jobs, using shipment jobs that depend on payment jobs. Payments are in shard 0, and each
/// test runs with the shipments in the same shard and in a different one.
/// </summary>
public sealed class FlowRetryTests(TwoShardNode node) : IClassFixture<TwoShardNode>
{
    private readonly string _payments = node.NewQueue(0);

    public static TheoryData<int> Shards => [0, 1];

    [Theory, MemberData(nameof(Shards))]
    public async Task ARetriedDependentWaitsWhileItsDependencyIsDead(int shard)
    {
        string shipments = node.NewQueue(shard);
        string payment = await node.EnqueueAsync(_payments, """{"state":"dead","error":"bank down"}""");
        string shipment = await node.EnqueueAsync(shipments, "{}", payment);
        await node.AwaitAsync(shipment, "dead");

        Assert.Equal("blocked", (string?)(await node.RetryAsync(shipment)).Json["state"]);
        await node.AssertNothingToLeaseAsync(shipments);
        Reply again = await node.RetryAsync(shipment);
        Assert.Equal((200, "blocked"), (again.Status, (string?)again.Json["state"]));

        await node.RetryAsync(payment);
        await node.SucceedAsync(_payments);
        Assert.Equal(shipment, (string?)(await node.LeaseAsync(shipments))["id"]);
    }

    [Theory, MemberData(nameof(Shards))]
    public async Task RetryingADependencyRevivesItsDependentsTransitively(int shard)
    {
        (string shipments, string receipts) = (node.NewQueue(shard), node.NewQueue(0));
        string payment = await node.EnqueueAsync(_payments);
        string shipment = await node.EnqueueAsync(shipments, "{}", payment);
        string receipt = await node.EnqueueAsync(receipts, "{}", shipment);
        await node.KillAsync(_payments);
        JsonNode dead = await node.AwaitAsync(receipt, "dead");
        Assert.Equal(("dependency", $"dependency {shipment} died"), ((string?)dead["reason"], (string?)dead["error"]));

        await node.RetryAsync(payment);
        Assert.Null((await node.AwaitAsync(receipt, "blocked"))["error"]);
        await node.AssertNothingToLeaseAsync(shipments);
        await node.SucceedAsync(_payments);
        await node.SucceedAsync(shipments);
        await node.SucceedAsync(receipts);
    }

    [Theory, MemberData(nameof(Shards))]
    public async Task RetryingAllDeadJobsShipsNothingUnpaid(int shard)
    {
        string shipments = node.NewQueue(shard);
        var jobs = new List<string>();
        for (int i = 0; i < 10; i++)
            jobs.Add(await node.EnqueueAsync(shipments, "{}", await node.EnqueueAsync(_payments, """{"state":"dead"}""")));
        foreach (string job in jobs)
            await node.AwaitAsync(job, "dead");

        await node.OperateAsync($"/v1/queues/{shipments}/redrive");
        await node.AssertNothingToLeaseAsync(shipments);
        await node.OperateAsync("/v1/jobs/bulk", $$"""{"filter":{"queue":"{{_payments}}"},"action":"retry"}""");
        await node.AssertNothingToLeaseAsync(shipments);
        foreach (string job in jobs)
        {
            await node.SucceedAsync(_payments);
            Assert.Equal(job, (string?)(await node.LeaseAsync(shipments))["id"]);
        }
    }

    [Theory, MemberData(nameof(Shards))]
    public async Task ACancelledDependencyCancelsItsDependentsUntilItIsRetried(int shard)
    {
        string shipments = node.NewQueue(shard);
        string payment = await node.EnqueueAsync(_payments);
        string unwanted = await node.EnqueueAsync(shipments, "{}", payment);
        string wanted = await node.EnqueueAsync(shipments, "{}", payment);
        await node.CancelAsync(payment);
        Assert.Equal("dependency", (string?)(await node.AwaitAsync(wanted, "cancelled"))["reason"]);
        await node.AwaitAsync(unwanted, "cancelled");
        await node.CancelAsync(unwanted);

        await node.RetryAsync(payment);
        await node.SucceedAsync(_payments);
        Assert.Equal(wanted, (string?)(await node.LeaseAsync(shipments))["id"]);
        Assert.Equal("cancelled", (string?)(await node.GetAsync(unwanted))["state"]);
    }

    [Theory, MemberData(nameof(Shards))]
    public async Task ADeletedDependencyIsAPermanentFailure(int shard)
    {
        string payment = await node.EnqueueAsync(_payments, """{"state":"dead"}""");
        string shipment = await node.EnqueueAsync(node.NewQueue(shard), "{}", payment);
        await node.AwaitAsync(shipment, "dead");
        await node.RetryAsync(shipment);

        await node.OperateAsync($"/v1/queues/{_payments}/purge");
        Assert.Equal($"dependency {payment} no longer exists", (string?)(await node.AwaitAsync(shipment, "dead"))["error"]);
        Reply rejected = await node.RetryAsync(shipment);
        Assert.Equal((409, "wrong_state"), (rejected.Status, rejected.Code));
    }

    [Theory, MemberData(nameof(Shards))]
    public async Task ARevivedJobKeepsItsDueTime(int shard)
    {
        string payment = await node.EnqueueAsync(_payments);
        string reminder = await node.EnqueueAsync(node.NewQueue(shard), """{"delayMs":86400000}""", payment);
        await node.KillAsync(_payments);
        string? runAt = (string?)(await node.AwaitAsync(reminder, "dead"))["runAt"];

        await node.RetryAsync(payment);
        await node.SucceedAsync(_payments);
        Assert.Equal(runAt, (string?)(await node.AwaitAsync(reminder, "scheduled"))["runAt"]);
    }

    [Theory, MemberData(nameof(Shards))]
    public async Task AJobIsNotRevivedWhileItsUniqueKeyIsTaken(int shard)
    {
        const string Keyed = """{"unique":{"key":"order-7"}}""";
        string shipments = node.NewQueue(shard);
        string payment = await node.EnqueueAsync(_payments);
        string shipment = await node.EnqueueAsync(shipments, Keyed, payment);
        string witness = await node.EnqueueAsync(node.NewQueue(shard), "{}", payment, shipment);
        await node.KillAsync(_payments);
        await node.AwaitAsync(shipment, "dead");
        // The shipment's death can reach the witness first. Retrying the payment revives only a job that has seen it fail.
        await node.AwaitErrorAsync(witness, $"dependency {payment} died");
        await node.EnqueueAsync(shipments, Keyed);

        await node.RetryAsync(payment);
        await node.AwaitAsync(witness, "blocked");
        await node.SucceedAsync(_payments);
        await node.SucceedAsync(shipments);
        Assert.Equal("dead", (string?)(await node.GetAsync(shipment))["state"]);
    }

    [Theory, MemberData(nameof(Shards))]
    public async Task AReplacementWaitsForTheDependenciesOfBothJobs(int shard)
    {
        const string Replacing = """{"unique":{"key":"order-7","onConflict":"replace"}}""";
        string shipments = node.NewQueue(shard);
        string shipment = await node.EnqueueAsync(shipments, Replacing);
        Assert.Equal(shipment, await node.EnqueueAsync(shipments, Replacing, await node.EnqueueAsync(_payments)));
        await node.AssertNothingToLeaseAsync(shipments);
        await node.EnqueueAsync(shipments, Replacing, await node.EnqueueAsync(_payments));
        await node.EnqueueAsync(shipments, Replacing);

        await node.SucceedAsync(_payments);
        await node.AssertNothingToLeaseAsync(shipments);
        await node.SucceedAsync(_payments);
        Assert.Equal(2, (await node.LeaseAsync(shipments))["dependencies"]!.AsArray().Count);
    }

    [Theory, MemberData(nameof(Shards))]
    public async Task AReplacementThatWouldFormACycleIsRejected(int shard)
    {
        string first = await node.EnqueueAsync(_payments, """{"unique":{"key":"k"}}""");
        string second = await node.EnqueueAsync(node.NewQueue(shard), "{}", first);
        Reply reply = await node.Http.PostAsync(
            $"/v1/queues/{_payments}/jobs",
            $$"""{"unique":{"key":"k","onConflict":"replace"},"dependsOn":["{{second}}"]}"""
        );
        Assert.Equal((409, "unique_conflict"), (reply.Status, (string?)reply.Json["code"]));
    }
}
