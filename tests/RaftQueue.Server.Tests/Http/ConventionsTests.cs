using System.Text.Json;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>
/// Tests the HTTP conventions shared by all endpoints, such as error format, content types, origin checks, idempotency keys and
/// body limits.
/// </summary>
public sealed class ConventionsTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public async Task AProblemHasAllItsMembers()
    {
        Reply reply = await node.Http.PostAsync("/v1/queues/q/jobs", """{"priority":"high"}""");
        Assert.Equal((400, "application/problem+json"), (reply.Status, reply.Message.Content.Headers.ContentType!.MediaType));
        Assert.Equal(["type", "title", "status", "detail", "code", "errors"], reply.Json.AsObject().Select(member => member.Key));
        Assert.Equal(400, reply.Json["status"]!.GetValue<int>());
        Assert.Equal("/priority", reply.Json["errors"]![0]!["pointer"]!.GetValue<string>());
        Assert.NotNull(reply.Json["errors"]![0]!["detail"]);
    }

    [Theory]
    [InlineData("?waitMs=0&consistency=stale", null)]
    [InlineData("?consistency=st%61le", null)]
    [InlineData("?&&", null)]
    [InlineData("?waitMs=0&waitMs=0", "?waitMs")]
    [InlineData("?WAITMS=0", "?WAITMS")]
    [InlineData("?waitMs=0&a%20b=1", "?a b")]
    public async Task UnknownOrRepeatedParametersAreRejected(string query, string? errorPointer)
    {
        string id = (await node.Http.PostAsync("/v1/queues/q/jobs", "{}")).Json["id"]!.GetValue<string>();
        Reply reply = await node.Http.GetReplyAsync($"/v1/jobs/{id}{query}");
        Assert.Equal(errorPointer is null ? 200 : 400, reply.Status);
        if (errorPointer is not null)
            Assert.Equal(errorPointer, reply.Json["errors"]![0]!["pointer"]!.GetValue<string>());
    }

    [Theory]
    [InlineData("GET", "/v1")]
    [InlineData("GET", "/v1/nothing")]
    [InlineData("POST", "/v1/queues/a/b/c")]
    [InlineData("GET", "/v2/queues")]
    [InlineData("GET", "/assets/nothing.js")]
    [InlineData("GET", "/assets/lib/preact.d.ts")]
    public async Task AnUnknownPathIsNotFound(string method, string path)
    {
        Reply reply = await node.Http.SendAsync(new HttpMethod(method), path, null, null);
        Assert.Equal((404, "not_found"), (reply.Status, reply.Code));
    }

    [Theory]
    [InlineData("GET", "/v1/leases", "POST")]
    [InlineData("PUT", "/v1/jobs/x", "GET")]
    [InlineData("POST", "/v1/queues", "GET")]
    [InlineData("GET", "/v1/queues/q/jobs", "POST")]
    [InlineData("DELETE", "/v1/cluster", "GET")]
    public async Task AnUnsupportedMethodListsTheAllowedMethods(string method, string path, string allowed)
    {
        Reply reply = await node.Http.SendAsync(new HttpMethod(method), path, null, null);
        Assert.Equal((405, "method_not_allowed"), (reply.Status, reply.Code));
        Assert.Contains(allowed, reply.Message.Content.Headers.Allow);
    }

    [Theory]
    [InlineData("/healthz/live")]
    [InlineData("/healthz/ready")]
    [InlineData("/v1/cluster")]
    [InlineData("/v1/queues")]
    [InlineData("/v1/queues/none")]
    [InlineData("/v1/jobs/none")]
    [InlineData("/v1/jobs")]
    [InlineData("/openapi/v1.json")]
    public async Task HeadIsGetWithoutTheBody(string path)
    {
        Reply got = await node.Http.GetReplyAsync(path);
        Assert.True(got.Message.Headers.CacheControl!.NoStore, "a proxy must not cache job state");
        using RawConnection connection = await RawConnection.OpenAsync(node.Host.Address);
        await connection.SendAsync(
            Encoding.ASCII.GetBytes(
                $"HEAD {path} HTTP/1.1\r\nHost: localhost\r\n\r\nGET /healthz/live HTTP/1.1\r\nHost: localhost\r\n"
                    + $"Connection: close\r\n\r\n"
            )
        );
        string[] replies = (await connection.ReceiveAsync()).Split("\r\n\r\n");
        Assert.Equal(3, replies.Length);
        Assert.StartsWith($"HTTP/1.1 {got.Status} ", replies[0], StringComparison.Ordinal);
        Assert.Contains($"Content-Type: {got.Message.Content.Headers.ContentType}", replies[0], StringComparison.Ordinal);
        Assert.Matches("Content-Length: [1-9]", replies[0]);
        Assert.StartsWith("HTTP/1.1 200 ", replies[1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("runAt", "\"2030-01-01T00:00:00Z\"")]
    [InlineData("onDependencyFailure", "\"run\"")]
    [InlineData("external", "{}")]
    public async Task AFieldThatCannotBeADefaultIsInvalid(string name, string value)
    {
        byte[] body = Encoding.UTF8.GetBytes($$$"""{"defaults":{"{{{name}}}":{{{value}}}}}""");
        Reply reply = await node.Http.SendAsync(HttpMethod.Patch, "/v1/queues/later", body, "application/json");
        Assert.Equal((400, "invalid_request"), (reply.Status, reply.Code));
        Assert.Equal([$"/defaults/{name}"], reply.Pointers);
        Assert.Equal(404, (await node.Http.GetReplyAsync("/v1/queues/later")).Status);
    }

    [Theory]
    [InlineData("text/plain")]
    [InlineData("application/json; charset=utf-16")]
    [InlineData("application/x-www-form-urlencoded")]
    [InlineData("application/problem+json")]
    [InlineData(null)]
    public async Task AnUnsupportedContentTypeIsRejected(string? type)
    {
        foreach (string path in new[] { "/v1/queues/q/jobs", "/v1/leases", "/v1/leases/ack" })
        {
            Reply reply = await node.Http.SendAsync(HttpMethod.Post, path, "{}"u8.ToArray(), type);
            Assert.Equal((415, "unsupported_media_type"), (reply.Status, reply.Code));
        }

        Assert.Equal(415, (await node.Http.SendAsync(HttpMethod.Put, "/v1/queues/q", [0x80], "application/msgpack")).Status);
    }

    [Fact]
    public async Task ACompressedBodyIsRejected()
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "/v1/queues/q/jobs")
        {
            Content = new StringContent("{}", Encoding.UTF8, "application/json"),
        };
        request.Content.Headers.ContentEncoding.Add("gzip");
        using HttpResponseMessage reply = await node.Http.SendAsync(request);
        Assert.Equal(415, (int)reply.StatusCode);
    }

    [Theory]
    [InlineData("application/json; charset=UTF-8")]
    [InlineData("application/json;charset=\"utf-8\"")]
    [InlineData("APPLICATION/JSON")]
    public async Task VariantsOfTheJsonContentTypeAreAccepted(string type) =>
        Assert.Equal(201, (await node.Http.SendAsync(HttpMethod.Post, "/v1/queues/types/jobs", "{}"u8.ToArray(), type)).Status);

    [Fact]
    public async Task AMissingBodyIsRejected()
    {
        foreach (string path in new[] { "/v1/queues/q/jobs", "/v1/leases", "/v1/leases/nack" })
        {
            Reply reply = await node.Http.SendAsync(HttpMethod.Post, path, null, null);
            Assert.Equal((400, "invalid_request"), (reply.Status, reply.Code));
        }
    }

    [Theory]
    [InlineData("http://evil.example")]
    [InlineData("null")]
    [InlineData("https://127.0.0.1.evil.example")]
    [InlineData("http://127.0.0.1:1")]
    public async Task AForeignOriginIsForbidden(string origin)
    {
        Reply reply = await node.Http.PostAsync("/v1/queues/q/jobs", "{}", ("Origin", origin));
        Assert.Equal((403, "forbidden"), (reply.Status, reply.Code));
        Assert.Equal(403, (await node.Http.SendAsync(HttpMethod.Get, "/v1/queues", null, null, ("Origin", origin))).Status);
    }

    [Theory]
    [InlineData("https://localhost", "localhost:443", 200)]
    [InlineData("https://localhost:443", "localhost", 200)]
    [InlineData("http://localhost", "localhost:80", 200)]
    [InlineData("https://localhost", "localhost", 200)]
    [InlineData("https://localhost:8443", "localhost:8443", 200)]
    [InlineData("https://localhost", "localhost:80", 403)]
    [InlineData("https://localhost:8443", "localhost", 403)]
    public async Task AnOriginWithoutAPortUsesTheDefaultPortOfItsScheme(string origin, string host, int status)
    {
        Reply reply = await node.Http.SendAsync(HttpMethod.Get, "/v1/queues", null, null, ("Origin", origin), ("Host", host));
        Assert.Equal(status, reply.Status);
    }

    [Theory]
    [InlineData("127.0.0.1", "https://queue.example", 200)]
    [InlineData("10.0.0.0/8, 127.0.0.0/8", "https://queue.example", 200)]
    [InlineData("127.0.0.1", "https://upstream:8080", 403)]
    [InlineData("127.0.0.1", "https://evil.example", 403)]
    [InlineData("10.0.0.1", "https://queue.example", 403)]
    [InlineData("", "https://queue.example", 403)]
    [Trait("Category", "Long")]
    public async Task TheForwardedHostOfATrustedProxyIsHonored(string trusted, string origin, int status)
    {
        var proxied = new TestNode(
            new Dictionary<string, string?>
            {
                ["RaftQueue:TrustedProxies"] = trusted,
                ["RaftQueue:AllowedHosts"] = "queue.example, upstream",
            }
        );
        await proxied.InitializeAsync();
        Reply reply = await proxied.Http.SendAsync(
            HttpMethod.Get,
            "/v1/queues",
            null,
            null,
            ("Origin", origin),
            ("Host", "upstream:8080"),
            ("X-Forwarded-Host", "queue.example"),
            ("X-Forwarded-Proto", "https")
        );
        await proxied.DisposeAsync();
        Assert.Equal(status, reply.Status);
    }

    /// <summary>
    /// A web page can point its own host name at this node (DNS rebinding), so that its scripts send same-origin requests under
    /// that name. A node without a token must therefore reject unknown host names.
    /// </summary>
    [Theory]
    [InlineData("127.0.0.1:8080", 200)]
    [InlineData("192.168.1.20", 200)]
    [InlineData("[::1]:8080", 200)]
    [InlineData("localhost", 200)]
    [InlineData("raftqueue.localhost:8080", 200)]
    [InlineData("node1.example", 200)]
    [InlineData("NODE1.example:8080", 200)]
    [InlineData("jobs.internal.example", 200)]
    [InlineData("evil.example", 403)]
    [InlineData("internal.example", 403)]
    [InlineData("127.0.0.1.evil.example", 403)]
    [Trait("Category", "Long")]
    public async Task WithoutATokenOnlyKnownHostNamesAreAccepted(string host, int status)
    {
        var named = new TestNode(
            new Dictionary<string, string?>
            {
                ["RaftQueue:Members:0:Http"] = "http://node1.example:80",
                ["RaftQueue:AllowedHosts"] = "*.internal.example",
            }
        );
        await named.InitializeAsync();
        Reply reply = await named.Http.PostAsync("/v1/queues/q/jobs", "{}", ("Host", host), ("Origin", $"http://{host}"));
        Reply read = await named.Http.SendAsync(HttpMethod.Get, "/v1/queues", null, null, ("Host", host));
        Assert.Equal(200, (await named.Http.SendAsync(HttpMethod.Get, "/healthz/live", null, null, ("Host", host))).Status);
        await named.DisposeAsync();
        Assert.Equal((status == 200 ? 201 : 403, status), (reply.Status, read.Status));
        if (status == 403)
            Assert.Contains("AllowedHosts", reply.Json["detail"]!.GetValue<string>(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task AForwardedHostCannotMaskAnUnknownHost()
    {
        var proxied = new TestNode(new Dictionary<string, string?> { ["RaftQueue:TrustedProxies"] = "127.0.0.1" });
        await proxied.InitializeAsync();
        Reply reply = await proxied.Http.SendAsync(
            HttpMethod.Get,
            "/v1/queues",
            null,
            null,
            ("Host", "evil.example"),
            ("X-Forwarded-Host", "localhost")
        );
        await proxied.DisposeAsync();
        Assert.Equal(403, reply.Status);
    }

    [Fact]
    public async Task ASameOriginRequestIsServed()
    {
        string origin = node.Host.Address.GetLeftPart(UriPartial.Authority);
        Assert.Equal(201, (await node.Http.PostAsync("/v1/queues/origin/jobs", "{}", ("Origin", origin))).Status);
    }

    [Fact]
    public async Task AnIdempotencyKeyReplaysTheFirstOutcome()
    {
        Reply first = await node.Http.PostAsync("/v1/queues/idem/jobs", """{"payload":1}""", ("Idempotency-Key", "k 1"));
        Reply again = await node.Http.PostAsync("/v1/queues/idem/jobs", """{"payload":1}""", ("Idempotency-Key", "k 1"));
        Assert.Equal((201, 201), (first.Status, again.Status));
        Assert.Null(first.Header("Idempotency-Replayed"));
        Assert.Equal("true", again.Header("Idempotency-Replayed"));
        Assert.Equal(first.Json["id"]!.GetValue<string>(), again.Json["id"]!.GetValue<string>());
        Assert.Equal(first.Header("RaftQueue-Index"), again.Header("RaftQueue-Index"));
        Reply other = await node.Http.PostAsync("/v1/queues/idem/jobs", """{"payload":2}""", ("Idempotency-Key", "k 1"));
        Assert.Equal((409, "idempotency_conflict"), (other.Status, other.Code));
        Reply elsewhere = await node.Http.PostAsync("/v1/queues/idem2/jobs", """{"payload":2}""", ("Idempotency-Key", "k 1"));
        Assert.Equal(201, elsewhere.Status);
        Assert.Equal(1, (await node.Http.GetReplyAsync("/v1/queues/idem")).Json["enqueuedTotal"]!.GetValue<int>());
    }

    [Fact]
    public async Task AKeyedLeaseRequestReplaysTheSameLeases()
    {
        await node.Http.PostAsync("/v1/queues/idlease/jobs", """{"jobs":[{},{}]}""");
        Reply first = await node.Http.PostAsync("/v1/leases", """{"queues":["idlease"]}""", ("Idempotency-Key", "l"));
        Reply again = await node.Http.PostAsync("/v1/leases", """{"queues":["idlease"]}""", ("Idempotency-Key", "l"));
        Assert.Equal(
            first.Json["jobs"]![0]!["lease"]!["token"]!.GetValue<string>(),
            again.Json["jobs"]![0]!["lease"]!["token"]!.GetValue<string>()
        );
        Assert.Equal("true", again.Header("Idempotency-Replayed"));
    }

    /// <summary>
    /// A stopping worker repeats its last lease request with <c>waitMs</c> set to 0, which must not count as an idempotency
    /// conflict.
    /// </summary>
    [Fact]
    public async Task AKeyedLeaseRequestMayBeRepeatedWithADifferentWait()
    {
        await node.Http.PostAsync("/v1/queues/idwait/jobs", """{"jobs":[{},{}]}""");
        Reply first = await node.Http.PostAsync(
            "/v1/leases",
            """{"queues":["idwait"],"waitMs":20000,"worker":"w"}""",
            ("Idempotency-Key", "w")
        );
        Reply again = await node.Http.PostAsync(
            "/v1/leases",
            """{"queues":["idwait"],"waitMs":0,"worker":"w"}""",
            ("Idempotency-Key", "w")
        );
        Assert.True(again.Status == 200, again.Text);
        Assert.Equal(
            first.Json["jobs"]![0]!["lease"]!["token"]!.GetValue<string>(),
            again.Json["jobs"]![0]!["lease"]!["token"]!.GetValue<string>()
        );
        Reply other = await node.Http.PostAsync(
            "/v1/leases",
            """{"queues":["idwait"],"maxJobs":2,"worker":"w"}""",
            ("Idempotency-Key", "w")
        );
        Assert.Equal((409, "idempotency_conflict"), (other.Status, other.Code));
    }

    [Theory]
    [InlineData("")]
    [InlineData("a\tb")]
    public async Task AnInvalidIdempotencyKeyIsRejected(string key)
    {
        Assert.Equal(400, (await node.Http.PostAsync("/v1/queues/q/jobs", "{}", ("Idempotency-Key", key))).Status);
        Assert.Equal(
            400,
            (await node.Http.PostAsync("/v1/queues/q/jobs", "{}", ("Idempotency-Key", new string('k', 129)))).Status
        );
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AnOversizedBodyIsRejectedByContentLengthOrWhileStreaming()
    {
        byte[] large = new byte[(8 << 20) + 1];
        Array.Fill(large, (byte)' ');
        Reply declared = await node.Http.SendAsync(HttpMethod.Post, "/v1/queues/q/jobs", large, "application/json");
        Assert.Equal((413, "payload_too_large"), (declared.Status, declared.Code));
        string head =
            "POST /v1/queues/q/jobs HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
            + "Transfer-Encoding: chunked\r\n\r\n";
        byte[] chunk = [.. "100000\r\n"u8, .. new byte[1 << 20], .. "\r\n"u8];
        using RawConnection connection = await RawConnection.OpenAsync(node.Host.Address);
        await connection.SendAsync(Encoding.ASCII.GetBytes(head));
        for (int i = 0; i < 9; i++)
            await connection.SendAsync(chunk);
        Assert.StartsWith("HTTP/1.1 413", await connection.ReceiveAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AClientThatSendsAnOversizedBodyBeforeReadingGetsTheResponse(bool chunked)
    {
        byte[] large = new byte[20 << 20];
        string length = chunked ? "Transfer-Encoding: chunked" : $"Content-Length: {large.Length}";
        string head = $"POST /v1/queues/q/jobs HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n{length}\r\n\r\n";
        if (chunked)
            large = [.. Encoding.ASCII.GetBytes($"{large.Length:x}\r\n"), .. large, .. "\r\n0\r\n\r\n"u8];
        using RawConnection connection = await RawConnection.OpenAsync(node.Host.Address);
        await connection.SendAsync(Encoding.ASCII.GetBytes(head));
        await connection.SendAsync(large);
        await connection.SendAsync("GET /healthz/live HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"u8.ToArray());
        string replies = await connection.ReceiveAsync();
        Assert.StartsWith("HTTP/1.1 413", replies, StringComparison.Ordinal);
        Assert.Contains("payload_too_large", replies, StringComparison.Ordinal);
        Assert.Contains("HTTP/1.1 200", replies, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AnOversizedContentLengthIsRejectedImmediately()
    {
        using RawConnection connection = await RawConnection.OpenAsync(node.Host.Address);
        await connection.SendAsync(
            (
                "POST /v1/queues/q/jobs HTTP/1.1\r\nHost: localhost\r\n"u8
                + "Content-Type: application/json\r\nContent-Length: 20000000\r\n\r\n{"u8
            ).ToArray()
        );
        string reply = await connection.ReceiveAsync();
        Assert.StartsWith("HTTP/1.1 413", reply, StringComparison.Ordinal);
        Assert.Equal(1, reply.Split("HTTP/1.1").Length - 1);
    }

    [Theory]
    [InlineData("POST /v1/leases HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 5\r\n\r\n{}")]
    [InlineData(
        "POST /v1/leases HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nTransfer-Encoding: "
            + "chunked\r\n\r\n5\r\n{}"
    )]
    public async Task ABodyThatEndsEarlyChangesNothing(string request)
    {
        using RawConnection connection = await RawConnection.OpenAsync(node.Host.Address);
        await connection.SendAsync(Encoding.ASCII.GetBytes(request));
        connection.EndSending();
        Assert.DoesNotContain("HTTP/1.1 20", await connection.ReceiveAsync(), StringComparison.Ordinal);
        Assert.Equal(200, (await node.Http.GetReplyAsync("/healthz/live")).Status);
    }

    [Fact]
    public async Task RepliesHaveNoServerHeader()
    {
        Reply reply = await node.Http.GetReplyAsync("/healthz/ready");
        Assert.Equal(200, reply.Status);
        Assert.Null(reply.Header("Server"));
    }

    [Fact]
    public async Task TheOpenApiDocumentCoversEveryRoute()
    {
        Reply reply = await node.Http.GetReplyAsync("/openapi/v1.json");
        Assert.Equal((200, "application/json"), (reply.Status, reply.Message.Content.Headers.ContentType!.MediaType));
        string[] described =
        [
            .. JsonElement
                .Parse(reply.Body)
                .GetProperty("paths")
                .EnumerateObject()
                .SelectMany(path =>
                    path.Value.EnumerateObject()
                        .Where(method => method.Name != "parameters")
                        .Select(method => $"{method.Name.ToUpperInvariant()} {path.Name}")
                ),
        ];
        var served = new List<string>();
        foreach (
            RouteEndpoint route in node.Host.Routes.Where(route =>
                !route.RoutePattern.RawText!.StartsWith("/assets/", StringComparison.Ordinal)
            )
        )
        {
            foreach (
                string method in route
                    .Metadata.GetRequiredMetadata<IHttpMethodMetadata>()
                    .HttpMethods.Where(method => method != "HEAD")
            )
            {
                if ((method, route.RoutePattern.RawText) == ("POST", "/"))
                    continue; // Skip the SQS endpoint, which the OpenAPI document does not describe.
                string address = route
                    .RoutePattern.RawText!.Replace("{", "", StringComparison.Ordinal)
                    .Replace("}", "", StringComparison.Ordinal);
                using HttpResponseMessage response = await node.Http.SendAsync(
                    new HttpRequestMessage(new HttpMethod(method), address),
                    HttpCompletionOption.ResponseHeadersRead
                );
                served.Add($"{method} {route.RoutePattern.RawText}");
            }
        }

        Assert.Equal(served.Order(StringComparer.Ordinal), described.Order(StringComparer.Ordinal));
    }

    /// <summary>
    /// The API description must not declare defaults for request fields. Client generators treat such a field as always present,
    /// and then require every caller to supply it.
    /// </summary>
    [Fact]
    public async Task NoFieldIsDescribedWithADefault()
    {
        Reply reply = await node.Http.GetReplyAsync("/openapi/v1.json");
        Assert.DoesNotContain(
            "\"default\"",
            JsonElement.Parse(reply.Body).GetProperty("components").GetProperty("schemas").GetRawText(),
            StringComparison.Ordinal
        );
    }
}
