using System.Text.Json.Nodes;

namespace RaftQueue.Server.Tests.LongJobs;

/// <summary>The rules for messages that concern the cluster. The conformance suite has those for workers.</summary>
public sealed class MessageTests
{
    private const string AwaitFirst = "'delayMs':86400000,'awaitMessage':{'name':'paid','index':0}";

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public Task OnlyTheAwaitedMessageEndsTheDelay(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            string id = node.Enqueue("$b", "'group':'g'");
            string next = node.Enqueue("$b", "'group':'g'");
            node.Accepted("release", node.Lease("$b"), "'delayMs':86400000,'awaitMessage':{'name':'paid','index':1}");
            node.Node.Restart();
            Assert.Equal("""{"name":"paid","index":1}""", node.Job(id)["awaitMessage"]!.ToJsonString());
            Assert.Equal(["201 0", "201 1", "201 0"], [Send(node, id, "other"), Send(node, id, "other"), Send(node, id)]);
            Assert.Empty(node.Ok("POST /v1/leases", "{'queues':['$b'],'pullAheadMs':90000000}")["jobs"]!.AsArray());
            Assert.Equal("201 1", Send(node, id, members: ",'payload':7"));
            Assert.Equal(("ready", "blocked"), (node.State(id), node.State(next)));
            Assert.Null(node.Job(id)["awaitMessage"]);
            Assert.Equal("other/0= other/1= paid/0= paid/1=7", Read(node, id));
            Assert.Equal("paid/1=7", Read(node, id, "?name=paid&from=1"));
            Assert.Equal(1, (int)node.Lease("$b")!["attempt"]!);
        });

    [Fact]
    public Task AMessageFromBeforeTheFirstLeaseEndsTheWaitAtOnce() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("q");
            Send(node, id);
            node.Accepted("release", node.Lease("q"), AwaitFirst);
            Assert.Equal("ready", node.State(id));
        });

    [Fact]
    public Task AMessageDoesNotEndALaterSleep() => LongJobNode.RunAsync(1, node =>
        {
            string id = Waiting(node);
            node.Advance(LongJobNode.DayMs);
            node.Accepted("release", node.Lease("q"), "'delayMs':5000");
            Send(node, id);
            Assert.Equal("scheduled", node.State(id));
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task AFinishedJobKeepsItsMessagesAndAcceptsOnlyKnownKeys(bool succeeds) => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("q");
            Assert.Equal("201 0", Send(node, id, members: ",'payload':1,'key':'a'"));
            Assert.Equal("200 0 true", Send(node, id, "other", ",'payload':2,'key':'a'"));
            if (succeeds)
                node.Accepted("ack", node.Lease("q"));
            else
                node.Ok($"DELETE /v1/jobs/{id}");
            Assert.Equal("409 wrong_state", Send(node, id, members: ",'key':'b'"));
            Assert.Equal("200 0 true", Send(node, id, members: ",'key':'a'"));
            Assert.Equal("paid/0=1", Read(node, id));
            // A cancelled job continues, and a succeeded one starts over.
            Assert.Equal("wrong_state", node.Send($"POST /v1/jobs/{id}/retry", succeeds ? null : "{'messages':'delete'}").Code);
            node.Ok($"POST /v1/jobs/{id}/retry", succeeds ? "{'messages':'delete'}" : null);
            Assert.Equal(succeeds ? "" : "paid/0=1", Read(node, id));
        });

    [Fact]
    public Task AJobWithoutAHandlerRejectsMessages() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("q", "'external':true");
            Assert.Equal("409 wrong_state", Send(node, id));
            node.Ok("POST /v1/queues/q/purge");
            Assert.Equal(["404 job_not_found", "404 job_not_found"], [Send(node, id), Send(node, "unknown")]);
            Assert.Equal(404, node.Send($"GET /v1/jobs/{id}/messages").Status);
        });

    [Fact]
    public Task AJobThatHasOrAwaitsMessagesIsNeverCopied() => LongJobNode.RunAsync(3, node =>
        {
            node.Ok("PUT /v1/queues/q", "{'deadLetterQueue':'$b'}");
            (string waiting, string dead) = (Waiting(node), node.Enqueue("q"));
            Send(node, dead);
            node.Accepted("nack", node.Lease("q"), "'dead':true");
            JsonNode move = node.Ok("POST /v1/jobs/bulk", "{'action':'move','to':'$c','filter':{'queue':'q'}}");
            Assert.Equal(2, (int)node.Ok($"GET /v1/operations/{move["operation"]}")["skipped"]!);
            Assert.Equal("201 1", Send(node, dead));
            Assert.Equal(("scheduled", "dead/nacked"), (node.State(waiting), node.State(dead)));
            node.Ok("POST /v1/queues/q/redrive");
            Assert.Equal("paid/0= paid/1=", Read(node, dead));
        });

    [Fact]
    public Task ARescheduleDropsTheReadMessagesAndRemembersTheirKeys() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("q");
            for (int i = 0; i < 4; i++)
                Send(node, id, i == 1 ? "other" : "paid", $",'payload':{i},'key':'{i}'");
            JsonNode? job = node.Lease("q");
            for (int i = 0; i < 2; i++)
                node.Accepted("reschedule", job, "'delayMs':0,'payload':2,'readMessages':[{'name':'paid','count':2}]");
            Assert.Equal("200 1 true", Send(node, id, members: ",'key':'2'"));
            node.Accepted("reschedule", node.Lease("q"), "'delayMs':0");
            Assert.Equal("other/0=1 paid/0=3", Read(node, id));
        });

    [Theory]
    [InlineData("{'payload':2,'messages':'delete'}", "ready", "")]
    [InlineData("{'payload':2,'messages':'keep'}", "ready", "other/0=")]
    [InlineData("{'payload':1}", "scheduled", "other/0=")]
    [InlineData("{'resumeState':null}", "ready", "other/0=")]
    public Task AJobThatStartsOverStopsWaiting(string change, string state, string messages) => LongJobNode.RunAsync(1, node =>
        {
            string id = Waiting(node);
            Send(node, id, "other");
            node.Ok($"PATCH /v1/jobs/{id}", change);
            Assert.Equal((state, messages), (node.State(id), Read(node, id)));
        });

    [Fact]
    public Task AnotherPayloadNeedsAChoiceOnlyIfTheJobHasMessages() => LongJobNode.RunAsync(1, node =>
        {
            string id = Waiting(node);
            node.Ok($"PATCH /v1/jobs/{id}", "{'payload':2}");
            Send(node, id);
            Reply rejected = node.Send($"PATCH /v1/jobs/{id}", "{'payload':3}");
            Assert.Equal((409, "wrong_state", 2), (rejected.Status, rejected.Code, (int)node.Job(id)["payload"]!));
            Assert.Matches("\"keep\".*\"delete\"", (string)rejected.Json["detail"]!);
            Assert.Equal(400, node.Send($"PATCH /v1/jobs/{id}", "{'priority':1,'messages':'delete'}").Status);
            Assert.Equal(400, node.Send($"PATCH /v1/jobs/{id}", "{'payload':3,'messages':'drop'}").Status);
            Assert.Equal(409, node.Send($"PATCH /v1/jobs/{id}", "{'payload':2,'messages':'delete'}").Status);
            node.Accepted("ack", node.Lease("q"));
            node.Ok($"PATCH /v1/jobs/{id}", "{'payload':2,'messages':'delete'}");
            Assert.Equal("", Read(node, id));
        });

    [Theory]
    [InlineData(1, "'payload':2")]
    [InlineData(3, "'payload':2")]
    [InlineData(1, "'payload':1,'type':'other'")]
    public Task AJobThatHasMessagesIsNotReplaced(int shards, string members) => LongJobNode.RunAsync(shards, node =>
        {
            const string Replace = "'unique':{'key':'k','onConflict':'replace'}";
            node.Ok("PUT /v1/queues/$a", "{'defaults':{'type':'order'}}");
            string id = node.Enqueue("$a", "'payload':1,'unique':{'key':'k'}");
            Send(node, id);
            Assert.Equal(id, node.Enqueue("$a", $"'payload':1,{Replace}"));
            Reply batch = node.Send("POST /v1/queues/$a/jobs", $"{{'jobs':[{{}},{{{members},{Replace}}}]}}");
            Assert.Equal("unique_conflict", batch.Code);
            Assert.Contains("has messages", $"{batch.Json["errors"]![0]!["detail"]}", StringComparison.Ordinal);

            node.Enqueue("$b");
            node.Accepted("ack", node.Lease("$b"), $"'then':[{{'queue':'$a',{members},{Replace}}}]");
            JsonNode counts = node.Ok("GET /v1/queues/$a")["counts"]!;
            Assert.Equal((1, 1), ((int)counts["ready"]!, (int)counts["dead"]!));
            Assert.EndsWith(
                "has messages",
                $"{node.Ok("GET /v1/jobs?state=dead")["jobs"]![0]!["error"]}",
                StringComparison.Ordinal
            );
            Assert.Equal((1, "paid/0="), ((int)node.Job(id)["payload"]!, Read(node, id)));
        });

    [Fact]
    public Task AUniqueKeyAddressesItsHolderOrElseTheNewestJob() => LongJobNode.RunAsync(4, node =>
        {
            Reply SendByKey() => node.Send("POST /v1/queues/$b/messages", "{'uniqueKey':'k','name':'paid'}");
            Assert.Equal("job_not_found", SendByKey().Code);
            // The index of keys lists only 16 former holders.
            for (int i = 0; i < 20; i++)
            {
                string id = node.Enqueue("$b", "'unique':{'key':'k','until':'leased'}");
                Assert.Equal(id, (string?)SendByKey().Json["job"]);
                JsonNode? job = node.Lease("$b");
                Assert.Equal(id, (string?)SendByKey().Json["job"]);
                node.Accepted("ack", job);
                Assert.Equal("wrong_state", SendByKey().Code);
            }
        });

    [Theory]
    [InlineData(1_000, 2)]
    [InlineData(4, 1 << 20)]
    public Task AFullJobRejectsMoreMessages(int count, int payloadBytes) => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("q");
            for (int i = 0; i < count; i++)
                Assert.Equal($"201 {i}", Send(node, id, members: $",'payload':'{new string('x', payloadBytes - 2)}'"));
            Assert.Equal("413 payload_too_large", Send(node, id, "other", ",'payload':1"));
        });

    [Fact]
    public Task MessagesCountTowardAQuotaThatNeverRejectsTheAwaitedOne() => LongJobNode.RunAsync(1, node =>
        {
            long UsedBytes() => (long)node.Ok("GET /v1/quotas")["quotas"]![0]!["used"]!["bytes"]!;
            node.Ok("PUT /v1/queues/q", "{'keepFinished':5}");
            node.Ok("PUT /v1/quotas/q", "{'maxBytes':100000}");
            (long empty, string large) = (UsedBytes(), $",'payload':'{new string('x', 200_000)}'");
            string id = Waiting(node);
            Assert.Equal("429 quota_exceeded", Send(node, id, "other", large));
            Assert.Equal(["201 0", "429 quota_exceeded"], [Send(node, id, members: large), Send(node, id)]);
            Assert.InRange(UsedBytes(), 200_000, 202_000);
            node.Accepted("ack", node.Lease("q"));
            long stateBytes = node.Node.StateBytes;
            node.Ok("POST /v1/queues/q/purge");
            Assert.Equal(empty, UsedBytes());
            Assert.InRange(node.Node.StateBytes, 0, stateBytes - 150_000);
        });

    [Fact]
    public Task ARestrictedTokenReachesOnlyItsOwnQueuesAndPayloads() => LongJobNode.RunAsync(4, node =>
        {
            (string own, string foreign) = (node.Enqueue("$b"), node.Enqueue("$c", "'unique':{'key':'k'}"));
            string sender = node.Token("'roles':['complete'],'queues':['$b']");
            string worker = node.Token("'roles':['work'],'queues':['$b']");
            string reader = node.Token("'roles':['read'],'queues':['$b'],'payloads':false");
            Assert.Equal(201, node.Send($"POST /v1/jobs/{own}/messages", "{'name':'a','payload':'secret'}", sender).Status);
            Assert.Equal(403, node.Send($"POST /v1/jobs/{foreign}/messages", "{'name':'a'}", sender).Status);
            Assert.Equal(403, node.Send("POST /v1/queues/$c/messages", "{'name':'a','uniqueKey':'k'}", sender).Status);
            Assert.Equal(403, node.Send($"GET /v1/jobs/{foreign}/messages", token: reader).Status);
            Assert.Equal(403, node.Send($"GET /v1/jobs/{own}/messages", token: worker).Status);
            node.Lease("$b");
            Assert.Contains("secret", node.Send($"GET /v1/jobs/{own}/messages", token: worker).Text, StringComparison.Ordinal);
            JsonNode hidden = node.Send($"GET /v1/jobs/{own}/messages", token: reader).Json["messages"]![0]!;
            Assert.Equal(["name", "index", "payloadHidden", "sentAt"], hidden.AsObject().Select(member => member.Key));
        });

    [Theory]
    [InlineData("'awaitMessage':{'name':'a','index':0}", "/delayMs")]
    [InlineData("'delayMs':1,'awaitMessage':{'name':'a'}", "/awaitMessage")]
    [InlineData("'delayMs':1,'awaitMessage':{'name':'a','index':-1}", "/awaitMessage/index")]
    [InlineData(AwaitFirst + ",'dependsOn':['#a'],'then':[{'queue':'q','ref':'a'}]", "/awaitMessage")]
    public Task AnInvalidWaitLeavesTheLease(string members, string field) => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("q");
            Assert.Equal(field, (string?)node.Call("release", node.Lease("q"), members)["pointer"]);
            Assert.Equal("leased", node.State(id));
        });

    [Fact]
    public Task ACancelledRescheduleKeepsThePayloadThatReplacesItsMessages() => LongJobNode.RunAsync(1, node =>
        {
            string id = node.Enqueue("q", "'payload':0");
            Send(node, id, members: ",'payload':5");
            JsonNode? job = node.Lease("q");
            node.Ok($"DELETE /v1/jobs/{id}");
            node.Accepted("reschedule", job, "'delayMs':0,'payload':5,'readMessages':[{'name':'paid','count':1}]");
            Assert.Equal("cancelled", node.State(id));
            node.Ok($"POST /v1/jobs/{id}/retry");
            Assert.Equal((5, ""), ((int)node.Lease("q")!["payload"]!, Read(node, id)));
        });

    private static string Waiting(LongJobNode node)
    {
        string id = node.Enqueue("q", "'payload':1");
        node.Accepted("release", node.Lease("q"), AwaitFirst);
        return id;
    }

    /// <summary>Returns the status, followed by the code or by the index and whether the message is a duplicate.</summary>
    private static string Send(LongJobNode node, string id, string name = "paid", string members = "")
    {
        Reply reply = node.Send($"POST /v1/jobs/{id}/messages", $"{{'name':'{name}'{members}}}");
        return $"{reply.Status} {reply.Code}{reply.Json["index"]} {reply.Json["duplicate"]}".TrimEnd();
    }

    private static string Read(LongJobNode node, string id, string query = "") =>
        string.Join(
            ' ',
            node.Ok($"GET /v1/jobs/{id}/messages{query}")["messages"]!
                .AsArray()
                .Select(message => $"{message!["name"]}/{message["index"]}={message["payload"]}")
        );
}
