using System.Text.Json.Nodes;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Access;

/// <summary>Tests <c>/v1/tokens</c> on one node.</summary>
public sealed class TokenTests(SecuredCluster cluster) : IClassFixture<SecuredCluster>
{
    private readonly ApiClient _admin = cluster.Admin;

    [Fact]
    public async Task ASecretIsShownOnceAndItsPermissionsAreListed()
    {
        DateTimeOffset expiresAt = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.AddDays(1).ToUnixTimeSeconds());
        Reply created = await _admin.SendAsync("POST /v1/tokens", ApiClient.TokenBody("shown", "work read", "a-* b", expiresAt));
        Assert.Equal((201, true), (created.Status, created.Message.Headers.CacheControl!.NoStore));
        JsonObject token = created.Json.AsObject();
        Assert.Matches("^rq_[A-Za-z0-9_-]{43}$", (string)token["token"]!);
        Assert.Equal("""["read","work"] ["a-*","b"] false""", PermissionsOf(token));
        Assert.Equal(expiresAt, (DateTimeOffset)token["expiresAt"]!);
        token.Remove("token");
        Assert.Equal(token.ToJsonString(), (await _admin.FindTokenAsync("shown"))!.ToJsonString());
    }

    [Theory]
    [InlineData("root", """ "roles":["admin"] """, """["admin"] ["*"] true""")]
    [InlineData("tools", """ "roles":["metrics","backup"] """, """["backup","metrics"] ["*"] false""")]
    [InlineData("wide", """ "roles":["read"],"queues":["a","*"],"payloads":true """, """["read"] ["*"] true""")]
    public async Task PermissionsAreReportedInTheirEffectiveForm(string name, string members, string expected) =>
        Assert.Equal(expected, PermissionsOf(await _admin.OkAsync("POST /v1/tokens", $$"""{"name":"{{name}}",{{members}}}""")));

    [Theory]
    [InlineData("{}", "/name", "/roles", "/queues")]
    [InlineData("""{"name":"no spaces","roles":["read"],"queues":["*"]}""", "/name")]
    [InlineData("""{"name":"..","roles":["read"],"queues":["*"]}""", "/name")]
    [InlineData("""{"name":"admintoken","roles":["read"],"queues":["*"]}""", "/name")]
    [InlineData("""{"name":"bad","roles":[],"queues":["*"]}""", "/roles")]
    [InlineData("""{"name":"bad","roles":["read","write",null],"queues":["*"]}""", "/roles/1", "/roles/2")]
    [InlineData("""{"name":"bad","roles":["read"],"queues":[]}""", "/queues")]
    [InlineData("""{"name":"bad","roles":["read"],"queues":["a*b","a,b",""]}""", "/queues/0", "/queues/1", "/queues/2")]
    [InlineData("""{"name":"bad","roles":["read"],"queues":["**",1]}""", "/queues/0", "/queues/1")]
    [InlineData("""{"name":"bad","roles":["admin"],"queues":["a"]}""", "/queues")]
    [InlineData("""{"name":"bad","roles":["backup"],"queues":["a"]}""", "/queues")]
    [InlineData("""{"name":"bad","roles":["metrics","read"]}""", "/queues")]
    [InlineData("""{"name":"bad","roles":["admin"],"payloads":false}""", "/payloads")]
    [InlineData("""{"name":"bad","roles":["admin"],"expiresAt":"2020-01-01T00:00:00Z"}""", "/expiresAt")]
    [InlineData("""{"name":"bad","roles":["admin"],"expiresAt":"9000-01-01T00:00:00Z"}""", "/expiresAt")]
    [InlineData("""{"name":"bad","roles":["admin"],"token":"chosen"}""", "/token")]
    public async Task AnInvalidTokenIsRejectedWithItsFields(string body, params string[] pointers)
    {
        Reply reply = await _admin.SendAsync("POST /v1/tokens", body);
        Assert.Equal((400, "invalid_request"), (reply.Status, reply.Code));
        Assert.Equal(pointers, reply.Pointers);
        Assert.Null(await _admin.FindTokenAsync("bad"));
    }

    [Fact]
    public async Task ATokenHasAtMost32PatternsOfAnyValidLength()
    {
        string[] queues = [.. Enumerable.Range(0, 33).Select(static i => $"{i}".PadLeft(128, 'q'))];
        Reply tooMany = await _admin.SendAsync(
            "POST /v1/tokens",
            ApiClient.TokenBody("many", "enqueue", string.Join(' ', queues))
        );
        Assert.Equal(["/queues"], tooMany.Pointers);
        ApiClient client = await _admin.CreateTokenAsync("many", "enqueue", string.Join(' ', queues[..32]));
        Assert.Equal("ok", await client.OutcomeAsync($"POST /v1/queues/{queues[31]}/jobs", "{}"));
        Assert.Equal("forbidden", await client.OutcomeAsync($"POST /v1/queues/{queues[32]}/jobs", "{}"));
    }

    [Fact]
    public async Task TokensAreListedOnceEachByNameAndInPages()
    {
        foreach (string name in new[] { "page-c", "page-a", "page-b", "page-a", "page-B" })
            await _admin.CreateTokenAsync(name, "read");
        IEnumerable<string> names = (await _admin.ListAsync("/v1/tokens", "tokens", pageSize: 1))
            .Select(static token => (string)token["name"]!)
            .Where(static name => name.StartsWith("page-", StringComparison.Ordinal));
        Assert.Equal(["page-B", "page-a", "page-b", "page-c"], names);
        Assert.Equal(["?limit"], (await _admin.SendAsync("GET /v1/tokens?limit=0")).Pointers);
        Assert.Equal(["?cursor"], (await _admin.SendAsync("GET /v1/tokens?cursor=*")).Pointers);
    }

    [Fact]
    public async Task ANameHasAtMostTwoSecretsAndEachKeepsItsPermissions()
    {
        ApiClient older = await _admin.CreateTokenAsync("two", "enqueue", "first");
        ApiClient newer = await _admin.CreateTokenAsync("two", "enqueue read", "second");
        Assert.Equal("wrong_state", await _admin.OutcomeAsync("POST /v1/tokens", ApiClient.TokenBody("two", "admin")));
        Assert.Equal(("ok", "forbidden"), (await EnqueueAsync(older, "first"), await EnqueueAsync(older, "second")));
        Assert.Equal(("forbidden", "ok"), (await EnqueueAsync(newer, "first"), await EnqueueAsync(newer, "second")));
        JsonNode listed = (await _admin.FindTokenAsync("two"))!;
        Assert.Equal("""["read","enqueue"] ["second"] false""", PermissionsOf(listed));
        Assert.Equal("""["enqueue"] ["first"] false""", PermissionsOf(listed["older"]!));
    }

    [Theory]
    [InlineData("both", "", "unauthorized", "unauthorized", "not_found")]
    [InlineData("older", "?older=true", "unauthorized", "ok", "wrong_state")]
    [InlineData("newer", "?newer=true", "ok", "unauthorized", "wrong_state")]
    public async Task ADeletionRevokesTheChosenSecretsAndItsRepeatRevokesNoMore(
        string name,
        string query,
        string olderOutcome,
        string newerOutcome,
        string repeatOutcome
    )
    {
        ApiClient older = await _admin.CreateTokenAsync(name, "enqueue");
        ApiClient newer = await _admin.CreateTokenAsync(name, "enqueue");
        Assert.Equal("invalid_request", await _admin.OutcomeAsync($"DELETE /v1/tokens/{name}?older=true&newer=true"));
        Assert.Equal(204, (await _admin.SendAsync($"DELETE /v1/tokens/{name}{query}")).Status);
        Assert.Equal(repeatOutcome, await _admin.OutcomeAsync($"DELETE /v1/tokens/{name}{query}"));
        foreach (string queue in new[] { cluster.NewQueue(0), cluster.NewQueue(1) })
            Assert.Equal((olderOutcome, newerOutcome), (await EnqueueAsync(older, queue), await EnqueueAsync(newer, queue)));
    }

    [Fact]
    public async Task ARevokedSecretStaysInvalidWhenItsNameIsUsedAgain()
    {
        ApiClient revoked = await _admin.CreateTokenAsync("reused", "enqueue");
        await _admin.OkAsync("DELETE /v1/tokens/reused");
        ApiClient current = await _admin.CreateTokenAsync("reused", "enqueue");
        string queue = cluster.NewQueue(shard: 1);
        Assert.Equal(("unauthorized", "ok"), (await EnqueueAsync(revoked, queue), await EnqueueAsync(current, queue)));
    }

    [Fact]
    public async Task ACreationIsNeverReplayed()
    {
        string body = ApiClient.TokenBody("keyed", "read");
        JsonNode first = await _admin.OkAsync("POST /v1/tokens", body, ("Idempotency-Key", "k"));
        JsonNode second = await _admin.OkAsync("POST /v1/tokens", body, ("Idempotency-Key", "k"));
        Assert.NotEqual((string?)first["token"], (string?)second["token"]);
    }

    [Fact]
    public async Task AnExpiredSecretIsRejectedByEveryProtocolAndMakesRoomForAnother()
    {
        ApiClient lasting = _admin.As((string)(await CreateAsync(TimeSpan.FromDays(1))).Json["token"]!);
        // On a slow machine, a short lifetime can end before the request arrives.
        Reply created;
        for (int lifetimeMs = 50; (created = await CreateAsync(TimeSpan.FromMilliseconds(lifetimeMs))).Status == 400; )
            lifetimeMs *= 2;
        ApiClient expired = _admin.As((string)created.Json["token"]!);
        await Eventually.TrueAsync(() =>
            DateTimeOffset.UtcNow > ((DateTimeOffset)created.Json["expiresAt"]!).AddMilliseconds(50)
        );
        Assert.Equal("unauthorized", await EnqueueAsync(expired, "q"));
        Assert.Equal("InvalidClientTokenId", ApiClient.SqsOutcomeOf(await expired.SqsAsync("ListQueues", "{}")));
        Assert.Equal("-ERR Invalid password", await expired.HelloAsync());
        Assert.Equal(201, (await CreateAsync(TimeSpan.FromDays(1))).Status);
        Assert.Equal("ok", await EnqueueAsync(lasting, "q"));

        Task<Reply> CreateAsync(TimeSpan lifetime) =>
            _admin.SendAsync("POST /v1/tokens", ApiClient.TokenBody("brief", "enqueue", "*", DateTimeOffset.UtcNow + lifetime));
    }

    [Fact]
    public async Task EachSecretHasItsOwnLastUse()
    {
        ApiClient older = await _admin.CreateTokenAsync("used", "enqueue");
        await _admin.CreateTokenAsync("used", "enqueue");
        Assert.Null((await _admin.FindTokenAsync("used"))!["older"]!["lastUsedAt"]);
        await EnqueueAsync(older, "q");
        JsonNode listed = (await _admin.FindTokenAsync("used"))!;
        Assert.Null(listed["lastUsedAt"]);
        Assert.NotNull(listed["older"]!["lastUsedAt"]);
    }

    [Fact]
    public async Task IdempotencyKeysBelongToATokensNameAndSurviveARotation()
    {
        ApiClient first = await _admin.CreateTokenAsync("producer", "enqueue");
        ApiClient other = await _admin.CreateTokenAsync("other-producer", "enqueue");
        string[] ids = [await IdAsync(first), await IdAsync(other), await IdAsync(_admin)];
        Assert.Equal(3, ids.Distinct().Count());

        ApiClient rotated = await _admin.CreateTokenAsync("producer", "enqueue");
        await _admin.OkAsync("DELETE /v1/tokens/producer?older=true");
        Assert.Equal(ids, new[] { await IdAsync(rotated), await IdAsync(other), await IdAsync(_admin) });
        Assert.Equal(7, (int)(await rotated.OkAsync($"GET /v1/jobs/{ids[0]}"))["payload"]!);
        Assert.Equal("forbidden", await rotated.OutcomeAsync($"GET /v1/jobs/{ids[1]}"));

        static async Task<string> IdAsync(ApiClient client) =>
            (string)(await client.OkAsync("POST /v1/queues/keyed/jobs", """{"payload":7}""", ("Idempotency-Key", "k")))["id"]!;
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task TheNumberOfSecretsIsLimited()
    {
        await using var full = new SecuredCluster();
        await full.InitializeAsync();
        // Submitting the commands directly avoids computing thousands of password hashes.
        await Task.WhenAll(Enumerable.Range(1, JobLimits.MaxSecrets - 1).Select(SubmitAsync));
        await full.Admin.CreateTokenAsync("last", "read");
        Assert.Equal("wrong_state", await full.Admin.OutcomeAsync("POST /v1/tokens", ApiClient.TokenBody("extra", "read")));
        await full.Admin.OkAsync("DELETE /v1/tokens/last");
        await full.Admin.CreateTokenAsync("extra", "read");

        async Task SubmitAsync(int number)
        {
            byte[] hash = new byte[AccessToken.HashBytes];
            var token = new AccessToken
            {
                Name = $"filler-{number}",
                Roles = Roles.Read,
                Queues = QueuePatterns.All.ToArray(),
                BearerHash = hash,
                SessionHash = hash,
                FaktoryHash = hash,
            };
            using var body = new PooledBuffer();
            CreateTokenCommand.Write(new MessagePackWriter(body), token);
            await full.HostOf(1).Node.SubmitAsync(default(ShardId), CommandType.CreateToken, body);
        }
    }

    [Fact]
    public async Task WithoutAnAdminTokenNoTokenIsCreatedAndNothingIsAudited()
    {
        await using var open = new SecuredCluster { Settings = { ["AdminToken"] = null } };
        await open.InitializeAsync();
        ApiClient anyone = open.Admin.As(null);
        Assert.Equal("wrong_state", await anyone.OutcomeAsync("POST /v1/tokens", ApiClient.TokenBody("t", "read")));
        await anyone.OkAsync("PUT /v1/queues/q", "{}");
        Assert.Equal(200, (await anyone.SqsAsync("CreateQueue", """{"QueueName":"q"}""")).Status);
        Assert.Empty(await anyone.ListAsync("/v1/tokens", "tokens"));
        Assert.Empty(await anyone.ListAsync("/v1/audit", "entries"));
        Assert.Equal(
            """{"signedIn":false,"roles":["admin"],"queues":["*"],"payloads":true}""",
            (await anyone.SendAsync("GET /v1/session")).Text
        );
    }

    private static Task<string> EnqueueAsync(ApiClient client, string queue) =>
        client.OutcomeAsync($"POST /v1/queues/{queue}/jobs", "{}");

    private static string PermissionsOf(JsonNode token) =>
        $"{token["roles"]!.ToJsonString()} {token["queues"]!.ToJsonString()} {token["payloads"]!.ToJsonString()}";
}
