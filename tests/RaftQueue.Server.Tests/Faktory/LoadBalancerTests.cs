using System.Text.Json.Nodes;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Jobs;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Faktory.Tests;

/// <summary>A load balancer spreads the connections of one worker over the nodes. Each test's queue name is its jid.</summary>
public sealed class LoadBalancerTests(SharedCluster cluster) : IClassFixture<SharedCluster>
{
    [Theory]
    [InlineData("ACK", "succeeded")]
    [InlineData("FAIL", "scheduled")]
    public async Task ANodeFinishesTheCurrentLeaseOfAJobThatItLeasedEarlier(string verb, string state)
    {
        string jid = $"again-{verb}";
        using FaktoryClient first = await cluster.ConnectAsync(1, "w1");
        using FaktoryClient second = await cluster.ConnectAsync(2, "w1");
        await PushAndFetchAsync(first, jid);
        await FinishAsync(second, "FAIL", jid);
        await MakeDueAsync(jid);
        await second.FetchSoonAsync(jid);
        await FinishAsync(first, verb, jid);
        Assert.Equal([state], await StatesAsync(jid));
    }

    [Fact]
    public async Task AnAckFinishesTheLeasedJobIfAnEarlierJobHadTheSameJid()
    {
        const string Jid = "reused-jid";
        using FaktoryClient first = await cluster.ConnectAsync(1, "w1");
        using FaktoryClient second = await cluster.ConnectAsync(2, "w1");
        await PushAndFetchAsync(first, Jid);
        await FinishAsync(second, "ACK", Jid);
        await PushAndFetchAsync(second, Jid, ""","priority":6""");
        await FinishAsync(first, "ACK", Jid);
        Assert.Equal(["succeeded", "succeeded"], await StatesAsync(Jid));
    }

    [Theory]
    [InlineData("scheduled")]
    [InlineData("ready")]
    [InlineData("dead")]
    public async Task ALateAckCountsOnAnyNode(string state)
    {
        string jid = $"late-{state}";
        using FaktoryClient first = await cluster.ConnectAsync(1, "w1");
        using FaktoryClient second = await cluster.ConnectAsync(2, "w1");
        await PushAndFetchAsync(first, jid, state == "dead" ? ""","retry":-1""" : "");
        await ExpireAsync(jid);
        if (state == "ready")
            await MakeDueAsync(jid);
        Assert.Equal([state], await StatesAsync(jid));
        await FinishAsync(second, "ACK", jid);
        Assert.Equal(["succeeded"], await StatesAsync(jid));
    }

    [Fact]
    public async Task ALateFailRecordsItsErrorOnAnyNodeAndALaterAckIsIgnored()
    {
        const string Jid = "late-fail";
        using FaktoryClient first = await cluster.ConnectAsync(1, "w1");
        using FaktoryClient second = await cluster.ConnectAsync(2, "w1");
        await PushAndFetchAsync(first, Jid);
        await ExpireAsync(Jid);
        await FinishAsync(second, "FAIL", Jid);
        await FinishAsync(first, "ACK", Jid);
        JsonNode job = (await cluster.Http.GetReplyAsync($"/v1/jobs/{(await JobsAsync(Jid))[0]!["id"]}")).Json;
        Assert.Equal(("scheduled", "boom"), ((string?)job["state"], (string?)job["error"]));
    }

    [Theory]
    [InlineData("taken-named", "w1")]
    [InlineData("taken-unnamed", null)]
    public async Task AWorkerCannotFinishTheActiveOrExpiredLeaseOfAnotherWorker(string jid, string? worker)
    {
        using FaktoryClient first = await cluster.ConnectAsync(1, worker);
        using FaktoryClient second = await cluster.ConnectAsync(2, worker);
        using FaktoryClient next = await cluster.ConnectAsync(2, "w2");
        await PushAndFetchAsync(first, jid);
        await ExpireAsync(jid);
        await MakeDueAsync(jid);
        await next.FetchSoonAsync(jid);
        await FinishAsync(first, "FAIL", jid);
        await FinishAsync(second, "ACK", jid);
        Assert.Equal(["leased"], await StatesAsync(jid));
        await ExpireAsync(jid);
        await FinishAsync(second, "ACK", jid);
        Assert.Equal(["scheduled"], await StatesAsync(jid));
    }

    [Fact]
    public async Task AClientWithoutAWidFinishesItsOwnLeaseButNotThatOfAnUnnamedHttpWorker()
    {
        using FaktoryClient first = await cluster.ConnectAsync(1, worker: null);
        using FaktoryClient second = await cluster.ConnectAsync(2, worker: null);
        await PushAndFetchAsync(first, "unnamed-own");
        await FinishAsync(second, "ACK", "unnamed-own");
        Assert.Equal(["succeeded"], await StatesAsync("unnamed-own"));

        await first.PushAsync("""{"jid":"unnamed-http","queue":"unnamed-http","jobtype":"t","args":[]}""");
        Assert.Equal(200, (await cluster.Http.PostAsync("/v1/leases", """{"queues":["unnamed-http"]}""")).Status);
        await FinishAsync(second, "ACK", "unnamed-http");
        Assert.Equal(["leased"], await StatesAsync("unnamed-http"));
    }

    private static async Task PushAndFetchAsync(FaktoryClient client, string jid, string fields = "")
    {
        await client.PushAsync($$"""{"jid":"{{jid}}","queue":"{{jid}}","jobtype":"t","args":[]{{fields}}}""");
        await client.FetchSoonAsync(jid);
    }

    private static async Task FinishAsync(FaktoryClient client, string verb, string jid) =>
        Assert.Equal("+OK", await client.RequestAsync($$"""{{verb}} {"jid":"{{jid}}","message":"boom"}"""));

    private async Task MakeDueAsync(string queue)
    {
        string path = $"/v1/jobs/{(await JobsAsync(queue))[0]!["id"]}";
        Reply reply = await cluster.Http.SendAsync(HttpMethod.Patch, path, """{"delayMs":0}"""u8.ToArray(), "application/json");
        Assert.Equal(200, reply.Status);
    }

    /// <summary>Expires the lease, as if the worker had exceeded its reservation.</summary>
    private async Task ExpireAsync(string queue)
    {
        JsonNode job = (await JobsAsync(queue))[0]!;
        Assert.True(JobId.TryParse(Encoding.ASCII.GetBytes((string)job["id"]!), out JobId id));
        var token = new LeaseToken(id, (ulong)job["lease"]!["fence"]!);
        await cluster.Http.PostAsync("/v1/leases/extend", $$"""{"extends":[{"token":"{{token}}","leaseMs":100}]}""");
        await Eventually.TrueAsync(async () => await StatesAsync(queue) is not ["leased"]);
    }

    private async Task<List<string>> StatesAsync(string queue) =>
        [.. (await JobsAsync(queue)).Select(job => (string)job!["state"]!)];

    private async Task<JsonArray> JobsAsync(string queue) =>
        (await cluster.Http.GetReplyAsync($"/v1/jobs?queue={queue}")).Json["jobs"]!.AsArray();
}
