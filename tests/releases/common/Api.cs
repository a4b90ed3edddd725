using System.Text.Json.Nodes;

namespace RaftQueue.Releases;

/// <summary>
/// Calls a node without a client library, so that it works with every release. Bodies are given without their outer braces, and
/// with single instead of double quotes.
/// </summary>
/// <param name="nowMs">The wall clock of the nodes.</param>
internal sealed class Api(int port, Func<long> nowMs)
{
    public const string AdminToken = "the-token-of-the-administrator";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Patience };

    public string Server { get; } = $"http://127.0.0.1:{port}";

    public static string Json(string fields) => $"{{{fields.Replace('\'', '"')}}}";

    public static void WaitUntil(string what, Func<bool> condition)
    {
        for (long endMs = Environment.TickCount64 + (long)Patience.TotalMilliseconds; !condition(); Thread.Sleep(50))
        {
            if (Environment.TickCount64 > endMs)
                throw new TimeoutException($"Timed out waiting until {what}.");
        }
    }

    /// <summary>Sends a request, and repeats it while that is safe and the cluster is unavailable.</summary>
    public Exchange Send(Request request)
    {
        bool isRepeatable = request.Method == "GET" || request.IdempotencyKey is not null;
        Exchange exchange = null!;
        WaitUntil($"{request} is served", () =>
        {
            exchange = SendOnce(request);
            return exchange.Status != 503 && !(exchange.Status == 504 && isRepeatable);
        });
        return exchange;
    }

    /// <summary>Sends a request that must succeed.</summary>
    public JsonNode Call(Request request)
    {
        Exchange exchange = Send(request);
        return exchange.Status < 300
            ? exchange.Response ?? new JsonObject()
            : throw new InvalidOperationException($"{request} returned {exchange.Status}: {exchange.Response}");
    }

    public JsonNode Call(string method, string path, string? fields = null) =>
        Call(new Request(method, path, fields is null ? null : Json(fields)));

    public JsonNode Get(string path) => Call("GET", path);

    public JsonNode Post(string path, string? fields = null) =>
        Call(new Request("POST", path, fields is null ? null : Json(fields)) { IdempotencyKey = $"{Guid.NewGuid():N}" });

    public JsonNode Job(string id) => Get($"/v1/jobs/{id}");

    public JsonNode[] Jobs(string filter) => [.. Get($"/v1/jobs?{filter}&limit=1000")["jobs"]!.AsArray().Select(job => job!)];

    public void WaitForState(string id, string state) => WaitUntil($"{id} is {state}", () => (string?)Job(id)["state"] == state);

    /// <summary>Leases at least one job for an hour, and returns the jobs.</summary>
    public JsonNode[] Lease(string queue, string fields = "'maxJobs':1")
    {
        JsonNode leased = Post("/v1/leases", $"'queues':['{queue}'],'worker':'http','leaseMs':3600000,'waitMs':30000,{fields}");
        JsonNode[] jobs = [.. leased["jobs"]!.AsArray().Select(job => job!)];
        return jobs.Length > 0 ? jobs : throw new InvalidOperationException($"{queue} has no job to lease.");
    }

    /// <summary>Sends an ack, nack, extend, release or reschedule that must be accepted, and returns its result.</summary>
    public JsonNode Report(string verb, string token, string? fields = null)
    {
        string item = fields is null ? $"'token':'{token}'" : $"'token':'{token}',{fields}";
        JsonNode result = Post($"/v1/leases/{verb}", $"'{verb}s':[{{{item}}}]")["results"]![0]!;
        return (string?)result["status"] == "ok" ? result : throw new InvalidOperationException($"{verb} {item}: {result}");
    }

    public byte[] Download(string path)
    {
        using HttpRequestMessage message = ToMessage(new Request("GET", path));
        using HttpResponseMessage response = Http.Send(message).EnsureSuccessStatusCode();
        using var content = new MemoryStream();
        response.Content.ReadAsStream().CopyTo(content);
        return content.ToArray();
    }

    /// <summary>Returns a resource's <c>ETag</c> header, with its quotes.</summary>
    public string ETag(string path)
    {
        using HttpRequestMessage message = ToMessage(new Request("GET", path));
        using HttpResponseMessage response = Http.Send(message).EnsureSuccessStatusCode();
        return response.Headers.ETag!.Tag;
    }

    private Exchange SendOnce(Request request)
    {
        long sentAtMs = nowMs();
        using HttpRequestMessage message = ToMessage(request);
        using HttpResponseMessage response = Http.Send(message);
        using var reader = new StreamReader(response.Content.ReadAsStream());
        JsonNode? body = reader.ReadToEnd() is { Length: > 0 } text ? JsonNode.Parse(text) : null;
        return new Exchange(request, (int)response.StatusCode, body, sentAtMs, nowMs());
    }

    private HttpRequestMessage ToMessage(Request request)
    {
        var message = new HttpRequestMessage(new HttpMethod(request.Method), Server + request.Path);
        string token = request.Token ?? AdminToken;
        if (request.SqsAction is null)
        {
            message.Headers.Authorization = new("Bearer", token);
        }
        else
        {
            message.Headers.Add("X-Amz-Target", $"AmazonSQS.{request.SqsAction}");
            message.Headers.Authorization = new("AWS4-HMAC-SHA256", $"Credential={token}/20270101/none/sqs/aws4_request");
        }

        if (request.IdempotencyKey is not null)
            message.Headers.Add("Idempotency-Key", request.IdempotencyKey);
        if (request.IfMatch is not null)
            message.Headers.Add("If-Match", request.IfMatch);
        if (request.IfNoneMatch is not null)
            message.Headers.Add("If-None-Match", request.IfNoneMatch);
        string type = request.SqsAction is null ? "application/json" : "application/x-amz-json-1.0";
        message.Content = request.Body is null ? null : new StringContent(request.Body, Encoding.UTF8, type);
        return message;
    }
}
