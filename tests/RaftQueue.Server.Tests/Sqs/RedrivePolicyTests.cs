using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>Checks that a message that keeps failing can always be received from one of the queues.</summary>
public sealed class RedrivePolicyTests(TestNode node) : IClassFixture<TestNode>
{
    private readonly HttpClient _http = node.Http;

    [Fact]
    public async Task AMessageFollowsAChainOfPolicies()
    {
        await _http.SetRedrivePolicyAsync("retry", "dead", 2);
        await _http.SetRedrivePolicyAsync("main", "retry");
        await _http.SendTextAsync("main", "m");
        foreach (string queue in new[] { "main", "retry", "retry" })
            await _http.FailNextAsync(queue);
        JsonNode message = await _http.NextAsync("dead");
        Assert.Equal(("m", "4"), (message.BodyText(), message["Attributes"]!["ApproximateReceiveCount"]!.GetValue<string>()));
    }

    [Theory]
    [InlineData("added", null)]
    [InlineData("lowered", 5)]
    public async Task APolicyAppliesToEarlierMessages(string queue, int? before)
    {
        if (before is { } maxReceives)
            await _http.SetRedrivePolicyAsync(queue, $"{queue}-dead", maxReceives);
        await _http.SendTextAsync(queue, "m");
        await _http.SetRedrivePolicyAsync(queue, $"{queue}-dead");
        await _http.FailNextAsync(queue);
        Assert.Null(await _http.ReceiveAsync(queue));
        JsonNode message = await _http.NextAsync($"{queue}-dead");
        Assert.Equal(("m", "2"), (message.BodyText(), message["Attributes"]!["ApproximateReceiveCount"]!.GetValue<string>()));
    }

    [Fact]
    public async Task AMessageStaysInItsQueueAfterThePolicyIsRemoved()
    {
        await _http.SetRedrivePolicyAsync("removed", "removed-dead");
        await _http.SendTextAsync("removed", "m");
        await _http.SetRedrivePolicyAsync("removed", target: null);
        await _http.FailNextAsync("removed");
        Assert.Equal("m", (await _http.NextAsync("removed")).BodyText());
    }

    [Fact]
    public async Task AMessageStaysInItsQueueWhileTheDeadLetterQueueIsFull()
    {
        await _http.SetRedrivePolicyAsync("crowded", "crowded-dead");
        await _http.PatchQueueAsync("crowded-dead", """{"maxJobs":1}""");
        await _http.SendTextAsync("crowded-dead", "other");
        await _http.SendTextAsync("crowded", "m");
        await _http.FailNextAsync("crowded");
        JsonNode again = await _http.NextAsync("crowded");
        await _http.PatchQueueAsync("crowded-dead", """{"maxJobs":2}""");
        await _http.ChangeVisibilityAsync("crowded", again, 0);
        Assert.Equal("other", (await _http.NextAsync("crowded-dead")).BodyText());
        Assert.Equal("m", (await _http.NextAsync("crowded-dead")).BodyText());
    }

    [Fact]
    public async Task AMessageStaysInTheLastQueueOfACycle()
    {
        await _http.SetRedrivePolicyAsync("ping", "pong");
        await _http.SetRedrivePolicyAsync("pong", "ping");
        await _http.SendTextAsync("ping", "m");
        await _http.FailNextAsync("ping");
        await _http.FailNextAsync("pong");
        Assert.Equal("m", (await _http.NextAsync("pong")).BodyText());
    }

    [Fact]
    public async Task AttemptLimitsFromTheHttpApiLeaveAJobDead()
    {
        await _http.PatchQueueAsync("limited", """{"defaults":{"maxAttempts":1}}""");
        await _http.SendTextAsync("limited", "m");
        await _http.PostAsync("/v1/queues/native/jobs", """{"maxAttempts":1}""");
        foreach (string queue in new[] { "limited", "native" })
        {
            JsonNode message = await _http.FailNextAsync(queue);
            Assert.Null(await _http.ReceiveAsync(queue));
            Assert.Equal("dead", await _http.StateOfAsync(message["MessageId"]!.GetValue<string>()));
        }
    }
}
