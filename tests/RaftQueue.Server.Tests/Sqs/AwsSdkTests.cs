using Amazon.Runtime;
using Amazon.SQS;
using Amazon.SQS.Model;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>Tests with the unmodified AWS SDK for .NET, which verifies all checksums itself.</summary>
public sealed class AwsSdkTests(TestNode node) : IClassFixture<TestNode>, IDisposable
{
    private readonly AmazonSQSClient _sqs = new(
        new BasicAWSCredentials("anything", "x"),
        new AmazonSQSConfig { ServiceURL = node.Http.BaseAddress!.ToString(), AuthenticationRegion = "us-east-1" }
    );

    public void Dispose() => _sqs.Dispose();

    [Fact]
    public async Task ASendToADeletedQueueThrows()
    {
        string queue = (await _sqs.CreateQueueAsync("net-deleted")).QueueUrl;
        await _sqs.DeleteQueueAsync(queue);
        await Assert.ThrowsAsync<QueueDoesNotExistException>(() => _sqs.SendMessageAsync(queue, "m"));
        await Assert.ThrowsAsync<QueueDoesNotExistException>(() => _sqs.SendMessageBatchAsync(queue, [new("a", "m")]));
    }

    [Fact]
    public async Task MessagesAreRedrivenFromADeadLetterQueue()
    {
        string letters = (await _sqs.CreateQueueAsync("net-dead")).QueueUrl;
        string arn = (await _sqs.GetQueueAttributesAsync(letters, ["QueueArn"])).QueueARN;
        var redrive = new Dictionary<string, string>
        {
            ["RedrivePolicy"] = $$"""{"deadLetterTargetArn":"{{arn}}","maxReceiveCount":3}""",
        };
        string queue = (
            await _sqs.CreateQueueAsync(new CreateQueueRequest { QueueName = "net-source", Attributes = redrive })
        ).QueueUrl;
        Assert.Equal(
            [queue],
            (await _sqs.ListDeadLetterSourceQueuesAsync(new ListDeadLetterSourceQueuesRequest { QueueUrl = letters })).QueueUrls
        );
        await _sqs.SendMessageAsync(letters, "back");
        Assert.NotEmpty((await _sqs.StartMessageMoveTaskAsync(new StartMessageMoveTaskRequest { SourceArn = arn })).TaskHandle);
        Assert.Equal(
            "back",
            Assert
                .Single((await _sqs.ReceiveMessageAsync(new ReceiveMessageRequest(queue) { WaitTimeSeconds = 10 })).Messages)
                .Body
        );
        var tasks = new ListMessageMoveTasksRequest { SourceArn = arn };
        Assert.Equal(1, Assert.Single((await _sqs.ListMessageMoveTasksAsync(tasks)).Results).ApproximateNumberOfMessagesMoved);
    }

    [Fact]
    public async Task MessagesAreSentReceivedAndDeleted()
    {
        string queue = (
            await _sqs.CreateQueueAsync(
                new CreateQueueRequest
                {
                    QueueName = "net",
                    Attributes = new Dictionary<string, string>
                    {
                        ["VisibilityTimeout"] = "20",
                        ["MessageRetentionPeriod"] = "345600",
                        ["DelaySeconds"] = "0",
                        ["ReceiveMessageWaitTimeSeconds"] = "0",
                    },
                }
            )
        ).QueueUrl;
        Assert.Equal(queue, (await _sqs.GetQueueUrlAsync("net")).QueueUrl);
        Assert.Contains(queue, (await _sqs.ListQueuesAsync("ne")).QueueUrls, StringComparer.Ordinal);
        SendMessageResponse sent = await _sqs.SendMessageAsync(
            new SendMessageRequest(queue, """{"order": 7}""")
            {
                MessageAttributes = new Dictionary<string, MessageAttributeValue>
                {
                    ["Topic"] = new() { DataType = "String", StringValue = "orders" },
                    ["raw"] = new() { DataType = "Binary", BinaryValue = new MemoryStream([1, 2, 3]) },
                },
            }
        );

        ReceiveMessageResponse received = await _sqs.ReceiveMessageAsync(
            new ReceiveMessageRequest(queue)
            {
                MaxNumberOfMessages = 10,
                WaitTimeSeconds = 5,
                MessageAttributeNames = ["All"],
                MessageSystemAttributeNames = ["All"],
            }
        );
        Message message = Assert.Single(received.Messages);
        Assert.Equal(
            (sent.MessageId, """{"order": 7}""", "orders", "1"),
            (
                message.MessageId,
                message.Body,
                message.MessageAttributes["Topic"].StringValue,
                message.Attributes["ApproximateReceiveCount"]
            )
        );
        Assert.Equal([1, 2, 3], message.MessageAttributes["raw"].BinaryValue.ToArray());
        await _sqs.ChangeMessageVisibilityAsync(queue, message.ReceiptHandle, 30);
        GetQueueAttributesResponse attributes = await _sqs.GetQueueAttributesAsync(queue, ["All"]);
        Assert.Equal(
            (20, 1, 345600),
            (attributes.VisibilityTimeout, attributes.ApproximateNumberOfMessagesNotVisible, attributes.MessageRetentionPeriod)
        );
        await _sqs.DeleteMessageAsync(queue, message.ReceiptHandle);
        Assert.Equal(0, (await _sqs.GetQueueAttributesAsync(queue, ["All"])).ApproximateNumberOfMessagesNotVisible);
    }

    [Fact]
    public async Task BatchesAndSettings()
    {
        string dead = (await _sqs.CreateQueueAsync("net-dead")).QueueUrl;
        string arn = (await _sqs.GetQueueAttributesAsync(dead, ["QueueArn"])).QueueARN;
        string queue = (
            await _sqs.CreateQueueAsync(
                new CreateQueueRequest
                {
                    QueueName = "net-batch",
                    Tags = new Dictionary<string, string> { ["team"] = "a" },
                }
            )
        ).QueueUrl;
        await _sqs.SetQueueAttributesAsync(
            queue,
            new Dictionary<string, string> { ["RedrivePolicy"] = $$"""{"deadLetterTargetArn":"{{arn}}","maxReceiveCount":"1"}""" }
        );
        Assert.Equal("a", (await _sqs.ListQueueTagsAsync(new ListQueueTagsRequest { QueueUrl = queue })).Tags["team"]);
        await _sqs.TagQueueAsync(
            new TagQueueRequest
            {
                QueueUrl = queue,
                Tags = new Dictionary<string, string> { ["cost"] = "7" },
            }
        );
        await _sqs.UntagQueueAsync(new UntagQueueRequest { QueueUrl = queue, TagKeys = ["team", "cost"] });

        SendMessageBatchResponse sent = await _sqs.SendMessageBatchAsync(
            queue,
            [
                new SendMessageBatchRequestEntry("a", "1"),
                new SendMessageBatchRequestEntry("b", "2"),
                new SendMessageBatchRequestEntry("c", "3"),
            ]
        );
        Assert.Equal(["a", "b", "c"], sent.Successful.Select(one => one.Id));
        List<Message> messages = (
            await _sqs.ReceiveMessageAsync(new ReceiveMessageRequest(queue) { MaxNumberOfMessages = 10 })
        ).Messages;
        ChangeMessageVisibilityBatchResponse changed = await _sqs.ChangeMessageVisibilityBatchAsync(
            queue,
            [new ChangeMessageVisibilityBatchRequestEntry("a", messages[0].ReceiptHandle) { VisibilityTimeout = 0 }]
        );
        Assert.Single(changed.Successful);
        DeleteMessageBatchResponse deleted = await _sqs.DeleteMessageBatchAsync(
            queue,
            [
                new DeleteMessageBatchRequestEntry("b", messages[1].ReceiptHandle),
                new DeleteMessageBatchRequestEntry("c", "made up"),
            ]
        );
        Assert.Equal(("b", "c"), (deleted.Successful.Single().Id, deleted.Failed.Single().Id));
        Assert.Equal(
            "1",
            (await _sqs.ReceiveMessageAsync(new ReceiveMessageRequest(dead) { WaitTimeSeconds = 10 })).Messages.Single().Body
        );
        await _sqs.PurgeQueueAsync(queue);
        await _sqs.DeleteQueueAsync(queue);
    }

    [Fact]
    public async Task ErrorsMapToSdkExceptions()
    {
        await Assert.ThrowsAsync<ReceiptHandleIsInvalidException>(() => _sqs.ChangeMessageVisibilityAsync("net", "made up", 5));
        await Assert.ThrowsAsync<InvalidMessageContentsException>(() => _sqs.SendMessageAsync("net", "\u0001"));
        AmazonSQSException exception = await Assert.ThrowsAsync<AmazonSQSException>(() => _sqs.SendMessageAsync("net", ""));
        Assert.Equal("MissingParameter", exception.ErrorCode);
    }
}
