using System.Text.Json.Nodes;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Server.Tests.Fuzzing;

/// <summary>Tries every value of <see cref="Mutations"/> in every field of valid SQS and Faktory requests.</summary>
[Trait("Category", "Long")]
public sealed class ProtocolFuzzTests(FaktoryNode node) : IClassFixture<FaktoryNode>
{
    private const string Message = """
        "MessageBody":"b","DelaySeconds":0,"MessageGroupId":"g","MessageAttributes":{"s":{"DataType":"String","StringValue":"v"},"n":{"DataType":"Number","StringValue":"1"},"b":{"DataType":"Binary","BinaryValue":"AA=="}},"MessageSystemAttributes":{"AWSTraceHeader":{"DataType":"String","StringValue":"Root=1-5759e988-bd862e3fe1be46a994272793"}}
        """;

    private const string Attributes = """
        "Attributes":{"VisibilityTimeout":"30","DelaySeconds":"0","MessageRetentionPeriod":"600","MaximumMessageSize":"2048","ReceiveMessageWaitTimeSeconds":"0","Policy":"","RedriveAllowPolicy":"{\"redrivePermission\":\"allowAll\"}","RedrivePolicy":"{\"deadLetterTargetArn\":\"@arn-dead\",\"maxReceiveCount\":3}"}
        """;

    private const string Job = """
        {"jid":"@jid","jobtype":"t","queue":"@queue","args":[1,"@jid"],"priority":5,"retry":3,"reserve_for":600,"backtrace":5,"at":"2020-01-01T00:00:00Z","created_at":"2020-01-01T00:00:00Z","custom":{"a":1,"unique_for":60,"unique_until":"start","expires_at":"2198-01-01T00:00:00Z"},"failure":{"retry_count":1}}
        """;

    [Theory]
    [InlineData("SendMessage", $$"""{"QueueUrl":"@url",{{Message}} }""")]
    [InlineData("SendMessageBatch", $$"""{"QueueUrl":"@url","Entries":[{"Id":"a",{{Message}} }]}""")]
    [InlineData(
        "ReceiveMessage",
        """{"QueueUrl":"@url","MaxNumberOfMessages":1,"VisibilityTimeout":0,"WaitTimeSeconds":0,"AttributeNames":["All"],"MessageAttributeNames":["All"],"MessageSystemAttributeNames":["All"]}"""
    )]
    [InlineData("DeleteMessage", """{"QueueUrl":"@url","ReceiptHandle":"@handle"}""")]
    [InlineData("DeleteMessageBatch", """{"QueueUrl":"@url","Entries":[{"Id":"a","ReceiptHandle":"@handle"}]}""")]
    [InlineData("ChangeMessageVisibility", """{"QueueUrl":"@url","ReceiptHandle":"@handle","VisibilityTimeout":60}""")]
    [InlineData(
        "ChangeMessageVisibilityBatch",
        """{"QueueUrl":"@url","Entries":[{"Id":"a","ReceiptHandle":"@handle","VisibilityTimeout":60}]}"""
    )]
    [InlineData("CreateQueue", $$"""{"QueueName":"@new","tags":{"a":"b"},{{Attributes}} }""")]
    [InlineData("SetQueueAttributes", $$"""{"QueueUrl":"@url",{{Attributes}} }""")]
    [InlineData("GetQueueAttributes", """{"QueueUrl":"@url","AttributeNames":["All"]}""")]
    [InlineData("GetQueueUrl", """{"QueueName":"GetQueueUrl"}""")]
    [InlineData("ListQueues", """{"QueueNamePrefix":"L","MaxResults":1,"NextToken":""}""")]
    [InlineData("ListDeadLetterSourceQueues", """{"QueueUrl":"@url","MaxResults":1}""")]
    [InlineData("ListMessageMoveTasks", """{"SourceArn":"@arn","MaxResults":1}""")]
    [InlineData("TagQueue", """{"QueueUrl":"@url","Tags":{"a":"b"}}""")]
    [InlineData("UntagQueue", """{"QueueUrl":"@url","TagKeys":["a"]}""")]
    [InlineData("PurgeQueue", """{"QueueUrl":"@url"}""")]
    public async Task NoSqsInputCausesAServerError(string action, string valid)
    {
        await node.Http.SendTextAsync(action, "b");
        await node.Http.SendTextAsync($"{action}-dead", "b");
        foreach (string body in MutationsOf(valid))
        {
            StringBuilder text = new StringBuilder(body)
                .Replace("@url", node.Http.AddressOf(action))
                .Replace("@arn", $"arn:aws:sqs:us-east-1:000000000000:{action}")
                .Replace("@new", $"{Guid.NewGuid():N}");
            if (body.Contains("@handle", StringComparison.Ordinal))
            {
                await node.Http.SendTextAsync(action, "b");
                text.Replace("@handle", $"{(await node.Http.ReceiveAsync(action))!["ReceiptHandle"]}");
            }

            Reply reply = await node.Http.JsonAsync(action, text.ToString());
            Assert.True(reply.Status < (body == valid ? 300 : 500), $"{text}: {reply.Text}");
        }

        // An accepted value must not break the responses that contain it.
        const string All = ""","MaxNumberOfMessages":1000,"AttributeNames":["All"],"MessageAttributeNames":["All"]""";
        await node.Http.ReceiveAsync(action, All);
    }

    [Theory]
    [InlineData(
        "Action=SendMessage&MessageBody=b&DelaySeconds=0&MessageAttribute.1.Name=a"
            + "&MessageAttribute.1.Value.DataType=String&MessageAttribute.1.Value.StringValue=v"
    )]
    [InlineData("Action=SendMessageBatch&SendMessageBatchRequestEntry.1.Id=a&SendMessageBatchRequestEntry.1.MessageBody=b")]
    [InlineData("Action=TagQueue&Tag.1.Key=a&Tag.1.Value=b")]
    public async Task NoSqsFormCausesAServerError(string valid)
    {
        const string Path = "/000000000000/forms";
        await node.Http.SendTextAsync("forms", "b");
        Assert.Equal(200, (await node.Http.FormAsync(valid, Path)).Status);
        IEnumerable<string> forms =
            from field in valid.Split('&')
            from text in Mutations.Texts
            from changed in (string[])[$"{field.Split('=')[0]}={text}", field.Replace("1", text, StringComparison.Ordinal)]
            select valid.Replace(field, changed, StringComparison.Ordinal);
        string[] reads = ["Action=ListQueueTags", "Action=ReceiveMessage&MaxNumberOfMessages=1000&MessageAttributeName.1=All"];
        foreach (string form in forms.Distinct(StringComparer.Ordinal).Concat(reads))
            Assert.True((await node.Http.FormAsync(form, Path)).Status < 500, form);
    }

    /// <summary>The server closes the connection after an unexpected exception.</summary>
    [Theory]
    [InlineData("PUSH", Job)]
    [InlineData("PUSHB", $"[{Job}]")]
    [InlineData("ACK", """{"jid":"@jid"}""")]
    [InlineData("FAIL", """{"jid":"@jid","errtype":"E","message":"m","backtrace":["line"]}""")]
    [InlineData("MUTATE", """{"cmd":"discard","target":"scheduled","filter":{"jobtype":"t"}}""")]
    public async Task EveryFaktoryInputGetsAResponse(string verb, string valid)
    {
        using FaktoryClient client = await node.ConnectAsync("worker");
        foreach (string body in MutationsOf(valid))
        {
            string jid = $"{Guid.NewGuid():N}";
            if (verb is "ACK" or "FAIL")
            {
                await client.PushAsync(Resolve(Job, jid));
                jid = $"{(await client.FetchSoonAsync(verb))["jid"]}";
            }

            string? response = await client.RequestAsync($"{verb} {Resolve(body, jid)}");
            Assert.True(response is not null && (body != valid || !response.StartsWith('-')), $"{body}: {response}");
        }

        while (await client.FetchAsync(verb) is { } job)
            Assert.NotNull(job["jid"]);

        string Resolve(string text, string jid) =>
            new StringBuilder(text).Replace("@jid", jid).Replace("@queue", verb).ToString();
    }

    private static IEnumerable<string> MutationsOf(string valid) =>
        Mutations.Of(JsonNode.Parse(valid)!).SelectMany(template => Mutations.Values.Select(template.With)).Prepend(valid);
}
