using System.Reflection;
using System.Text.Json.Nodes;
using Amazon.SQS.Model;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Actions;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>Verifies that a parameter or attribute that would have no effect is rejected.</summary>
public sealed class UnsupportedParameterTests(TestNode node) : IClassFixture<TestNode>
{
    private readonly HttpClient _http = node.Http;

    [Theory]
    [InlineData("Policy", """{"Statement":[{"Effect":"Deny","Principal":"*","Action":"sqs:*"}]}""")]
    [InlineData("RedriveAllowPolicy", """{"redrivePermission":"denyAll"}""")]
    [InlineData("KmsMasterKeyId", "alias/aws/sqs")]
    [InlineData("SqsManagedSseEnabled", "True")]
    public async Task AProtectionThatIsNotProvidedIsRejected(string name, string value)
    {
        var attributes = new Dictionary<string, string>(StringComparer.Ordinal) { [name] = value };
        Reply created = await _http.CallAsync("CreateQueue", new { QueueName = name, Attributes = attributes });
        Assert.Contains($"{name} is not supported", created.Text, StringComparison.Ordinal);
        await _http.CreateQueueAsync(name);
        Task<Reply> changed = _http.CallAsync("SetQueueAttributes", new { QueueUrl = name, Attributes = attributes });
        Assert.Equal("InvalidAttributeValue", await changed.ErrorAsync());
    }

    [Fact]
    public Task AttributesThatRequestNoProtectionAreAccepted() =>
        _http.CreateQueueAsync(
            "unprotected",
            new
            {
                Policy = "",
                RedriveAllowPolicy = """{"redrivePermission":"allowAll"}""",
                KmsMasterKeyId = "",
                KmsDataKeyReusePeriodSeconds = "300",
                SqsManagedSseEnabled = "false",
            }
        );

    [Theory]
    [InlineData("SendMessage", "DelaySecond", """ "MessageBody":"b","DelaySecond":60 """)]
    [InlineData("SendMessageBatch", "DelaySeconds", """ "DelaySeconds":60,"Entries":[{"Id":"a","MessageBody":"b"}] """)]
    [InlineData("SendMessageBatch", "Priority", """ "Entries":[{"Id":"a","MessageBody":"b","Priority":1}] """)]
    [InlineData("ReceiveMessage", "MessageGroupId", """ "MessageGroupId":"g" """)]
    [InlineData("DeleteMessageBatch", "Delay", """ "Entries":[{"Id":"a","ReceiptHandle":"h","Delay":1}] """)]
    [InlineData(
        "SendMessage",
        "StringListValues",
        """ "MessageBody":"b","MessageAttributes":{"a":{"DataType":"String","StringValue":"v","StringListValues":["w"]}} """
    )]
    [InlineData(
        "SendMessage",
        "BinaryValue",
        """ "MessageBody":"b","MessageAttributes":{"a":{"DataType":"String","StringValue":"v","BinaryValue":"AA=="}} """
    )]
    public async Task AnUnknownParameterIsRejected(string action, string name, string fields)
    {
        string queue = $"{Guid.NewGuid():N}";
        await _http.EnsureQueueAsync(queue);
        Reply reply = await _http.JsonAsync(action, $$"""{"QueueUrl":"{{queue}}",{{fields}}}""");
        Assert.Contains($"The parameter {name} is not supported", reply.Text, StringComparison.Ordinal);
        Assert.Null(await _http.ReceiveAsync(queue));
    }

    [Fact]
    public async Task AnUnknownParameterOfAFormIsRejected()
    {
        await _http.EnsureQueueAsync("form");
        const string Send = "Action=SendMessage&QueueUrl=form&MessageBody=b&Timestamp=1&X-Amz-Date=1";
        Assert.Equal(200, (await _http.FormAsync(Send)).Status);
        Assert.Equal("InvalidParameterValue", (await _http.FormAsync(Send + "&Priority=1")).Xml("Code"));
    }

    [Fact]
    public async Task AListOfAFormCanHaveOneItemWithoutAnIndex()
    {
        await _http.CreateQueueAsync("single");
        Reply reply = await _http.FormAsync("Action=GetQueueAttributes&QueueUrl=single&AttributeName=QueueArn");
        Assert.Equal("QueueArn", reply.Xml("Name"));
    }

    /// <summary>Kombu 5.4 sends a name of the query protocol in JSON, and 5.6 does the reverse.</summary>
    [Fact]
    public async Task AListTakesEffectUnderItsNameInTheOtherProtocol()
    {
        await _http.SendTextAsync("mixed", "b");
        JsonNode? message = await _http.ReceiveAsync("mixed", ""","AttributeName.1":"ApproximateReceiveCount" """);
        Assert.Equal("1", $"{message!["Attributes"]?["ApproximateReceiveCount"]}");
        Reply reply = await _http.FormAsync("Action=GetQueueAttributes&QueueUrl=mixed&AttributeNames.1=QueueArn");
        Assert.Equal("QueueArn", reply.Xml("Name"));
    }

    [Fact]
    public async Task EveryParameterOfTheSdkIsKnown()
    {
        foreach (string action in SqsAction.Names)
        {
            string fields = ParametersOf(action + "Request");
            if (action.EndsWith("Batch", StringComparison.Ordinal))
                fields += ",\"Entries\":[{" + ParametersOf(action + "RequestEntry") + "}]";
            Reply reply = await _http.JsonAsync(action, "{" + fields + "}");
            Assert.DoesNotContain("The parameter", reply.Text, StringComparison.Ordinal);
        }
    }

    /// <summary>Returns an SDK type's properties as JSON members. Only the SDK capitalizes CreateQueue's tags.</summary>
    private static string ParametersOf(string type) =>
        string.Join(
            ',',
            typeof(Message)
                .Assembly.GetType($"Amazon.SQS.Model.{type}", throwOnError: true)!
                .GetProperties(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly)
                .Where(static property => property.Name != "Entries")
                .Select(property => (type, property.Name) is ("CreateQueueRequest", "Tags") ? "tags" : property.Name)
                .Select(static name => $"\"{name}\":\"1\"")
        );
}
