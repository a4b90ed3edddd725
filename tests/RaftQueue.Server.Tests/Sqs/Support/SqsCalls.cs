using System.Text.Json.Nodes;
using System.Xml.Linq;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Sqs.Tests.Support;

/// <summary>Helpers that send requests in the same format as the AWS SDKs.</summary>
internal static class SqsCalls
{
    public const string Signature =
        "AWS4-HMAC-SHA256 Credential=anything/20261222/us-east-1/sqs/aws4_request, SignedHeaders=host;x-amz-date, Signature=00";

    private static readonly XNamespace Sqs = "http://queue.amazonaws.com/doc/2012-11-05/";

    /// <summary>Sends a JSON protocol request, as botocore and current SDKs do.</summary>
    public static Task<Reply> JsonAsync(
        this HttpClient http,
        string action,
        string body,
        params (string Name, string Value)[] headers
    ) =>
        http.SendAsync(
            HttpMethod.Post,
            "/",
            Encoding.UTF8.GetBytes(body),
            "application/x-amz-json-1.0",
            [("X-Amz-Target", $"AmazonSQS.{action}"), ("Authorization", Signature), .. headers]
        );

    /// <summary>Sends a query protocol request, as older SDKs do. Some of them post to the queue's URL.</summary>
    public static Task<Reply> FormAsync(this HttpClient http, string form, string path = "/") =>
        http.SendAsync(
            HttpMethod.Post,
            path,
            Encoding.UTF8.GetBytes($"{form}&Version=2012-11-05"),
            "application/x-www-form-urlencoded; charset=utf-8",
            ("Authorization", Signature)
        );

    public static string AddressOf(this HttpClient http, string queue) =>
        new Uri(http.BaseAddress!, $"/000000000000/{queue}").ToString();

    /// <summary>Creates a queue if it is absent. Unlike CreateQueue, this sets no attribute.</summary>
    public static async Task EnsureQueueAsync(this HttpClient http, string queue)
    {
        if ((await http.GetReplyAsync($"/v1/queues/{queue}")).Status == 404)
            await http.PatchQueueAsync(queue, """{"defaults":{}}""");
    }

    /// <summary>Sends a message and returns its id. The queue is created if it is absent and the token may do so.</summary>
    public static async Task<string> SendTextAsync(this HttpClient http, string queue, string body)
    {
        await http.EnsureQueueAsync(queue);
        Reply sent = await http.JsonAsync(
            "SendMessage",
            new JsonObject { ["QueueUrl"] = http.AddressOf(queue), ["MessageBody"] = body }.ToJsonString()
        );
        Assert.Equal(200, sent.Status);
        return sent.Json["MessageId"]!.GetValue<string>();
    }

    /// <summary>Receives from a queue and returns the first message, or null if there is none.</summary>
    public static async Task<JsonNode?> ReceiveAsync(this HttpClient http, string queue, string more = "")
    {
        Reply received = await http.JsonAsync("ReceiveMessage", $$"""{"QueueUrl":"{{http.AddressOf(queue)}}"{{more}}}""");
        Assert.Equal(200, received.Status);
        return received.Json["Messages"]?[0];
    }

    /// <summary>Returns the text of an element in an XML response, or null if the element is missing.</summary>
    public static string? Xml(this Reply reply, string name) => reply.Elements(name).FirstOrDefault()?.Value;

    public static IEnumerable<XElement> Elements(this Reply reply, string name)
    {
        Assert.Equal("text/xml", reply.Message.Content.Headers.ContentType!.MediaType);
        return XDocument.Parse(reply.Text, LoadOptions.PreserveWhitespace).Descendants(Sqs + name);
    }
}
