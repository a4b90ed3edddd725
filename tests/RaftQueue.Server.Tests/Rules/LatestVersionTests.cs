using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>A replacement of a waiting job runs, is rejected, or is stored as a dead job.</summary>
public sealed class LatestVersionTests
{
    private const string Key = "'unique':{'key':'k','onConflict':'replace'}";
    private const string Debounce = "'delayMs':5000,'unique':{'key':'k','onConflict':'replace','maxDelayMs':8000}";

    [Theory]
    [InlineData("payload", 1)]
    [InlineData("type", 1)]
    [InlineData("patch", 1)]
    [InlineData("source", 12)]
    public Task OnlyADifferentVersionResetsTheFailures(string change, int failures) => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a", $"'maxAttempts':{failures + 4},{Key}");
            for (int i = 0; i < 12; i++)
            {
                if (change == "patch")
                    node.Ok($"PATCH /v1/jobs/{id}", $"{{'payload':{i},'delayMs':0}}");
                else
                    Assert.Equal(id, node.Enqueue("$a", $"'{change}':'v{i}',{Key}"));
                node.Accepted("nack", node.Lease("$a"));
            }

            Assert.Equal((12, failures), ((int)node.Job(id)["attempt"]!, (int)node.Job(id)["failures"]!));
            node.Advance(10_000);
            Assert.Equal(failures == 1 ? "ready" : "scheduled", node.State(id));
        });

    [Theory]
    [InlineData(1, "retrying")]
    [InlineData(3, "retrying")]
    [InlineData(1, "dependent")]
    [InlineData(3, "dependent")]
    [InlineData(3, "policy")]
    public Task DependenciesThatCannotBeAddedAreRejectedOrDead(int shards, string cause) => LongJobNode.RunAsync(shards, node =>
        {
            string gate = node.Enqueue("$c", "'external':true");
            string holder = node.Enqueue(
                "$a",
                cause == "policy" ? $"'dependsOn':['{gate}'],'onDependencyFailure':'run',{Key}" : Key
            );
            if (cause == "retrying")
                node.Accepted("nack", node.Lease("$a"));
            if (cause == "dependent")
                node.Enqueue("$c", $"'dependsOn':['{holder}']");
            string newer = $"'payload':2,'dependsOn':['{gate}'],{Key}";
            Assert.Equal(holder, (string?)Conflict(node, newer, "/unique")["jobId"]);
            Conflict(node, $"'jobs':[{{}},{{{newer}}}]", "/jobs/1/unique");

            node.Enqueue("$b");
            JsonNode result = node.Call("ack", node.Lease("$b"), $"'then':[{{'queue':'$a',{newer}}}]");
            Assert.Equal(shards == 1 ? "invalid" : "ok", (string?)result["status"]);
            if (shards == 1)
                return;
            string dead = TheDeadJob(node);
            Assert.Equal(409, node.Send($"POST /v1/jobs/{dead}/retry").Status);
            node.Ok($"DELETE /v1/jobs/{holder}");
            node.Ok($"POST /v1/jobs/{dead}/retry");
            Assert.Null(node.Lease("$a"));
            node.Ok($"POST /v1/jobs/{gate}/complete");
            Assert.Equal(2, (int)node.Lease("$a")!["payload"]!);
        });

    [Fact]
    public Task ABatchIsCheckedAgainstItsOwnJobs() => LongJobNode.RunAsync(1, node =>
        {
            const string Newer = $"{{'payload':2,'dependsOn':['#y'],{Key}}}";
            Conflict(node, $"'jobs':[{{'ref':'x',{Key}}},{{'ref':'y','dependsOn':['#x']}},{Newer}]", "/jobs/2/unique");
            Assert.Empty(node.Ok("GET /v1/jobs")["jobs"]!.AsArray());
            JsonNode accepted = node.Ok("POST /v1/queues/$a/jobs", $"{{'jobs':[{{{Key}}},{{'ref':'y'}},{Newer}]}}");
            Assert.True((bool)accepted["jobs"]![2]!["replaced"]!);
        });

    [Theory]
    [InlineData("'external':true")]
    [InlineData("'state':'dead'")]
    public Task AJobThatNoWorkerMayRunIsRejected(string kind) => LongJobNode.RunAsync(1, node =>
        {
            node.Enqueue("$a", Key);
            Conflict(node, $"{kind},{Key}", "/unique");
        });

    [Fact]
    public Task ANackThatCannotReplaceItsOwnJobStoresADeadJob() => LongJobNode.RunAsync(1, node =>
        {
            node.Enqueue("$a", Key);
            string then = $"'then':[{{'queue':'$a','dependsOn':['{node.Enqueue("$b")}'],{Key}}}]";
            Assert.Equal(node.Accepted("nack", node.Lease("$a"), then)[0], TheDeadJob(node));
        });

    [Theory]
    [InlineData("enqueue")]
    [InlineData("then")]
    [InlineData("schedule")]
    public Task MaxDelayCountsFromTheCreationOrTheLatestReschedule(string path) => LongJobNode.RunAsync(3, node =>
        {
            node.Ok("PUT /v1/schedules/s", $"{{'everyMs':86400000,'queue':'$a','job':{{{Debounce}}}}}");
            string id = node.Enqueue("$a", Debounce);
            for (int run = 0; run < 2; run++)
            {
                foreach (string state in new[] { "scheduled", "scheduled", "ready", "ready" })
                {
                    node.Advance(3_000);
                    node.Enqueue("$b");
                    if (path == "enqueue")
                        node.Enqueue("$a", Debounce);
                    else if (path == "then")
                        node.Accepted("ack", node.Lease("$b"), $"'then':[{{'queue':'$a',{Debounce}}}]");
                    else
                        node.Ok("POST /v1/schedules/s/run");
                    Assert.Equal(state, node.State(id));
                }

                node.Accepted("reschedule", node.Lease("$a"), "'delayMs':60000");
            }
        });

    [Theory]
    [InlineData("nack", "scheduled scheduled ready")]
    [InlineData("expiry", "scheduled scheduled ready")]
    [InlineData("retry", "scheduled scheduled ready")]
    [InlineData("release", "ready ready ready")]
    public Task MaxDelayRestartsAfterEachRun(string end, string states) => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a", Debounce);
            node.Advance(9_000);
            for (int run = 0; run < 3; run++)
            {
                JsonNode job = node.Lease("$a")!;
                if (end == "expiry")
                    node.Advance((long)job["lease"]!["remainingMs"]! + 100);
                else
                    node.Accepted(end == "retry" ? "ack" : end, job);
                if (end == "retry")
                    node.Ok($"POST /v1/jobs/{id}/retry");
                foreach (string state in states.Split(' '))
                {
                    node.Advance(3_000);
                    Assert.Equal(id, node.Enqueue("$a", Debounce));
                    Assert.Equal(state, node.State(id));
                }
            }
        });

    /// <summary>A schedule's job cannot be dead or have dependencies, so only an external one can conflict.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task AScheduleThatCannotReplaceStoresADeadJob(bool isManual) => LongJobNode.RunAsync(1, node =>
        {
            string holder = node.Enqueue("$a", $"'payload':1,{Key}");
            node.Ok("PUT /v1/schedules/s", $"{{'everyMs':60000,'queue':'$a','job':{{'payload':2,'external':true,{Key}}}}}");
            if (isManual)
                node.Ok("POST /v1/schedules/s/run");
            else
                node.Advance(60_000);
            Assert.Equal(2, (int)node.Job(TheDeadJob(node))["payload"]!);
            Assert.Equal(("ready", 1), (node.State(holder), (int)node.Job(holder)["payload"]!));
        });

    [Fact]
    public Task MaxDelayNeedsReplaceAndAlsoBoundsTheFirstJob() => LongJobNode.RunAsync(1, node =>
        {
            JsonNode problem = node.Send("POST /v1/queues/$a/jobs", "{'unique':{'key':'k','maxDelayMs':1}}").Json;
            Assert.Equal((400, "/unique/maxDelayMs"), ((int)problem["status"]!, (string?)problem["errors"]![0]!["pointer"]));
            string id = node.Enqueue("$a", Debounce.Replace("5000", "60000", StringComparison.Ordinal));
            node.Advance(9_000);
            Assert.Equal("ready", node.State(id));
        });

    private static JsonNode Conflict(LongJobNode node, string members, string pointer)
    {
        JsonNode problem = node.Send("POST /v1/queues/$a/jobs", $"{{{members}}}").Json;
        Assert.Equal(("unique_conflict", pointer), ((string?)problem["code"], (string?)problem["errors"]?[0]!["pointer"]));
        return problem;
    }

    private static string TheDeadJob(LongJobNode node)
    {
        string id = (string)Assert.Single(node.Ok("GET /v1/jobs?state=dead")["jobs"]!.AsArray())!["id"]!;
        Assert.StartsWith("unique_conflict", (string?)node.Job(id)["error"], StringComparison.Ordinal);
        return id;
    }
}
