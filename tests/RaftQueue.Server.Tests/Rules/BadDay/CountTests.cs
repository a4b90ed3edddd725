using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>Tests <c>GET /v1/jobs/count</c>.</summary>
public sealed class CountTests
{
    [Theory]
    [InlineData("", 14)]
    [InlineData("queue=$b", 7)]
    [InlineData("queue=missing", 0)]
    [InlineData("state=dead&state=leased", 4)]
    [InlineData("retrying=true", 2)]
    [InlineData("state=scheduled&retrying=false", 2)]
    [InlineData("type=t", 6)]
    [InlineData("payloadContains=needle", 2)]
    public Task ACountEqualsTheLengthOfTheList(string query, int count) =>
        RunAsync(node => Assert.Equal((count, count), (node.Count(query), node.List(query).Length)));

    [Theory]
    [InlineData("cancel", "", "", 8)]
    [InlineData("cancel", "&state=cancelled", "'state':'cancelled'", 2)]
    [InlineData("cancel", "&type=t", "'type':'t'", 2)]
    [InlineData("retry", "", "", 2)]
    [InlineData("retry", "&retrying=true", "'retrying':true", 2)]
    [InlineData("retry", "&state=cancelled&type=t", "'state':'cancelled','type':'t'", 2)]
    [InlineData("delete", "&queue=$a", "'queue':'$a'", 4)]
    [InlineData("move", "", "", 6)]
    public Task ACountWithAnActionEqualsWhatTheActionMatches(string action, string query, string filter, int count) =>
        RunAsync(node =>
        {
            long counted = node.Count($"action={action}{query}");
            JsonNode operation = node.Change(action, filter, action == "move" ? "'all':true,'to':'$c'" : "'all':true");
            Assert.Equal((count, count), (counted, (int)operation["matched"]!));
        });

    [Theory]
    [InlineData("action=purge", "?action: Must be one of")]
    [InlineData("action=delete&state=ready", "Can never match")]
    [InlineData("action=cancel&holdsLimit=api", "?holdsLimit: Is not allowed")]
    [InlineData("action=retry&tree=000acgdqb9sfo00014pk000004", "?tree: Is only allowed")]
    [InlineData("cursor=1.3.0.0.0", "not a valid cursor")]
    [InlineData("cursor=1.0.9223372036854775807.0.0", "not a valid cursor")]
    [InlineData("cursor=999999999999999.0.0.0.0", "not a valid cursor")]
    public Task AnInvalidCountIsRejected(string query, string explanation) =>
        LongJobNode.RunAsync(3, node =>
            Assert.Contains(
                explanation,
                (string?)node.Send($"GET /v1/jobs/count?{query}").Json["detail"],
                StringComparison.Ordinal
            )
        );

    [Theory]
    [InlineData("", 7)]
    [InlineData("type=t", 3)]
    public Task ARestrictedTokenCountsOnlyItsQueues(string query, int count) =>
        RunAsync(node =>
        {
            string token = node.Token("'roles':['read'],'queues':['$a']");
            Assert.Equal(count, (int)node.Send($"GET /v1/jobs/count?{query}", token: token).Json["count"]!);
            Assert.Equal(403, node.Send($"GET /v1/jobs/count?queue=$b&{query}", token: token).Status);
        });

    [Fact]
    public Task TheCountOfATreeIncludesItsDeadJobs() => LongJobNode.RunAsync(3, node =>
        {
            string root = node.Fail("$a");
            Assert.Equal((1, 0), (node.Count($"tree={root}&action=cancel"), node.Count($"tree={root}&payloadContains=x")));
            Assert.Equal(1, (int)node.Change("cancel", $"'tree':'{root}'")["matched"]!);
            Assert.Equal((0, 1), (node.Count($"tree={root}&action=cancel"), node.Count($"tree={root}")));
        });

    /// <summary>Runs a test with seven jobs in each of two shards.</summary>
    private static Task RunAsync(Action<LongJobNode> test) => LongJobNode.RunAsync(3, node =>
        {
            foreach (string queue in new[] { "$a", "$b" })
            {
                node.Enqueue(queue);
                node.Accepted("ack", node.Lease(queue));
                node.Fail(queue);
                node.Fail(queue, dead: false);
                string dependency = node.Enqueue(queue, "'type':'t'");
                node.Enqueue(queue, $"'dependsOn':['{dependency}']");
                node.Ok($"DELETE /v1/jobs/{dependency}");
                node.Enqueue(queue);
                node.Lease(queue);
                node.Enqueue(queue, "'payload':'needle','delayMs':3600000");
            }

            test(node);
        });
}
