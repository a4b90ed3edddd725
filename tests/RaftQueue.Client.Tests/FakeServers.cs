using System.Collections.Concurrent;
using System.Net;
using System.Text;

namespace RaftQueue.Client.Tests;

/// <summary>Replaces the network: records every request and passes it to a function.</summary>
internal sealed class FakeServers(Func<FakeRequest, HttpResponseMessage> respond) : HttpMessageHandler
{
    public ConcurrentQueue<FakeRequest> Requests { get; } = new();

    /// <summary>Responds to readiness probes, which are not recorded in <see cref="Requests"/>.</summary>
    public Func<FakeRequest, HttpResponseMessage> Readiness { get; init; } = _ => Json(200, "{}");

    public static Uri First { get; } = new("http://first.test:1/");

    public static Uri Second { get; } = new("http://second.test:2/");

    /// <summary>A sentinel response: if the handler function returns it, the request hangs until the client cancels it.</summary>
    public static HttpResponseMessage Silence { get; } = new();

    public RaftQueueClient Client(TimeSpan? retryFor = null) => new(Options(retryFor));

    public RaftQueueClientOptions Options(TimeSpan? retryFor = null) =>
        new()
        {
            Servers = [First, Second],
            HttpMessageHandler = this,
            MaxRetryDuration = retryFor ?? TimeSpan.FromSeconds(20),
            MaxWorkerRetryDuration = retryFor ?? TimeSpan.FromSeconds(20),
            RetryDelay = TimeSpan.FromMilliseconds(1),
            MaxRetryDelay = TimeSpan.FromMilliseconds(5),
        };

    public static HttpResponseMessage Json(int status, string body) =>
        new((HttpStatusCode)status)
        {
            Content = new StringContent(body, Encoding.UTF8, status < 400 ? "application/json" : "application/problem+json"),
        };

    public static HttpResponseMessage Problem(int status, string code) =>
        Json(status, $$"""{"status":{{status}},"code":"{{code}}","detail":"why"}""");

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        string body = request.Content is null ? "" : await request.Content.ReadAsStringAsync(cancellationToken);
        string? key = request.Headers.TryGetValues("Idempotency-Key", out IEnumerable<string>? keys) ? keys.Single() : null;
        var seen = new FakeRequest(
            request.Method.Method,
            request.RequestUri!,
            body,
            key,
            request.Headers.IfMatch.SingleOrDefault()?.Tag,
            request.Headers.TryGetValues("Last-Event-ID", out IEnumerable<string>? after) ? after.Single() : null
        );
        bool isProbe = seen.Path == "/healthz/ready";
        if (!isProbe)
            Requests.Enqueue(seen);
        HttpResponseMessage response = isProbe ? Readiness(seen) : respond(seen);
        if (ReferenceEquals(response, Silence))
            await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
        return response;
    }
}
