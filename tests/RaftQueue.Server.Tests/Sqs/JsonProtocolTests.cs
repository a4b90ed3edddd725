using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>Tests AWS JSON 1.0, the protocol that current SDKs use.</summary>
public sealed class JsonProtocolTests(TestNode node) : IClassFixture<TestNode>
{
    private readonly HttpClient _http = node.Http;

    [Fact]
    public async Task AMessageIsSentReceivedAndDeleted()
    {
        Reply created = await _http.JsonAsync("CreateQueue", """{"QueueName":"way","Attributes":{"VisibilityTimeout":"60"}}""");
        Assert.Equal(
            (200, "application/x-amz-json-1.0", _http.AddressOf("way")),
            (created.Status, created.Message.Content.Headers.ContentType!.MediaType, created.Json["QueueUrl"]!.GetValue<string>())
        );

        Reply sent = await _http.JsonAsync(
            "SendMessage",
            $$"""{"QueueUrl":"{{_http.AddressOf("way")}}","MessageBody":"hello"}"""
        );
        Assert.Equal("5d41402abc4b2a76b9719d911017c592", sent.Json["MD5OfMessageBody"]!.GetValue<string>());

        JsonNode message = (
            await _http.ReceiveAsync("way", ""","AttributeNames":["ApproximateReceiveCount"],"WaitTimeSeconds":5""")
        )!;
        Assert.Equal(
            ("hello", "5d41402abc4b2a76b9719d911017c592"),
            (message["Body"]!.GetValue<string>(), message["MD5OfBody"]!.GetValue<string>())
        );
        Assert.Equal(sent.Json["MessageId"]!.GetValue<string>(), message["MessageId"]!.GetValue<string>());
        Assert.Equal("""{"ApproximateReceiveCount":"1"}""", message["Attributes"]!.ToJsonString());
        Assert.Null(await _http.ReceiveAsync("way"));

        Reply deleted = await _http.JsonAsync(
            "DeleteMessage",
            $$"""{"QueueUrl":"{{_http.AddressOf("way")}}","ReceiptHandle":"{{message["ReceiptHandle"]}}"}"""
        );
        Assert.Equal((200, "{}"), (deleted.Status, deleted.Text));
        Reply job = await _http.GetReplyAsync($"/v1/jobs/{message["MessageId"]}");
        Assert.Equal(("succeeded", "hello"), (job.Json["state"]!.GetValue<string>(), job.Json["payload"]!.GetValue<string>()));
    }

    [Theory]
    [InlineData("""{"a": 1.0, "b":[1,2]}""", """{"a": 1.0, "b":[1,2]}""")]
    [InlineData("[]", "[]")]
    [InlineData(" {}", "\" {}\"")]
    [InlineData("12", "\"12\"")]
    [InlineData("{broken}", "\"{broken}\"")]
    [InlineData(
        """["\ud800"]""",
        """
            "[\"\\ud800\"]"
            """
    )]
    [InlineData(
        "a\r\n\t\"Grüße\" 😀",
        """
            "a\r\n\t\"Grüße\" 😀"
            """
    )]
    public async Task ABodyIsStoredAsAReadablePayloadAndRoundTrips(string body, string payload)
    {
        string id = await _http.SendTextAsync("bodies", body);
        JsonNode message = (await _http.ReceiveAsync("bodies"))!;
        Assert.Equal((id, body), (message["MessageId"]!.GetValue<string>(), message["Body"]!.GetValue<string>()));
        string job = (await _http.GetReplyAsync($"/v1/jobs/{id}")).Text;
        if (payload.Contains("😀", StringComparison.Ordinal))
            Assert.Equal(body, JsonNode.Parse(job)!["payload"]!.GetValue<string>());
        else
            Assert.Contains($"\"payload\":{payload}", job, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"payload":{"a":1}}""", """{"a":1}""")]
    [InlineData("""{"payload":"text\u0000"}""", "text\uFFFD")]
    [InlineData("""{"payloadBase64":"AAEC"}""", "AAEC")]
    [InlineData("{}", "null")]
    public async Task AnHttpApiJobCanBeReceivedAsAMessage(string job, string body)
    {
        Reply enqueued = await _http.PostAsync("/v1/queues/others/jobs", job);
        Assert.Equal(201, enqueued.Status);
        Assert.Equal(body, (await _http.ReceiveAsync("others"))!["Body"]!.GetValue<string>());
    }

    /// <summary>
    /// Message attributes must be received as they were sent. This includes those of length 200,000, which are too large to be
    /// stored in the job's headers.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(200_000)]
    public async Task AttributesRoundTrip(int length)
    {
        string queue = $"attributes-{length}";
        await _http.EnsureQueueAsync(queue);
        string text = new('x', length);
        Reply sent = await _http.JsonAsync(
            "SendMessage",
            $$$"""
            {"QueueUrl":"{{{_http.AddressOf(queue)}}}","MessageBody":"{\"to\":\"ada\"}",
             "MessageAttributes":{"text":{"DataType":"String","StringValue":"{{{text}}}"},"count":{"DataType":"Number.int","StringValue":"3"},"raw":{"DataType":"Binary","BinaryValue":"AAH/"} },
             "MessageSystemAttributes":{"AWSTraceHeader":{"DataType":"String","StringValue":"Root=1"} } }
            """
        );
        Assert.Equal(200, sent.Status);
        JsonNode message = (
            await _http.ReceiveAsync(
                queue,
                ""","MessageAttributeNames":["All"],"MessageSystemAttributeNames":["AWSTraceHeader"],"VisibilityTimeout":0"""
            )
        )!;
        Assert.Equal("""{"to":"ada"}""", message["Body"]!.GetValue<string>());
        Assert.Equal(text, message["MessageAttributes"]!["text"]!["StringValue"]!.GetValue<string>());
        Assert.Equal(
            ("3", "Number.int"),
            (
                message["MessageAttributes"]!["count"]!["StringValue"]!.GetValue<string>(),
                message["MessageAttributes"]!["count"]!["DataType"]!.GetValue<string>()
            )
        );
        Assert.Equal("AAH/", message["MessageAttributes"]!["raw"]!["BinaryValue"]!.GetValue<string>());
        Assert.Equal(
            sent.Json["MD5OfMessageAttributes"]!.GetValue<string>(),
            message["MD5OfMessageAttributes"]!.GetValue<string>()
        );
        Assert.Equal("""{"AWSTraceHeader":"Root=1"}""", message["Attributes"]!.ToJsonString());

        JsonNode again = (await _http.ReceiveAsync(queue, ""","MessageAttributeNames":["co.*"],"WaitTimeSeconds":5"""))!;
        Assert.Equal(["count"], again["MessageAttributes"]!.AsObject().Select(attribute => attribute.Key));

        // The HTTP API returns the attributes in addition to the body.
        JsonNode job = (await _http.GetReplyAsync($"/v1/jobs/{message["MessageId"]}")).Json;
        foreach (JsonNode shown in new[] { job, await ListedAsync("payload,attributes") })
        {
            Assert.Equal("""{"to":"ada"}""", shown["payload"]!.ToJsonString());
            Assert.Equal(
                $$$"""{"count":{"type":"Number.int","value":"3"},"raw":{"type":"Binary","base64":"AAH/"},"text":{"type":"String","value":"{{{text}}}"}}""",
                shown["attributes"]!.ToJsonString()
            );
        }

        foreach (JsonNode shown in new[] { job, await ListedAsync("headers") })
            Assert.Equal("""{"AWSTraceHeader":"Root=1"}""", shown["headers"]!.ToJsonString());

        async Task<JsonNode> ListedAsync(string fields) =>
            (await _http.GetReplyAsync($"/v1/jobs?queue={queue}&fields={fields}")).Json["jobs"]![0]!;
    }

    /// <summary>Spring Cloud AWS accepts only UUIDs as message ids.</summary>
    [Fact]
    public async Task AMessageIdIsAUuidThatIdentifiesItsJob()
    {
        string id = await _http.SendTextAsync("uuids", "m");
        Assert.Matches("^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$", id);
        Assert.Equal(id, (await _http.ReceiveAsync("uuids"))!["MessageId"]!.GetValue<string>());
        JsonNode job = (await _http.GetReplyAsync($"/v1/jobs/{id}")).Json;
        Assert.Equal("m", job["payload"]!.GetValue<string>());
        Assert.Equal(200, (await _http.GetReplyAsync($"/v1/jobs/{job["id"]}")).Status);
    }

    /// <summary>
    /// Some clients reject a <c>DelaySeconds</c> of more than 15 minutes, so the message attribute <c>RaftQueue.DelayMs</c> can
    /// set a longer delay.
    /// </summary>
    [Fact]
    public async Task AnAttributeCanSetTheDelay()
    {
        await _http.EnsureQueueAsync("far");
        string request =
            $$$"""{"QueueUrl":"{{{_http.AddressOf("far")}}}","MessageBody":"m","DelaySeconds":0,"MessageAttributes":{"RaftQueue.DelayMs":{"DataType":"Number","StringValue":"VALUE"} } }""";
        Reply sent = await _http.JsonAsync("SendMessage", request.Replace("VALUE", "7200000", StringComparison.Ordinal));
        JsonNode job = (await _http.GetReplyAsync($"/v1/jobs/{sent.Json["MessageId"]}")).Json;
        Assert.Equal(7_200_000, (Time("runAt") - Time("createdAt")).TotalMilliseconds);
        Assert.Equal(
            400,
            (await _http.JsonAsync("SendMessage", request.Replace("VALUE", "soon", StringComparison.Ordinal))).Status
        );

        DateTimeOffset Time(string name) => job[name]!.GetValue<DateTimeOffset>();
    }

    [Fact]
    public async Task AReceiveWaitsForAMessage()
    {
        Task<JsonNode?> waiting = _http.ReceiveAsync("waited", ""","WaitTimeSeconds":50,"MaxNumberOfMessages":10""");
        await _http.GetContainingAsync("/v1/leases/waiting", "waited");
        Assert.False(waiting.IsCompleted);
        await _http.SendTextAsync("waited", "there");
        Assert.Equal("there", (await waiting)!["Body"]!.GetValue<string>());
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task TheVisibilityTimeoutCanBeExtendedAndReset()
    {
        await _http.SendTextAsync("hidden", "m");
        JsonNode first = (await _http.ReceiveAsync("hidden", ""","VisibilityTimeout":1"""))!;
        Assert.Equal(200, await ChangeAsync(first, 60));
        await Task.Delay(1500);
        Assert.Null(await _http.ReceiveAsync("hidden"));
        Assert.Equal(200, await ChangeAsync(first, 0));
        JsonNode second = (await _http.ReceiveAsync("hidden", ""","WaitTimeSeconds":5,"AttributeNames":["All"]"""))!;
        Assert.Equal("2", second["Attributes"]!["ApproximateReceiveCount"]!.GetValue<string>());

        Reply late = await _http.JsonAsync(
            "ChangeMessageVisibility",
            $$"""{"QueueUrl":"{{_http.AddressOf("hidden")}}","ReceiptHandle":"{{first["ReceiptHandle"]}}","VisibilityTimeout":5}"""
        );
        Assert.Equal(
            (400, "com.amazonaws.sqs#ReceiptHandleIsInvalid", "ReceiptHandleIsInvalid;Sender"),
            (late.Status, late.Json["__type"]!.GetValue<string>(), late.Header("x-amzn-query-error"))
        );
        Reply deleted = await _http.JsonAsync(
            "DeleteMessage",
            $$"""{"QueueUrl":"{{_http.AddressOf("hidden")}}","ReceiptHandle":"{{first["ReceiptHandle"]}}"}"""
        );
        Assert.Equal(200, deleted.Status);

        async Task<int> ChangeAsync(JsonNode message, int seconds) =>
            (
                await _http.JsonAsync(
                    "ChangeMessageVisibility",
                    $$"""{"QueueUrl":"{{_http.AddressOf("hidden")}}","ReceiptHandle":"{{message["ReceiptHandle"]}}","VisibilityTimeout":{{seconds}}}"""
                )
            ).Status;
    }

    [Fact]
    public async Task ARepeatedlyFailingMessageIsRedeliveredImmediately()
    {
        string id = await _http.SendTextAsync("stubborn", "m");
        for (int i = 1; i <= 30; i++)
        {
            JsonNode message = (await _http.ReceiveAsync("stubborn", ""","WaitTimeSeconds":5"""))!;
            Assert.Equal(id, message["MessageId"]!.GetValue<string>());
            await _http.JsonAsync(
                "ChangeMessageVisibility",
                $$"""{"QueueUrl":"{{_http.AddressOf("stubborn")}}","ReceiptHandle":"{{message["ReceiptHandle"]}}","VisibilityTimeout":0}"""
            );
        }
    }

    [Fact]
    public async Task QueuesReportTheirAttributes()
    {
        await _http.JsonAsync(
            "CreateQueue",
            """{"QueueName":"memo","Attributes":{"VisibilityTimeout":"45","DelaySeconds":"0","ReceiveMessageWaitTimeSeconds":"1"}}"""
        );
        await _http.JsonAsync("CreateQueue", """{"QueueName":"memo"}""");
        await _http.SendTextAsync("memo", "1");
        await _http.SendTextAsync("memo", "2");
        Assert.NotNull(await _http.ReceiveAsync("memo"));
        await _http.JsonAsync(
            "SendMessage",
            $$"""{"QueueUrl":"{{_http.AddressOf("memo")}}","MessageBody":"later","DelaySeconds":7200}"""
        );
        Reply reply = await _http.JsonAsync(
            "GetQueueAttributes",
            $$"""{"QueueUrl":"{{_http.AddressOf("memo")}}","AttributeNames":["All"]}"""
        );
        JsonNode reported = reply.Json["Attributes"]!;
        Assert.Equal(
            ("1", "1", "1", "45", "1", "arn:aws:sqs:us-east-1:000000000000:memo"),
            (
                Of("ApproximateNumberOfMessages"),
                Of("ApproximateNumberOfMessagesNotVisible"),
                Of("ApproximateNumberOfMessagesDelayed"),
                Of("VisibilityTimeout"),
                Of("ReceiveMessageWaitTimeSeconds"),
                Of("QueueArn")
            )
        );
        // Clients parse these two attributes as 32-bit integers and fail if they are missing. Messages are kept indefinitely by
        // default, so the retention period is reported as the largest such integer.
        Assert.Equal(("1048576", "2147483647"), (Of("MaximumMessageSize"), Of("MessageRetentionPeriod")));
        Assert.Null((await _http.GetReplyAsync("/v1/queues/memo")).Json["settings"]!["defaults"]!["expireAfterMs"]);

        string Of(string name) => reported[name]!.GetValue<string>();
    }

    [Fact]
    public async Task AnUnknownQueueIsEmpty()
    {
        Assert.Null(await _http.ReceiveAsync("never-declared"));
        Reply attributes = await _http.JsonAsync(
            "GetQueueAttributes",
            $$"""{"QueueUrl":"{{_http.AddressOf("never-declared")}}","AttributeNames":["ApproximateNumberOfMessages"]}"""
        );
        Assert.Equal("""{"Attributes":{"ApproximateNumberOfMessages":"0"}}""", attributes.Text);
    }

    [Fact]
    public async Task QueuesAreListedByPrefix()
    {
        foreach (string name in new[] { "list-b", "list-a", "list-c", "other" })
            await _http.JsonAsync("CreateQueue", $$"""{"QueueName":"{{name}}"}""");
        Reply all = await _http.JsonAsync("ListQueues", """{"QueueNamePrefix":"list-"}""");
        Assert.Equal([_http.AddressOf("list-a"), _http.AddressOf("list-b"), _http.AddressOf("list-c")], Names(all));
        Reply first = await _http.JsonAsync("ListQueues", """{"QueueNamePrefix":"list-","MaxResults":2}""");
        Assert.Equal([_http.AddressOf("list-a"), _http.AddressOf("list-b")], Names(first));
        Reply second = await _http.JsonAsync(
            "ListQueues",
            $$"""{"QueueNamePrefix":"list-","MaxResults":2,"NextToken":"{{first.Json["NextToken"]}}"}"""
        );
        Assert.Equal([_http.AddressOf("list-c")], Names(second));
        Assert.Null(second.Json["NextToken"]);

        static IEnumerable<string> Names(Reply reply) =>
            reply.Json["QueueUrls"]!.AsArray().Select(address => address!.GetValue<string>());
    }
}
