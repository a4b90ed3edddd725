using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>Checks the parameters and errors of the message actions against Amazon's reference.</summary>
public sealed class MessageParameterTests(TestNode node) : IClassFixture<TestNode>
{
    private readonly HttpClient _http = node.Http;

    [Theory]
    [InlineData("*")]
    [InlineData(".*")]
    [InlineData("All")]
    public async Task AWildcardSelectsAllAttributes(string pattern)
    {
        await SendAsync("wildcards", "MessageAttributes", "a-B_1.c", "Number.float", "-1.5e3");
        JsonNode message = (await _http.ReceiveAsync("wildcards", $$""","MessageAttributeNames":["{{pattern}}"]"""))!;
        Assert.Equal("-1.5e3", message["MessageAttributes"]?["a-B_1.c"]?["StringValue"]?.GetValue<string>());
    }

    [Theory]
    [InlineData("MessageAttributes", "a b", "String", "x")]
    [InlineData("MessageAttributes", ".a", "String", "x")]
    [InlineData("MessageAttributes", "a.", "String", "x")]
    [InlineData("MessageAttributes", "a..b", "String", "x")]
    [InlineData("MessageAttributes", "aWs.a", "String", "x")]
    [InlineData("MessageAttributes", "Amazon.a", "String", "x")]
    [InlineData("MessageAttributes", "a", "Number", "seven")]
    [InlineData("MessageAttributes", "a", "Number.float", "NaN")]
    [InlineData("MessageSystemAttributes", "SenderId", "String", "x")]
    [InlineData("MessageSystemAttributes", "AWSTraceHeader", "Number", "1")]
    public async Task AnInvalidAttributeIsRejected(string field, string name, string type, string value) =>
        AssertError("InvalidParameterValue", await SendAsync("invalid", field, name, type, value));

    [Fact]
    public async Task TheQueuesMaximumMessageSizeApplies()
    {
        await _http.JsonAsync("CreateQueue", """{"QueueName":"small","Attributes":{"MaximumMessageSize":"1024"}}""");
        // The body, the attribute's name and its type take 8 bytes.
        Assert.Equal(200, (await SendAsync("small", "MessageAttributes", "a", "String", new string('x', 1016))).Status);
        AssertError("InvalidParameterValue", await SendAsync("small", "MessageAttributes", "a", "String", new string('x', 1017)));
    }

    [Theory]
    [InlineData('.', 1)]
    [InlineData('a', 81)]
    public async Task AnInvalidBatchEntryIdIsRejected(char character, int length)
    {
        string request = $$"""{"QueueUrl":"ids","Entries":[{"Id":"{{new string(character, length)}}","MessageBody":"m"}]}""";
        AssertError("InvalidBatchEntryId", await _http.JsonAsync("SendMessageBatch", request));
    }

    [Fact]
    public async Task AnInvalidReceiveAttemptIdIsRejected() =>
        AssertError(
            "InvalidParameterValue",
            await _http.JsonAsync("ReceiveMessage", """{"QueueUrl":"attempts.fifo","ReceiveRequestAttemptId":"é"}""")
        );

    [Fact]
    public async Task TheVisibilityOfAMessageThatIsNotInFlightCannotBeChanged()
    {
        await _http.SendTextAsync("landed", "m");
        JsonNode message = await _http.FailNextAsync("landed");
        AssertError("MessageNotInflight", await _http.ChangeVisibilityAsync("landed", message, 5));
    }

    [Theory]
    [InlineData("visible", "")]
    [InlineData("visible.fifo", ""","MessageGroupId":"g","MessageDeduplicationId":"1" """)]
    public async Task AReceiptHandleDeletesAMessageThatItMadeVisible(string queue, string fields)
    {
        await _http.EnsureQueueAsync(queue);
        Reply sent = await _http.JsonAsync("SendMessage", $$"""{"QueueUrl":"{{queue}}","MessageBody":"m"{{fields}}}""");
        JsonNode message = await _http.FailNextAsync(queue);

        Reply deleted = await _http.JsonAsync(
            "DeleteMessage",
            $$"""{"QueueUrl":"{{queue}}","ReceiptHandle":"{{message["ReceiptHandle"]}}"}"""
        );

        Assert.Equal(200, deleted.Status);
        Assert.Equal("succeeded", (string?)(await _http.GetReplyAsync($"/v1/jobs/{sent.Json["MessageId"]}")).Json["state"]);
    }

    [Fact]
    public async Task ALateFifoDeleteIsASuccessForDependents()
    {
        await _http.EnsureQueueAsync("parent.fifo");
        Reply sent = await _http.JsonAsync(
            "SendMessage",
            """{"QueueUrl":"parent.fifo","MessageBody":"m","MessageGroupId":"g","MessageDeduplicationId":"1"}"""
        );
        JsonNode job = (await _http.GetReplyAsync($"/v1/jobs/{sent.Json["MessageId"]}")).Json;
        Reply child = await _http.PostAsync("/v1/queues/child/jobs", $$"""{"dependsOn":["{{job["id"]}}"]}""");
        Assert.Equal(201, child.Status);
        JsonNode first = await _http.NextAsync("parent.fifo", visibilitySeconds: 0);
        JsonNode second = await _http.NextAsync("parent.fifo");
        foreach (JsonNode message in new[] { first, second })
        {
            string request = $$"""{"QueueUrl":"parent.fifo","ReceiptHandle":"{{message["ReceiptHandle"]}}"}""";
            Assert.Equal(200, (await _http.JsonAsync("DeleteMessage", request)).Status);
            Assert.Equal("succeeded", await _http.StateOfAsync(job["id"]!.GetValue<string>()));
        }

        await _http.NextAsync("child");
    }

    private static void AssertError(string name, Reply reply) =>
        Assert.Equal((400, $"com.amazonaws.sqs#{name}"), (reply.Status, reply.Json["__type"]?.GetValue<string>()));

    private async Task<Reply> SendAsync(string queue, string field, string name, string type, string value)
    {
        await _http.EnsureQueueAsync(queue);
        return await _http.JsonAsync(
            "SendMessage",
            $$"""
            {"QueueUrl":"{{queue}}","MessageBody":"m",
             "{{field}}":{"{{name}}":{"DataType":"{{type}}","StringValue":"{{value}}"} } }
            """
        );
    }
}
