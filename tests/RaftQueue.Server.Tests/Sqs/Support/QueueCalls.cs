using System.Text.Json;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Sqs.Tests.Support;

/// <summary>Helpers for the actions on queues.</summary>
internal static class QueueCalls
{
    public static Task<Reply> CallAsync(this HttpClient http, string action, object request) =>
        http.JsonAsync(action, JsonSerializer.Serialize(request));

    /// <summary>Returns the name of the error in a JSON response, or null if the request succeeded.</summary>
    public static async Task<string?> ErrorAsync(this Task<Reply> call) =>
        (await call).Json["__type"]?.GetValue<string>().Split('#')[1];

    public static async Task CreateQueueAsync(this HttpClient http, string queue, object? attributes = null) =>
        Assert.Null(
            await http.CallAsync("CreateQueue", new { QueueName = queue, Attributes = attributes ?? new { } }).ErrorAsync()
        );

    public static async Task<string?> AttributeAsync(this HttpClient http, string queue, string name)
    {
        Reply reply = await http.CallAsync("GetQueueAttributes", new { QueueUrl = queue, AttributeNames = new[] { name } });
        Assert.True(reply.Status == 200, reply.Text);
        return reply.Json["Attributes"]?[name]?.GetValue<string>();
    }

    public static string ArnOf(string queue) => $"arn:aws:sqs:us-east-1:000000000000:{queue}";

    public static string RedriveTo(string arn) => $$"""{"deadLetterTargetArn":"{{arn}}","maxReceiveCount":1}""";
}
