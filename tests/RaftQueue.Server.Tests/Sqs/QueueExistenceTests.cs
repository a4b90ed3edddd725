using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

public sealed class QueueExistenceTests(TestNode node) : IClassFixture<TestNode>
{
    private readonly HttpClient _http = node.Http;

    [Theory]
    [InlineData("GetQueueUrl", """{"QueueName":"absent"}""")]
    [InlineData("GetQueueAttributes", """{"QueueUrl":"absent"}""")]
    [InlineData("GetQueueAttributes", """{"QueueUrl":"absent","AttributeNames":["All"]}""")]
    [InlineData("GetQueueAttributes", """{"QueueUrl":"absent","AttributeNames":["ApproximateNumberOfMessages","QueueArn"]}""")]
    [InlineData("SetQueueAttributes", """{"QueueUrl":"absent","Attributes":{"DelaySeconds":"1"}}""")]
    [InlineData("TagQueue", """{"QueueUrl":"absent","Tags":{"a":"b"}}""")]
    [InlineData("UntagQueue", """{"QueueUrl":"absent","TagKeys":["a"]}""")]
    [InlineData("ListQueueTags", """{"QueueUrl":"absent"}""")]
    [InlineData("PurgeQueue", """{"QueueUrl":"absent"}""")]
    [InlineData("ListDeadLetterSourceQueues", """{"QueueUrl":"absent"}""")]
    public async Task AnAbsentQueueIsReportedAndNotCreated(string action, string request)
    {
        Reply reply = await _http.JsonAsync(action, request);
        Assert.Equal((400, "AWS.SimpleQueueService.NonExistentQueue;Sender"), (reply.Status, reply.Header("x-amzn-query-error")));
        Assert.Equal(404, (await _http.GetReplyAsync("/v1/queues/absent")).Status);
    }

    [Theory]
    [InlineData("GetQueueUrl")]
    [InlineData("ListQueues")]
    [InlineData("CreateQueue")]
    public async Task AQueueThatWasShownExistsUntilItIsDeleted(string action)
    {
        string queue = $"shown-by-{action}";
        await _http.PostAsync($"/v1/queues/{queue}/jobs", "{}");
        Reply shown = await _http.CallAsync(action, Attribute(action == "ListQueues" ? "QueueNamePrefix" : "QueueName", queue));
        Assert.Contains(_http.AddressOf(queue), shown.Text, StringComparison.Ordinal);
        await _http.CallAsync("PurgeQueue", new { QueueUrl = queue });
        await Eventually.TrueAsync(async () => await _http.AttributeAsync(queue, "ApproximateNumberOfMessages") == "0");

        Assert.Equal(200, (await _http.GetReplyAsync($"/v1/queues/{queue}")).Status);
        Assert.Null(await _http.CallAsync("GetQueueUrl", new { QueueName = queue }).ErrorAsync());
        await _http.CallAsync("DeleteQueue", new { QueueUrl = queue });
        Assert.Equal("QueueDoesNotExist", await _http.CallAsync("GetQueueUrl", new { QueueName = queue }).ErrorAsync());
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"QueueNamePrefix":""}""")]
    public async Task AListingWithoutAPrefixLeavesTemporaryQueuesAlone(string request)
    {
        string queue = $"temporary-{Guid.NewGuid():N}";
        await _http.PostAsync($"/v1/queues/{queue}/jobs", "{}");
        await _http.CreateQueueAsync("lasting");
        string listing = (await _http.JsonAsync("ListQueues", request)).Text;
        Assert.Empty((await _http.GetReplyAsync($"/v1/queues/{queue}")).Json["settings"]?.AsObject() ?? []);
        Assert.DoesNotContain(queue, listing, StringComparison.Ordinal);
        Assert.Contains(_http.AddressOf("lasting"), listing, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("VisibilityTimeout", "60", "600")]
    [InlineData("VisibilityTimeout", null, "600")]
    [InlineData("DelaySeconds", null, "5")]
    [InlineData("MessageRetentionPeriod", "60", "345600")]
    [InlineData("MaximumMessageSize", "1024", "2048")]
    [InlineData("RedrivePolicy", null, """{"deadLetterTargetArn":"arn:aws:sqs:r:1:d","maxReceiveCount":1}""")]
    public async Task CreatingAQueueAgainWithAnotherValueFails(string name, string? first, string second)
    {
        string queue = $"conflict-{Guid.NewGuid():N}";
        await _http.CreateQueueAsync(queue, first is null ? null : Attribute(name, first));
        string? before = await _http.AttributeAsync(queue, name);
        Task<Reply> again = _http.CallAsync("CreateQueue", new { QueueName = queue, Attributes = Attribute(name, second) });
        Assert.Equal("QueueNameExists", await again.ErrorAsync());
        Assert.Equal(before, await _http.AttributeAsync(queue, name));
    }

    [Theory]
    [InlineData("VisibilityTimeout", "0", "0")]
    [InlineData("VisibilityTimeout", null, "30")]
    [InlineData("MessageRetentionPeriod", null, "345600")]
    [InlineData("FifoQueue", null, "false")]
    [InlineData("SqsManagedSseEnabled", "False", "false")]
    [InlineData("SqsManagedSseEnabled", null, "false")]
    [InlineData("RedriveAllowPolicy", """{"redrivePermission":"allowAll"}""", """{ "redrivePermission": "allowAll" }""")]
    [InlineData(
        "RedrivePolicy",
        """{"deadLetterTargetArn":"arn:aws:sqs:r:1:d","maxReceiveCount":1}""",
        """{"maxReceiveCount":"1","deadLetterTargetArn":"arn:aws:sqs:r:1:d"}"""
    )]
    public async Task CreatingAQueueAgainWithAnEquivalentValueChangesNothing(string name, string? first, string second)
    {
        string queue = $"same-{Guid.NewGuid():N}";
        await _http.CreateQueueAsync(queue, first is null ? null : Attribute(name, first));
        string? before = await _http.AttributeAsync(queue, name);
        await _http.CreateQueueAsync(queue, Attribute(name, second));
        Assert.Equal(before, await _http.AttributeAsync(queue, name));
    }

    [Fact]
    public async Task AQueueThatAJobCreatedTakesTheAttributesOfItsFirstCreation()
    {
        await _http.PostAsync("/v1/queues/early/jobs", "{}");
        await _http.CallAsync("GetQueueUrl", new { QueueName = "early" });
        await _http.CreateQueueAsync("early", new { VisibilityTimeout = "600" });
        Assert.Equal("600", await _http.AttributeAsync("early", "VisibilityTimeout"));
    }

    [Fact]
    public async Task CreatingAQueueDoesNotOverwriteASettingFromTheHttpApi()
    {
        byte[] settings = """{"defaults":{"leaseMs":60000}}"""u8.ToArray();
        await _http.SendAsync(HttpMethod.Put, "/v1/queues/native", settings, "application/json");
        var request = new { QueueName = "native", Attributes = new { VisibilityTimeout = "30" } };
        Assert.Equal("QueueNameExists", await _http.CallAsync("CreateQueue", request).ErrorAsync());
    }

    [Fact]
    public async Task ARedriveArnIsReadBackAsWritten()
    {
        string policy = QueueCalls.RedriveTo("arn:aws:sqs:eu-west-1:123456789012:written-dead");
        await _http.CreateQueueAsync("written", new { RedrivePolicy = policy });
        Assert.Equal(policy, await _http.AttributeAsync("written", "RedrivePolicy"));

        byte[] settings = """{"deadLetterQueue":"other"}"""u8.ToArray();
        await _http.SendAsync(HttpMethod.Patch, "/v1/queues/written", settings, "application/json");
        Assert.Equal(QueueCalls.RedriveTo(QueueCalls.ArnOf("other")), await _http.AttributeAsync("written", "RedrivePolicy"));
    }

    [Theory]
    [InlineData("MaximumMessageSize", "1023")]
    [InlineData("MaximumMessageSize", "large")]
    [InlineData("KmsDataKeyReusePeriodSeconds", "59")]
    [InlineData("SqsManagedSseEnabled", "yes")]
    [InlineData("ContentBasedDeduplication", "1")]
    [InlineData("DeduplicationScope", "group")]
    [InlineData("FifoThroughputLimit", "none")]
    [InlineData("Policy", "{")]
    [InlineData("RedriveAllowPolicy", "[]")]
    public async Task AnInvalidAttributeValueIsRejected(string name, string value)
    {
        var request = new { QueueName = "invalid.fifo", Attributes = Attribute(name, value) };
        Assert.Equal("InvalidAttributeValue", await _http.CallAsync("CreateQueue", request).ErrorAsync());
    }

    [Theory]
    [InlineData("AddPermission")]
    [InlineData("RemovePermission")]
    public async Task PermissionsAreRejected(string action) =>
        Assert.Equal("UnsupportedOperation", await _http.CallAsync(action, new { QueueUrl = "q", Label = "l" }).ErrorAsync());

    [Fact]
    public async Task DeadLetterSourcesAreListedInPages()
    {
        foreach (string queue in new[] { "paged-a", "paged-b" })
            await _http.CreateQueueAsync(queue, new { RedrivePolicy = QueueCalls.RedriveTo(QueueCalls.ArnOf("paged")) });
        Reply first = await _http.CallAsync("ListDeadLetterSourceQueues", new { QueueUrl = "paged", MaxResults = 1 });
        Assert.Equal(_http.AddressOf("paged-a"), Assert.Single(first.Json["queueUrls"]!.AsArray())!.GetValue<string>());
        Reply second = await _http.CallAsync(
            "ListDeadLetterSourceQueues",
            new
            {
                QueueUrl = "paged",
                MaxResults = 1,
                NextToken = first.Json["NextToken"],
            }
        );
        Assert.Equal($$"""{"queueUrls":["{{_http.AddressOf("paged-b")}}"]}""", second.Text);
    }

    private static Dictionary<string, string> Attribute(string name, string value) => new() { [name] = value };
}
