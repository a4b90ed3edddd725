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

    private Task SetPeriodAsync(string queue) =>
        _http.PatchQueueAsync(queue, $$"""{"defaults":{"expireAfterMs":{{PeriodMs}} } }""");
}
