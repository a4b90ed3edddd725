using System.Text.Json.Nodes;

namespace RaftQueue.Server.Tests.LongJobs;

/// <summary>Tests references between follow-up jobs, and releases that wait for other jobs.</summary>
public sealed class FanOutTests
{
    private const string TwoChildren = "'dependsOn':['#x','#y'],'then':[{'queue':'$a','ref':'x'},{'queue':'$a','ref':'y'}]";
    private const string OneChild = "'dependsOn':['#x'],'then':[{'queue':'$a','ref':'x'}]";

    [Theory]
    [InlineData(1, "$b", "$c")]
    [InlineData(3, "$a", "$a")]
    [InlineData(3, "$a", "$c")]
    [InlineData(3, "$b", "$b")]
    public Task AJoiningJobReceivesTheResultsOfEarlierFollowUps(int shards, string children, string join) =>
        LongJobNode.RunAsync(shards, node =>
        {
            node.Enqueue("$a");
            string child = $"'queue':'{children}','keepMs':0";
            node.Accepted(
                "ack",
                node.Lease("$a"),
                $"'then':[{{'queue':'other'}},{{{child},'ref':'x'}},{{'queue':'$a','delayMs':900000}},{{{child},'ref':'y'}},"
                    + $"{{'queue':'{join}','dependsOn':['#y','#x']}}]"
            );
            (JsonNode? first, JsonNode? second) = (node.Lease(children), node.Lease(children));
            node.Accepted("ack", first, "'result':1");
            Assert.Null(node.Lease(join));
            node.Accepted("ack", second, "'result':2");
            Assert.Equal("succeeded:2 succeeded:1", LongJobNode.Outcomes(node.Lease(join)!));
        });

    [Fact]
    public Task AWaitingJobKeepsItsGroupAndAttemptButNotItsPermit() => LongJobNode.RunAsync(1, node =>
        {
            node.Ok("PUT /v1/queues/$a", "{'concurrency':1}");
            string id = node.Enqueue("$a", "'group':'g','maxAttempts':1,'expireAfterMs':1000");
            string behind = node.Enqueue("$a", "'group':'g'");
            JsonNode? parent = node.Lease("$a");
            string[] children = node.Accepted("release", parent, TwoChildren);
            Assert.Empty(node.Accepted("release", parent, TwoChildren));
            node.Advance(60_000);
            foreach (string child in children)
            {
                Assert.Equal("blocked/dependency", node.State(id));
                JsonNode? job = node.Lease("$a");
                Assert.Equal((child, id), ((string?)job!["id"], (string?)job["parent"]));
                node.Accepted("ack", job, "'result':7");
            }

            parent = node.Lease("$a");
            Assert.Equal((id, 1), ((string?)parent!["id"], (int)parent["attempt"]!));
            Assert.Equal("succeeded:7 succeeded:7", LongJobNode.Outcomes(parent));
            Assert.Equal("blocked", node.State(behind));
            Assert.Equal(3, node.Ok($"GET /v1/jobs/{children[0]}/flow")["jobs"]!.AsArray().Count);
        });

    [Fact]
    public Task RetryingAFailedChildRevivesItsParent() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a", "'expireAfterMs':1000");
            string child = node.Accepted("release", node.Lease("$a"), OneChild + ",'resumeState':1")[0];
            node.Accepted("nack", node.Lease("$a"), "'dead':true");
            Assert.Equal("dead/dependency", node.State(id));
            node.Ok($"POST /v1/jobs/{child}/retry");
            node.Ok($"PATCH /v1/jobs/{id}", "{'delayMs':0}");
            node.Advance(60_000);
            node.Accepted("ack", node.Lease("$a"));
            Assert.Equal(1, (int?)node.Lease("$a")?["resumeState"]);
        });

    [Fact]
    public Task ClearingTheStateOfADeadJobLetsItStartAgainWithoutItsChildren() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a");
            node.Accepted("release", node.Lease("$a"), OneChild + ",'resumeState':1");
            node.Accepted("nack", node.Lease("$a"), "'dead':true");
            node.Ok($"PATCH /v1/jobs/{id}", "{'resumeState':null}");
            node.Ok($"POST /v1/jobs/{id}/retry");
            Assert.Equal(("ready", ""), (node.State(id), LongJobNode.Outcomes(node.Job(id))));
        });

    [Theory]
    [InlineData("PATCH /v1/jobs/ID", "{'delayMs':0}")]
    [InlineData("POST /v1/queues/$a/jobs", "{'delayMs':1000,'unique':{'key':'k','onConflict':'replace'}}")]
    public Task ANewDueTimeDoesNotLetTheGroupOvertakeAWaitingJob(string request, string body) => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("$a", "'group':'g','unique':{'key':'k'}");
            string behind = node.Enqueue("$a", "'group':'g'");
            node.Accepted("release", node.Lease("$a"), OneChild);
            node.Ok(request.Replace("ID", id, StringComparison.Ordinal), body);
            Assert.Equal("blocked", node.State(behind));
        });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public Task AnEarlierWaitKeepsItsOutcomeButNoLongerBlocksTheJob(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string approval = node.Enqueue("$b", "'external':true,'expireAfterMs':5000");
            string id = node.Enqueue("$a");
            node.Accepted("release", node.Lease("$a"), $"'dependsOn':['{approval}'],'onDependencyFailure':'run'");
            node.Advance(5_000);
            node.Accepted("release", node.Lease("$a"), OneChild);
            node.Ok($"POST /v1/jobs/{approval}/retry");
            node.Accepted("ack", node.Lease("$a"), "'result':1");
            JsonNode? job = node.Lease("$a");
            Assert.Equal((id, "dead: succeeded:1"), ((string?)job?["id"], LongJobNode.Outcomes(job!)));
        });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public Task AnEventThatArrivedBeforeTheWaitIsDelivered(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string approval = node.Enqueue("$b", "'external':true");
            node.Ok($"POST /v1/jobs/{approval}/complete", "{'result':1}");
            node.Enqueue("$a");
            node.Accepted("release", node.Lease("$a"), $"'dependsOn':['{approval}']");
            Assert.Equal("succeeded:1", LongJobNode.Outcomes(node.Lease("$a")!));
        });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public Task ATimeoutBeforeTheWaitSurvivesAMove(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string approval = node.Enqueue("$b", "'external':true,'expireAfterMs':1000");
            node.Advance(1000);
            node.Ok("POST /v1/jobs/bulk", "{'filter':{'queue':'$b'},'action':'move','to':'$c'}");
            node.Enqueue("$a");
            node.Accepted("release", node.Lease("$a"), $"'dependsOn':['{approval}'],'onDependencyFailure':'run'");
            Assert.Equal("dead:", LongJobNode.Outcomes(node.Lease("$a")!));
        });

    [Fact]
    public Task ARescheduleDropsTheWaitsOfItsRun() => LongJobNode.RunAsync(1, node =>
        {
            string approval = node.Enqueue("$b", "'external':true");
            node.Enqueue("$a", $"'dependsOn':['{approval}']");
            node.Ok($"POST /v1/jobs/{approval}/complete", "{'result':1}");
            node.Accepted("release", node.Lease("$a"), $"'dependsOn':['{approval}'],'resumeState':1");
            JsonNode? job = node.Lease("$a");
            Assert.Equal("succeeded:1 succeeded:1", LongJobNode.Outcomes(job!));
            node.Accepted("reschedule", job, "'delayMs':0");
            job = node.Lease("$a");
            Assert.Equal(("succeeded:1", null), (LongJobNode.Outcomes(job!), job!["resumeState"]));
        });

    [Theory]
    [InlineData(1, "'dependsOn':['ORDINARY']", "invalid_request /dependsOn: In a release")]
    [InlineData(3, "'dependsOn':['ORDINARY']", "invalid_request /dependsOn: In a release")]
    [InlineData(1, "'dependsOn':['REMOVED']", "job_not_found /dependsOn:")]
    [InlineData(3, "'dependsOn':['REMOVED']", "job_not_found /dependsOn:")]
    [InlineData(
        1,
        "'dependsOn':['#x'],'then':[{'queue':'$a','ref':'x','dependsOn':['ORDINARY']}]",
        "invalid_request /then/0/dep"
    )]
    [InlineData(
        3,
        "'dependsOn':['#x'],'then':[{'queue':'$a','ref':'x','dependsOn':['ORDINARY']}]",
        "invalid_request /then/0/dep"
    )]
    [InlineData(1, "'dependsOn':['#x'],'then':[{'queue':'$a','ref':'x','group':'g'}]", "invalid_request /then/0/group")]
    [InlineData(1, "'dependsOn':['#x'],'then':[{'queue':'$a','ref':'x','unique':{'key':'k'}}]", "invalid_request /then/0/unique")]
    [InlineData(3, "'dependsOn':['#x'],'then':[{'queue':'$b','ref':'x'}]", "invalid_request /then/0/queue")]
    [InlineData(3, "'then':[{'queue':'$b','ref':'x'},{'queue':'$c','dependsOn':['#x']}]", "invalid_request /then/1/dependsOn")]
    [InlineData(3, "'then':[{'queue':'$b','ref':'x'},{'queue':'$a','dependsOn':['#x']}]", "invalid_request /then/1/dependsOn")]
    [InlineData(1, "'dependsOn':['#y'],'then':[{'queue':'$a','ref':'x'}]", "invalid_request /dependsOn")]
    [InlineData(1, "'onDependencyFailure':'run'", "invalid_request /onDependencyFailure")]
    public Task AWaitThatCouldNeverEndIsRejectedWithoutEffect(int shards, string members, string expected) =>
        LongJobNode.RunAsync(shards, node =>
        {
            string removed = node.Enqueue("$b", "'external':true,'keepMs':0");
            node.Ok($"POST /v1/jobs/{removed}/complete");
            members = members
                .Replace("ORDINARY", node.Enqueue("$b"), StringComparison.Ordinal)
                .Replace("REMOVED", removed, StringComparison.Ordinal);
            string id = node.Enqueue("$a", "'group':'g','unique':{'key':'k'}");
            JsonNode result = node.Call("release", node.Lease("$a"), members + ",'resumeState':1");
            Assert.StartsWith(
                $"invalid {expected}",
                $"{result["status"]} {result["code"]} {result["detail"]}",
                StringComparison.Ordinal
            );
            Assert.Equal(("leased", null), (node.State(id), node.Job(id)["resumeState"]));
            Assert.Equal(2, node.Ok("GET /v1/jobs")["jobs"]!.AsArray().Count);
        });

    [Fact]
    public Task EachItemOfARequestHasItsOwnReferences() => LongJobNode.RunAsync(1, node =>
        {
            string[] parents = [node.Enqueue("$b"), node.Enqueue("$b")];
            string items = string.Join(
                ',',
                parents.Select(_ => $"{{'token':'{node.Lease("$b")!["lease"]!["token"]}',{OneChild}}}")
            );
            JsonArray results = node.Ok("POST /v1/leases/release", $"{{'releases':[{items}]}}")["results"]!.AsArray();
            Assert.Equal(
                results.Select(result => (string?)result!["then"]![0]),
                parents.Select(id => (string?)node.Job(id)["dependencies"]![0]!["id"])
            );
        });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public Task AWorkerCanWaitOnlyForEventsInItsQueues(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string approval = node.Enqueue("$b", "'external':true");
            string id = node.Enqueue("$a");
            string release = LongJobNode.Items("release", node.Lease("$a"), $"'dependsOn':['{approval}']");
            Assert.Equal(
                403,
                node.Send("POST /v1/leases/release", release, node.Token("'roles':['work'],'queues':['$a']")).Status
            );
            node.Send("POST /v1/leases/release", release, node.Token("'roles':['work'],'queues':['$a','$b']"));
            Assert.Equal("blocked/dependency", node.State(id));
        });
}
