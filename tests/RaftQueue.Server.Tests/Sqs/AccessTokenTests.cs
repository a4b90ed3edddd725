using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;
using static RaftQueue.Sqs.Tests.Support.QueueCalls;

namespace RaftQueue.Sqs.Tests;

/// <summary>Tests tokens that have one role and only the queues <c>my-*</c>.</summary>
public sealed class AccessTokenTests(AccessTokenTests.SecuredNode node) : IClassFixture<AccessTokenTests.SecuredNode>
{
    private const string Denied = "AccessDenied";

    private readonly HttpClient _admin = node.Clients["admin"];
    private readonly HttpClient _reader = node.Clients["read"];
    private readonly HttpClient _producer = node.Clients["enqueue"];
    private readonly HttpClient _worker = node.Clients["work"];
    private readonly HttpClient _operator = node.Clients["operate"];

    [Fact]
    public async Task ALateDeleteInAFifoQueueNeedsOnlyTheWorkRole()
    {
        await _operator.CreateQueueAsync("my-late.fifo", new { ContentBasedDeduplication = "true" });
        Reply sent = await _producer.JsonAsync(
            "SendMessage",
            """{"QueueUrl":"my-late.fifo","MessageBody":"m","MessageGroupId":"g"}"""
        );
        JsonNode late = await _worker.NextAsync("my-late.fifo", visibilitySeconds: 0);
        await _worker.NextAsync("my-late.fifo");
        Assert.Null(await DeleteAsync("my-late.fifo", late).ErrorAsync());
        Assert.Equal("succeeded", await _admin.StateOfAsync((string)sent.Json["MessageId"]!));
    }

    [Fact]
    public async Task AWorkerLearnsWhyItsReceiptHandleNoLongerWorks()
    {
        await _admin.EnsureQueueAsync("my-lost");
        await _producer.SendTextAsync("my-lost", "m");
        JsonNode lost = await _worker.NextAsync("my-lost", visibilitySeconds: 0);
        JsonNode current = await _worker.NextAsync("my-lost");
        Assert.Equal("ReceiptHandleIsInvalid", await _worker.ChangeVisibilityAsync("my-lost", lost, 5).ErrorAsync());
        Assert.Null(await DeleteAsync("my-lost", current).ErrorAsync());
        Assert.Equal("MessageNotInflight", await _worker.ChangeVisibilityAsync("my-lost", current, 5).ErrorAsync());
    }

    [Fact]
    public async Task AWorkerDoesNotNeedAccessToTheDeadLetterQueue()
    {
        await _admin.EnsureQueueAsync("my-failing");
        await _producer.SendTextAsync("my-failing", "withheld");
        await _worker.FailNextAsync("my-failing");
        await _admin.SetRedrivePolicyAsync("my-failing", "central-dead");
        Assert.Null(await _worker.ReceiveAsync("my-failing"));
        Assert.Equal("withheld", (await _admin.NextAsync("central-dead")).BodyText());
        await _producer.SendTextAsync("my-failing", "failed");
        await _worker.FailNextAsync("my-failing");
        Assert.Equal("failed", (await _admin.NextAsync("central-dead")).BodyText());
        Assert.Null(await _operator.JsonAsync("TagQueue", """{"QueueUrl":"my-failing","Tags":{"a":"b"}}""").ErrorAsync());
    }

    [Fact]
    public async Task AWorkerRestoresStrandedMessagesAfterARejectedReceive()
    {
        await _admin.SetRedrivePolicyAsync("my-stranded", "full-dead");
        await _admin.PatchQueueAsync("full-dead", """{"maxJobs":1}""");
        await _admin.SendTextAsync("full-dead", "other");
        string id = await _producer.SendTextAsync("my-stranded", "m");
        await _worker.FailNextAsync("my-stranded");
        await Eventually.TrueAsync(async () => await _admin.StateOfAsync(id) == "dead");
        Assert.Equal(Denied, await _producer.JsonAsync("ReceiveMessage", """{"QueueUrl":"my-stranded"}""").ErrorAsync());
        Assert.Equal("m", (await _worker.NextAsync("my-stranded")).BodyText());
    }

    [Fact]
    public async Task AWorkerCancelsExpiredMessages()
    {
        await _admin.EnsureQueueAsync("my-expiring");
        string id = await _producer.SendTextAsync("my-expiring", "m");
        await _worker.FailNextAsync("my-expiring");
        await _operator.PatchQueueAsync("my-expiring", """{"defaults":{"expireAfterMs":1}}""");
        await Eventually.TrueAsync(async () => await _worker.ReceiveAsync("my-expiring", ""","VisibilityTimeout":0""") is null);
        await Eventually.TrueAsync(async () =>
            await _worker.ReceiveAsync("my-expiring") is null && await _admin.StateOfAsync(id) == "cancelled"
        );
    }

    [Theory]
    [InlineData("SendMessage", """{"QueueUrl":"their-queue","MessageBody":"m"}""")]
    [InlineData("SendMessageBatch", """{"QueueUrl":"their-queue","Entries":[{"MessageBody":"m"}]}""")]
    [InlineData("ReceiveMessage", """{"QueueUrl":"their-queue"}""")]
    [InlineData("DeleteMessage", """{"QueueUrl":"their-queue","ReceiptHandle":"h"}""")]
    [InlineData("DeleteMessageBatch", """{"QueueUrl":"their-queue","Entries":[{"ReceiptHandle":"h"}]}""")]
    [InlineData("ChangeMessageVisibility", """{"QueueUrl":"their-queue","ReceiptHandle":"h","VisibilityTimeout":0}""")]
    [InlineData("CreateQueue", """{"QueueName":"their-queue"}""")]
    [InlineData("GetQueueUrl", """{"QueueName":"their-absent-queue"}""")]
    [InlineData("GetQueueAttributes", """{"QueueUrl":"their-queue","AttributeNames":["ApproximateNumberOfMessages"]}""")]
    [InlineData("SetQueueAttributes", """{"QueueUrl":"their-queue","Attributes":{"DelaySeconds":"1"}}""")]
    [InlineData("DeleteQueue", """{"QueueUrl":"their-queue"}""")]
    [InlineData("PurgeQueue", """{"QueueUrl":"their-queue"}""")]
    [InlineData("TagQueue", """{"QueueUrl":"their-queue","Tags":{"a":"b"}}""")]
    [InlineData("UntagQueue", """{"QueueUrl":"their-queue","TagKeys":["a"]}""")]
    [InlineData("ListQueueTags", """{"QueueUrl":"their-queue"}""")]
    [InlineData("ListDeadLetterSourceQueues", """{"QueueUrl":"their-queue"}""")]
    [InlineData("ListMessageMoveTasks", """{"SourceArn":"arn:aws:sqs:r:1:their-queue"}""")]
    [InlineData(
        "StartMessageMoveTask",
        """{"SourceArn":"arn:aws:sqs:r:1:their-queue","DestinationArn":"arn:aws:sqs:r:1:my-q"}"""
    )]
    [InlineData(
        "StartMessageMoveTask",
        """{"SourceArn":"arn:aws:sqs:r:1:my-q","DestinationArn":"arn:aws:sqs:r:1:their-queue"}"""
    )]
    public async Task ARequestThatNamesAnotherQueueIsDenied(string action, string request)
    {
        await _admin.CreateQueueAsync("their-queue");
        await _admin.CreateQueueAsync("my-q");
        Assert.Equal(Denied, await node.Clients["read enqueue work operate"].JsonAsync(action, request).ErrorAsync());
    }

    [Fact]
    public async Task TheQueryProtocolReportsADenialInXml()
    {
        Reply reply = await _worker.FormAsync("Action=ReceiveMessage", "/000000000000/their-queue");
        Assert.Equal((403, Denied), (reply.Status, reply.Xml("Code")));
    }

    /// <summary>The four foreign queues cover both shards, so that only some batches span two shards.</summary>
    [Theory]
    [InlineData("DeleteMessageBatch", "their-a")]
    [InlineData("DeleteMessageBatch", "their-b")]
    [InlineData("DeleteMessageBatch", "their-c")]
    [InlineData("DeleteMessageBatch", "their-d")]
    [InlineData("ChangeMessageVisibilityBatch", "their-e")]
    public async Task AForeignReceiptHandleFailsItsEntryAndTheResponseReportsWhatWasApplied(string action, string theirs)
    {
        await _admin.EnsureQueueAsync("my-batch");
        string[] ids = [await _producer.SendTextAsync("my-batch", "m"), await _admin.SendTextAsync(theirs, "m")];
        JsonNode[] messages = [await _worker.NextAsync("my-batch"), await _admin.NextAsync(theirs)];
        Assert.Equal(Denied, await DeleteAsync("my-batch", messages[1]).ErrorAsync());
        var entries = messages.Select(
            (message, i) =>
                new
                {
                    ReceiptHandle = (string?)message["ReceiptHandle"],
                    VisibilityTimeout = action == "DeleteMessageBatch" ? (int?)null
                    : i == 0 ? 600
                    : 0,
                }
        );
        Reply reply = await _worker.CallAsync(action, new { QueueUrl = "my-batch", Entries = entries });
        Assert.True(reply.Status == 200, reply.Text);
        Dictionary<string, string?> failed = reply.Json["Failed"]!
            .AsArray()
            .ToDictionary(static entry => (string)entry!["Id"]!, static entry => (string?)entry!["Code"]);
        Assert.Equal((Denied, "leased"), (failed["1"], await _admin.StateOfAsync(ids[1])));
        bool isDeleted = action == "DeleteMessageBatch" && !failed.ContainsKey("0");
        Assert.Equal(isDeleted ? "succeeded" : "leased", await _admin.StateOfAsync(ids[0]));
    }

    [Fact]
    public async Task ARedrivePolicyWithAnotherQueueIsDeniedWithoutAnyEffect()
    {
        var attributes = new { RedrivePolicy = RedriveTo(ArnOf("their-dead")) };
        var request = new
        {
            QueueName = "my-redriven",
            Attributes = attributes,
            tags = new { team = "mine" },
        };
        Assert.Equal(Denied, await _operator.CallAsync("CreateQueue", request).ErrorAsync());
        Assert.Equal(404, (await _admin.GetReplyAsync("/v1/queues/my-redriven")).Status);
        await _admin.CreateQueueAsync("my-redriven", attributes);
        Assert.Equal(Denied, await _operator.CallAsync("CreateQueue", request).ErrorAsync());
        Reply tags = await _operator.CallAsync("ListQueueTags", new { QueueUrl = "my-redriven" });
        Assert.DoesNotContain("mine", tags.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AMoveTaskReturnsMessagesOnlyToTheTokensQueues()
    {
        foreach (string source in new[] { "my-source", "their-source" })
        {
            await _admin.SetRedrivePolicyAsync(source, "my-shared-dead");
            await _admin.SendTextAsync(source, source);
            await _admin.FailNextAsync(source);
        }

        await Eventually.TrueAsync(async () =>
            await _reader.AttributeAsync("my-shared-dead", "ApproximateNumberOfMessages") == "2"
        );
        Reply sources = await _reader.CallAsync("ListDeadLetterSourceQueues", new { QueueUrl = "my-shared-dead" });
        Assert.Equal(_reader.AddressOf("my-source"), (string?)Assert.Single(sources.Json["queueUrls"]!.AsArray()));

        var dead = new { SourceArn = ArnOf("my-shared-dead") };
        Assert.Null(await _operator.CallAsync("StartMessageMoveTask", dead).ErrorAsync());
        await Eventually.TrueAsync(async () =>
            (string?)(await _operator.CallAsync("ListMessageMoveTasks", dead)).Json["Results"]![0]!["Status"] == "FAILED"
        );
        Assert.Equal("my-source", (await _worker.NextAsync("my-source")).BodyText());
        Assert.Null(await _admin.ReceiveAsync("their-source"));
        Assert.Equal("their-source", (await _worker.NextAsync("my-shared-dead")).BodyText());
    }

    [Fact]
    public async Task AnotherQueuesMoveTaskCannotBeFound()
    {
        await _admin.CreateQueueAsync("their-from");
        await _admin.CreateQueueAsync("their-to");
        var move = new { SourceArn = ArnOf("their-from"), DestinationArn = ArnOf("their-to") };
        var task = new { TaskHandle = (string?)(await _admin.CallAsync("StartMessageMoveTask", move)).Json["TaskHandle"] };
        Assert.Equal("ResourceNotFoundException", await _operator.CallAsync("CancelMessageMoveTask", task).ErrorAsync());
    }

    /// <summary>Celery lists all queues, then those with its queue's name, and creates it only if it is in neither.</summary>
    [Fact]
    public async Task ProducersAndWorkersListTheirOwnQueues()
    {
        await _admin.CreateQueueAsync("their-listed");
        await _producer.PostAsync("/v1/queues/my-listed/jobs", "{}");
        foreach (HttpClient client in new[] { _producer, _worker })
        {
            Reply listing = await client.JsonAsync("ListQueues", """{"QueueNamePrefix":""}""");
            Assert.DoesNotContain("their-", listing.Text, StringComparison.Ordinal);
            listing = await client.JsonAsync("ListQueues", """{"QueueNamePrefix":"my-listed"}""");
            Assert.Contains("/my-listed", listing.Text, StringComparison.Ordinal);
            Assert.Equal("1", await client.AttributeAsync("my-listed", "ApproximateNumberOfMessages"));
        }

        Assert.NotEmpty((await _admin.GetReplyAsync("/v1/queues/my-listed")).Json["settings"]!.AsObject());
    }

    [Theory]
    [InlineData("GetQueueUrl", "QueueName")]
    [InlineData("ListQueues", "QueueNamePrefix")]
    [InlineData("ListQueues", "QueueNamePrefix", "")]
    public async Task TheReadRoleDoesNotMakeAQueuePermanent(string action, string field, string? value = null)
    {
        string queue = $"my-implicit-{action}";
        await _producer.PostAsync($"/v1/queues/{queue}/jobs", "{}");
        Assert.Contains(
            queue,
            (await _reader.JsonAsync(action, $$"""{"{{field}}":"{{value ?? queue}}"}""")).Text,
            StringComparison.Ordinal
        );
        Assert.Empty((await _admin.GetReplyAsync($"/v1/queues/{queue}")).Json["settings"]?.AsObject() ?? []);
    }

    private Task<Reply> DeleteAsync(string queue, JsonNode message) =>
        _worker.CallAsync("DeleteMessage", new { QueueUrl = queue, ReceiptHandle = (string?)message["ReceiptHandle"] });

    public sealed class SecuredNode : IAsyncLifetime
    {
        private const string AdminToken = "the-admin-token-of-the-tests";

        private readonly TestNode _node = new(new() { ["RaftQueue:AdminToken"] = AdminToken, ["RaftQueue:Shards"] = "2" });

        /// <summary>The clients by their roles, which are separated by spaces.</summary>
        internal Dictionary<string, HttpClient> Clients { get; } = [];

        public async Task InitializeAsync()
        {
            await _node.InitializeAsync();
            HttpClient admin = Clients["admin"] = ClientWith(AdminToken);
            foreach (string roles in new[] { "read", "enqueue", "work", "operate", "read enqueue work operate" })
            {
                var token = new
                {
                    name = roles.Replace(' ', '-'),
                    roles = roles.Split(' '),
                    queues = new[] { "my-*" },
                };
                Clients[roles] = ClientWith(
                    (string)(await admin.PostAsync("/v1/tokens", JsonSerializer.Serialize(token))).Json["token"]!
                );
            }
        }

        public Task DisposeAsync()
        {
            foreach (HttpClient client in Clients.Values)
                client.Dispose();
            return _node.DisposeAsync();
        }

        private HttpClient ClientWith(string token) => new(new TokenHandler(token)) { BaseAddress = _node.Host.Address };
    }

    /// <summary>Sends a token as the access key id of SQS requests, and as the bearer token of other requests.</summary>
    private sealed class TokenHandler(string token) : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            string authorization = request.Headers.Remove("Authorization")
                ? SqsCalls.Signature.Replace("anything", token, StringComparison.Ordinal)
                : $"Bearer {token}";
            request.Headers.TryAddWithoutValidation("Authorization", authorization);
            return base.SendAsync(request, cancellationToken);
        }
    }
}
