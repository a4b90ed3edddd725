using System.Text.Json.Nodes;
using System.Xml.Linq;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>Tests batch requests, in which each message has its own outcome.</summary>
public sealed class BatchTests(TestNode node) : IClassFixture<TestNode>
{
    private readonly HttpClient _http = node.Http;

    [Fact]
    public async Task BatchesWorkInTheJsonProtocol()
    {
        await _http.EnsureQueueAsync("json");
        string address = _http.AddressOf("json");
        Reply sent = await _http.JsonAsync(
            "SendMessageBatch",
            $$"""
            {"QueueUrl":"{{address}}","Entries":[{"Id":"a","MessageBody":"one"},{"Id":"b","MessageBody":""},{"Id":"c","MessageBody":"two","MessageAttributes":{"x":{"DataType":"String","StringValue":"y"} } },{"MessageBody":"three"}]}
            """
        );
        Assert.Equal(["a", "c", "3"], Ids(sent, "Successful"));
        Assert.Equal(["b"], Ids(sent, "Failed"));
        Assert.Equal(
            ("MissingParameter", true),
            (sent.Json["Failed"]![0]!["Code"]!.GetValue<string>(), sent.Json["Failed"]![0]!["SenderFault"]!.GetValue<bool>())
        );
        Assert.Equal(
            ["f97c5d29941bfb1b2fdab0874906ab82", "b8a9f715dbb64fd5c56e7783c6820a61", "35d6d33467aae9a2e3dccb4b6b027878"],
            sent.Json["Successful"]!.AsArray().Select(one => one!["MD5OfMessageBody"]!.GetValue<string>())
        );

        Reply received = await _http.JsonAsync("ReceiveMessage", $$"""{"QueueUrl":"{{address}}","MaxNumberOfMessages":10}""");
        string[] handles = [.. received.Json["Messages"]!.AsArray().Select(one => one!["ReceiptHandle"]!.GetValue<string>())];
        Assert.Equal(
            ["one", "two", "three"],
            received.Json["Messages"]!.AsArray().Select(one => one!["Body"]!.GetValue<string>())
        );

        Reply changed = await _http.JsonAsync(
            "ChangeMessageVisibilityBatch",
            $$"""
            {"QueueUrl":"{{address}}","Entries":[{"Id":"0","ReceiptHandle":"{{handles[
                0
            ]}}","VisibilityTimeout":0},{"Id":"1","ReceiptHandle":"{{handles[
                1
            ]}}","VisibilityTimeout":50},{"Id":"2","ReceiptHandle":"made up","VisibilityTimeout":50},{"Id":"3","ReceiptHandle":"{{handles[
                2
            ]}}"}]}
            """
        );
        Assert.Equal(["0", "1"], Ids(changed, "Successful"));
        Assert.Equal(
            ["2 ReceiptHandleIsInvalid", "3 MissingParameter"],
            changed.Json["Failed"]!.AsArray().Select(one => $"{one!["Id"]} {one["Code"]}")
        );
        Assert.Equal("one", (await _http.ReceiveAsync("json", ""","WaitTimeSeconds":5"""))!["Body"]!.GetValue<string>());

        Reply deleted = await _http.JsonAsync(
            "DeleteMessageBatch",
            $$"""{"QueueUrl":"{{address}}","Entries":[{"Id":"1","ReceiptHandle":"{{handles[1]}}"},{"Id":"2","ReceiptHandle":"{{handles[2]}}"},{"Id":"0","ReceiptHandle":"made up"}]}"""
        );
        Assert.Equal((string[])["1", "2"], Ids(deleted, "Successful"));
        Assert.Equal(["0"], Ids(deleted, "Failed"));
        Reply left = await _http.JsonAsync(
            "GetQueueAttributes",
            $$"""{"QueueUrl":"{{address}}","AttributeNames":["ApproximateNumberOfMessagesNotVisible"]}"""
        );
        Assert.Equal("1", left.Json["Attributes"]!["ApproximateNumberOfMessagesNotVisible"]!.GetValue<string>());

        static IEnumerable<string> Ids(Reply reply, string list) =>
            reply.Json[list]!.AsArray().Select(one => one!["Id"]!.GetValue<string>());
    }

    [Fact]
    public async Task BatchesWorkInTheQueryProtocol()
    {
        await _http.EnsureQueueAsync("form");
        const string Queue = "/000000000000/form";
        Reply sent = await _http.FormAsync(
            "Action=SendMessageBatch&SendMessageBatchRequestEntry.1.Id=a&SendMessageBatchRequestEntry.1.MessageBody=one"
                + "&SendMessageBatchRequestEntry.2.Id=b"
                + "&SendMessageBatchRequestEntry.3.Id=c&SendMessageBatchRequestEntry.3.MessageBody=two",
            Queue
        );
        Assert.Equal(["a", "c"], sent.Elements("SendMessageBatchResultEntry").Select(Id));
        Assert.Equal(["b"], sent.Elements("BatchResultErrorEntry").Select(Id));
        string[] handles =
        [
            .. (await _http.FormAsync("Action=ReceiveMessage&MaxNumberOfMessages=10", Queue))
                .Elements("ReceiptHandle")
                .Select(one => one.Value),
        ];
        Reply changed = await _http.FormAsync(
            "Action=ChangeMessageVisibilityBatch&ChangeMessageVisibilityBatchRequestEntry.1.Id=x"
                + $"&ChangeMessageVisibilityBatchRequestEntry.1.ReceiptHandle={handles[0]}"
                + "&ChangeMessageVisibilityBatchRequestEntry.1.VisibilityTimeout=9",
            Queue
        );
        Assert.Equal(["x"], changed.Elements("ChangeMessageVisibilityBatchResultEntry").Select(Id));
        Reply deleted = await _http.FormAsync(
            "Action=DeleteMessageBatch&DeleteMessageBatchRequestEntry.1.Id=x"
                + $"&DeleteMessageBatchRequestEntry.1.ReceiptHandle={handles[0]}"
                + $"&DeleteMessageBatchRequestEntry.2.Id=y&DeleteMessageBatchRequestEntry.2.ReceiptHandle={handles[1]}",
            Queue
        );
        Assert.Equal(["x", "y"], deleted.Elements("DeleteMessageBatchResultEntry").Select(Id));

        static string Id(XElement entry) => entry.Elements().Single(one => one.Name.LocalName == "Id").Value;
    }

    [Theory]
    [InlineData("""{"QueueUrl":"q","Entries":[]}""", "EmptyBatchRequest")]
    [InlineData(
        """{"QueueUrl":"q","Entries":[{"Id":"a","MessageBody":"1"},{"Id":"a","MessageBody":"2"}]}""",
        "BatchEntryIdsNotDistinct"
    )]
    [InlineData("""{"QueueUrl":"q","Entries":[{"Id":"","MessageBody":"1"}]}""", "InvalidBatchEntryId")]
    public async Task AnInvalidBatchIsRejected(string body, string error)
    {
        Reply reply = await _http.JsonAsync("SendMessageBatch", body);
        Assert.Equal(
            (400, $"com.amazonaws.sqs#{error}", $"AWS.SimpleQueueService.{error};Sender"),
            (reply.Status, reply.Json["__type"]!.GetValue<string>(), reply.Header("x-amzn-query-error"))
        );
    }

    [Fact]
    public async Task ABatchOfMoreThanAThousandEntriesIsRejected()
    {
        await _http.EnsureQueueAsync("many");
        var entries = new JsonArray([
            .. Enumerable.Range(0, 1001).Select(i => (JsonNode)new JsonObject { ["Id"] = $"{i}", ["MessageBody"] = "m" }),
        ]);
        Reply reply = await _http.JsonAsync(
            "SendMessageBatch",
            new JsonObject { ["QueueUrl"] = "many", ["Entries"] = entries }.ToJsonString()
        );
        Assert.Equal("com.amazonaws.sqs#TooManyEntriesInBatchRequest", reply.Json["__type"]!.GetValue<string>());
        entries.RemoveAt(1000);
        reply = await _http.JsonAsync(
            "SendMessageBatch",
            new JsonObject { ["QueueUrl"] = "many", ["Entries"] = entries.DeepClone() }.ToJsonString()
        );
        Assert.Equal(1000, reply.Json["Successful"]!.AsArray().Count);
    }
}
