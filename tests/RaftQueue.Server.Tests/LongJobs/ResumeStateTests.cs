using System.Text.Json.Nodes;
using RaftQueue.Jobs;

namespace RaftQueue.Server.Tests.LongJobs;

public sealed class ResumeStateTests
{
    [Theory]
    [InlineData("extend", "'leaseMs':1000")]
    [InlineData("nack", "'delayMs':0")]
    [InlineData("release", "'delayMs':0")]
    public Task TheNextLeaseReturnsTheStateByteForByte(string verb, string members) => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a");
            node.Accepted(verb, node.Lease("$a"), members + ",'resumeState':{'n' : 1.0}");
            node.Advance(60_000);
            node.Node.Restart();
            Assert.Contains("""{"n" : 1.0}""", node.Send($"GET /v1/jobs/{id}").Text, StringComparison.Ordinal);
            JsonNode? job = node.Lease("$a");
            Assert.Equal("""{"n":1.0}""", job!["resumeState"]!.ToJsonString());
            node.Accepted("ack", job);
            Assert.Null(node.Job(id)["resumeState"]);
        });

    [Fact]
    public Task APatchAppliesToItsBaseAndReportsTheStoredSequence() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a");
            node.Accepted("nack", node.Lease("$a"), "'delayMs':0");
            JsonNode? job = node.Lease("$a");
            Assert.Null(node.Call("extend", job, "'leaseMs':9000,'resumeState':{'a':1},'resumeSequence':1")["resumeSequence"]);
            node.Node.Restart();
            Assert.Equal((1, """{"a":1}""", 1), Patch("'resumeBase':2,'resumeSequence':3"));
            Assert.Equal((2, """{"a":1,"b":2}""", 0), Patch("'resumeBase':1,'resumeSequence':2"));

            (int?, string, int?) Patch(string sequences)
            {
                const string Members = "'leaseMs':9000,'progressed':true,'resumePatch':[{'op':'add','path':'/b','value':2}],";
                int? stored = (int?)node.Call("extend", job, Members + sequences)["resumeSequence"];
                return (stored, node.Job(id)["resumeState"]!.ToJsonString(), (int?)node.Job(id)["failures"]);
            }
        });

    [Theory]
    [InlineData("nack")]
    [InlineData("release")]
    public Task AnOutcomeCanPatchTheLeasedState(string verb) => LongJobNode.RunAsync(1, node =>
        {
            const string Members = "'resumePatch':[{'op':'add','path':'/b','value':2}],'resumeSequence':2";
            string id = node.Enqueue("$a");
            JsonNode? job = node.Lease("$a");
            Assert.Null(job!["lease"]!["acceptsPatches"]);
            node.Accepted("release", job, "'resumeState':{'a':1}");
            job = node.Lease("$a");
            Assert.True((bool?)job!["lease"]!["acceptsPatches"]);
            node.Node.Restart();
            JsonNode result = node.Call(verb, job, Members + ",'resumeBase':1");
            Assert.Equal("invalid wrong_state /resumePatch", $"{result["status"]} {result["code"]} {result["pointer"]}");
            node.Accepted(verb, job, Members);
            Assert.Equal("""{"a":1,"b":2}""", node.Job(id)["resumeState"]!.ToJsonString());
        });

    [Theory]
    [InlineData("'resumePatch':[],'resumeSequence':0", "/resumeSequence")]
    [InlineData("'resumePatch':[],'resumeBase':1", "/resumeSequence")]
    [InlineData("'resumePatch':[],'resumeBase':1,'resumeSequence':1", "/resumeSequence")]
    [InlineData("'resumeState':1,'resumeBase':1,'resumeSequence':2", "/resumeBase")]
    [InlineData("'resumeState':1,'resumePatch':[],'resumeBase':1,'resumeSequence':2", "/resumePatch")]
    [InlineData("'resumePatch':[{'op':'test','path':'/a','value':1}],'resumeBase':1,'resumeSequence':2", "/resumePatch")]
    public Task AnInvalidPatchRejectsItsItem(string members, string field) => LongJobNode.RunAsync(1, node =>
        {
            node.Enqueue("$a");
            JsonNode result = node.Call("extend", node.Lease("$a"), "'leaseMs':1000," + members);
            Assert.Equal(("invalid", field), ((string?)result["status"], (string?)result["pointer"]));
        });

    [Fact]
    public Task WritesAreOrderedWithinALeaseAndFencedBetweenLeases() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a");
            JsonNode? first = node.Lease("$a");
            Assert.Equal(5, Write(first, "'resumeState':5,'resumeSequence':5"));
            Assert.Equal(5, Write(first, "'resumeState':4,'resumeSequence':4"));
            Assert.Equal(6, Write(first, "'resumeState':6"));
            Assert.Equal(6, Write(first, "'resumeState':3,'resumeSequence':3"));
            node.Advance(60_000);
            JsonNode? second = node.Lease("$a");
            Assert.Equal(1, Write(second, "'resumeState':1,'resumeSequence':1"));
            Assert.Equal(1, Write(first, "'resumeState':9,'resumeSequence':9"));

            int? Write(JsonNode? job, string members)
            {
                node.Call("extend", job, "'leaseMs':1000," + members);
                return (int?)node.Job(id)["resumeState"];
            }
        });

    [Theory]
    [InlineData("{'resumeState':null}", false)]
    [InlineData("{'payload':2,'resumeState':null}", false)]
    [InlineData("{'priority':2}", true)]
    [Trait("Category", "Long")]
    public Task APatchClearsTheStateOnlyOnRequest(string patch, bool isKept) => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a");
            node.Accepted("nack", node.Lease("$a"), "'resumeState':1");
            Assert.Equal(400, node.Send($"PATCH /v1/jobs/{id}", "{'resumeState':2}").Status);
            Assert.Equal(isKept, node.Ok($"PATCH /v1/jobs/{id}", patch)["resumeState"] is not null);
        });

    [Fact]
    public Task AnInvalidWriteRejectsOnlyItsItem() => LongJobNode.RunAsync(1, node =>
        {
            node.Enqueue("$a");
            JsonNode? job = node.Lease("$a");
            string largest = new('x', JobLimits.MaxResumeStateBytes - 2);
            Assert.Equal("payload_too_large", (string?)node.Call("release", job, $"'resumeState':'{largest}x'")["code"]);
            Assert.Equal("invalid_request", (string?)node.Call("release", job, "'resumeSequence':1")["code"]);
            node.Accepted("release", job, $"'resumeState':'{largest}'");
            Assert.Equal(largest, (string?)node.Lease("$a")!["resumeState"]);
        });

    [Fact]
    [Trait("Category", "Long")]
    public Task ALeaseResponseCountsStatesTowardItsSize() => LongJobNode.RunAsync(1, node =>
        {
            const string All = "{'queues':['$a'],'maxJobs':1000}";
            node.Ok("POST /v1/queues/$a/jobs", $"{{'jobs':[{string.Join(',', Enumerable.Repeat("{}", 140))}]}}");
            foreach (JsonNode? job in node.Ok("POST /v1/leases", All)["jobs"]!.AsArray())
                node.Accepted("release", job, $"'resumeState':'{new string('x', 65_000)}'");
            Assert.InRange(node.Ok("POST /v1/leases", All)["jobs"]!.AsArray().Count, 1, (8 << 20) / 65_000);
        });

    [Fact]
    public Task TheLargestStateAndPayloadMoveToAnotherShard() => LongJobNode.RunAsync(3, node =>
        {
            string largest = new('x', (1 << 20) - 2);
            for (int i = 0; i < 2; i++)
            {
                node.Enqueue("$a", $"'payload':'{largest}'");
                node.Accepted("nack", node.Lease("$a"), $"'dead':true,'resumeState':'{largest}'");
            }

            node.Ok("POST /v1/jobs/bulk", "{'filter':{'queue':'$a'},'action':'move','to':'$b'}");
            node.Node.Restart();
            Assert.Single(node.Ok("GET /v1/jobs?queue=$b&fields=resumeState")["jobs"]!.AsArray());
            Assert.Equal(largest, (string?)node.Lease("$b")!["resumeState"]);
        });

    [Fact]
    public Task TheStateNeedsThePermissionForPayloads() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a");
            node.Accepted("release", node.Lease("$a"), "'resumeState':'secret'");
            foreach (string request in new[] { $"GET /v1/jobs/{id}", "GET /v1/jobs", "GET /v1/jobs?fields=resumeState" })
            {
                Assert.Contains("secret", Read("true"), StringComparison.Ordinal);
                Assert.DoesNotContain("secret", Read("false"), StringComparison.Ordinal);

                string Read(string payloads) =>
                    node.Send(request, token: node.Token($"'roles':['read'],'queues':['*'],'payloads':{payloads}")).Text;
            }
        });

    [Theory]
    [InlineData("", "dead/expired")]
    [InlineData(",'resumeState':1", "ready")]
    public Task AJobThatStoredAStateNoLongerExpires(string write, string expected) => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a", "'expireAfterMs':60000");
            JsonNode? job = node.Lease("$a");
            node.Accepted("extend", job, "'leaseMs':1000" + write);
            node.Advance(2_000);
            node.Accepted("release", job);
            node.Accepted("release", node.Lease("$a"));
            node.Advance(120_000);
            Assert.Equal(expected, node.State(id));
        });
}
