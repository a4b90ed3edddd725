using System.Globalization;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests nodes in the three states of a token rotation, between which a load balancer may move a client.</summary>
public sealed class TokenRotationTests(TokenRotationTests.Nodes nodes) : IClassFixture<TokenRotationTests.Nodes>
{
    private const string Old = "the-token-that-is-replaced";
    private const string New = "the-token-that-replaces-it";
    private const string Other = "a-token-that-no-node-has";

    [Theory]
    [InlineData(Old, true, true, false)]
    [InlineData(New, false, true, true)]
    [InlineData(Other, false, false, false)]
    public async Task EveryProtocolAcceptsExactlyTheConfiguredTokens(string token, bool before, bool during, bool after)
    {
        foreach ((TestNode node, bool accepts) in new[] { (nodes.Before, before), (nodes.During, during), (nodes.After, after) })
        {
            Assert.Equal(accepts ? 200 : 401, (await SendAsync(node, HttpMethod.Get, "/v1/queues", Bearer(token))).Status);
            Assert.Equal(accepts ? 200 : 403, (await ListSqsQueuesAsync(node, token)).Status);
            Assert.StartsWith(accepts ? "+OK" : "-ERR Invalid", await GreetFaktoryAsync(node, token), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(Old)]
    [InlineData(New)]
    public async Task ASessionIsValidOnExactlyTheNodesThatAcceptItsToken(string token)
    {
        (TestNode only, TestNode without) = token == Old ? (nodes.Before, nodes.After) : (nodes.After, nodes.Before);
        foreach (TestNode issuer in new[] { only, nodes.During })
        {
            (string, string) cookie = await SignInAsync(issuer, token);
            foreach (TestNode node in new[] { only, nodes.During })
            {
                Assert.Equal(200, (await SendAsync(node, HttpMethod.Get, "/v1/queues", cookie)).Status);
                Assert.True((await SendAsync(node, HttpMethod.Get, "/v1/session", cookie)).Json["signedIn"]!.GetValue<bool>());
                Assert.Equal(401, (await SendAsync(node, HttpMethod.Post, "/v1/session", cookie)).Status);
            }

            Assert.Equal(401, (await SendAsync(without, HttpMethod.Get, "/v1/queues", cookie)).Status);
        }
    }

    [Fact]
    public async Task SigningOutDeletesTheCookiesOfBothTokens()
    {
        using var browser = new HttpClient { BaseAddress = nodes.During.Host.Address };
        foreach (string token in new[] { Old, New })
            Assert.Equal(204, (await browser.SendAsync(HttpMethod.Post, "/v1/session", null, null, Bearer(token))).Status);
        Assert.Equal(204, (await browser.SendAsync(HttpMethod.Delete, "/v1/session", null, null)).Status);
        Assert.Equal(401, (await browser.GetReplyAsync("/v1/queues")).Status);
    }

    [Fact]
    public async Task OnlyTheUseOfThePreviousTokenIsLogged()
    {
        TestNode node = NodeWith(New, Old);
        await node.InitializeAsync();
        try
        {
            using var log = new RecordedLog();
            node.Host.Logging.AddProvider(log);
            await UseAsync(New);
            Assert.DoesNotContain(log.Lines, IsAboutTokens);

            await UseAsync(Old);
            await UseAsync(Old);
            Assert.Equal(
                [
                    "The HTTP client at 127.0.0.1 still uses PreviousAdminToken",
                    "The SQS client at 127.0.0.1 still uses PreviousAdminToken",
                    "The Faktory client at 127.0.0.1 still uses PreviousAdminToken",
                ],
                log.Lines.Where(IsAboutTokens)
            );
        }
        finally
        {
            await node.DisposeAsync();
        }

        // The session comes from another node, so that the cookie is the only credential that reaches the native API.
        async Task UseAsync(string token)
        {
            await SendAsync(node, HttpMethod.Get, "/v1/queues", await SignInAsync(nodes.During, token));
            await ListSqsQueuesAsync(node, token);
            await GreetFaktoryAsync(node, token);
        }

        static bool IsAboutTokens(string line) => line.Contains("token", StringComparison.OrdinalIgnoreCase);
    }

    private static (string, string) Bearer(string token) => ("Authorization", $"Bearer {token}");

    private static Task<Reply> SendAsync(TestNode node, HttpMethod method, string path, (string, string) header) =>
        node.Http.SendAsync(method, path, null, null, header);

    private static async Task<(string, string)> SignInAsync(TestNode node, string token) =>
        ("Cookie", (await SendAsync(node, HttpMethod.Post, "/v1/session", Bearer(token))).Header("Set-Cookie")!.Split(';')[0]);

    private static Task<Reply> ListSqsQueuesAsync(TestNode node, string token) =>
        node.Http.PostAsync(
            "/",
            "{}",
            ("Authorization", $"AWS4-HMAC-SHA256 Credential={token}/20260101/us-east-1/sqs/aws4_request"),
            ("X-Amz-Target", "AmazonSQS.ListQueues")
        );

    /// <summary>Opens a Faktory connection with the password, and returns the response to HELLO.</summary>
    private static async Task<string> GreetFaktoryAsync(TestNode node, string password)
    {
        string[] address = node.Host.FaktoryAddress!.Split(':');
        using var client = new TcpClient();
        await client.ConnectAsync(address[0], int.Parse(address[1], CultureInfo.InvariantCulture));
        using var reader = new StreamReader(client.GetStream());
        JsonNode greeting = JsonNode.Parse((await reader.ReadLineAsync())!["+HI ".Length..])!;
        byte[] hash = Encoding.UTF8.GetBytes(password + greeting["s"]!.GetValue<string>());
        for (int i = greeting["i"]!.GetValue<int>(); i > 0; i--)
            hash = SHA256.HashData(hash);
        string hello = $$"""HELLO {"v":2,"pwdhash":"{{Convert.ToHexStringLower(hash)}}"}""";
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"{hello}\r\n"));
        return (await reader.ReadLineAsync())!;
    }

    private static TestNode NodeWith(string token, string? previous = null)
    {
        Dictionary<string, string?> settings = new()
        {
            ["RaftQueue:AdminToken"] = token,
            ["RaftQueue:Faktory"] = $"127.0.0.1:{Scratch.FreePorts(1)}",
        };
        if (previous is not null)
            settings["RaftQueue:PreviousAdminToken"] = previous;
        return new TestNode(settings);
    }

    public sealed class Nodes : IAsyncLifetime
    {
        public TestNode Before { get; } = NodeWith(Old);

        public TestNode During { get; } = NodeWith(New, Old);

        public TestNode After { get; } = NodeWith(New);

        public Task InitializeAsync() =>
            Task.WhenAll(Before.InitializeAsync(), During.InitializeAsync(), After.InitializeAsync());

        public Task DisposeAsync() => Task.WhenAll(Before.DisposeAsync(), During.DisposeAsync(), After.DisposeAsync());
    }
}
