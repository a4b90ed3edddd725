using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>Checks that invalid requests get the SQS errors that clients expect.</summary>
public sealed class HostileRequestsTests(TestNode node) : IClassFixture<TestNode>
{
    private readonly HttpClient _http = node.Http;

    [Theory]
    [InlineData("SendMessage", "{", "SerializationException")]
    [InlineData("SendMessage", "[]", "SerializationException")]
    [InlineData("SendMessage", """{"QueueUrl":"q"}""", "MissingParameter")]
    [InlineData("SendMessage", """{"MessageBody":"m"}""", "MissingParameter")]
    [InlineData("SendMessage", """{"QueueUrl":"q","MessageBody":""}""", "MissingParameter")]
    [InlineData("SendMessage", """{"QueueUrl":"q","MessageBody":["m"]}""", "SerializationException")]
    [InlineData("SendMessage", """{"QueueUrl":"q","MessageBody":"\ud800"}""", "SerializationException")]
    [InlineData("SendMessage", """{"QueueUrl":"q","MessageBody":"m","MessageBod\ud800 and more":1}""", "SerializationException")]
    [InlineData("SendMessage", """{"QueueUrl":"q","MessageBody":"\u0000"}""", "InvalidMessageContents")]
    [InlineData("SendMessage", """{"QueueUrl":"q","MessageBody":"m","DelaySeconds":-1}""", "InvalidParameterValue")]
    [InlineData(
        "SendMessage",
        """{"QueueUrl":"q","MessageBody":"m","DelaySeconds":99999999999999999999}""",
        "InvalidParameterValue"
    )]
    [InlineData("SendMessage", """{"QueueUrl":"a/b c","MessageBody":"m"}""", "InvalidParameterValue")]
    [InlineData(
        "SendMessage",
        """{"QueueUrl":"q","MessageBody":"m","MessageAttributes":{"a":{"DataType":"Colour","StringValue":"x"}}}""",
        "InvalidParameterValue"
    )]
    [InlineData(
        "SendMessage",
        """{"QueueUrl":"q","MessageBody":"m","MessageAttributes":{"a":{"DataType":"Binary","BinaryValue":"%"}}}""",
        "InvalidParameterValue"
    )]
    [InlineData("SendMessage", """{"QueueUrl":"q","MessageBody":"m","MessageAttributes":{"a":7}}""", "SerializationException")]
    [InlineData("ReceiveMessage", """{"QueueUrl":"q","MaxNumberOfMessages":0}""", "InvalidParameterValue")]
    [InlineData("ReceiveMessage", """{"QueueUrl":"q","WaitTimeSeconds":"soon"}""", "InvalidParameterValue")]
    [InlineData("DeleteMessage", """{"QueueUrl":"q","ReceiptHandle":"made up"}""", "ReceiptHandleIsInvalid")]
    [InlineData("ChangeMessageVisibility", """{"QueueUrl":"q","ReceiptHandle":"x"}""", "MissingParameter")]
    [InlineData("CreateQueue", """{"QueueName":"q","Attributes":{"Colour":"red"}}""", "InvalidAttributeName")]
    [InlineData("CreateQueue", """{"QueueName":"q","Attributes":{"VisibilityTimeout":"-1"}}""", "InvalidAttributeValue")]
    [InlineData("CreateQueue", """{"QueueName":"q","Attributes":{"MessageRetentionPeriod":"0"}}""", "InvalidAttributeValue")]
    [InlineData("CreateQueue", """{"QueueName":"q","Attributes":{"RedrivePolicy":"{}"}}""", "InvalidParameterValue")]
    [InlineData("CreateQueue", """{"QueueName":"q/r"}""", "InvalidParameterValue")]
    [InlineData("GetQueueAttributes", """{"QueueUrl":"q","AttributeNames":["Colour"]}""", "InvalidAttributeName")]
    [InlineData("Nothing", "{}", "InvalidAction")]
    public async Task InvalidJsonRequestsGetSqsErrors(string action, string body, string error)
    {
        await _http.EnsureQueueAsync("q");
        Reply reply = await _http.JsonAsync(action, body);
        Assert.Equal((400, $"com.amazonaws.sqs#{error}"), (reply.Status, reply.Json["__type"]!.GetValue<string>()));
        Assert.NotEqual("", reply.Json["message"]!.GetValue<string>());
    }

    [Theory]
    [InlineData("", "MissingAction")]
    [InlineData("Action=Nothing", "InvalidAction")]
    [InlineData("Action=Nothing%00", "InvalidAction")]
    [InlineData("Action=SendMessage&QueueUrl=q&MessageBody=%ff", "MalformedQueryString")]
    [InlineData("Action=SendMessage&QueueUrl=q&MessageBody=m&a.b.c.d.e.f.g.h.i=1", "MalformedQueryString")]
    [InlineData("Action=SendMessage&QueueUrl=q&MessageBody=m&MessageAttribute.1.Value.StringValue=x", "MissingParameter")]
    [InlineData("Action=SendMessage&QueueUrl=q&MessageBody=m&MessageAttribute.x.Name=x", "MalformedQueryString")]
    [InlineData("Action=SendMessage&QueueUrl=q&MessageBody=m&MessageAttribute.1.Name=x", "MissingParameter")]
    public async Task InvalidQueryRequestsGetSqsErrors(string form, string error)
    {
        await _http.EnsureQueueAsync("q");
        Reply reply = await _http.FormAsync(form);
        Assert.Equal((400, error), (reply.Status, reply.Xml("Code")));
    }

    [Fact]
    public async Task AnOversizedMessageIsRejected()
    {
        await _http.EnsureQueueAsync("q");
        Reply reply = await _http.JsonAsync(
            "SendMessage",
            $$"""{"QueueUrl":"q","MessageBody":"{{new string('x', (1 << 20) + 1)}}"}"""
        );
        Assert.Equal((400, "com.amazonaws.sqs#InvalidParameterValue"), (reply.Status, reply.Json["__type"]!.GetValue<string>()));
        reply = await _http.JsonAsync("SendMessage", $$"""{"QueueUrl":"q","MessageBody":"{{new string('x', 9 << 20)}}"}""");
        Assert.Equal((400, "com.amazonaws.sqs#InvalidParameterValue"), (reply.Status, reply.Json["__type"]!.GetValue<string>()));
        // A message at the size limit is accepted even if JSON escaping makes the request larger than the limit.
        string quotes = new('"', 1 << 20);
        await _http.SendTextAsync("quotes", quotes);
        Assert.Equal(quotes, (await _http.ReceiveAsync("quotes"))!["Body"]!.GetValue<string>());
    }

    [Fact]
    public async Task ACrossOriginRequestIsDenied()
    {
        Reply reply = await _http.JsonAsync("ListQueues", "{}", ("Origin", "http://elsewhere.example"));
        Assert.Equal((403, "com.amazonaws.sqs#AccessDenied"), (reply.Status, reply.Json["__type"]!.GetValue<string>()));
    }

    [Theory]
    [InlineData("/00000000000/q", 404)]
    [InlineData("/00000000000a/q", 404)]
    [InlineData("/000000000000/", 404)]
    [InlineData("/v1/queues", 405)]
    [InlineData("/123456789012/q", 200)]
    [InlineData("/123456789012/q/r", 400)]
    public async Task OnlyValidQueuePathsAreRoutedToSqs(string path, int status) =>
        Assert.Equal(status, (await _http.FormAsync("Action=ReceiveMessage", path)).Status);

    /// <summary>A job enqueued through the HTTP API may contain arbitrary headers and payloads.</summary>
    [Fact]
    public async Task AnHttpApiJobWithMalformedSqsHeadersIsDelivered()
    {
        string[] attributes =
        [
            """{"a":{"type":null,"value":null}}""",
            """{"a":7}""",
            "[",
            "in payload",
            """{"a":{"type":"Binary","base64":"%"}}""",
        ];
        foreach (string kept in attributes)
        {
            string job = new JsonObject
            {
                ["payload"] = new JsonObject { ["body"] = 1 },
                ["group"] = "g\u0001",
                ["headers"] = new JsonObject { ["sqs.attributes"] = kept, ["AWSTraceHeader"] = "t\u0002" },
            }.ToJsonString();
            Assert.Equal(201, (await _http.PostAsync("/v1/queues/forged/jobs", job)).Status);
            Reply received = await _http.FormAsync(
                "Action=ReceiveMessage&AttributeName.1=All&MessageAttributeName.1=All",
                "/000000000000/forged"
            );
            Assert.Equal((200, """{"body":1}"""), (received.Status, received.Xml("Body")));
            Assert.Equal(
                200,
                (
                    await _http.FormAsync(
                        $"Action=DeleteMessage&ReceiptHandle={received.Xml("ReceiptHandle")}",
                        "/000000000000/forged"
                    )
                ).Status
            );
        }
    }

    [Fact]
    public async Task AMissingBodyIsHandled()
    {
        Reply form = await _http.SendAsync(HttpMethod.Post, "/", null, null);
        Assert.Equal((400, "MissingAction"), (form.Status, form.Xml("Code")));
        Reply json = await _http.SendAsync(HttpMethod.Post, "/", null, null, ("X-Amz-Target", "AmazonSQS.ListQueues"));
        Assert.Equal(200, json.Status);
        Reply empty = await _http.SendAsync(HttpMethod.Post, "/", [], "application/x-www-form-urlencoded");
        Assert.Equal((400, "MissingAction"), (empty.Status, empty.Xml("Code")));
    }
}
