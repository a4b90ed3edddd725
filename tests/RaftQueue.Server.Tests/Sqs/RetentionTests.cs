using System.Diagnostics;
using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>Tests the retention period, after which a message is deleted whether or not it has been received.</summary>
public sealed class RetentionTests(TestNode node) : IClassFixture<TestNode>
{
    private const int PeriodMs = 300;

    private readonly HttpClient _http = node.Http;

    [Fact]
    public async Task APoisonMessageBlocksItsGroupOnlyUntilItExpires()
    {
        await _http.EnsureQueueAsync("poison.fifo");
        await _http.JsonAsync(
            "SendMessage",
            """{"QueueUrl":"poison.fifo","MessageBody":"poison","MessageGroupId":"g","MessageDeduplicationId":"1"}"""
        );
        await _http.FailNextAsync("poison.fifo");
        await _http.PostAsync("/v1/queues/poison.fifo/jobs", """{"payload":"next","group":"g"}""");
        await SetPeriodAsync("poison.fifo");
        await Task.Delay(2 * PeriodMs);
        Assert.Equal("next", (await _http.NextAsync("poison.fifo")).BodyText());
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AnExpiredMessageIsNotDeadLettered()
    {
        await _http.SetRedrivePolicyAsync("stale", "stale-dead");
        await SetPeriodAsync("stale");
        string id = await _http.SendTextAsync("stale", "m");
        await Task.Delay(2 * PeriodMs);
        Assert.Null(await _http.ReceiveAsync("stale"));
        Assert.Null((await _http.GetReplyAsync($"/v1/jobs/{id}")).Json["movedTo"]);
        Assert.Null(await _http.ReceiveAsync("stale-dead"));
    }

    [Fact]
    public async Task AMessageThatExpiresInAChainIsNotDeliveredFromTheNextQueue()
    {
        await _http.SetRedrivePolicyAsync("second", "third");
        await _http.SetRedrivePolicyAsync("first", "second");
        await SetPeriodAsync("second");
        await _http.SendTextAsync("first", "m");
        await _http.FailNextAsync("first");
        await _http.GetContainingAsync("/v1/jobs?queue=third", "expired");
        Assert.Null(await _http.ReceiveAsync("third"));
    }

    [Fact]
    public async Task TimeInTheSourceQueueCountsInAStandardDeadLetterQueue()
    {
        await _http.SetRedrivePolicyAsync("aged", "aged-dead");
        await _http.SendTextAsync("aged", "m");
        JsonNode message = await _http.NextAsync("aged");
        await Task.Delay(2 * PeriodMs);
        await _http.ChangeVisibilityAsync("aged", message, 0);
        await SetPeriodAsync("aged-dead");
        Assert.Null(await _http.ReceiveAsync("aged-dead"));
    }

    [Theory]
    [InlineData("dead", 0)]
    [InlineData("cancelled", 0)]
    [InlineData("cancelled", 2)]
    [Trait("Category", "Long")]
    public async Task AnOperatorsRetryRestartsThePeriod(string state, int earlierReceives)
    {
        const int periodMs = 700;
        string queue = $"retried-{state}-{earlierReceives}";
        if (state == "dead")
            await SetPeriodAsync(queue, periodMs);
        string id = await _http.SendTextAsync(queue, "m");
        for (int i = 0; i < earlierReceives; i++)
            await _http.FailNextAsync(queue);
        await SetPeriodAsync(queue, periodMs);
        await Task.Delay(periodMs + 50);
        Assert.Null(await _http.ReceiveAsync(queue));
        Assert.Equal(state, await _http.StateOfAsync(id));

        var sinceRetry = Stopwatch.StartNew();
        Assert.Equal(200, (await _http.PostAsync($"/v1/jobs/{id}/retry", "{}")).Status);
        for (int i = 0; i < 3; i++)
        {
            // On a slow machine, the new period can end before the last receive.
            if (await _http.ReceiveAsync(queue) is { } message)
                await _http.ChangeVisibilityAsync(queue, message, 0);
            else
                Assert.True(sinceRetry.ElapsedMilliseconds >= periodMs - 10, $"Receive {i + 1} returned no message.");
        }

        await Task.Delay(periodMs + 50);
        Assert.Null(await _http.ReceiveAsync(queue));
    }

    [Fact]
    public async Task AStrandedMessageIsNotRestoredAfterItsOriginalPeriod()
    {
        await _http.SetRedrivePolicyAsync("stranded", "stranded-dead");
        await _http.PatchQueueAsync("stranded-dead", """{"maxJobs":1}""");
        await _http.SendTextAsync("stranded-dead", "other");
        string id = await _http.SendTextAsync("stranded", "m");
        await _http.FailNextAsync("stranded");
        await Task.Delay(2 * PeriodMs);
        Assert.Equal(200, (await _http.PostAsync($"/v1/jobs/{id}/retry", "{}")).Status);
        await _http.FailNextAsync("stranded");
        await SetPeriodAsync("stranded", 2 * PeriodMs);
        Assert.Null(await _http.ReceiveAsync("stranded"));
        Assert.Equal("dead", await _http.StateOfAsync(id));
    }

    private Task SetPeriodAsync(string queue, int periodMs = PeriodMs) =>
        _http.PatchQueueAsync(queue, $$"""{"defaults":{"expireAfterMs":{{periodMs}} } }""");
}
