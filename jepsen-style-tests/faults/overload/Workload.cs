using System.Text;

namespace RaftQueue.Overload;

/// <summary>A kind of request. An enqueue's first job has the name of its <see cref="Attempt"/> as its payload.</summary>
/// <param name="Callers">The number of waiting callers that saturate the nodes without overloading them.</param>
internal sealed record Workload(string Request, Func<string, string> BodyOf, int JobsPerRequest, int Callers, string Headers = "")
{
    public const string Queue = "storm";

    public static Workload SqsMessages { get; } =
        new(
            "POST /",
            name => $$"""{"QueueUrl":"{{Queue}}","MessageBody":"{{name}}"}""",
            JobsPerRequest: 1,
            Callers: 96,
            "X-Amz-Target: AmazonSQS.SendMessage\r\n"
        );

    public static Workload Jobs(int count, string queue = Queue)
    {
        string others = string.Concat(Enumerable.Repeat(""",{"payload":0}""", count - 1));
        string request = $"POST /v1/queues/{queue}/jobs";
        return count == 1
            ? new(request, name => $$"""{"payload":"{{name}}"}""", count, Callers: 96)
            : new(request, name => $$"""{"jobs":[{"type":"first","payload":"{{name}}"}{{others}}]}""", count, Callers: 36);
    }

    public static Workload Reads(string path) => new($"GET {path}", _ => "", JobsPerRequest: 0, Callers: 96);

    public byte[] Encode(string name, string? token)
    {
        string body = BodyOf(name);
        string authorization = token is null ? "" : $"Authorization: Bearer {token}\r\n";
        string content = body.Length == 0 ? "" : $"Content-Type: application/json\r\nContent-Length: {body.Length}\r\n";
        return Encoding.ASCII.GetBytes($"{Request} HTTP/1.1\r\nHost: 127.0.0.1\r\n{authorization}{Headers}{content}\r\n{body}");
    }
}
