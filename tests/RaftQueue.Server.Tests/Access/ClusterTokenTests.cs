using RaftQueue.Runtime;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Access;

/// <summary>Tests that every node honors the creation and revocation of a token as soon as the response has returned.</summary>
[Trait("Category", "Long")]
public sealed class ClusterTokenTests(ClusterTokenTests.ThreeNodes cluster) : IClassFixture<ClusterTokenTests.ThreeNodes>
{
    private static readonly int[] Nodes = [3, 2, 1];

    [Fact]
    public async Task EveryNodeAcceptsANewTokenAndRejectsARevokedOne()
    {
        (string name, string secret) = await cluster.CreateTokenAsync();
        TokenProbes[] probes = [.. Nodes.Select(id => new TokenProbes(cluster, id, secret))];
        await Task.WhenAll(probes.Select(static each => each.PrepareAsync()));
        await Task.WhenAll(probes.Select(static each => each.ExpectAsync(TokenProbes.Accepted)));
        await Task.WhenAll(probes.Select(static each => each.PrepareAsync()));
        await cluster.RevokeAsync(name, through: 2);
        await Task.WhenAll(probes.Select(static each => each.ExpectAsync(TokenProbes.Rejected)));
        Array.ForEach(probes, static each => each.Dispose());
    }

    [Fact]
    public async Task ALaggingNodeAcceptsANewTokenAndRejectsARevokedOne()
    {
        await Eventually.TrueAsync(async () =>
            await cluster.Admin.OutcomeAsync("POST /v1/cluster/leader", """{"to":1}""") == "ok"
        );
        RaftQueueHost lagging = cluster.HostOf(3);
        TaskCompletionSource resume = await PauseApplyAsync(lagging);
        try
        {
            (string name, string secret) = await cluster.CreateTokenAsync();
            using var probes = new TokenProbes(cluster, node: 3, secret);
            await probes.PrepareAsync();
            Assert.Null(lagging.Server.Services.Access.FindBySecret(secret));
            await ExpectAsync(probes, TokenProbes.Accepted);

            await probes.PrepareAsync();
            resume = await PauseApplyAsync(lagging);
            await cluster.RevokeAsync(name, through: 1);
            Assert.NotNull(lagging.Server.Services.Access.FindBySecret(secret));
            await ExpectAsync(probes, TokenProbes.Rejected);
        }
        finally
        {
            resume.TrySetResult();
        }

        // The node catches up once many requests are waiting in it. After a long pause, it may reject them instead.
        async Task ExpectAsync(TokenProbes probes, string expected)
        {
            Task round = probes.ExpectAsync(expected);
            Task longPause = Task.Delay(TimeSpan.FromSeconds(2));
            await Eventually.TrueAsync(() => longPause.IsCompleted || lagging.RequestsInFlight >= probes.All.Count / 2);
            resume.SetResult();
            await round;
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task AWaitingLeaseOfARevokedTokenGetsNoJobAndDoesNotBlockOthers(int shard)
    {
        (string name, string secret) = await cluster.CreateTokenAsync();
        string queue = cluster.NewQueue(shard);
        string lease = $$"""{"queues":["{{queue}}"],"waitMs":60000,"worker":"{{name}}"}""";
        Task<Reply> revoked = cluster.AdminAt(3).As(secret).RepeatAsync("POST /v1/leases", lease);
        await Eventually.TrueAsync(async () =>
            (await cluster.AdminAt(3).SendAsync("GET /v1/leases/waiting")).Text.Contains(name, StringComparison.Ordinal)
        );
        Task<Reply> valid = cluster.AdminAt(3).RepeatAsync("POST /v1/leases", lease);
        await cluster.RevokeAsync(name, through: 2);
        await cluster.Admin.RepeatAsync($"POST /v1/queues/{queue}/jobs", "{}");
        Assert.Equal("unauthorized", (await revoked).Code);
        Assert.Single((await valid).Json["jobs"]!.AsArray());
    }

    [Fact]
    public async Task AnEventStreamOfARevokedTokenEndsBeforeTheNextEvent()
    {
        (string name, string secret) = await cluster.CreateTokenAsync();
        string queue = cluster.NewQueue();
        HttpResponseMessage[] streams = await Task.WhenAll(Nodes.Select(OpenAsync));
        await cluster.RevokeAsync(name, through: 2);
        await cluster.Admin.RepeatAsync($"POST /v1/queues/{queue}/jobs", "{}");
        foreach (HttpResponseMessage stream in streams)
        {
            string events = await stream.Content.ReadAsStringAsync().WaitAsync(TimeSpan.FromSeconds(90));
            Assert.StartsWith(": events follow", events, StringComparison.Ordinal);
            Assert.DoesNotContain("data:", events, StringComparison.Ordinal);
            stream.Dispose();
        }

        async Task<HttpResponseMessage> OpenAsync(int id)
        {
            ApiClient client = cluster.AdminAt(id).As(secret);
            await client.RepeatAsync("GET /v1/queues");
            return await client.OpenAsync($"GET /v1/events?queue={queue}", json: null);
        }
    }

    [Fact]
    public async Task AUseOnOneNodeIsListedByAnother()
    {
        (string name, string secret) = await cluster.CreateTokenAsync();
        await Eventually.TrueAsync(async () =>
        {
            await cluster.AdminAt(3).As(secret).SendAsync("GET /v1/cluster");
            Reply listing = await cluster.AdminAt(2).RepeatAsync("GET /v1/tokens");
            return listing.Json["tokens"]!.AsArray().Single(token => (string?)token!["name"] == name)!["lastUsedAt"] is not null;
        });
    }

    [Fact]
    public async Task ANodeThatIsCutOffAcceptsARevokedTokenOnlyForLocalReads()
    {
        await using var split = new ThreeNodes { Settings = { ["LeaderWaitMs"] = "500" } };
        await split.InitializeAsync();
        (string name, string secret) = await split.CreateTokenAsync();
        string queue = split.NewQueue();
        await split.AdminAt(3).RepeatAsync($"PUT /v1/queues/{queue}", """{"maxJobs":9}""");
        await split.AdminAt(3).RepeatAsync("POST /v1/cluster/checkpoint");
        await split.StopAsync(3);
        await split.RevokeAsync(name, through: 1);
        string unknown = (await split.CreateTokenAsync()).Secret;
        using var probes = new TokenProbes(split, node: 3, secret);
        await probes.PrepareAsync();
        await Task.WhenAll(split.StopAsync(1), split.StopAsync(2));
        await split.StartAsync(3);

        ApiClient client = split.AdminAt(3).As(secret);
        await Eventually.TrueAsync(async () => await client.OutcomeAsync($"GET /v1/queues/{queue}?consistency=stale") == "ok");
        // Celery lists the queues when it starts, and exits if that fails.
        Task<Reply> listing = client.SqsAsync("ListQueues", "{}");
        Assert.Equal("no_leader", await client.As(unknown).OutcomeAsync("GET /v1/queues"));
        Assert.All(
            await Task.WhenAll(
                probes
                    .All.Where(static probe => probe.Name.StartsWith("HTTP", StringComparison.Ordinal))
                    .Select(static probe => probe.Send())
            ),
            static outcome => Assert.Equal(TokenProbes.Unavailable, outcome)
        );
        Assert.Contains(queue, (await listing).Text, StringComparison.Ordinal);

        Task held = probes.ExpectAsync(TokenProbes.Rejected);
        await split.StartAsync(1);
        await held;
    }

    /// <summary>Blocks the node's apply loop until the result is completed. The node still receives and stores the log.</summary>
    private static async Task<TaskCompletionSource> PauseApplyAsync(RaftQueueHost host)
    {
        var paused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var resume = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task read = host
            .Node.ReadAsync(default, ReadConsistency.Stale, 0, (_, _, _) =>
            {
                paused.SetResult();
                resume.Task.Wait();
                return true;
            })
            .AsTask();
        Assert.Same(paused.Task, await Task.WhenAny(paused.Task, read));
        return resume;
    }

    public sealed class ThreeNodes() : SecuredCluster(nodes: 3)
    {
        public override async Task InitializeAsync()
        {
            await base.InitializeAsync();
            // A cluster starts with the previous version if its first leader has not heard from every member yet.
            await Eventually.TrueAsync(async () => await Admin.OutcomeAsync("POST /v1/cluster/upgrade") == "ok");
        }

        /// <summary>Creates a token with every role but <c>admin</c>. Each attempt uses a new name.</summary>
        internal async Task<(string Name, string Secret)> CreateTokenAsync()
        {
            Reply reply = null!;
            await Eventually.TrueAsync(async () =>
            {
                reply = await Admin.SendAsync(
                    "POST /v1/tokens",
                    ApiClient.TokenBody($"t{Guid.NewGuid():N}", "read enqueue work operate")
                );
                return reply.Status is not (503 or 504);
            });
            Assert.True(reply.Status == 201, reply.Text);
            return ((string)reply.Json["name"]!, (string)reply.Json["token"]!);
        }

        /// <summary>Revokes a token. A 404 after an unknown outcome also confirms the revocation.</summary>
        internal async Task RevokeAsync(string name, int through) =>
            Assert.True((await AdminAt(through).RepeatAsync($"DELETE /v1/tokens/{name}")).Status is 204 or 404);
    }
}
