using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>A bulk retry with the filter <c>retrying</c> ends the backoff of jobs, and changes nothing else.</summary>
public sealed class RetryNowTests
{
    private const string Backoff = "'retry':{'backoff':'fixed','baseMs':3600000}";
    private const string Delay = "'delayMs':3600000";

    [Fact]
    public Task AllJobsInABackoffRunInEnqueueOrder() => LongJobNode.RunAsync(3, node =>
        {
            JsonArray LeaseAll() => node.Ok("POST /v1/leases", "{'queues':['$a'],'maxJobs':200}")["jobs"]!.AsArray();
            node.Ok("POST /v1/queues/$a/jobs", $"{{'jobs':[{string.Join(',', Enumerable.Repeat($"{{{Backoff}}}", 200))}]}}");
            JsonArray failed = LeaseAll();
            string nacks = string.Join(',', failed.Select(job => $"{{'token':'{job!["lease"]!["token"]}'}}"));
            node.Ok("POST /v1/leases/nack", $"{{'nacks':[{nacks}]}}");
            string other = Fail(node, "$b");
            Assert.Equal(201, RetryNow(node));
            Assert.Equal(failed.Select(job => (string?)job!["id"]), LeaseAll().Select(job => (string?)job!["id"]));
            Assert.Equal("ready", node.State(other));
        });

    [Fact]
    public Task AJobKeepsItsFailuresAndItsResumeState() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a", $"'maxAttempts':2,{Backoff}");
            node.Accepted("nack", node.Lease("$a"), "'resumeState':7");
            Assert.Equal(1, RetryNow(node));
            JsonNode job = node.Lease("$a")!;
            Assert.Equal((2, 1, 7), ((int)job["attempt"]!, (int)job["failures"]!, (int)job["resumeState"]!));
            node.Accepted("nack", job);
            Assert.Equal((0, "dead/attempts"), (RetryNow(node), node.State(id)));
        });

    [Fact]
    public Task DelaysSleepsAndJobsThatDoNotMatchAreUntouched() => LongJobNode.RunAsync(1, node =>
        {
            node.Enqueue("$a", Delay);
            foreach ((string verb, string members) in new[] { ("release", $"'started':true,{Delay}"), ("reschedule", Delay) })
            {
                node.Enqueue("$a");
                node.Accepted("nack", node.Lease("$a"), "'delayMs':0");
                node.Accepted(verb, node.Lease("$a"), members);
            }

            node.Ok($"PATCH /v1/jobs/{Fail(node, "$a")}", $"{{{Delay}}}");
            node.Ok($"DELETE /v1/jobs/{Fail(node, "$a")}");
            Assert.Equal(0, RetryNow(node));
            Fail(node, "$a");
            Assert.Equal(0, RetryNow(node, ",'type':'other'"));
            node.Ok("POST /v1/jobs/bulk", "{'action':'retry','filter':{'state':['scheduled','dead']}}");
            Assert.Null(node.Lease("$a"));
        });

    [Fact]
    public Task GroupsAndLimitsStillApply() => LongJobNode.RunAsync(1, node =>
        {
            node.Ok("PUT /v1/limits/one", "{'concurrency':1}");
            string first = Fail(node, "$a", ",'limits':['one']");
            string head = Fail(node, "$a", ",'limits':['one'],'group':'g'");
            string last = node.Enqueue("$a", "'group':'g'");
            Assert.Equal(2, RetryNow(node));
            foreach (string id in new[] { first, head, last })
            {
                JsonNode? job = node.Lease("$a");
                Assert.Equal(id, (string?)job?["id"]);
                Assert.Null(node.Lease("$a"));
                node.Accepted("ack", job);
            }
        });

    [Fact]
    public Task ALateAckIsStillAccepted() => LongJobNode.RunAsync(1, node =>
        {
            JsonNode job = Expire(node);
            Assert.Equal(1, RetryNow(node));
            node.Accepted("ack", job);
            Assert.Equal("succeeded", node.State((string)job["id"]!));
        });

    [Theory]
    [InlineData(0)]
    [InlineData(60_000)]
    public Task ALateNackDoesNotTurnAPostponementIntoABackoff(int delayMs) => LongJobNode.RunAsync(1, node =>
        {
            JsonNode job = Expire(node);
            node.Ok($"PATCH /v1/jobs/{job["id"]}", "{'delayMs':30000}");
            node.Accepted("nack", job, $"'delayMs':{delayMs}");
            Assert.Equal(0, (int)node.Ok("GET /v1/queues/$a")["retrying"]!);
            Assert.Equal(0, RetryNow(node));
            Assert.Empty(node.Ok("POST /v1/leases", "{'queues':['$a'],'pullAheadMs':60000}")["jobs"]!.AsArray());
        });

    private static string Fail(LongJobNode node, string queue, string members = "")
    {
        string id = node.Enqueue(queue, Backoff + members);
        node.Accepted("nack", node.Lease(queue));
        return id;
    }

    private static JsonNode Expire(LongJobNode node)
    {
        node.Enqueue("$a", Backoff);
        JsonNode job = node.Ok("POST /v1/leases", "{'queues':['$a'],'leaseMs':1000}")["jobs"]![0]!;
        node.Advance(2_000);
        return job;
    }

    /// <summary>Returns the number of changed jobs.</summary>
    private static int RetryNow(LongJobNode node, string criteria = "")
    {
        JsonNode accepted = node.Ok("POST /v1/jobs/bulk", $"{{'action':'retry','filter':{{'retrying':true{criteria}}}}}");
        node.Advance(1_000);
        JsonNode operation = node.Ok($"GET /v1/operations/{accepted["operation"]}");
        Assert.Equal("done", (string?)operation["state"]);
        return (int)operation["changed"]!;
    }
}
