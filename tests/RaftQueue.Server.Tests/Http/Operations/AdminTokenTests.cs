using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests a node that has the <c>AdminToken</c> setting.</summary>
public sealed class AdminTokenTests(AdminTokenTests.LockedNode locked) : IClassFixture<AdminTokenTests.LockedNode>
{
    internal const string Token = "correct-horse.battery_staple~1+/=";
    private static readonly string[] OpenRoutes = ["/", "/healthz/live", "/healthz/ready", "/openapi/v1.json"];

    private readonly HttpClient _http = locked.Node.Http;

    /// <summary>
    /// Every route except the public ones must require the token. The routes are enumerated from the server so that the test
    /// cannot miss any.
    /// </summary>
    [Fact]
    public async Task EveryRouteButTheOpenOnesNeedsTheToken()
    {
        RouteEndpoint[] routes = [.. locked.Node.Host.Routes];
        Assert.True(routes.Length > 30);
        var open = new SortedSet<string>(StringComparer.Ordinal);
        foreach (RouteEndpoint route in routes)
        {
            string pattern = route.RoutePattern.RawText!;
            string path =
                "/"
                + string.Join(
                    '/',
                    route.RoutePattern.PathSegments.Select(segment =>
                        (segment.Parts[0] as RoutePatternLiteralPart)?.Content ?? "x"
                    )
                );
            foreach (string method in route.Metadata.GetRequiredMetadata<IHttpMethodMetadata>().HttpMethods)
            {
                int without = await GetStatusAsync(method, path, null);
                if (without != 401)
                    open.Add(pattern);
                Assert.Equal(
                    (method, path, without),
                    (method, path, await GetStatusAsync(method, path, "Bearer wrong-horse.battery_staple"))
                );
                Assert.NotEqual((method, path, 401), (method, path, await GetStatusAsync(method, path, $"Bearer {Token}")));
            }
        }

        // The dashboard's assets need no token, because the dashboard must load before it can prompt for one.
        open.RemoveWhere(route => route.StartsWith("/assets/", StringComparison.Ordinal));
        Assert.Equal(OpenRoutes, open);
    }

    [Fact]
    public async Task TheUnauthorizedResponseExplainsHowToAuthenticate()
    {
        Reply reply = await _http.GetReplyAsync("/v1/queues");
        Assert.Equal((401, "unauthorized", "Bearer"), (reply.Status, reply.Code, reply.Header("WWW-Authenticate")));
        Assert.Equal("application/problem+json", reply.Message.Content.Headers.ContentType!.MediaType);
        Assert.Contains("Authorization: Bearer TOKEN", reply.Json["detail"]!.GetValue<string>(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task AWrongTokenIsDistinguishedFromAMissingOne()
    {
        Reply wrong = await _http.SendAsync(
            HttpMethod.Get,
            "/v1/queues",
            null,
            null,
            ("Authorization", "Bearer wrong-horse.battery_staple")
        );
        Assert.Equal((401, "unauthorized"), (wrong.Status, wrong.Code));
        Assert.Contains(
            "neither a valid access token nor this node's AdminToken",
            wrong.Json["detail"]!.GetValue<string>(),
            StringComparison.Ordinal
        );
    }

    /// <summary>The dashboard exchanges the admin token for a session cookie, which authenticates its later requests.</summary>
    [Fact]
    public async Task ABrowserGetsASessionCookieThatReplacesTheToken()
    {
        Reply begun = await _http.SendAsync(HttpMethod.Post, "/v1/session", null, null, ("Authorization", $"Bearer {Token}"));
        Assert.Equal(204, begun.Status);
        string[] cookie = begun.Header("Set-Cookie")!.Split("; ");
        Assert.DoesNotContain(Token, cookie[0], StringComparison.Ordinal);
        Assert.Equal(["httponly", "path=/", "samesite=strict"], cookie[1..].Order(StringComparer.Ordinal));
        Assert.Equal(200, await GetStatusWithCookieAsync(cookie[0]));
        Assert.Equal(200, await GetStatusWithCookieAsync($"other=1; {cookie[0]}"));
        // A session cookie cannot be used to obtain a new session.
        Assert.Equal(401, (await _http.SendAsync(HttpMethod.Post, "/v1/session", null, null, ("Cookie", cookie[0]))).Status);
        Assert.Equal(401, await GetStatusWithCookieAsync(cookie[0][..^1] + (cookie[0][^1] == '0' ? '1' : '0')));
        string[] parts = cookie[0].Split('=', '.');
        // A cookie whose expiry time was changed to a later one must be rejected.
        Assert.Equal(401, await GetStatusWithCookieAsync($"{parts[0]}={parts[1]}0.{parts[2]}"));
        Assert.Equal(401, await GetStatusWithCookieAsync($"{parts[0]}={parts[1]}"));
        Reply foreign = await _http.PostAsync(
            "/v1/queues/q/jobs",
            "{}",
            ("Cookie", cookie[0]),
            ("Origin", "http://127.0.0.1:3000")
        );
        Assert.Equal((403, "forbidden"), (foreign.Status, foreign.Code));

        async Task<int> GetStatusWithCookieAsync(string sent) =>
            (await _http.SendAsync(HttpMethod.Get, "/v1/queues", null, null, ("Cookie", sent))).Status;
    }

    [Theory]
    [InlineData("GET", "/v1/nothing", 404)]
    [InlineData("GET", "/healthz", 404)]
    [InlineData("PUT", "/v1/leases", 405)]
    public async Task UnknownRoutesAreRevealedOnlyToAuthenticatedClients(string method, string path, int status)
    {
        Assert.Equal(401, await GetStatusAsync(method, path, null));
        Assert.Equal(status, await GetStatusAsync(method, path, $"Bearer {Token}"));
    }

    [Theory]
    [InlineData(true, $"Bearer {Token}")]
    [InlineData(true, $"bearer  {Token}")]
    [InlineData(false, $"Basic {Token}")]
    [InlineData(false, Token)]
    [InlineData(false, "Bearer")]
    [InlineData(false, "Bearer ")]
    [InlineData(false, $"Bearer {Token}x")]
    [InlineData(false, $"Bearer {Token}, Bearer {Token}")]
    [InlineData(false, "Bearer CORRECT-HORSE.BATTERY_STAPLE~1+/=")]
    public async Task OnlyTheExactTokenIsAccepted(bool isValid, string header) =>
        Assert.Equal(isValid ? 200 : 401, await GetStatusAsync("GET", "/v1/queues", header));

    [Fact]
    [Trait("Category", "Long")]
    public async Task AnUnauthenticatedRequestIsRejectedBeforeItsBodyArrives()
    {
        using RawConnection connection = await RawConnection.OpenAsync(locked.Node.Host.Address);
        await connection.SendAsync(
            (
                "POST /v1/queues/q/jobs HTTP/1.1\r\nHost: localhost\r\n"u8
                + "Content-Type: application/json\r\nContent-Length: 5000000\r\n\r\n"u8
            ).ToArray()
        );
        Assert.StartsWith("HTTP/1.1 401", await connection.ReceiveAsync(), StringComparison.Ordinal);
    }

    /// <summary>
    /// A node with no token configured must accept requests that carry one, because some tools send a token with every request.
    /// </summary>
    [Fact]
    public async Task ANodeWithoutTheSettingAcceptsAnyToken()
    {
        var open = new TestNode();
        await open.InitializeAsync();
        Reply reply = await open.Http.SendAsync(HttpMethod.Get, "/v1/queues", null, null, ("Authorization", "Bearer whatever"));
        await open.DisposeAsync();
        Assert.Equal(200, reply.Status);
    }

    /// <summary>Sends a request and returns only its status code, because the response may be an endless stream.</summary>
    private async Task<int> GetStatusAsync(string method, string path, string? authorization)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), path);
        if (authorization is not null)
            Assert.True(request.Headers.TryAddWithoutValidation("Authorization", authorization));
        using HttpResponseMessage response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        return (int)response.StatusCode;
    }

    public sealed class LockedNode : IAsyncLifetime
    {
        public TestNode Node { get; } = new(new Dictionary<string, string?> { ["RaftQueue:AdminToken"] = Token });

        public Task InitializeAsync() => Node.InitializeAsync();

        public Task DisposeAsync() => Node.DisposeAsync();
    }
}
