using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Sqs.Tests.Support;

/// <summary>Helpers that take a message through its life cycle.</summary>
internal static class MessageCalls
{
    /// <summary>Receives until a message arrives, and returns it with all system attributes.</summary>
    public static async Task<JsonNode> NextAsync(this HttpClient http, string queue, int visibilitySeconds = 600)
    {
        JsonNode? message = null;
        string more = $$""","WaitTimeSeconds":1,"AttributeNames":["All"],"VisibilityTimeout":{{visibilitySeconds}}""";
        await Eventually.TrueAsync(async () => (message = await http.ReceiveAsync(queue, more)) is not null);
        return message!;
    }

    /// <summary>Receives a message and makes it visible again, as a consumer does that fails to process it.</summary>
    public static async Task<JsonNode> FailNextAsync(this HttpClient http, string queue)
    {
        JsonNode message = await http.NextAsync(queue);
        Assert.Equal(200, (await http.ChangeVisibilityAsync(queue, message, 0)).Status);
        return message;
    }

    public static Task<Reply> ChangeVisibilityAsync(this HttpClient http, string queue, JsonNode message, int seconds) =>
        http.JsonAsync(
            "ChangeMessageVisibility",
            $$"""{"QueueUrl":"{{queue}}","ReceiptHandle":"{{message["ReceiptHandle"]}}","VisibilityTimeout":{{seconds}}}"""
        );

    /// <summary>Creates both queues and sets a redrive policy, or removes it if there is no target.</summary>
    public static async Task SetRedrivePolicyAsync(this HttpClient http, string queue, string? target, int maxReceives = 1)
    {
        foreach (string name in new[] { queue, target ?? queue })
            await http.JsonAsync("CreateQueue", $$"""{"QueueName":"{{name}}"}""");
        string policy = target is null
            ? ""
            : $$"""{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:{{target}}","maxReceiveCount":{{maxReceives}}}""";
        var request = new JsonObject
        {
            ["QueueUrl"] = queue,
            ["Attributes"] = new JsonObject { ["RedrivePolicy"] = policy },
        };
        Assert.Equal(200, (await http.JsonAsync("SetQueueAttributes", request.ToJsonString())).Status);
    }

    /// <summary>Changes a queue's settings through the HTTP API, which accepts periods of less than a second.</summary>
    public static async Task PatchQueueAsync(this HttpClient http, string queue, string settings)
    {
        byte[] body = Encoding.UTF8.GetBytes(settings);
        Assert.InRange(
            (await http.SendAsync(HttpMethod.Patch, $"/v1/queues/{queue}", body, "application/json")).Status,
            200,
            201
        );
    }

    public static async Task<string> StateOfAsync(this HttpClient http, string id) =>
        (await http.GetReplyAsync($"/v1/jobs/{id}")).Json["state"]!.GetValue<string>();

    public static string BodyText(this JsonNode message) => message["Body"]!.GetValue<string>();
}
