using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

public sealed class QueueSettingsTests(TestNode node) : IClassFixture<TestNode>
{
    private readonly HttpClient _http = node.Http;

    [Fact]
    public async Task QueueLimitsApplyToEarlierMessages()
    {
        await _http.SendTextAsync("limited", "first");
        await _http.SendTextAsync("limited", "second");
        await _http.SendAsync(HttpMethod.Put, "/v1/limits/api", """{"concurrency":1}"""u8.ToArray(), "application/json");
        byte[] settings = """{"defaults":{"limits":["api"]}}"""u8.ToArray();
        await _http.SendAsync(HttpMethod.Patch, "/v1/queues/limited", settings, "application/json");
        Assert.NotNull(await _http.ReceiveAsync("limited"));
        Assert.Null(await _http.ReceiveAsync("limited"));
    }

    [Fact]
    public async Task AMessageThatFailsTooOftenGoesToTheDeadLetterQueue()
    {
        await _http.CreateQueueAsync("work");
        Reply set = await _http.JsonAsync(
            "SetQueueAttributes",
            $$"""
            {"QueueUrl":"{{_http.AddressOf(
                "work"
            )}}","Attributes":{"RedrivePolicy":"{\"deadLetterTargetArn\":\"arn:aws:sqs:us-east-1:000000000000:work-dead\",\"maxReceiveCount\":\"2\"}"} }
            """
        );
        Assert.Equal(200, set.Status);
        Assert.Equal(
            """{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:work-dead","maxReceiveCount":2}""",
            (await AttributesAsync("work"))["RedrivePolicy"]!.GetValue<string>()
        );
        string id = await _http.SendTextAsync("work", "bad");
        for (int i = 0; i < 2; i++)
        {
            JsonNode message = (await _http.ReceiveAsync("work", ""","WaitTimeSeconds":5"""))!;
            await _http.JsonAsync(
                "ChangeMessageVisibility",
                $$"""{"QueueUrl":"{{_http.AddressOf("work")}}","ReceiptHandle":"{{message["ReceiptHandle"]}}","VisibilityTimeout":0}"""
            );
        }

        JsonNode dead = (
            await _http.ReceiveAsync("work-dead", ""","WaitTimeSeconds":10,"AttributeNames":["DeadLetterQueueSourceArn"]""")
        )!;
        Assert.Equal(
            ("bad", "arn:aws:sqs:us-east-1:000000000000:work"),
            (dead["Body"]!.GetValue<string>(), dead["Attributes"]!["DeadLetterQueueSourceArn"]!.GetValue<string>())
        );
        // The message keeps its id in the dead letter queue, so that it can be traced in logs.
        Assert.Equal(id, dead["MessageId"]!.GetValue<string>());
        Assert.Null(await _http.ReceiveAsync("work"));

        await _http.FormAsync(
            "Action=SetQueueAttributes&Attribute.1.Name=RedrivePolicy&Attribute.1.Value=",
            "/000000000000/work"
        );
        Assert.Null((await AttributesAsync("work"))["RedrivePolicy"]);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task MessagesInADeadLetterQueueCanBeReceivedRepeatedly()
    {
        await _http.CreateQueueAsync("seen-dead");
        string arn = (await AttributesAsync("seen-dead"))["QueueArn"]!.GetValue<string>();
        await _http.JsonAsync(
            "CreateQueue",
            $$"""{"QueueName":"seen","Attributes":{"RedrivePolicy":"{\"deadLetterTargetArn\":\"{{arn}}\",\"maxReceiveCount\":1}"} }"""
        );
        await _http.SendTextAsync("seen", "m");
        Assert.NotNull(await _http.ReceiveAsync("seen", ""","VisibilityTimeout":0"""));
        for (int i = 0; i < 26; i++)
            Assert.NotNull(await _http.ReceiveAsync("seen-dead", ""","VisibilityTimeout":0,"WaitTimeSeconds":4"""));
    }

    [Fact]
    public async Task MessagesInADeadLetterQueueCanBeRedriven()
    {
        await _http.CreateQueueAsync("back-dead");
        string arn = (await AttributesAsync("back-dead"))["QueueArn"]!.GetValue<string>();
        Assert.Equal(400, (await _http.JsonAsync("StartMessageMoveTask", $$"""{"SourceArn":"{{arn}}"}""")).Status);
        await _http.JsonAsync(
            "CreateQueue",
            $$"""{"QueueName":"back","Attributes":{"RedrivePolicy":"{\"deadLetterTargetArn\":\"{{arn}}\",\"maxReceiveCount\":1}"} }"""
        );
        Reply sources = await _http.JsonAsync("ListDeadLetterSourceQueues", """{"QueueUrl":"back-dead"}""");
        Assert.Equal($$"""{"queueUrls":["{{_http.AddressOf("back")}}"]}""", sources.Text);
        await _http.SendTextAsync("back", "m");
        Assert.NotNull(await _http.ReceiveAsync("back", ""","VisibilityTimeout":0"""));
        await Eventually.TrueAsync(async () =>
            (await AttributesAsync("back-dead"))["ApproximateNumberOfMessages"]!.GetValue<string>() == "1"
        );

        Reply task = await _http.JsonAsync("StartMessageMoveTask", $$"""{"SourceArn":"{{arn}}"}""");
        Assert.Equal("m", (await _http.ReceiveAsync("back", ""","WaitTimeSeconds":10"""))!["Body"]!.GetValue<string>());
        Assert.Equal(200, (await _http.GetReplyAsync($"/v1/operations/{task.Json["TaskHandle"]}")).Status);
    }

    /// <summary>
    /// A colon also separates the parts of an ARN, but queues created through the HTTP API may have one in their name.
    /// </summary>
    [Fact]
    public async Task ADeadLetterQueueNameMayContainAColon()
    {
        await _http.CreateQueueAsync("mail");
        await _http.CreateQueueAsync("mail:dead");
        string arn = (await AttributesAsync("mail:dead"))["QueueArn"]!.GetValue<string>();
        await _http.FormAsync(
            "Action=SetQueueAttributes&Attribute.1.Name=RedrivePolicy"
                + $"&Attribute.1.Value=%7B%22deadLetterTargetArn%22:%22{arn}%22,%22maxReceiveCount%22:3%7D",
            "/000000000000/mail"
        );
        Assert.Equal(
            "mail:dead",
            (await _http.GetReplyAsync("/v1/queues/mail")).Json["settings"]!["deadLetterQueue"]!.GetValue<string>()
        );
    }

    [Fact]
    public async Task AQueueIsPurgedAndDeleted()
    {
        await _http.JsonAsync("CreateQueue", """{"QueueName":"gone"}""");
        await _http.SendTextAsync("gone", "1");
        Assert.Equal(200, (await _http.JsonAsync("PurgeQueue", $$"""{"QueueUrl":"{{_http.AddressOf("gone")}}"}""")).Status);
        await Eventually.TrueAsync(async () =>
            (await AttributesAsync("gone"))["ApproximateNumberOfMessages"]!.GetValue<string>() == "0"
        );
        Assert.Null(await _http.ReceiveAsync("gone"));

        await _http.SendTextAsync("gone", "2");
        Assert.NotNull(await _http.ReceiveAsync("gone"));
        Assert.Equal(200, (await _http.FormAsync("Action=DeleteQueue", "/000000000000/gone")).Status);
        Assert.Equal(404, (await _http.GetReplyAsync("/v1/queues/gone")).Status);
        // Deleting a queue that does not exist succeeds, so that the request can be retried.
        Assert.Equal(200, (await _http.FormAsync("Action=DeleteQueue", "/000000000000/gone")).Status);
    }

    /// <summary>
    /// Application test suites purge a queue between tests and do not expect messages from an earlier test to reappear.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task AMessageInFlightDuringAPurgeIsNotRedelivered()
    {
        await _http.SendTextAsync("between", "old");
        Assert.NotNull(await _http.ReceiveAsync("between", ""","VisibilityTimeout":2"""));
        Assert.Equal(200, (await _http.FormAsync("Action=PurgeQueue", "/000000000000/between")).Status);
        Assert.Null(await _http.ReceiveAsync("between", ""","WaitTimeSeconds":4"""));
        await _http.SendTextAsync("between", "new");
        Assert.Equal("new", (await _http.ReceiveAsync("between"))!["Body"]!.GetValue<string>());
    }

    [Fact]
    public async Task QueuesHaveTags()
    {
        await _http.JsonAsync("CreateQueue", """{"QueueName":"tagged","tags":{"team":"a","env":"test"}}""");
        await _http.FormAsync("Action=TagQueue&Tag.1.Key=team&Tag.1.Value=b&Tag.2.Key=cost&Tag.2.Value=", "/000000000000/tagged");
        await _http.JsonAsync("UntagQueue", $$"""{"QueueUrl":"{{_http.AddressOf("tagged")}}","TagKeys":["env","never"]}""");
        Reply tags = await _http.JsonAsync("ListQueueTags", $$"""{"QueueUrl":"{{_http.AddressOf("tagged")}}"}""");
        Assert.Equal("""{"Tags":{"team":"b","cost":""}}""", tags.Text);
        Assert.Equal(
            ["teamb", "cost"],
            (await _http.FormAsync("Action=ListQueueTags", "/000000000000/tagged")).Elements("Tag").Select(tag => tag.Value)
        );
        Reply invalid = await _http.JsonAsync("TagQueue", $$"""{"QueueUrl":"{{_http.AddressOf("tagged")}}","Tags":{"":"x"} }""");
        Assert.Equal(400, invalid.Status);

        // Tags belong to the queue and are not copied to its messages.
        string id = await _http.SendTextAsync("tagged", "m");
        Assert.Empty((await _http.GetReplyAsync($"/v1/jobs/{id}")).Json["headers"]!.AsObject());
    }

    [Fact]
    public async Task TheQueueDelayAppliesToMessagesWithoutTheirOwn()
    {
        await _http.JsonAsync("CreateQueue", """{"QueueName":"slow","Attributes":{"DelaySeconds":"3600"}}""");
        await _http.SendTextAsync("slow", "later");
        await _http.JsonAsync(
            "SendMessage",
            $$"""{"QueueUrl":"{{_http.AddressOf("slow")}}","MessageBody":"now","DelaySeconds":0}"""
        );
        Assert.Equal("now", (await _http.ReceiveAsync("slow"))!["Body"]!.GetValue<string>());
        Assert.Null(await _http.ReceiveAsync("slow"));
    }

    private async Task<JsonNode> AttributesAsync(string queue) =>
        (
            await _http.JsonAsync(
                "GetQueueAttributes",
                $$"""{"QueueUrl":"{{_http.AddressOf(queue)}}","AttributeNames":["All"]}"""
            )
        ).Json["Attributes"]!;
}
