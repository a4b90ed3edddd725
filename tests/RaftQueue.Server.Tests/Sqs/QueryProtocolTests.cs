using System.Xml.Linq;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>Tests the query protocol (form requests and XML responses), which older SDKs, Symfony and Celery use.</summary>
public sealed class QueryProtocolTests(TestNode node) : IClassFixture<TestNode>
{
    private readonly HttpClient _http = node.Http;

    [Fact]
    public async Task AMessageIsSentReceivedAndDeleted()
    {
        Reply created = await _http.FormAsync(
            "Action=CreateQueue&QueueName=way&Attribute.1.Name=VisibilityTimeout&Attribute.1.Value=60"
        );
        Assert.Equal((200, _http.AddressOf("way")), (created.Status, created.Xml("QueueUrl")));
        Reply sent = await _http.FormAsync(
            $"Action=SendMessage&QueueUrl={Uri.EscapeDataString(_http.AddressOf("way"))}"
                + "&MessageBody=a+b%0D%0A%3Cc%3E%C3%BC&DelaySeconds=0"
                + "&MessageAttribute.2.Name=n&MessageAttribute.2.Value.DataType=Number&MessageAttribute.2.Value.StringValue=7"
                + "&MessageAttribute.1.Name=s&MessageAttribute.1.Value.DataType=String&MessageAttribute.1.Value.StringValue=x%26y"
        );
        Assert.Equal(200, sent.Status);

        // Celery identifies the queue only by posting to the queue's URL.
        Reply received = await _http.FormAsync(
            "Action=ReceiveMessage&MaxNumberOfMessages=10&WaitTimeSeconds=10"
                + "&AttributeName.1=ApproximateReceiveCount&MessageAttributeName.1=All",
            "/000000000000/way"
        );
        Assert.Equal(
            ("a b\r\n<c>ü", sent.Xml("MD5OfMessageBody"), sent.Xml("MessageId")),
            (received.Xml("Body"), received.Xml("MD5OfBody"), received.Xml("MessageId"))
        );
        Assert.Equal(sent.Xml("MD5OfMessageAttributes"), received.Xml("MD5OfMessageAttributes"));
        XElement attribute = received.Elements("Attribute").Single();
        Assert.Equal("ApproximateReceiveCount1", attribute.Value);
        Assert.Equal(["n7Number", "sx&yString"], received.Elements("MessageAttribute").Select(one => one.Value));

        string handle = received.Xml("ReceiptHandle")!;
        Assert.Equal(
            200,
            (
                await _http.FormAsync(
                    $"Action=ChangeMessageVisibility&ReceiptHandle={handle}&VisibilityTimeout=90",
                    "/000000000000/way"
                )
            ).Status
        );
        Reply deleted = await _http.FormAsync($"Action=DeleteMessage&ReceiptHandle={handle}", "/000000000000/way");
        Assert.Equal(200, deleted.Status);
        Assert.NotEqual("", deleted.Xml("RequestId"));
        Assert.Empty((await _http.FormAsync("Action=ReceiveMessage", "/000000000000/way")).Elements("Message"));
    }

    [Fact]
    public async Task QueuesAreListedAndDescribed()
    {
        await _http.FormAsync("Action=CreateQueue&QueueName=memo-1");
        await _http.FormAsync("Action=CreateQueue&QueueName=memo-2");
        Assert.Equal(
            [_http.AddressOf("memo-1"), _http.AddressOf("memo-2")],
            (await _http.FormAsync("Action=ListQueues&QueueNamePrefix=memo")).Elements("QueueUrl").Select(one => one.Value)
        );
        Assert.Equal(_http.AddressOf("memo-1"), (await _http.FormAsync("Action=GetQueueUrl&QueueName=memo-1")).Xml("QueueUrl"));
        Reply attributes = await _http.FormAsync(
            "Action=GetQueueAttributes&AttributeName.1=VisibilityTimeout&AttributeName.2=ApproximateNumberOfMessages",
            "/000000000000/memo-1"
        );
        Assert.Equal(
            ["VisibilityTimeout30", "ApproximateNumberOfMessages0"],
            attributes.Elements("Attribute").Select(one => one.Value)
        );
    }

    [Fact]
    public async Task ErrorsAreXmlAsWell()
    {
        await _http.EnsureQueueAsync("way");
        Reply missing = await _http.FormAsync("Action=SendMessage", "/000000000000/way");
        Assert.Equal((400, "Sender", "MissingParameter"), (missing.Status, missing.Xml("Type"), missing.Xml("Code")));
    }
}
