using System.Text.Json.Nodes;
using RaftQueue.JobService;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Tests.Access;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests job logs and release reasons.</summary>
public sealed class JobLogTests(SecuredCluster cluster) : IClassFixture<SecuredCluster>
{
    private ApiClient Admin => cluster.Admin;

    [Theory]
    [InlineData("ack", "", false)]
    [InlineData("nack", "", false)]
    [InlineData("extend", ""","leaseMs":60000""", false)]
    [InlineData("reschedule", ""","delayMs":60000""", false)]
    [InlineData("ack", "", true)]
    [InlineData("nack", "", true)]
    [InlineData("reschedule", ""","delayMs":60000""", true)]
    public async Task EachCallAddsItsLinesOnce(string verb, string fields, bool isInLeaseRequest)
    {
        (string Id, string Token)[] jobs =
        [
            await LeaseNewAsync(Admin, cluster.NewQueue(0)),
            await LeaseNewAsync(Admin, cluster.NewQueue(1)),
        ];
        IEnumerable<string> items = jobs.Select(job =>
            $$"""
                {"token":"{{job.Token}}"{{fields}},
                 "logs":[{"message":"of {{job.Id}}"},{"at":"2026-01-01T01:00:00+01:00","level":"error","message":"a\nb"}]}
                """
        );
        string body = $$"""{"{{verb}}s":[{{string.Join(',', items)}}]}""";
        for (int i = 0; i < 2; i++)
        {
            JsonNode reply = isInLeaseRequest
                ? await Admin.OkAsync("POST /v1/leases", $$"""{"queues":["empty"],"finish":{{body}} }""")
                : await Admin.OkAsync($"POST /v1/leases/{verb}", body);
            Assert.Equal(["ok", "ok"], reply["results"]!.AsArray().Select(result => (string?)result!["status"]));
        }

        foreach ((string id, _) in jobs)
        {
            JsonNode log = await Admin.OkAsync($"GET /v1/jobs/{id}/logs");
            Assert.Equal([$"1 info of {id}", "1 error a\nb"], Lines(log));
            Assert.Equal("2026-01-01T00:00:00.000Z", (string?)log["logs"]![1]!["at"]);
            Assert.Null(log["dropped"]);
        }
    }

    [Fact]
    public async Task ALogIsBoundedAndIsNotPartOfALeaseOrListing()
    {
        string queue = cluster.NewQueue();
        (string id, string token) = await LeaseNewAsync(Admin, queue);
        Assert.Equal("""{"logs":[]}""", (await Admin.SendAsync($"GET /v1/jobs/{id}/logs")).Text.Trim());
        string lines = string.Join(',', Enumerable.Repeat($$"""{"message":"{{new string('€', 6_000)}}"}""", 5));
        await CallAsync(Admin, "nack", token, $$""" "delayMs":0,"logs":[{{lines}},{"message":"marker"}]""");

        JsonNode log = await Admin.OkAsync($"GET /v1/jobs/{id}/logs");
        Assert.Equal([.. Enumerable.Repeat($"1 info {new string('€', 16_384 / 3)}", 3), "1 info marker"], Lines(log));
        Assert.Equal(2, (int)log["dropped"]!);
        Reply[] others =
        [
            await Admin.SendAsync("POST /v1/leases", $$"""{"queues":["{{queue}}"]}"""),
            await Admin.SendAsync($"GET /v1/jobs?queue={queue}"),
            await Admin.SendAsync($"GET /v1/jobs/{id}"),
        ];
        Assert.All(others, reply => Assert.Contains(id, reply.Text, StringComparison.Ordinal));
        Assert.All(others, reply => Assert.DoesNotContain("marker", reply.Text, StringComparison.Ordinal));
        Assert.Equal("job_not_found", await Admin.OutcomeAsync("GET /v1/jobs/none/logs"));
    }

    [Theory]
    [InlineData("""[{"msg":"a"}]""", "logs/0/msg: Unknown field", """info {"msg":"a"}""")]
    [InlineData("""[{"message":1}]""", "logs/0/message: Must be a string", """info {"message":1}""")]
    [InlineData("""[{"message":"a\ud83d","level":"error"}]""", "lone surrogate", "error a\ufffd")]
    [InlineData("""[{"message":"a","\udc00":1}]""", "lone surrogate", "info a")]
    [InlineData("""[{"message":"a","level":""}]""", "logs/0/level: Must not be empty", "info a")]
    [InlineData("""[{"message":"a","level":30}]""", "logs/0/level: Must be a string", "info a")]
    [InlineData("""[{"message":"a","at":"2026-01-01T00:00:00"}]""", "logs/0/at: Must be an RFC 3339 time", "info a")]
    [InlineData("""[{"message":"a","at":1767225600}]""", "logs/0/at: Must be a string", "info a")]
    [InlineData("""[{"message":"a","attempt":1}]""", "logs/0/attempt: Unknown field", "info a")]
    [InlineData("""["a"]""", "logs/0: Must be an object", "info a")]
    [InlineData("\"a\"", "logs: Must be an array", "info a")]
    public async Task AnInvalidLineIsStoredWithAWarningAndTheJobFinishes(string logs, string warning, string stored)
    {
        foreach (bool isInLeaseRequest in (bool[])[false, true])
        {
            (string id, string token) = await LeaseNewAsync(Admin, cluster.NewQueue());
            string body = $$"""{"acks":[{"token":"{{token}}","logs":{{logs}} }]}""";
            JsonNode reply = isInLeaseRequest
                ? await Admin.OkAsync("POST /v1/leases", $$"""{"queues":["empty"],"finish":{{body}} }""")
                : await Admin.OkAsync("POST /v1/leases/ack", body);
            Assert.Equal("ok", (string?)reply["results"]![0]!["status"]);
            string[] lines = [.. Lines(await Admin.OkAsync($"GET /v1/jobs/{id}/logs"))];
            Assert.Equal([$"1 {stored}"], lines[1..]);
            Assert.Matches($"^1 warning .*{warning}", lines[0]);
        }
    }

    [Fact]
    public async Task RepeatedInvalidLinesAddOneWarningAndNoDuplicates()
    {
        (string id, string token) = await LeaseNewAsync(Admin, cluster.NewQueue());
        const string Line = """{"at":"2026-01-01T00:00:00Z","level":30,"message":"a"}""";
        await CallAsync(Admin, "extend", token, $""" "leaseMs":60000,"logs":[{Line}]""");
        await CallAsync(Admin, "nack", token, $$""" "logs":[{{Line}},{"message":"b","at":1}]""");
        Assert.Equal(["1 info a", "1 info b"], Lines(await Admin.OkAsync($"GET /v1/jobs/{id}/logs")).Skip(1));
    }

    [Fact]
    public async Task ACallWithTooManyLinesKeepsTheNewest()
    {
        (string id, string token) = await LeaseNewAsync(Admin, cluster.NewQueue());
        string lines = string.Join(',', Enumerable.Range(1, 10_005).Select(i => $$"""{"message":"{{i}}"}"""));
        await CallAsync(Admin, "ack", token, $""" "logs":[{lines}]""");
        string[] stored = [.. Lines(await Admin.OkAsync($"GET /v1/jobs/{id}/logs"))];
        Assert.Equal("1 info 10005", stored[^2]);
        Assert.Matches("^1 warning .*oldest 5 ", stored[^1]);
    }

    [Theory]
    [InlineData(""" "logs":[{"message":"\ud800"}],"result":"\ud800" """)]
    [InlineData(""" "result":"\ud800","logs":[{"message":"\ud800"}]""")]
    [InlineData(""" "result":{"logs":"\ud800"}""")]
    public void InvalidTextOutsideTheLinesIsRejected(string fields)
    {
        byte[] body = Encoding.UTF8.GetBytes($$"""{"acks":[{"token":"t",{{fields}} }]}""");
        Assert.Contains("surrogate", Parsing.ItemRejection(body, LeaseVerb.Ack)!.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void InvalidBytesAndKeysInLinesDoNotRejectTheCall()
    {
        byte[] json = [.. """{"acks":[{"token":"t","logs":[{"message":"a"""u8, 0xff, .. "\"}]}]}"u8];
        byte[] start = [0x81, 0xa4, .. "acks"u8, 0x91, 0x82, 0xa5, .. "token"u8, 0xa1, .. "t"u8, 0xa4, .. "logs"u8, 0x91, 0x81];
        (byte[] Body, BodyFormat Format)[] calls =
        [
            (json, BodyFormat.Json),
            ([.. start, 0xa7, .. "message"u8, 0xa1, 0xff], BodyFormat.MessagePack),
            ([.. start, 1, 2], BodyFormat.MessagePack),
        ];
        foreach ((byte[] body, BodyFormat format) in calls)
        {
            var scratch = new RequestScratch();
            scratch.Body.Write(body);
            using var request = new LeaseVerbRequest(new RequestLimits(), scratch, LeaseVerb.Ack, 1, null);
            Assert.Null(BodyParsing.Run(request, scratch, format));
            Assert.Null(Assert.Single(request.Items).Rejection);
        }
    }

    [Fact]
    public async Task ConsecutiveReleasesAreOneAttemptWithTheLatestReason()
    {
        string queue = cluster.NewQueue();
        (string id, string token) = await LeaseNewAsync(Admin, queue);
        await CallAsync(Admin, "release", token, "\"reason\":\"first\"");
        await CallAsync(Admin, "release", await LeaseAsync(Admin, queue), "\"reason\":\"second\"");
        JsonNode job = await Admin.OkAsync($"GET /v1/jobs/{id}");
        JsonNode attempt = Assert.Single(job["attempts"]!.AsArray())!;
        Assert.Equal("released second 2", $"{attempt["outcome"]} {attempt["reason"]} {attempt["count"]}");
        Assert.Null(attempt["error"]);
        Assert.Null(job["error"]);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task ABackupContainsTheLogs()
    {
        await using var own = new SecuredCluster();
        await own.InitializeAsync();
        (string id, string token) = await LeaseNewAsync(own.Admin, own.NewQueue(1));
        await CallAsync(own.Admin, "ack", token, """ "logs":[{"message":"line"}]""");
        await own.RestoreAsync((await own.Admin.SendAsync("GET /v1/cluster/backup")).Body, "restored");
        Assert.Equal(["1 info line"], Lines(await own.Admin.OkAsync($"GET /v1/jobs/{id}/logs")));
    }

    private static IEnumerable<string> Lines(JsonNode log) =>
        log["logs"]!.AsArray().Select(line => $"{line!["attempt"]} {line["level"]} {line["message"]}");

    private static async Task CallAsync(ApiClient client, string verb, string token, string fields)
    {
        JsonNode reply = await client.OkAsync(
            $"POST /v1/leases/{verb}",
            $$"""{"{{verb}}s":[{"token":"{{token}}",{{fields}} }]}"""
        );
        Assert.Equal("ok", (string?)reply["results"]![0]!["status"]);
    }

    private static async Task<(string Id, string Token)> LeaseNewAsync(ApiClient client, string queue) =>
        ((string)(await client.OkAsync($"POST /v1/queues/{queue}/jobs", "{}"))["id"]!, await LeaseAsync(client, queue));

    private static async Task<string> LeaseAsync(ApiClient client, string queue)
    {
        JsonNode reply = await client.OkAsync("POST /v1/leases", $$"""{"queues":["{{queue}}"],"leaseMs":600000}""");
        return (string)reply["jobs"]![0]!["lease"]!["token"]!;
    }
}
