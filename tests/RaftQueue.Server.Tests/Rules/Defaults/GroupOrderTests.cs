using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>An ordered group keeps its order when jobs die and are retried.</summary>
public sealed class GroupOrderTests
{
    [Theory]
    [InlineData("POST /v1/queues/q/redrive", null)]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'queue':'q','state':'dead'},'action':'retry'}")]
    public Task RetriedEventsRunBeforeLaterOnes(string retry, string? body) => LongJobNode.RunAsync(1, node =>
        {
            for (int i = 1; i <= 4; i++)
            {
                node.Enqueue("q", $"'group':'ada','payload':{i}");
                if (i <= 2)
                    node.Accepted("nack", node.Lease("q"), "'dead':true");
            }

            node.Ok(retry, body);
            Assert.Equal("1 2 3 4", node.Drain("q"));
        });

    [Theory]
    [InlineData("POST /v1/jobs/ID/retry", null, "1 2")]
    [InlineData("POST /v1/queues/$a/redrive", null, "1 2")]
    [InlineData("DELETE /v1/jobs/ID", null, "2")]
    [InlineData("PATCH /v1/queues/$a", "{'onDead':'continue'}", "2")]
    [InlineData("PUT /v1/queues/$a", "{}", "2")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'holdsGroup':true},'action':'retry'}", "1 2")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'holdsGroup':true},'action':'cancel'}", "2")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'holdsGroup':true,'state':'dead'},'action':'cancel'}", "2")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'holdsGroup':true},'action':'delete'}", "2")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'holdsGroup':true},'action':'move','to':'$c'}", "2")]
    public Task AHeldGroupWaitsForAnOperator(string remedy, string? body, string order) => LongJobNode.RunAsync(3, node =>
        {
            node.Ok("PUT /v1/queues/$a", "{'onDead':'hold','deadLetterQueue':'$b'}");
            string unrelated = node.Enqueue("other", "'state':'dead'");
            string id = node.Enqueue("$a", "'group':'ada','payload':1,'keepDeadMs':1000");
            node.Enqueue("$a", "'group':'ada','payload':2");
            node.Accepted("nack", node.Lease("$a"), "'dead':true,'error':'bad deployment'");
            node.Advance(LongJobNode.DayMs);
            Assert.Null(node.Lease("$a"));
            Assert.Equal([id], node.List("holdsGroup=true"));
            Assert.True((bool)node.Ok("GET /v1/jobs?group=ada&fields=holdsGroup")["jobs"]![0]!["holdsGroup"]!);
            Assert.Equal(id, (string?)node.Ok("GET /v1/dead/reasons?holdsGroup=true")["reasons"]!.AsArray().Single()!["lastJob"]);
            JsonNode queue = node.Ok("GET /v1/queues/$a");
            Assert.Equal(("hold", 1), ((string?)queue["settings"]!["onDead"], (int)queue["heldGroups"]!));

            node.Ok(remedy.Replace("ID", id, StringComparison.Ordinal), body);
            Assert.Equal(0, (int)node.Ok("GET /v1/queues/$a")["heldGroups"]!);
            Assert.Equal((order, "dead"), (node.Drain("$a"), node.State(unrelated)));
        });

    [Theory]
    [InlineData("GET /v1/jobs?holdsGroup=false", null, "?holdsGroup")]
    [InlineData("GET /v1/jobs?unreadMessages=false", null, "?unreadMessages")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'holdsGroup':false},'action':'delete'}", "/filter/holdsGroup")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'unreadMessages':false},'action':'delete'}", "/filter/unreadMessages")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'unreadMessages':'true'},'action':'delete'}", "/filter/unreadMessages")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'holdsGroup':true,'state':'ready'},'action':'cancel'}", "/filter")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'holdsGroup':true,'unreadMessages':true},'action':'delete'}", "/filter")]
    [InlineData("POST /v1/jobs/bulk", "{'filter':{'unreadMessages':true},'action':'retry'}", "/filter")]
    [InlineData("PUT /v1/queues/q", "{'onDead':'stop'}", "/onDead")]
    public Task AMeaninglessValueIsRejectedByName(string request, string? body, string place) => LongJobNode.RunAsync(1, node =>
        {
            Reply reply = node.Send(request, body);
            Assert.Equal((400, place), (reply.Status, (string?)reply.Json["errors"]![0]!["pointer"]));
        });
}
