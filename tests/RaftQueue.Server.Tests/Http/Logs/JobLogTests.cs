using System.Text.Json.Nodes;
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
    [InlineData("""[{}]""")]
    [InlineData("""[{"message":1}]""")]
    [InlineData("""[{"message":"a","level":""}]""")]
    [InlineData("""[{"message":"a","at":"noon"}]""")]
    [InlineData("""[{"message":"a","attempt":1}]""")]
    [InlineData("\"text\"")]
    public async Task AnInvalidLineRejectsOnlyItsToken(string logs)
    {
        (_, string first) = await LeaseNewAsync(Admin, cluster.NewQueue());
        (_, string second) = await LeaseNewAsync(Admin, cluster.NewQueue());
        JsonNode reply = await Admin.OkAsync(
            "POST /v1/leases/ack",
            $$"""{"acks":[{"token":"{{first}}","logs":{{logs}} },{"token":"{{second}}","logs":[{"message":""}]}]}"""
        );
        Assert.Equal(["invalid", "ok"], reply["results"]!.AsArray().Select(result => (string?)result!["status"]));
        Assert.Contains("logs", (string?)reply["results"]![0]!["detail"], StringComparison.Ordinal);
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
    public async Task AClusterAtVersion1FinishesJobsWithoutTheirLines()
    {
        await using var old = new SecuredCluster { MaxClusterVersion = 1 };
        await old.InitializeAsync();
        (string id, string token) = await LeaseNewAsync(old.Admin, old.NewQueue());
        await CallAsync(old.Admin, "ack", token, """ "logs":[{"message":"line"}]""");
        Assert.Equal("upgrade_required", await old.Admin.OutcomeAsync($"GET /v1/jobs/{id}/logs"));
    }

    [Fact]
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
