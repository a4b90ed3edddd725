using System.Text.Json.Nodes;

namespace RaftQueue.Server.Tests.LongJobs;

/// <summary>A retry and the replacement of its job's resume state take effect together or not at all.</summary>
public sealed class RetryWithStateTests
{
    [Fact]
    public Task TheNextLeaseHasTheNewStateAndTheResultsOfEarlierWaits() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a");
            node.Accepted("release", node.Lease("$a"), "'then':[{'queue':'$a','ref':'c'}],'dependsOn':['#c']");
            node.Accepted("ack", node.Lease("$a"), "'result':7");
            Kill(node);
            Assert.Equal(200, Retry(node, id, "{'secret' : 1.0}").Status);
            node.Node.Restart();
            JsonNode job = node.Lease("$a")!;
            Assert.Equal(("""{"secret":1.0}""", "succeeded:7"), (job["resumeState"]!.ToJsonString(), LongJobNode.Outcomes(job)));
        });

    [Theory]
    [InlineData("", "replace the resume state")]
    [InlineData(",'force':true", "replace the resume state, with force")]
    public Task TheAuditLogRecordsTheReplacementButNotTheState(string force, string detail) => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a");
            Kill(node);
            Assert.Equal(200, Retry(node, id, "'confidential'" + force).Status);
            string audit = node.Send("GET /v1/audit").Text;
            Assert.Contains($"\"{detail}\"", audit, StringComparison.Ordinal);
            Assert.DoesNotContain("confidential", audit, StringComparison.Ordinal);
        });

    [Fact]
    public Task ARejectedRetryChangesNothing() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a", "'unique':{'key':'k'}");
            Kill(node);
            string before = node.Job(id).ToJsonString();
            Assert.Equal(400, node.Send($"POST /v1/jobs/{id}/retry", "{'resumeState':1}").Status);
            Assert.Equal(400, Retry(node, id, "1", ifMatch: "*").Status);
            Assert.Equal(412, Retry(node, id, "1", ifMatch: "1").Status);
            Assert.Equal(413, Retry(node, id, $"'{new string('x', (1 << 20) - 1)}'").Status);
            node.Enqueue("$a", "'unique':{'key':'k'}");
            Assert.Equal("unique_conflict", (string?)Retry(node, id, "1").Json["code"]);
            Assert.Equal(before, node.Job(id).ToJsonString());
        });

    [Fact]
    public Task ABlockedJobRejectsAState() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a", $"'dependsOn':['{node.Enqueue("$b")}']");
            Assert.Equal("wrong_state", (string?)Retry(node, id, "1").Json["code"]);
        });

    [Theory]
    [InlineData("'larger'", 429, "old")]
    [InlineData("'new'", 200, "new")]
    [InlineData("null", 200, "old")]
    public Task AFullQuotaRejectsOnlyALargerState(string state, int status, string stored) => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a");
            Kill(node);
            node.Ok("PUT /v1/quotas/$a", "{'maxBytes':1}");
            Assert.Equal((status, stored), (Retry(node, id, state).Status, (string?)node.Job(id)["resumeState"]));
        });

    private static void Kill(LongJobNode node) => node.Accepted("nack", node.Lease("$a"), "'dead':true,'resumeState':'old'");

    private static Reply Retry(LongJobNode node, string id, string state, string? ifMatch = null) =>
        node.Node.Complete(
            node.Node.BeginAsync(
                $"POST /v1/jobs/{id}/retry",
                LongJobNode.Expand($"{{'resumeState':{state}}}"),
                headers: ("If-Match", ifMatch ?? $"{node.Job(id)["version"]}")
            )
        );
}
