using System.Text.Json.Nodes;
using RaftQueue.Primitives;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>The deduplication keys of a batch, and the forms in which outbox relays send a row.</summary>
public sealed class DeduplicationKeyTests
{
    private const string Enqueue = "POST /v1/queues/q/jobs";
    private const string Key = "outbox:0b8f1c1e-5d0a-4c57-9c55-3f1f6f0f7a11";

    [Fact]
    public Task ARepetitionReportsTheFirstResultForSevenDays() => LongJobNode.RunAsync(2, node =>
        {
            const string Batch = "{'jobs':[{'payload':1,'keepMs':0,'deduplicationKey':'a'}]}";
            JsonNode first = node.Ok(Enqueue, Batch)["jobs"]![0]!;
            Assert.Equal("1", node.Drain("q"));
            node.Advance((7 * LongJobNode.DayMs) - 60_000);
            var again = node.Send(Enqueue, Batch);
            first["duplicate"] = true;
            Assert.Equal((200, first.ToJsonString()), (again.Status, again.Json["jobs"]![0]!.ToJsonString()));
            node.Advance(60_000);
            Assert.Equal(404, node.Send("GET /v1/queues/q").Status);
            Assert.Equal(201, node.Send(Enqueue, Batch).Status);
        });

    [Theory]
    [InlineData(Enqueue, "{'deduplicationKey':'a'}", "/deduplicationKey")]
    [InlineData(Enqueue, "{'jobs':[{},{'deduplicationKey':''}]}", "/jobs/1/deduplicationKey")]
    [InlineData(Enqueue, "{'jobs':[{'ref':'a','deduplicationKey':'a'},{'dependsOn':['#a']}]}", "/jobs")]
    [InlineData("PUT /v1/schedules/s", "{'queue':'q','cron':'@daily','job':{'deduplicationKey':'a'}}", "/job/deduplicationKey")]
    public Task AKeyThatCannotApplyIsRejected(string request, string body, string pointer) =>
        LongJobNode.RunAsync(1, node =>
            Assert.Equal(pointer, (string?)Assert.Single(node.Send(request, body).Json["errors"]!.AsArray())!["pointer"])
        );

    [Theory]
    [InlineData(null)]
    [InlineData("return")]
    [InlineData("reject")]
    [InlineData("replace")]
    public Task ARowFromBeforeTheUpgradeIsNotEnqueuedAgain(string? onConflict) =>
        Version4Tests.RunAsync(node =>
        {
            if (onConflict is "return" or "replace")
                node.Enqueue("q", "'payload':0,'unique':{'key':'k'}");
            SendRow(node, onConflict, isFormer: true);
            Version4Tests.Upgrade(node);
            Assert.Equal(onConflict == "return" ? "0" : "1", node.Drain("q"));
            SendRow(node, onConflict, isFormer: false);
            Assert.Equal("", node.Drain("q"));
        });

    /// <summary>The relay of an application that has not been updated can take over from one that has.</summary>
    [Theory]
    [InlineData(null, false)]
    [InlineData(null, true)]
    [InlineData("replace", false)]
    [InlineData("replace", true)]
    public Task EitherFormCanFollowTheOther(string? onConflict, bool isFormerFirst) => LongJobNode.RunAsync(2, node =>
        {
            SendRow(node, onConflict, isFormerFirst);
            Assert.Equal("1", node.Drain("q"));
            node.Advance(LongJobNode.DayMs);
            SendRow(node, onConflict, !isFormerFirst);
            Assert.Equal("", node.Drain("q"));
        });

    [Fact]
    public Task AFormerRowHasItsKeyAlthoughItsNodeHadNotAppliedTheUpgrade() =>
        LongJobNode.RunAsync(
            1,
            static options => options with { MaxClusterVersion = 4 },
            node =>
            {
                node.Node.Restart(static options => options with { MaxClusterVersion = ClusterVersions.Newest });
                node.Node.Settle();
                long syncs = node.Node.Syncs;
                var upgrade = Runtime.ClusterUpgrade.RunAsync(node.Node.Server.Node);
                node.Node.Time.RunUntil(() => node.Node.Syncs > syncs);
                Assert.Equal(4, node.Node.Server.Node.ClusterVersionOf(default));
                SendRow(node, "replace", isFormer: true);
                node.Node.Complete(upgrade);
                Assert.Equal("1", node.Drain("q"));
                node.Advance(LongJobNode.DayMs);
                SendRow(node, "replace", isFormer: false);
                Assert.Equal("", node.Drain("q"));
            }
        );

    [Fact]
    public Task TheKeysOfOtherProgramsKeepTheirRules() => LongJobNode.RunAsync(1, node =>
        {
            Send(node, "'payload':1", idempotencyKey: "outbox:7");
            node.Advance(LongJobNode.DayMs);
            Send(node, "'payload':2", idempotencyKey: "outbox:7");
            Send(node, "'payload':3,'unique':{'key':'order','until':'window','windowMs':604800000}", "a");
            Send(node, "'payload':4,'deduplicationKey':'order'", "b");
            Assert.Equal("1 2 3 4", node.Drain("q"));
        });

    private static void SendRow(LongJobNode node, string? onConflict, bool isFormer)
    {
        string own = onConflict is null ? "" : $",'unique':{{'key':'k','onConflict':'{onConflict}'}}";
        string key =
            !isFormer ? $",'deduplicationKey':'{Key}'"
            : onConflict is null ? $",'unique':{{'key':'{Key}','until':'window','windowMs':604800000}}"
            : "";
        Send(node, $"'payload':1,'keepMs':0{own}{key}", key == "" ? Key : $"{Guid.NewGuid()}");
    }

    private static void Send(LongJobNode node, string members, string idempotencyKey)
    {
        string batch = LongJobNode.Expand($"{{'jobs':[{{{members}}}]}}");
        var reply = node.Node.Complete(node.Node.BeginAsync(Enqueue, batch, headers: ("Idempotency-Key", idempotencyKey)));
        Assert.True(reply.Status < 300, reply.Text);
        node.Node.Settle();
    }
}
