using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>A send needs a queue that exists, and no queue disappears under its senders.</summary>
public sealed class QueueLifeTests(TestNode node) : IClassFixture<TestNode>
{
    private const string Absent = "QueueDoesNotExist";

    private readonly HttpClient _http = node.Http;

    [Theory]
    [InlineData("SendMessage", """{"QueueUrl":"ordres","MessageBody":"m"}""")]
    [InlineData("SendMessage", """{"QueueUrl":"ordres.fifo","MessageBody":"m","MessageGroupId":"g"}""")]
    [InlineData("SendMessageBatch", """{"QueueUrl":"ordres","Entries":[{"Id":"a","MessageBody":"m"}]}""")]
    public async Task ASendToAMisspelledQueueFails(string action, string request)
    {
        Assert.Equal(Absent, await _http.JsonAsync(action, request).ErrorAsync());
        Assert.DoesNotContain("ordres", (await _http.GetReplyAsync("/v1/queues")).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AQueueAcceptsMessagesFromItsCreationUntilItsDeletion()
    {
        for (int life = 0; life < 2; life++)
        {
            await _http.CreateQueueAsync("life");
            Assert.Null(await TrySendAsync(_http, "life"));
            await EmptyAsync(_http, "life");
            Assert.Null(await _http.CallAsync("GetQueueUrl", new { QueueName = "life" }).ErrorAsync());
            Assert.Null(await TrySendAsync(_http, "life"));
            await _http.CallAsync("DeleteQueue", new { QueueUrl = "life" });
            Assert.Equal(Absent, await TrySendAsync(_http, "life"));
        }
    }

    [Fact]
    public async Task ASendKeepsAQueueThatAJobCreated()
    {
        await _http.PostAsync("/v1/queues/implicit/jobs", "{}");
        Assert.Null(await TrySendAsync(_http, "implicit"));
        await EmptyAsync(_http, "implicit");
        Assert.Null(await TrySendAsync(_http, "implicit"));
        await _http.CallAsync("DeleteQueue", new { QueueUrl = "implicit" });
        Assert.Equal(Absent, await TrySendAsync(_http, "implicit"));
    }

    [Fact]
    public async Task TheDeadLetterQueueOfAPolicyOutlivesItsMessages()
    {
        await _http.CreateQueueAsync("failing", new { RedrivePolicy = QueueCalls.RedriveTo(QueueCalls.ArnOf("letters")) });
        await TrySendAsync(_http, "failing");
        await _http.FailNextAsync("failing");
        await _http.FailNextAsync("letters");
        await EmptyAsync(_http, "letters");
        Assert.Null(await TrySendAsync(_http, "letters"));
    }

    /// <summary>The jobs are deleted in the background, which must not leave the queue open meanwhile.</summary>
    [Fact]
    public async Task ASendDuringTheDeletionOfALargeQueueFails()
    {
        await _http.CreateQueueAsync("large");
        for (int i = 0; i < 10; i++)
            await _http.PostAsync(
                "/v1/queues/large/jobs",
                $$"""{"jobs":[{{string.Join(',', Enumerable.Repeat("{}", 1000))}}]}"""
            );
        await _http.CallAsync("DeleteQueue", new { QueueUrl = "large" });
        Assert.Equal(Absent, await TrySendAsync(_http, "large"));
    }

    [Fact]
    public async Task AReceiveDoesNotReleaseAHeldGroup()
    {
        const string Queue = "held.fifo";
        string policy = QueueCalls.RedriveTo(QueueCalls.ArnOf("held-letters.fifo"));
        await _http.CreateQueueAsync(Queue, new { ContentBasedDeduplication = "true", RedrivePolicy = policy });
        await _http.PatchQueueAsync(Queue, """{"onDead":"hold"}""");
        foreach (string body in new[] { "1", "2" })
            await _http.JsonAsync("SendMessage", $$"""{"QueueUrl":"{{Queue}}","MessageGroupId":"g","MessageBody":"{{body}}"}""");
        await _http.FailNextAsync(Queue);
        Assert.Null(await _http.ReceiveAsync(Queue));
        JsonNode queue = (await _http.GetReplyAsync($"/v1/queues/{Queue}")).Json;
        Assert.Equal(1, (int)queue["heldGroups"]!);

        await _http.PostAsync($"/v1/queues/{Queue}/redrive", "{}");
        Assert.Equal("1", (await _http.NextAsync(Queue)).BodyText());
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task ASendCreatesItsQueueOnlyBeforeTheUpgrade()
    {
        await using var nodes = new PairOfNodes();
        await Task.WhenAll(nodes.StartAsync(1, maxClusterVersion: 4), nodes.StartAsync(2, maxClusterVersion: 4));
        Assert.Null(await TrySendAsync(nodes.Http, "old"));
        await Task.WhenAll(nodes.StopAsync(1), nodes.StopAsync(2));
        await Task.WhenAll(nodes.StartAsync(1), nodes.StartAsync(2));
        using var http = new HttpClient { BaseAddress = nodes.AddressOf(2) };
        Assert.Null(await TrySendAsync(http, "updated"));

        await Eventually.TrueAsync(async () => (await http.PostAsync("/v1/cluster/upgrade", "{}")).Status == 200);
        Assert.Equal(Absent, await TrySendAsync(http, "upgraded"));
        Assert.Null(await TrySendAsync(http, "old"));
        await EmptyAsync(http, "old");
        Assert.Null(await TrySendAsync(http, "old"));
    }

    private static Task<string?> TrySendAsync(HttpClient http, string queue) =>
        http.CallAsync("SendMessage", new { QueueUrl = queue, MessageBody = "m" }).ErrorAsync();

    private static async Task EmptyAsync(HttpClient http, string queue)
    {
        await http.PostAsync($"/v1/queues/{queue}/purge", "{}");
        await Eventually.TrueAsync(async () =>
            (await http.GetReplyAsync($"/v1/jobs?queue={queue}")).Json["jobs"]!.AsArray().Count == 0
        );
    }
}
