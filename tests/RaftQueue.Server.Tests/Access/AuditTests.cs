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
            entries.Select(Describe)
        );
        Assert.All(entries, static entry => Assert.Equal("127.0.0.1", (string?)entry["address"]));
    }

    [Fact]
    public async Task ARequestWithoutAValidTokenIsRecordedWithoutItsCredentials()
    {
        ApiClient stranger = _admin.As("almost-the-admin-token");
        Assert.Equal("unauthorized", await stranger.As(null).OutcomeAsync($"POST /v1/queues/q/purge?token={stranger.Token}"));
        Assert.Equal("unauthorized", await stranger.OutcomeAsync("POST /v1/session"));
        await stranger.SqsAsync("ListQueues", "{}");
        await stranger.HelloAsync();
        Assert.Equal(
            [
                "operate|HTTP|POST /v1/queues/q/purge||unauthorized",
                "|HTTP|POST /v1/session||unauthorized",
                "|SQS|POST /||unauthorized",
                "|Faktory|HELLO||unauthorized",
            ],
            (await _admin.AuditOfAsync(null)).Select(Describe)
        );
    }

    [Fact]
    public async Task ADenialIsRecordedWithItsReasonButWithoutPayloads()
    {
        ApiClient client = await _admin.CreateTokenAsync("nosy", "read enqueue work", "mine*");
        await client.SendAsync("GET /v1/jobs?queue=theirs&payloadContains=private");
        await client.SendAsync("POST /v1/leases", """{"queues":["theirs"]}""");
        await client.SqsAsync("ReceiveMessage", """{"QueueUrl":"theirs"}""");
        using FaktoryClient faktory = await client.ConnectAsync();
        await faktory.RequestAsync("""PUSH {"jid":"12345678","jobtype":"t","args":["private"],"queue":"theirs"}""");
        await client.OkAsync("GET /v1/queues");
        const string Reason = "The name 'theirs' is outside the queues of the token 'nosy' (mine*).";
        Assert.Equal(
            [
                $"read|HTTP|GET /v1/jobs|{Reason}|forbidden",
                $"work|HTTP|POST /v1/leases|{Reason}|forbidden",
                "work|SQS|ReceiveMessage|theirs|AccessDenied",
                $"enqueue|Faktory|PUSH|{Reason}|forbidden",
            ],
            (await _admin.AuditOfAsync("nosy")).Select(Describe)
        );
    }

    [Fact]
    public async Task AForeignLeaseIsRecordedEvenIfTheResponseIs200()
    {
        (string mine, string theirs) = (cluster.NewQueue(0), cluster.NewQueue(1));
        ApiClient client = await _admin.CreateTokenAsync("thief", "work", mine);
        (string own, string foreign) = (await LeaseAsync(mine), await LeaseAsync(theirs));
        string acks = $$"""{"acks":[{"token":"{{own}}"},{"token":"{{foreign}}"}]}""";
        await client.OkAsync("POST /v1/leases/ack", acks);
        await client.OkAsync("POST /v1/leases", $$"""{"queues":["{{mine}}"],"finish":{{acks}} }""");
        await client.SqsAsync("DeleteMessageBatch", $$"""{"QueueUrl":"{{mine}}","Entries":[{"ReceiptHandle":"{{foreign}}"}]}""");
        Assert.Equal(
            ["POST /v1/leases/ack forbidden", "POST /v1/leases forbidden", "DeleteMessageBatch AccessDenied"],
            (await _admin.AuditOfAsync("thief")).Select(static entry => $"{entry["action"]} {entry["outcome"]}")
        );
    }

    [Theory]
    [InlineData("admin", "ok")]
    [InlineData("enqueue work", "forbidden")]
    public async Task EnqueuingADeadJobIsRecorded(string roles, string outcome)
    {
        string queue = cluster.NewQueue();
        ApiClient client = await _admin.CreateTokenAsync(queue, roles);
        string acks = $$"""{"acks":[{"token":"{{await LeaseAsync(queue)}}","then":[{"queue":"{{queue}}","state":"dead"}]}]}""";
        await client.SendAsync($"POST /v1/queues/{queue}/jobs", """{"jobs":[{},{"state":"dead","payload":"private"}]}""");
        await client.SendAsync("POST /v1/leases/ack", acks);
        await client.SendAsync("POST /v1/leases", $$"""{"queues":["{{queue}}"],"finish":{{acks}} }""");
        Assert.Equal(
            new[] { $"queues/{queue}/jobs", "leases/ack", "leases" }.Select(path =>
                $"admin|HTTP|POST /v1/{path}|Enqueues a dead job.|{outcome}"
            ),
            (await _admin.AuditOfAsync(queue)).Select(Describe)
        );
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

    private static string Describe(JsonNode entry) =>
        $"{entry["role"]}|{entry["protocol"]}|{entry["action"]}|{entry["detail"]}|{entry["outcome"]}";

    private async Task<string> LeaseAsync(string queue)
    {
        await _admin.OkAsync($"POST /v1/queues/{queue}/jobs", "{}");
        return (string)
            (await _admin.OkAsync("POST /v1/leases", $$"""{"queues":["{{queue}}"]}"""))["jobs"]![0]!["lease"]!["token"]!;
    }

    private static async Task<string?> RecordedAddressAsync(ApiClient client, string forwardedFor)
    {
        await client.OkAsync("PUT /v1/queues/forwarded", "{}", ("X-Forwarded-For", forwardedFor));
        return (string?)(await client.AuditAsync())[0]["address"];
    }
}
