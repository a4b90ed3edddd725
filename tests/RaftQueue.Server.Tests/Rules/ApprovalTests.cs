using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;
using RaftQueue.Server.Tests.Shards;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>Who may complete an external job, and how long its outcome lasts.</summary>
public sealed class ApprovalTests
{
    private const string Rejection = "{'error':'denied'}";
    private const long WindowMs = 600_000;

    private static readonly string Approvals = VirtualNode.QueueIn(1, 4);
    private static readonly string Other = VirtualNode.QueueIn(2, 4);

    public static TheoryData<int> Shards => [1, 4];

    [Theory]
    [MemberData(nameof(Shards))]
    public Task CompletingNeedsOperateOrCompleteForTheQueue(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string request = $"POST /v1/jobs/{node.Enqueue(Approvals, "'external':true,'payload':'secret'")}/complete";
            string application = node.Token("'roles':['read','enqueue','work'],'queues':['*']");
            Assert.Equal(403, node.Send(request, token: application).Status);
            foreach (string role in new[] { "complete", "operate" })
            {
                Assert.Equal(403, node.Send(request, token: node.Token($"'roles':['{role}'],'queues':['{Other}']")).Status);
                Reply reply = node.Send(request, token: TokenFor(node, role));
                Assert.Equal(200, reply.Status);
                Assert.DoesNotContain("secret", reply.Text, StringComparison.Ordinal);
            }
        });

    [Theory]
    [MemberData(nameof(Shards))]
    public Task TheCompleteRoleFindsOnlyExternalJobsAndOnlyByKey(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string token = TokenFor(node, "complete");
            string id = node.Enqueue(Approvals, "'external':true,'payload':'secret','unique':{'key':'k'}");
            node.Ok($"POST /v1/jobs/{id}/complete");
            node.Enqueue(Approvals, "'unique':{'key':'k'}");
            node.Enqueue(Other, "'external':true,'unique':{'key':'k'}");
            foreach (string query in new[] { $"queue={Approvals}&uniqueKey=k&order=newest&limit=1", "uniqueKey=k" })
            {
                JsonNode page = node.Send($"GET /v1/jobs?{query}", token: token).Json;
                JsonNode found = Assert.Single(page["jobs"]!.AsArray())!;
                Assert.Equal((id, null, null), ((string?)found["id"], found["payload"], page["next"]));
            }

            foreach (string path in new[] { "", $"?queue={Approvals}", $"?queue={Other}&uniqueKey=k", $"/{id}" })
                Assert.Equal(403, node.Send($"GET /v1/jobs{path}", token: token).Status);
            Assert.Equal(403, node.Send($"POST /v1/jobs/{id}/retry", token: token).Status);
        });

    [Theory]
    [MemberData(nameof(Shards))]
    public Task TheJobNamesWhoCompletedItUntilItIsRetried(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string id = node.Enqueue(Approvals, "'external':true");
            string request = $"POST /v1/jobs/{id}/complete";
            Assert.Equal("AdminToken", (string?)node.Ok(request, Rejection)["completedBy"]);
            Assert.Null(node.Ok($"POST /v1/jobs/{id}/retry")["completedBy"]);
            node.Send(request, token: TokenFor(node, "complete"));
            Assert.Equal("may-complete", (string?)node.Ok(request)["completedBy"]);
            node.Node.Restart();
            Assert.Equal("may-complete", (string?)node.Ok("GET /v1/jobs?fields=completedBy")["jobs"]![0]!["completedBy"]);
        });

    [Theory]
    [MemberData(nameof(Shards))]
    public Task AnExternalJobIsNeverDeadLettered(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            node.Ok($"PUT /v1/queues/{Approvals}", $"{{'deadLetterQueue':'{Other}'}}");
            (string rejected, string expired) = RejectOneAndExpireOne(node);
            Assert.Equal(("dead/external", "dead/expired"), (node.State(rejected), node.State(expired)));
            Assert.Empty(node.Ok($"GET /v1/jobs?queue={Other}")["jobs"]!.AsArray());
        });

    [Theory]
    [InlineData(1, "redrive")]
    [InlineData(4, "redrive")]
    [InlineData(1, "retry")]
    [InlineData(4, "retry")]
    [InlineData(1, "move")]
    [InlineData(4, "move")]
    public Task OnlyARetryByIdReopensARejectedApproval(int shards, string action) => LongJobNode.RunAsync(shards, node =>
        {
            (string rejected, string expired) = RejectOneAndExpireOne(node);
            string to = action == "move" ? $",'to':'{Other}'" : "";
            JsonNode begun =
                action == "redrive"
                    ? node.Ok($"POST /v1/queues/{Approvals}/redrive")
                    : node.Ok("POST /v1/jobs/bulk", $"{{'filter':{{'queue':'{Approvals}'}},'action':'{action}'{to}}}");
            JsonNode done = node.Ok($"GET /v1/operations/{begun["operation"]}");
            Assert.Equal(action == "move" ? (0, 2) : (1, 1), ((int)done["changed"]!, (int)done["skipped"]!));
            Assert.Equal(action == "move" ? "dead/expired" : "blocked/external", node.State(expired));
            Assert.Equal(409, node.Send($"POST /v1/jobs/{rejected}/complete").Status);
            node.Ok($"POST /v1/jobs/{rejected}/retry");
            node.Ok($"POST /v1/jobs/{rejected}/complete");
        });

    [Theory]
    [MemberData(nameof(Shards))]
    public Task NothingRunsOnARejectedApproval(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string id = node.Enqueue(Approvals, WithWindow("k"));
            string refund = node.Enqueue(Other, $"'dependsOn':['{id}']");
            node.Ok($"POST /v1/jobs/{id}/complete", Rejection);
            node.Ok("POST /v1/jobs/bulk", "{'filter':{'state':['dead']},'action':'retry'}");
            node.Ok($"POST /v1/jobs/{refund}/retry");
            node.Ok($"PATCH /v1/jobs/{id}", "{'payload':2}");
            Assert.Equal(id, node.Enqueue(Approvals, "'external':true,'unique':{'key':'k','onConflict':'replace'}"));
            Assert.Equal(409, node.Send($"POST /v1/jobs/{id}/complete").Status);
            Assert.Null(node.Lease(Other));
        });

    [Theory]
    [MemberData(nameof(Shards))]
    public Task AnOutcomeIsKeptUntilItsUniqueWindowEnds(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            node.Ok($"PUT /v1/queues/{Approvals}", "{'keepFinished':1,'defaults':{'keepMs':1000,'keepDeadMs':1000}}");
            string[] ids = [.. "abc".Select(key => node.Enqueue(Approvals, WithWindow($"{key}")))];
            node.Ok($"POST /v1/jobs/{ids[0]}/complete", "{'result':7}");
            node.Ok($"POST /v1/jobs/{ids[1]}/complete", Rejection);
            node.Ok($"DELETE /v1/jobs/{ids[2]}");
            string[] ordinary = [node.Enqueue(Approvals), node.Enqueue(Approvals)];
            node.Accepted("ack", node.Lease(Approvals));
            node.Accepted("ack", node.Lease(Approvals));
            Assert.Equal([.. ids, ordinary[1]], Listed(node));

            node.Advance(WindowMs - 1000);
            Assert.Equal(ids, Listed(node));
            node.Enqueue(Other, $"'dependsOn':['{node.Enqueue(Approvals, WithWindow("a"))}']");
            Assert.Equal("succeeded:7", LongJobNode.Outcomes(node.Lease(Other)!));
            node.Ok("POST /v1/jobs/bulk", "{'filter':{'state':['cancelled']},'action':'delete'}");
            Assert.Equal(ids[..2], Listed(node));
            node.Advance(1000);
            Assert.Empty(Listed(node));
        });

    private static string WithWindow(string key) =>
        $"'external':true,'unique':{{'key':'{key}','until':'window','windowMs':{WindowMs}}}";

    private static string[] Listed(LongJobNode node) =>
        [.. node.Ok($"GET /v1/jobs?queue={Approvals}")["jobs"]!.AsArray().Select(job => (string)job!["id"]!)];

    private static string TokenFor(LongJobNode node, string role) =>
        (string)node.Ok("POST /v1/tokens", $"{{'name':'may-{role}','roles':['{role}'],'queues':['{Approvals}']}}")["token"]!;

    private static (string Rejected, string Expired) RejectOneAndExpireOne(LongJobNode node)
    {
        string rejected = node.Enqueue(Approvals, "'external':true");
        string expired = node.Enqueue(Approvals, "'external':true,'expireAfterMs':1000");
        node.Ok($"POST /v1/jobs/{rejected}/complete", Rejection);
        node.Advance(1000);
        return (rejected, expired);
    }
}
