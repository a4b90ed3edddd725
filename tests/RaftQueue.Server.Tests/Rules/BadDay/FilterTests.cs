using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>The filter that lists, counts and bulk changes share.</summary>
public sealed class FilterTests
{
    [Theory]
    [InlineData(4, "'type':'t'", "ready cancelled")]
    [InlineData(5, "'type':'t'", "ready cancelled")]
    [InlineData(5, "", "ready cancelled")]
    [InlineData(5, "'retrying':false", "ready cancelled")]
    [InlineData(5, "'state':'cancelled'", "dead ready")]
    [InlineData(5, "'id':['DEAD','CANCELLED']", "ready ready")]
    public Task ARetryRunsCancelledJobsOnlyIfAskedTo(byte version, string filter, string states) => RunAsync(version, node =>
        {
            (string dead, string cancelled) = (node.Fail("$a"), node.Cancelled("$b"));
            node.Change(
                "retry",
                filter.Replace("DEAD", dead, StringComparison.Ordinal).Replace("CANCELLED", cancelled, StringComparison.Ordinal)
            );
            Assert.Equal(states, node.States(dead, cancelled));
        });

    [Theory]
    [InlineData(4)]
    [InlineData(5)]
    public Task ListsAndCountsSelectByTheLastFailure(byte version) => RunAsync(version, node =>
        {
            string again = node.Fail("$a");
            string early = node.Fail("$b");
            string at = (string)node.Job(early)["finishedAt"]!;
            node.Advance(1_000);
            node.Ok($"POST /v1/jobs/{again}/retry");
            node.Accepted("nack", node.Lease("$a"), "'dead':true");
            string retrying = node.Fail("$c", dead: false);
            string expired = node.Enqueue("$c", "'expireAfterMs':1000");
            node.Enqueue("$c", "'delayMs':9000000");
            node.Cancelled("$c");
            node.Advance(2_000);

            Assert.Equal([again, retrying, expired], node.List($"failedAfter={at}"));
            Assert.Empty(node.List($"queue=$b&failedBefore={at}"));
            string later = (string)node.Job(again)["finishedAt"]!;
            Assert.Equal([early], node.List($"failedBefore={later}"));
            Assert.Equal((3, 2), (node.Count($"failedAfter={at}"), node.Count($"failedAfter={at}&action=retry")));
            Assert.Equal([early, retrying], node.List($"id={retrying}&id={early}"));
        });

    [Fact]
    public Task ABulkChangeSelectsByFailureAndBySchedule() => RunAsync(5, node =>
        {
            string early = node.Fail("$a");
            string at = (string)node.Job(early)["finishedAt"]!;
            node.Advance(1_000);
            string late = node.Fail("$b");
            node.Change("retry", $"'failedAfter':'{at}'");
            Assert.Equal("dead ready", node.States(early, late));

            node.Ok("PUT /v1/schedules/nightly", "{'queue':'$b','everyMs':3600000}");
            node.Ok("POST /v1/schedules/nightly/run");
            string fired = Assert.Single(node.List("schedule=nightly"));
            node.Change("cancel", "'schedule':'nightly'");
            Assert.Equal("cancelled ready", node.States(fired, late));
        });

    [Theory]
    [InlineData(4, "cancelled cancelled cancelled ready")]
    [InlineData(5, "cancelled cancelled scheduled ready")]
    public Task AConfirmedCancelLeavesOutWhatHappenedAfterTheCount(byte version, string states) => RunAsync(version, node =>
        {
            (string ready, string retrying) = (node.Enqueue("$a"), node.Fail("$b", dead: false));
            string failsLater = node.Enqueue("$c");
            JsonNode count = node.Ok("GET /v1/jobs/count?action=cancel");
            node.Advance(1);
            node.Accepted("nack", node.Lease("$c"), "'delayMs':3600000");
            string created = node.Enqueue("$a");
            node.Change("cancel", "", $"'all':true,'countedAt':'{count["countedAt"]}'");
            Assert.Equal((3, states), ((int)count["count"]!, node.States(ready, retrying, failsLater, created)));
        });

    [Fact]
    public Task AConfirmedRetryOfMixedStatesLeavesOutLaterFailures() => RunAsync(5, node =>
        {
            (string cancelled, string dead, string diesLater) = (node.Cancelled("$a"), node.Fail("$b"), node.Enqueue("$c"));
            JsonNode count = node.Ok("GET /v1/jobs/count?action=retry&state=dead&state=cancelled");
            node.Advance(1);
            node.Accepted("nack", node.Lease("$c"), "'dead':true");
            Assert.Equal([dead], node.List($"failedBefore={count["countedAt"]}"));
            node.Change("retry", "'state':['dead','cancelled']", $"'countedAt':'{count["countedAt"]}'");
            Assert.Equal((2, "ready ready dead"), ((int)count["count"]!, node.States(cancelled, dead, diesLater)));
        });

    [Theory]
    [InlineData("{'action':'cancel','filter':{'state':'ready','failedBefore':'2030-01-01T00:00:00Z'}}", "dead and retrying")]
    [InlineData("{'action':'retry','filter':{'state':'cancelled','failedAfter':'2020-01-01T00:00:00Z'}}", "dead and retrying")]
    [InlineData("{'action':'cancel','countedAt':'2030-01-01T00:00:00Z'}", "at least one criterion")]
    [InlineData("{'action':'cancel','all':true,'countedAt':null}", "Must not be null")]
    [InlineData("{'action':'cancel','filter':{'schedule':''}}", "schedule name")]
    public Task AFilterThatCannotBeMeantIsRejected(string body, string explanation) => RunAsync(5, node =>
        {
            Reply reply = node.Send("POST /v1/jobs/bulk", body);
            Assert.Equal(400, reply.Status);
            Assert.Contains(explanation, reply.Text, StringComparison.Ordinal);
        });

    private static Task RunAsync(byte version, Action<LongJobNode> test) =>
        LongJobNode.RunAsync(3, options => options with { MaxClusterVersion = version }, test);
}
