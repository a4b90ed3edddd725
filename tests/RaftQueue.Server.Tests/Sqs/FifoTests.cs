using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>Tests FIFO queues, which order and deduplicate messages, and the groups of standard queues.</summary>
public sealed class FifoTests(TestNode node) : IClassFixture<TestNode>
{
    private readonly HttpClient _http = node.Http;

    [Fact]
    public async Task EachGroupStaysInOrder()
    {
        await _http.JsonAsync("CreateQueue", """{"QueueName":"order.fifo","Attributes":{"FifoQueue":"true"}}""");
        var numbers = new List<string>();
        foreach (string body in new[] { "a1", "a2", "b1", "a3" })
            numbers.Add((await SendAsync("order.fifo", body, body[..1], body)).Json["SequenceNumber"]!.GetValue<string>());
        Assert.Equal(numbers.Order(StringComparer.Ordinal), numbers);
        Assert.All(numbers, number => Assert.Equal(20, number.Length));

        JsonNode[] first = await ReceiveAllAsync("order.fifo");
        Assert.Equal(["a1", "b1"], first.Select(Body));
        Assert.Equal(
            ("a", "a1", numbers[0]),
            (
                first[0]["Attributes"]!["MessageGroupId"]!.GetValue<string>(),
                first[0]["Attributes"]!["MessageDeduplicationId"]!.GetValue<string>(),
                first[0]["Attributes"]!["SequenceNumber"]!.GetValue<string>()
            )
        );
        Reply attributes = await _http.JsonAsync(
            "GetQueueAttributes",
            $$"""{"QueueUrl":"{{_http.AddressOf("order.fifo")}}","AttributeNames":["ApproximateNumberOfMessages","FifoQueue"]}"""
        );
        Assert.Equal("""{"Attributes":{"ApproximateNumberOfMessages":"2","FifoQueue":"true"}}""", attributes.Text);
        Assert.Empty(await ReceiveAllAsync("order.fifo"));
        await DeleteAsync("order.fifo", first[0]);
        Assert.Equal(["a2"], (await ReceiveAllAsync("order.fifo")).Select(Body));
    }

    [Fact]
    public async Task ADuplicateMessageIsDeliveredOnce()
    {
        await _http.EnsureQueueAsync("twice.fifo");
        Reply first = await SendAsync("twice.fifo", "one", "g", "same");
        Reply second = await SendAsync("twice.fifo", "other", "h", "same");
        Assert.Equal((200, "MessageId", "SequenceNumber"), (second.Status, Same("MessageId"), Same("SequenceNumber")));
        Assert.Equal("795f3202b17cb6bc3d4b771d8c6c9eaf", second.Json["MD5OfMessageBody"]!.GetValue<string>());
        JsonNode[] messages = await ReceiveAllAsync("twice.fifo");
        Assert.Equal(["one"], messages.Select(Body));
        await DeleteAsync("twice.fifo", messages[0]);
        await SendAsync("twice.fifo", "again", "g", "same");
        Assert.Empty(await ReceiveAllAsync("twice.fifo"));

        string? Same(string field) =>
            first.Json[field]!.GetValue<string>() == second.Json[field]!.GetValue<string>() ? field : null;
    }

    [Fact]
    public async Task DeduplicationCanBeContentBasedAndScopedToAGroup()
    {
        await _http.JsonAsync(
            "CreateQueue",
            """{"QueueName":"content.fifo","Attributes":{"FifoQueue":"true","ContentBasedDeduplication":"true","DeduplicationScope":"messageGroup"}}"""
        );
        foreach ((string body, string group) in new[] { ("x", "g"), ("x", "g"), ("x", "h"), ("y", "i") })
            Assert.Equal(200, (await SendAsync("content.fifo", body, group, null)).Status);
        Assert.Equal(["x", "x", "y"], (await ReceiveAllAsync("content.fifo")).Select(Body));
    }

    /// <summary>
    /// A delete with an expired receipt handle must still work. Otherwise a message whose processing exceeds the visibility
    /// timeout would be redelivered forever and block the rest of its group.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task ALateDeleteStillDeletesTheMessage()
    {
        await _http.EnsureQueueAsync("late.fifo");
        await SendAsync("late.fifo", "slow", "g", "1");
        await SendAsync("late.fifo", "next", "g", "2");
        JsonNode first = (await _http.ReceiveAsync("late.fifo", ""","VisibilityTimeout":1"""))!;
        JsonNode second = (await _http.ReceiveAsync("late.fifo", ""","VisibilityTimeout":2,"WaitTimeSeconds":10"""))!;
        Assert.Equal("slow", Body(second));
        await DeleteAsync("late.fifo", first);
        Assert.Equal("next", Body((await _http.ReceiveAsync("late.fifo", ""","WaitTimeSeconds":10"""))!));
    }

    [Fact]
    public async Task ARepeatedReceiveReplaysTheLostResponse()
    {
        await _http.EnsureQueueAsync("lost.fifo");
        await SendAsync("lost.fifo", "m", "g", "1");
        string request = $$"""{"QueueUrl":"{{_http.AddressOf("lost.fifo")}}"}""";
        Reply lost = await _http.JsonAsync("ReceiveMessage", request, ("amz-sdk-invocation-id", "5f1c"));
        Reply repeated = await _http.JsonAsync("ReceiveMessage", request, ("amz-sdk-invocation-id", "5f1c"));
        Assert.Single(lost.Json["Messages"]!.AsArray());
        Assert.Equal(lost.Text, repeated.Text);
        Assert.Equal("{}", (await _http.JsonAsync("ReceiveMessage", request, ("amz-sdk-invocation-id", "5f1d"))).Text);
    }

    [Theory]
    [InlineData("wrong.fifo", "", "MissingParameter")]
    [InlineData("wrong.fifo", ""","MessageGroupId":"g" """, "InvalidParameterValue")]
    [InlineData("standard", ""","MessageDeduplicationId":"1" """, "InvalidParameterValue")]
    public async Task FifoParametersAreValidatedAgainstTheQueueType(string queue, string more, string error)
    {
        await _http.EnsureQueueAsync(queue);
        Reply reply = await _http.JsonAsync(
            "SendMessage",
            $$"""{"QueueUrl":"{{_http.AddressOf(queue)}}","MessageBody":"m"{{more}}}"""
        );
        Assert.Equal((400, $"com.amazonaws.sqs#{error}"), (reply.Status, reply.Json["__type"]!.GetValue<string>()));
    }

    [Theory]
    [InlineData("plain", "true")]
    [InlineData("named.fifo", "false")]
    public async Task TheFifoAttributeMustMatchTheQueueName(string queue, string isFifo)
    {
        Reply reply = await _http.JsonAsync(
            "CreateQueue",
            $$"""{"QueueName":"{{queue}}","Attributes":{"FifoQueue":"{{isFifo}}"} }"""
        );
        Assert.Equal((400, "com.amazonaws.sqs#InvalidParameterValue"), (reply.Status, reply.Json["__type"]!.GetValue<string>()));
    }

    [Fact]
    public async Task AGroupDoesNotBlockMessagesInAStandardQueue()
    {
        await _http.EnsureQueueAsync("tenants");
        for (int i = 0; i < 3; i++)
            await _http.JsonAsync(
                "SendMessage",
                $$"""{"QueueUrl":"{{_http.AddressOf("tenants")}}","MessageBody":"{{i}}","MessageGroupId":"ada"}"""
            );
        JsonNode[] messages = await ReceiveAllAsync("tenants");
        Assert.Equal(["0", "1", "2"], messages.Select(Body));
        Assert.Equal("ada", messages[0]["Attributes"]!["MessageGroupId"]!.GetValue<string>());
    }

    [Fact]
    public async Task TheGroupsOfAStandardQueueTakeTurnsAndAnInvisibleMessageHoldsUpNothing()
    {
        await _http.EnsureQueueAsync("fair");
        foreach (string body in new[] { "a1", "a2", "a3", "b1", "b2" })
            await SendAsync("fair", body, group: body[..1], id: null);
        Assert.Equal("5", await _http.AttributeAsync("fair", "ApproximateNumberOfMessages"));
        Assert.Equal(3, (await _http.GetReplyAsync("/v1/jobs?queue=fair&group=a")).Json["jobs"]!.AsArray().Count);
        Assert.Equal("a1", Body(await _http.NextAsync("fair")));
        JsonNode[] messages = await ReceiveAllAsync("fair");
        Assert.Equal(["b1", "a2", "b2", "a3"], messages.Select(Body));
        Assert.Equal("b", messages[0]["Attributes"]!["MessageGroupId"]!.GetValue<string>());
    }

    private static string Body(JsonNode message) => message["Body"]!.GetValue<string>();

    private Task<Reply> SendAsync(string queue, string body, string group, string? id) =>
        _http.JsonAsync(
            "SendMessage",
            new JsonObject
            {
                ["QueueUrl"] = _http.AddressOf(queue),
                ["MessageBody"] = body,
                ["MessageGroupId"] = group,
                ["MessageDeduplicationId"] = id,
            }.ToJsonString()
        );

    private async Task<JsonNode[]> ReceiveAllAsync(string queue)
    {
        Reply reply = await _http.JsonAsync(
            "ReceiveMessage",
            $$"""{"QueueUrl":"{{_http.AddressOf(queue)}}","MaxNumberOfMessages":10,"AttributeNames":["All"]}"""
        );
        return [.. reply.Json["Messages"]?.AsArray().Select(message => message!) ?? []];
    }

    private async Task DeleteAsync(string queue, JsonNode message) =>
        Assert.Equal(
            200,
            (
                await _http.JsonAsync(
                    "DeleteMessage",
                    $$"""{"QueueUrl":"{{_http.AddressOf(queue)}}","ReceiptHandle":"{{message["ReceiptHandle"]}}"}"""
                )
            ).Status
        );
}
