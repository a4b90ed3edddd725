using System.Text.Json.Nodes;
using RaftQueue.Primitives;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>A cluster whose nodes were updated, but whose version is still 4.</summary>
public sealed class Version4Tests
{
    private const string Ack = "{'acks':[{'token':'TOKEN','unlessCancelled':true}]}";
    private const string Patch = "'token':'TOKEN','resumePatch':[],'resumeSequence':2";

    [Theory]
    [InlineData("PUT /v1/queues/q", "{'onDead':'hold'}", "onDead")]
    [InlineData("PATCH /v1/queues/q", "{'onDead':'continue'}", "onDead")]
    [InlineData("GET /v1/jobs?holdsGroup=true", null, "holdsGroup")]
    [InlineData("GET /v1/jobs?unreadMessages=true", null, "unreadMessages")]
    [InlineData("GET /v1/dead/reasons?holdsGroup=true", null, "holdsGroup")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'holdsGroup':true},'action':'cancel'}", "holdsGroup")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'unreadMessages':true},'action':'delete'}", "unreadMessages")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'schedule':'s'},'action':'delete'}", "schedule")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'failedAfter':'2030-01-01T00:00:00Z'},'action':'retry'}", "failedAfter")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'failedBefore':'2030-01-01T00:00:00Z'},'action':'retry'}", "failedBefore")]
    [InlineData("GET /v1/jobs/count?holdsGroup=true", null, "holdsGroup")]
    [InlineData("PUT /v1/schedules/s", "{'queue':'q','cron':'@daily','startAt':'2030-01-01T00:00:00Z'}", "startAt")]
    [InlineData("PUT /v1/schedules/s", "{'queue':'q','cron':'@daily','endAt':'2030-01-01T00:00:00Z'}", "endAt")]
    [InlineData("PUT /v1/schedules/s", "{'queue':'q','everyMonths':1,'startAt':'2030-01-01T00:00:00Z'}", "everyMonths")]
    [InlineData("POST /v1/queues/q/jobs", "{'jobs':[{'deduplicationKey':'row'}]}", "deduplicationKey")]
    [InlineData("POST /v1/leases/ack", Ack, "unlessCancelled")]
    [InlineData("POST /v1/leases", $"{{'queues':['q'],'finish':{Ack}}}", "unlessCancelled")]
    [InlineData("POST /v1/leases/nack", $"{{'nacks':[{{{Patch},'resumeBase':1}}]}}", "resumePatch")]
    [InlineData("POST /v1/leases/release", $"{{'releases':[{{{Patch},'resumeBase':1}}]}}", "resumePatch")]
    [InlineData("POST /v1/leases/extend", $"{{'extends':[{{{Patch},'leaseMs':1000}}]}}", "resumePatch")]
    public Task ANewInputNeedsTheUpgrade(string request, string? body, string name) =>
        RunAsync(node =>
        {
            string id = node.Enqueue("q");
            body = body?.Replace("TOKEN", (string?)node.Lease("q")!["lease"]!["token"], StringComparison.Ordinal);
            string before = node.State(id);
            JsonNode problem = node.Send(request, body).Json;
            Assert.Equal(("upgrade_required", before), ((string?)problem["code"], node.State(id)));
            Assert.Contains(name, (string?)problem["detail"], StringComparison.Ordinal);

            Upgrade(node);
            node.Ok(request, body);
        });

    [Fact]
    public Task AScheduleGetsItsTagAndItsBackfillWithTheUpgrade() =>
        RunAsync(node =>
        {
            const string Period = "{'from':'2027-01-01T00:00:00Z','to':'2027-01-02T00:00:00Z'}";
            Assert.Null(node.Put("'cron':'@daily'")["etag"]);
            Assert.Single(node.Ok("GET /v1/schedules?prefix=s&queue=$a")["schedules"]!.AsArray());
            Assert.Equal("upgrade_required", node.Send("POST /v1/schedules/s/backfill", Period).Code);
            Assert.Equal("upgrade_required", node.SendWith("DELETE /v1/schedules/s", null, ("If-Match", "*")).Code);

            Upgrade(node);
            (string, string) condition = ("If-Match", (string)node.Schedule()["etag"]!);
            Assert.Equal(201, node.SendWith("POST /v1/schedules/s/backfill", Period, condition).Status);
        });

    [Fact]
    public Task RequestsThatUseNoNewRuleAreAccepted() =>
        RunAsync(node =>
        {
            node.Ok("PUT /v1/queues/q", "{'concurrency':3,'deadLetterQueue':'dead','onDead':null}");
            string settings = node.Ok("GET /v1/queues/q")["settings"]!.ToJsonString();
            Assert.Equal("""{"concurrency":3,"deadLetterQueue":"dead"}""", settings);
            node.Ok("PUT /v1/queues/q", settings);
            node.Ok("PATCH /v1/queues/q", "{'onDead':null}");
            node.Enqueue("q");
            node.Accepted("release", node.Lease("q"), "'resumeState':{}");
            JsonNode job = node.Lease("q")!;
            Assert.Null(job["lease"]!["acceptsPatches"]);
            node.Accepted("ack", job, "'unlessCancelled':false");
        });

    [Theory]
    [InlineData(null, 200)]
    [InlineData(14 * LongJobNode.DayMs, 404)]
    public Task AJobThatIsDeadAtTheUpgradeStaysUnlessTheDefaultIsSet(long? defaultMs, int status) =>
        LongJobNode.RunAsync(
            1,
            options => (defaultMs is { } set ? options with { DefaultKeepDeadMs = set } : options) with { MaxClusterVersion = 4 },
            node =>
            {
                string id = node.Enqueue("q");
                node.Accepted("nack", node.Lease("q"), "'dead':true");
                Upgrade(node);
                node.Advance(21 * LongJobNode.DayMs);
                Assert.Equal(status, node.Send($"GET /v1/jobs/{id}").Status);
            }
        );

    internal static Task RunAsync(Action<LongJobNode> test) =>
        LongJobNode.RunAsync(2, static options => options with { MaxClusterVersion = 4 }, test);

    internal static void Upgrade(LongJobNode node)
    {
        node.Node.Restart(static options => options with { MaxClusterVersion = ClusterVersions.Newest });
        node.Node.Complete(Runtime.ClusterUpgrade.RunAsync(node.Node.Server.Node));
        node.Node.Settle();
    }
}
