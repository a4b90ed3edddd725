using System.Net;
using System.Net.Sockets;
using System.Reflection;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Tests.Support;
using Xunit.Sdk;

namespace RaftQueue.Server.Tests.OpenApi;

/// <summary>A response that differs from the OpenAPI document fails the test that receives it.</summary>
public sealed class OpenApiValidationTests
{
    private const string Json = "application/json";

    private const string Leased = """
        {"jobs":[{"id":"a","queue":"q","state":"leased","priority":0,"attempt":1,"maxAttempts":25,"failures":0,
        "runs":0,"version":2,
        "createdAt":"2026-01-01T00:00:00.000Z","runAt":"2026-01-01T00:00:00.000Z","tags":[],"headers":{"any":"name"},
        "payload":{"any":{"field":1}},"group":"g",
        "attempts":[{"attempt":1,"worker":"w","startedAt":"2026-01-01T00:00:01.000Z","outcome":"running"}],
        "lease":{"token":"t","fence":1,"expiresAt":"2026-01-01T00:00:31.000Z","remainingMs":30000}}]}
        """;

    [Fact]
    public async Task ADocumentedResponseReachesTheTestUnchanged() =>
        Assert.Equal(Leased, (await ReceiveAsync("/v1/leases", 200, Json, Leased)).Text);

    [Theory]
    [InlineData("{\"jobs\"", "{\"extra\":1,\"jobs\"", "/extra: The field is not documented")]
    [InlineData("\"group\"", "\"groupName\"", "/jobs/0/groupName: The field is not documented")]
    [InlineData("\"worker\"", "\"workerName\"", "/jobs/0/attempts/0/workerName: The field is not documented")]
    [InlineData("\"fence\":1", "\"fence\":1,\"extra\":1", "/jobs/0/lease/extra: The field is not documented")]
    [InlineData("\"queue\":\"q\",", "", "/jobs/0: Required properties [\"queue\"]")]
    [InlineData("\"token\":\"t\",", "", "/jobs/0/lease: Required properties [\"token\"]")]
    [InlineData("\"priority\":0", "\"priority\":\"0\"", "/jobs/0/priority: ")]
    [InlineData("\"group\":\"g\"", "\"group\":null", "/jobs/0/group: ")]
    [InlineData("\"leased\"", "\"active\"", "/jobs/0/state: ")]
    [InlineData("2026-01-01T00:00:31.000Z", "tomorrow", "/jobs/0/lease/expiresAt: ")]
    public async Task ABodyThatDiffersFromItsSchemaFails(string original, string replacement, string expected)
    {
        string body = Leased.Replace(original, replacement, StringComparison.Ordinal);
        FailException failure = await Assert.ThrowsAsync<FailException>(() => ReceiveAsync("/v1/leases", 200, Json, body));
        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/v1/leases", 201, Json, Leased, "The status code 201 is not documented")]
    [InlineData("/v1/leases", 200, "text/plain", Leased, "The media type 'text/plain' is not documented")]
    [InlineData("/v1/unknown", 200, Json, Leased, "The operation is not documented")]
    [InlineData("/v1/session", 204, Json, "{}", "documented without a body")]
    [InlineData("/v1/leases", 400, "application/problem+json", "{}", "Required properties")]
    [InlineData("/v1/unknown", 404, "application/problem+json", "{}", "Required properties")]
    [InlineData("/v1/queues/q/jobs", 201, Json, """{"jobs":[{"id":"a","state":"ready"}],"extra":1}""", "/extra: ")]
    public async Task AnUndocumentedResponseFails(string path, int status, string mediaType, string body, string expected)
    {
        FailException failure = await Assert.ThrowsAsync<FailException>(() => ReceiveAsync(path, status, mediaType, body));
        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
    }

    /// <summary>A job's schema is open and requires nothing, so it could also match a batch.</summary>
    [Fact]
    public void ABatchMatchesOnlyOneFormOfAnEnqueueRequest() =>
        Assert.Empty(OpenApiContract.CheckSchema("EnqueueRequest", """{"jobs":[{"payload":1}]}"""u8.ToArray()));

    [Fact]
    public void EveryErrorCodeIsDocumented()
    {
        FieldInfo[] codes = typeof(ProblemCode).GetFields(BindingFlags.Public | BindingFlags.Static);
        Assert.NotEmpty(codes);
        Assert.All(codes.Select(field => (ProblemCode)field.GetValue(null)!), code =>
            Assert.Empty(OpenApiContract.CheckSchema("Problem", ProblemReplies.Write(new Problem(code, "Details."))))
        );
    }

    [Fact]
    public async Task TheClientOfATestNodeValidatesResponses()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using HttpClient http = new TestNode().Http;
        Task<Reply> reply = http.GetReplyAsync($"http://{listener.LocalEndpoint}/healthz/live");
        using Socket server = await listener.AcceptSocketAsync();
        await server.SendAsync("HTTP/1.1 418 Teapot\r\nContent-Length: 0\r\n\r\n"u8.ToArray());
        FailException failure = await Assert.ThrowsAsync<FailException>(() => reply);
        Assert.Contains("The status code 418 is not documented", failure.Message, StringComparison.Ordinal);
    }

    private static async Task<Reply> ReceiveAsync(string path, int status, string mediaType, string body)
    {
        using var response = new HttpResponseMessage((HttpStatusCode)status)
        {
            Content = new StringContent(body, Encoding.UTF8, mediaType),
        };
        using var http = new HttpClient(new OpenApiValidationHandler(new FixedResponse(response)));
        return await http.PostAsync($"http://localhost{path}", "{}");
    }

    private sealed class FixedResponse(HttpResponseMessage response) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(response);
    }
}
