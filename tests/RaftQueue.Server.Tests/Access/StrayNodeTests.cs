using System.Text.Json.Nodes;
using RaftQueue.Client;
using RaftQueue.Faktory.Tests.Support;

namespace RaftQueue.Server.Tests.Access;

/// <summary>A stray node does not claim that the real cluster's tokens, jobs, keys and leases are unknown.</summary>
[Trait("Category", "Long")]
public sealed class StrayNodeTests(StrayNodeTests.TwoClusters nodes) : IClassFixture<StrayNodeTests.TwoClusters>
{
    private const string AdminToken = SecuredCluster.AdminToken;
    private const string OtherCluster = "belongs to another cluster";

    private readonly ApiClient _real = nodes.Real;
    private readonly ApiClient _stray = nodes.Stray;

    [Theory]
    [InlineData("GET /v1/queues", null)]
    [InlineData("GET /v1/queues?consistency=stale", null)]
    [InlineData("POST /v1/queues/mail/jobs", """{"payload":1}""")]
    [InlineData("POST /v1/leases", """{"queues":["mail"]}""")]
    [InlineData("POST /v1/session", null)]
    public async Task AnAccessTokenIsSentToAnotherNode(string request, string? body) =>
        AssertStray(await _stray.As(nodes.Token).SendAsync(request, body));

    [Fact]
    public async Task WhatEveryNodeRejectsIsStillRejected()
    {
        Assert.Equal("unauthorized", await _stray.As(null).OutcomeAsync("GET /v1/queues"));
        Assert.Equal("unauthorized", await _stray.As("not-the-admin-token").OutcomeAsync("GET /v1/queues"));
        Assert.Equal("not_found", await _stray.OutcomeAsync("GET /v1/nothing"));
    }

    [Theory]
    [InlineData("GET /v1/jobs/ID", null)]
    [InlineData("GET /v1/jobs/ID/logs", null)]
    [InlineData("GET /v1/jobs/ID/flow", null)]
    [InlineData("DELETE /v1/jobs/ID", null)]
    [InlineData("POST /v1/jobs/ID/retry", null)]
    [InlineData("POST /v1/jobs/ID/messages", """{"name":"paid"}""")]
    [InlineData("POST /v1/queues/orders/messages", """{"name":"paid","uniqueKey":"order-7"}""")]
    [InlineData("GET /v1/jobs?queue=orders&uniqueKey=order-7", null)]
    [InlineData("GET /v1/queues/orders", null)]
    [InlineData("GET /v1/schedules/nightly", null)]
    [InlineData("GET /v1/limits/mail", null)]
    [InlineData("DELETE /v1/tokens/app", null)]
    [InlineData("POST /v1/leases/ack", """{"acks":[{"token":"LEASE"}]}""")]
    [InlineData("POST /v1/leases/nack", """{"nacks":[{"token":"LEASE"}]}""")]
    [InlineData("POST /v1/leases/extend", """{"extends":[{"token":"LEASE","leaseMs":60000}]}""")]
    [InlineData("POST /v1/leases", """{"queues":["orders"],"finish":{"acks":[{"token":"LEASE"}]}}""")]
    public async Task WhatOnlyTheRealClusterKnowsIsSentToAnotherNode(string request, string? body) =>
        AssertStray(
            await _stray.SendAsync(
                request.Replace("ID", (string?)nodes.Leased["id"], StringComparison.Ordinal),
                body?.Replace("LEASE", TokenOf(nodes.Leased), StringComparison.Ordinal)
            )
        );

    [Fact]
    public async Task ItsOwnJobsCanStillBeFoundAndFinished()
    {
        Assert.Single((await _stray.OkAsync("GET /v1/jobs?queue=own&uniqueKey=order-7"))["jobs"]!.AsArray());
        string acks = $$"""{"acks":[{"token":"{{TokenOf(nodes.Own)}}"},{"token":"{{TokenOf(nodes.Leased)}}"}]}""";
        JsonArray results = (await _stray.OkAsync("POST /v1/leases/ack", acks))["results"]!.AsArray();
        Assert.Equal(["ok", "not_applied"], results.Select(result => (string)result!["status"]!));
    }

    [Theory]
    [InlineData(true, "ListQueues", "{}")]
    [InlineData(false, "GetQueueUrl", """{"QueueName":"orders"}""")]
    [InlineData(false, "DeleteMessage", """{"QueueUrl":"own","ReceiptHandle":"LEASE"}""")]
    [InlineData(false, "ChangeMessageVisibility", """{"QueueUrl":"own","ReceiptHandle":"LEASE","VisibilityTimeout":9}""")]
    public async Task AnSqsClientIsToldToRetry(bool hasAccessToken, string action, string body)
    {
        Reply reply = await _stray
            .As(hasAccessToken ? nodes.Token : AdminToken)
            .SqsAsync(action, body.Replace("LEASE", TokenOf(nodes.Leased), StringComparison.Ordinal));
        Assert.True(reply.Status == 503, $"{reply.Status} {reply.Text}");
        Assert.Contains(OtherCluster, reply.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AFaktoryClientWithAnAccessTokenIsSentToAnotherNode() =>
        Assert.Contains(OtherCluster, await _stray.As(nodes.Token).HelloAsync(), StringComparison.Ordinal);

    [Theory]
    [InlineData("ACK")]
    [InlineData("FAIL")]
    public async Task AFaktoryWorkerIsNotToldThatItsOutcomeWasStored(string verb)
    {
        using FaktoryClient worker = await _stray.ConnectAsync();
        Assert.Contains(OtherCluster, await worker.RequestAsync($$"""{{verb}} {"jid":"elsewhere"}"""), StringComparison.Ordinal);
    }

    /// <summary>Each call has its own client, which starts at either node.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task TheClientFailsOver(bool hasAccessToken)
    {
        for (int i = 0; i < 8; i++)
        {
            JsonNode job = await TwoClusters.LeaseNewJobAsync(_real, $"client-{hasAccessToken}-{i}");
            using (RaftQueueClient reader = NewClient())
                Assert.NotNull(await reader.GetJobAsync((string)job["id"]!));
            using (RaftQueueClient worker = NewClient())
                await worker.Leases.AckAsync(TokenOf(job));
            Assert.Equal("succeeded", (string?)(await _real.OkAsync($"GET /v1/jobs/{job["id"]}"))["state"]);
        }

        RaftQueueClient NewClient() =>
            new(
                new RaftQueueClientOptions
                {
                    Servers = [_stray.Http.BaseAddress!, _real.Http.BaseAddress!],
                    Token = hasAccessToken ? nodes.Token : AdminToken,
                }
            );
    }

    private static string TokenOf(JsonNode job) => (string)job["lease"]!["token"]!;

    private static void AssertStray(Reply reply)
    {
        Assert.True(reply.Status == 503, $"{reply.Status} {reply.Text}");
        Assert.Contains(OtherCluster, reply.Text, StringComparison.Ordinal);
    }

    /// <summary>Node 1 lists node 2 as a member, although that node has founded its own cluster.</summary>
    public sealed class TwoClusters : IAsyncLifetime
    {
        private readonly FaktoryNode[] _nodes = [NewNode("1"), NewNode("2")];

        internal ApiClient Real => new(_nodes[0].Http, _nodes[0].Address, AdminToken);

        internal ApiClient Stray => new(_nodes[1].Http, _nodes[1].Address, AdminToken);

        /// <summary>An access token of the real cluster.</summary>
        public string Token { get; private set; } = "";

        /// <summary>A leased job of the real cluster.</summary>
        public JsonNode Leased { get; private set; } = null!;

        /// <summary>A job that the stray node leased before it became stray.</summary>
        public JsonNode Own { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            await Task.WhenAll(_nodes.Select(static node => node.InitializeAsync()));
            Token = (await Real.CreateTokenAsync("app", "read enqueue work")).Token!;
            Leased = await LeaseNewJobAsync(Real, "orders");
            Own = await LeaseNewJobAsync(Stray, "own");
            await Real.OkAsync(
                "POST /v1/cluster/members",
                $$"""{"id":2,"peer":"{{_nodes[1].Node.Peer}}","http":"{{_nodes[1].Host.Address}}"}"""
            );
            await Eventually.TrueAsync(async () =>
                (await Stray.SendAsync("GET /healthz/ready")).Text.Contains("stray", StringComparison.Ordinal)
            );
        }

        public Task DisposeAsync() => Task.WhenAll(_nodes.Select(static node => node.DisposeAsync()));

        internal static async Task<JsonNode> LeaseNewJobAsync(ApiClient client, string queue)
        {
            await client.OkAsync($"POST /v1/queues/{queue}/jobs", """{"payload":1,"unique":{"key":"order-7"}}""");
            return (await client.OkAsync("POST /v1/leases", $$"""{"queues":["{{queue}}"],"leaseMs":600000}"""))["jobs"]![0]!;
        }

        private static FaktoryNode NewNode(string id) =>
            new(
                new()
                {
                    ["RaftQueue:AdminToken"] = AdminToken,
                    ["RaftQueue:NodeId"] = id,
                    ["RaftQueue:Members:0:Id"] = id,
                }
            );
    }
}
