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

    public static Workload Messages { get; } =
        new("POST /v1/jobs/{id}/messages", name => $$"""{"name":"paid","payload":"{{name}}"}""", JobsPerRequest: 0, Callers: 96)
        {
            Targets = (Batches: 1, Job: "{}"),
        };

    public static Workload Completions { get; } =
        new("POST /v1/jobs/{id}/complete", _ => """{"result":"done"}""", JobsPerRequest: 0, Callers: 96)
        {
            Targets = (Batches: 100, Job: """{"external":true,"expireAfterMs":3600000}"""),
        };

    public static Workload EmptyLeases { get; } =
        new("POST /v1/leases", _ => """{"queues":["empty"]}""", JobsPerRequest: 0, Callers: 96);

    /// <summary>The jobs whose ids take turns in the request's path, in batches of a thousand.</summary>
    public (int Batches, string Job) Targets { get; private init; } = (0, "");

    /// <summary>A second job has the large payload, so that the check of the stored jobs need not read it.</summary>
    public static Workload LargeJobs(int bytes)
    {
        string large = $$"""{"payload":"{{new string('x', bytes)}}"}""";
        return Jobs(2) with { BodyOf = name => $$"""{"jobs":[{"type":"first","payload":"{{name}}"},{{large}}]}""", Callers = 6 };
    }

    public static Workload Jobs(int count, string queue = Queue)
    {
        string others = string.Concat(Enumerable.Repeat(""",{"payload":0}""", count - 1));
        string request = $"POST /v1/queues/{queue}/jobs";
        return count == 1
            ? new(request, name => $$"""{"payload":"{{name}}"}""", count, Callers: 96)
            : new(request, name => $$"""{"jobs":[{"type":"first","payload":"{{name}}"}{{others}}]}""", count, Callers: 36);
    }

    public static Workload Reads(string path) => new($"GET {path}", _ => "", JobsPerRequest: 0, Callers: 96);

    public byte[] Encode(string name, string? token, string? jobId)
    {
        string request = Request.Replace("{id}", jobId, StringComparison.Ordinal);
        string body = BodyOf(name);
        string authorization = token is null ? "" : $"Authorization: Bearer {token}\r\n";
        string content = body.Length == 0 ? "" : $"Content-Type: application/json\r\nContent-Length: {body.Length}\r\n";
        return Encoding.ASCII.GetBytes($"{request} HTTP/1.1\r\nHost: 127.0.0.1\r\n{authorization}{Headers}{content}\r\n{body}");
    }
}
