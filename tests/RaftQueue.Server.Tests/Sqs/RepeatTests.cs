using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>Checks that retries are idempotent. SDKs retry a call with its original invocation id.</summary>
public sealed class RepeatTests(TestNode node) : IClassFixture<TestNode>
{
    private readonly HttpClient _http = node.Http;

    [Theory]
    [InlineData("SendMessage", """{"QueueUrl":"one","MessageBody":"m"}""", "one")]
    [InlineData(
        "SendMessageBatch",
        """{"QueueUrl":"many","Entries":[{"Id":"a","MessageBody":"m"},{"Id":"b","MessageBody":""}]}""",
        "many"
    )]
    public async Task ARetriedCallSendsOnce(string action, string body, string queue)
    {
        await _http.EnsureQueueAsync(queue);
        string call = Guid.NewGuid().ToString();
        Reply first = await _http.JsonAsync(
            action,
            body,
            ("amz-sdk-invocation-id", call),
            ("amz-sdk-request", "attempt=1; max=3")
        );
        Reply repeated = await _http.JsonAsync(
            action,
            body,
            ("amz-sdk-invocation-id", call),
            ("amz-sdk-request", "attempt=2; max=3")
        );
        Assert.Equal((200, first.Text), (repeated.Status, repeated.Text));
        Assert.NotNull(await _http.ReceiveAsync(queue));
        Assert.Null(await _http.ReceiveAsync(queue));

        Reply other = await _http.JsonAsync(action, body, ("amz-sdk-invocation-id", Guid.NewGuid().ToString()));
        Assert.NotEqual(first.Text, other.Text);
    }

    /// <summary>
    /// The AWS SDK for PHP sends the invocation id in <c>aws-sdk-invocation-id</c> instead of <c>amz-sdk-invocation-id</c>.
    /// </summary>
    [Fact]
    public async Task ARetriedCallFromPhpSendsOnce()
    {
        await _http.EnsureQueueAsync("php");
        (string Name, string Value) call = ("aws-sdk-invocation-id", "0cc175b9c0f1b6a831c399e269772661");
        for (int i = 0; i < 2; i++)
            Assert.Equal(200, (await _http.JsonAsync("SendMessage", """{"QueueUrl":"php","MessageBody":"m"}""", call)).Status);
        Assert.NotNull(await _http.ReceiveAsync("php"));
        Assert.Null(await _http.ReceiveAsync("php"));
    }

    [Fact]
    public async Task AnInvalidInvocationIdIsIgnored()
    {
        await _http.EnsureQueueAsync("odd");
        for (int i = 0; i < 2; i++)
            Assert.Equal(
                200,
                (
                    await _http.JsonAsync(
                        "SendMessage",
                        """{"QueueUrl":"odd","MessageBody":"m"}""",
                        ("amz-sdk-invocation-id", new string('x', 200))
                    )
                ).Status
            );
        Assert.NotNull(await _http.ReceiveAsync("odd"));
        Assert.NotNull(await _http.ReceiveAsync("odd"));
    }
}
