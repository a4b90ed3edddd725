using System.Text.Json.Nodes;
using RaftQueue.Faktory.Tests.Support;

namespace RaftQueue.Server.Tests.Access;

/// <summary>Tests the content of audit entries. <see cref="RoleMatrixTests"/> checks which requests have one.</summary>
public sealed class AuditTests(SecuredCluster cluster) : IClassFixture<SecuredCluster>
{
    private readonly ApiClient _admin = cluster.Admin;

    [Fact]
    public async Task AnEntryNamesTheCallerTheActionAndTheOutcome()
    {
        ApiClient client = await _admin.CreateTokenAsync("ops", "operate", "mine*");
        await client.SendAsync("PUT /v1/queues/mine", """{ "maxJobs" : 5 }""");
        await client.SendAsync("PUT /v1/queues/mine", """{"maxJobs":"many"}""");
        await client.SendAsync("DELETE /v1/queues/mine-absent?force=true");
        await client.SendAsync("POST /v1/queues/theirs/purge");
        await client.SendAsync("POST /v1/cluster/checkpoint");
        await client.SqsAsync("PurgeQueue", """{"QueueUrl":"mine"}""");
        await client.SqsAsync("DeleteQueue", """{"QueueUrl":"theirs"}""");
        using FaktoryClient faktory = await client.ConnectAsync();
        await faktory.RequestAsync("QUEUE PAUSE mine");
        await faktory.RequestAsync("QUEUE PAUSE theirs");
        JsonNode[] entries = await _admin.AuditOfAsync("ops");
        Assert.Equal(
            [
                """operate|HTTP|PUT /v1/queues/mine|{"maxJobs":5}|ok""",
                "operate|HTTP|PUT /v1/queues/mine||invalid_request",
                "operate|HTTP|DELETE /v1/queues/mine-absent?force=true||queue_not_found",
                "operate|HTTP|POST /v1/queues/theirs/purge||forbidden",
                "admin|HTTP|POST /v1/cluster/checkpoint||forbidden",
                "operate|SQS|PurgeQueue|mine|ok",
                "operate|SQS|DeleteQueue|theirs|AccessDenied",
                "operate|Faktory|QUEUE|PAUSE mine|ok",
                "operate|Faktory|QUEUE|PAUSE theirs|forbidden",
            ],
            entries.Select(static entry =>
                $"{entry["role"]}|{entry["protocol"]}|{entry["action"]}|{entry["detail"]}|{entry["outcome"]}"
            )
        );
        Assert.All(entries, static entry => Assert.Equal("127.0.0.1", (string?)entry["address"]));
    }

    [Fact]
    public async Task ARequestWithoutAValidTokenLeavesNoEntry()
    {
        int before = (await _admin.AuditAsync()).Count;
        foreach (string? token in new[] { null, "wrong", "rq_" + new string('A', 43) })
            Assert.Equal("unauthorized", await _admin.As(token).OutcomeAsync("POST /v1/queues/q/purge"));
        Assert.Equal(before, (await _admin.AuditAsync()).Count);
    }

    [Fact]
    public async Task AnAdministratorThatRevokesItsOwnTokenIsRecorded()
    {
        await (await _admin.CreateTokenAsync("leaving", "admin")).OkAsync("DELETE /v1/tokens/leaving");
        JsonNode entry = Assert.Single(await _admin.AuditOfAsync("leaving"));
        Assert.Equal("DELETE /v1/tokens/leaving ok", $"{entry["action"]} {entry["outcome"]}");
    }

    [Fact]
    public async Task AnEntryContainsNoPayload()
    {
        ApiClient client = await _admin.CreateTokenAsync("careful", "admin");
        JsonNode job = await client.OkAsync("POST /v1/queues/q/jobs", "{}");
        await client.OkAsync($"PATCH /v1/jobs/{job["id"]}", """{"payload":"private"}""");
        await client.OkAsync("PUT /v1/schedules/s", """{"everyMs":86400000,"queue":"q","job":{"payload":"private"}}""");
        await client.OkAsync("POST /v1/schedules/s/run");
        await client.SendAsync("PUT /v1/queues/q", """{"defaults":{"payload":"private"}}""");
        JsonNode[] entries = await _admin.AuditOfAsync("careful");
        Assert.Equal(4, entries.Length);
        Assert.All(entries, static entry => Assert.DoesNotContain("private", entry.ToJsonString(), StringComparison.Ordinal));
    }

    /// <summary>A reader of the audit log must not gain the permissions of a secret that was sent in place of a name.</summary>
    [Fact]
    public async Task AnEntryContainsNoSecret()
    {
        ApiClient client = await _admin.CreateTokenAsync("hasty", "admin");
        string secret = (await client.CreateTokenAsync("leaked", "admin")).Token!;
        Assert.Equal("not_found", await client.OutcomeAsync($"DELETE /v1/tokens/{secret}"));
        await client.SendAsync($"POST /v1/queues/q/pause?token={secret}");
        await client.OkAsync("PUT /v1/queues/q", $$"""{"defaults":{"headers":{"Authorization":"Bearer {{secret}}"} } }""");
        JsonNode[] entries = await _admin.AuditOfAsync("hasty");
        Assert.Equal(4, entries.Length);
        Assert.DoesNotContain(entries.Select(static entry => entry.ToJsonString()).Concat(cluster.Log.Lines), text =>
            text.Contains(secret[3..], StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task LongAndUnprintableTextIsRecordedOnOneLine()
    {
        ApiClient client = await _admin.CreateTokenAsync("verbose", "operate");
        await client.SendAsync($"POST /v1/queues/a%0Ab%C3%A9{new string('c', 2000)}/pause");
        string action = (string)Assert.Single(await _admin.AuditOfAsync("verbose"))["action"]!;
        Assert.Equal("POST /v1/queues/a b?".PadRight(512, 'c'), action);
    }

    [Fact]
    public async Task EntriesAreListedNewestFirstAndInPagesToReadersOfAllQueues()
    {
        ApiClient narrow = await _admin.CreateTokenAsync("narrow", "read", "q*");
        ApiClient reader = await _admin.CreateTokenAsync("auditor", "read");
        await _admin.OkAsync("PUT /v1/queues/newest", "{}");
        List<JsonNode> all = await reader.AuditAsync();
        Assert.Equal("PUT /v1/queues/newest", (string?)all[0]["action"]);
        Assert.Equal(
            all.Select(static entry => (string?)entry["id"]).Distinct(),
            (await reader.AuditAsync(pageSize: 2)).Select(static entry => (string?)entry["id"])
        );
        Assert.Equal(["?cursor"], (await reader.SendAsync("GET /v1/audit?cursor=x")).Pointers);
        Assert.Equal("forbidden", await narrow.OutcomeAsync("GET /v1/audit"));
    }

    [Fact]
    public async Task AForwardedAddressIsIgnoredWithoutTrustedProxies() =>
        Assert.Equal("127.0.0.1", await RecordedAddressAsync(_admin, "203.0.113.7"));

    [Fact]
    public async Task TheAddressIsTheLastOneThatIsNotATrustedProxy()
    {
        await using var proxied = new SecuredCluster { Settings = { ["TrustedProxies"] = "127.0.0.1, 10.0.0.0/8" } };
        await proxied.InitializeAsync();
        Assert.Equal("203.0.113.7", await RecordedAddressAsync(proxied.Admin, "203.0.113.7"));
        Assert.Equal("203.0.113.7", await RecordedAddressAsync(proxied.Admin, "203.0.113.7, 10.0.0.2, 10.0.0.1"));
        Assert.Equal("203.0.113.7", await RecordedAddressAsync(proxied.Admin, "198.51.100.1, 10.0.0.2, 203.0.113.7, 10.0.0.1"));
        Assert.Equal("2001:db8::7", await RecordedAddressAsync(proxied.Admin, "2001:db8::7"));

        proxied.Settings["TrustedProxies"] = "10.0.0.0/8";
        await proxied.RestartAsync();
        Assert.Equal("127.0.0.1", await RecordedAddressAsync(proxied.Admin, "203.0.113.7, 10.0.0.1"));
    }

    private static async Task<string?> RecordedAddressAsync(ApiClient client, string forwardedFor)
    {
        await client.OkAsync("PUT /v1/queues/forwarded", "{}", ("X-Forwarded-For", forwardedFor));
        return (string?)(await client.AuditAsync())[0]["address"];
    }
}
