using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;
using static RaftQueue.Sqs.Tests.Support.QueueCalls;

namespace RaftQueue.Sqs.Tests;

public sealed class MoveTaskTests(TestNode node) : IClassFixture<TestNode>
{
    private readonly HttpClient _http = node.Http;

    [Fact]
    public async Task MessagesInASharedDeadLetterQueueReturnToTheirOwnQueues()
    {
        string[] sources = ["mail", "billing"];
        foreach (string queue in sources)
        {
            await _http.CreateQueueAsync(queue, new { RedrivePolicy = RedriveTo(ArnOf("shared")) });
            await _http.SendTextAsync(queue, $"for {queue}");
            Assert.NotNull(await _http.ReceiveAsync(queue, ""","VisibilityTimeout":0"""));
        }

        await Eventually.TrueAsync(async () => await _http.AttributeAsync("shared", "ApproximateNumberOfMessages") == "2");
        await _http.SendTextAsync("shared", "has no source");
        await StartAsync(new { SourceArn = ArnOf("shared") });
        foreach (string queue in sources)
            Assert.Equal($"for {queue}", (await _http.ReceiveAsync(queue, ""","WaitTimeSeconds":20"""))!["Body"]!.ToString());
        JsonNode task = await AwaitStatusAsync("shared", "FAILED");
        Assert.Equal((2, 3), ((int)task["ApproximateNumberOfMessagesMoved"]!, (int)task["ApproximateNumberOfMessagesToMove"]!));
        Assert.Equal("has no source", (await _http.ReceiveAsync("shared"))!["Body"]!.ToString());
    }

    [Fact]
    public async Task TheTenNewestTasksAreListed()
    {
        await _http.CreateQueueAsync("often");
        string handle = "";
        for (int i = 0; i < 11; i++)
        {
            await _http.CreateQueueAsync($"to-{i}");
            handle = await StartAsync(new { SourceArn = ArnOf("often"), DestinationArn = ArnOf($"to-{i}") });
            Assert.Null((await AwaitStatusAsync("often", "COMPLETED"))["TaskHandle"]);
        }

        Reply all = await _http.FormAsync($"Action=ListMessageMoveTasks&SourceArn={ArnOf("often")}&MaxResults=10");
        Assert.Equal(
            Enumerable.Range(1, 10).Reverse().Select(i => ArnOf($"to-{i}")),
            all.Elements("DestinationArn").Select(element => element.Value)
        );
        Assert.Equal(
            "UnsupportedOperation",
            await _http.CallAsync("CancelMessageMoveTask", new { TaskHandle = handle }).ErrorAsync()
        );
    }

    [Fact]
    public async Task AMessageThatHasExpiredIsNotMoved()
    {
        await _http.CreateQueueAsync("lapsed-target");
        await _http.PatchQueueAsync("lapsed", """{"defaults":{"expireAfterMs":1}}""");
        string id = await _http.SendTextAsync("lapsed", "m");
        await Eventually.TrueAsync(async () => await _http.StateOfAsync(id) == "dead");
        await StartAsync(new { SourceArn = ArnOf("lapsed"), DestinationArn = ArnOf("lapsed-target") });
        Assert.Equal(0, (int)(await AwaitStatusAsync("lapsed", "COMPLETED"))["ApproximateNumberOfMessagesMoved"]!);
        Assert.Null(await _http.ReceiveAsync("lapsed-target"));
    }

    [Fact]
    public async Task ARetriedCallReturnsItsTaskUnchanged()
    {
        await _http.CreateQueueAsync("repeated-target");
        await _http.CreateQueueAsync("repeated");
        await _http.CallAsync(
            "SendMessage",
            new
            {
                QueueUrl = "repeated",
                MessageBody = "m",
                DelaySeconds = 900,
            }
        );
        string request = $$"""{"SourceArn":"{{ArnOf("repeated")}}","DestinationArn":"{{ArnOf("repeated-target")}}"}""";
        (string, string) call = ("amz-sdk-invocation-id", Guid.NewGuid().ToString());
        Reply first = await _http.JsonAsync("StartMessageMoveTask", request, call);
        JsonNode task = await AwaitStatusAsync("repeated", "COMPLETED");
        Assert.Equal(1, (int)task["ApproximateNumberOfMessagesMoved"]!);

        Reply second = await _http.JsonAsync("StartMessageMoveTask", request, call);
        Assert.Equal((200, first.Text), (second.Status, second.Text));
        Assert.Equal(task.ToJsonString(), (await AwaitStatusAsync("repeated", "COMPLETED")).ToJsonString());
    }

    [Fact]
    public async Task ARateIsRejected()
    {
        await _http.CreateQueueAsync("rated", new { RedrivePolicy = RedriveTo(ArnOf("rated-dead")) });
        var request = new { SourceArn = ArnOf("rated-dead"), MaxNumberOfMessagesPerSecond = 1 };
        Assert.Equal("UnsupportedOperation", await _http.CallAsync("StartMessageMoveTask", request).ErrorAsync());
    }

    [Theory]
    [InlineData("StartMessageMoveTask", """{"SourceArn":"arn:aws:sqs:r:1:absent"}""")]
    [InlineData("StartMessageMoveTask", """{"SourceArn":"arn:aws:sqs:r:1:present","DestinationArn":"arn:aws:sqs:r:1:absent"}""")]
    [InlineData("ListMessageMoveTasks", """{"SourceArn":"arn:aws:sqs:r:1:absent"}""")]
    [InlineData("CancelMessageMoveTask", """{"TaskHandle":"absent"}""")]
    public async Task AnAbsentResourceIsReported(string action, string request)
    {
        await _http.CreateQueueAsync("present");
        Assert.Equal("ResourceNotFoundException", await _http.JsonAsync(action, request).ErrorAsync());
    }

    private async Task<string> StartAsync(object request)
    {
        Reply started = await _http.CallAsync("StartMessageMoveTask", request);
        Assert.True(started.Status == 200, started.Text);
        return started.Json["TaskHandle"]!.GetValue<string>();
    }

    private async Task<JsonNode> AwaitStatusAsync(string queue, string status)
    {
        JsonNode? task = null;
        await Eventually.TrueAsync(async () =>
        {
            Reply listed = await _http.CallAsync("ListMessageMoveTasks", new { SourceArn = ArnOf(queue) });
            task = Assert.Single(listed.Json["Results"]!.AsArray());
            return task!["Status"]!.ToString() == status;
        });
        return task!;
    }
}
