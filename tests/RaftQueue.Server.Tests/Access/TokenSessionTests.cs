using System.Buffers.Text;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Server.Http;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Access;

/// <summary>Tests the dashboard sessions of access tokens, and that stored data does not allow signing in.</summary>
public sealed class TokenSessionTests(SecuredCluster cluster) : IClassFixture<SecuredCluster>
{
    private readonly ApiClient _admin = cluster.Admin;
    private readonly ApiClient _browser = cluster.Admin.As(null);

    [Fact]
    public async Task ASessionHasThePermissionsOfItsTokenAndEndsWithIt()
    {
        (string, string) cookie = ("Cookie", await (await _admin.CreateTokenAsync("viewer", "read", "mine-*")).SignInAsync());
        Assert.Equal(
            """{"signedIn":true,"token":"viewer","roles":["read"],"queues":["mine-*"],"payloads":false}""",
            (await _browser.SendAsync("GET /v1/session", null, cookie)).Text
        );
        Assert.Equal("ok", await _browser.OutcomeAsync("GET /v1/jobs?queue=mine-1", null, cookie));
        Assert.Equal("forbidden", await _browser.OutcomeAsync("GET /v1/jobs?queue=theirs", null, cookie));
        Assert.Equal("forbidden", await _browser.OutcomeAsync("POST /v1/queues/mine-1/pause", null, cookie));
        Assert.Equal("unauthorized", await _browser.OutcomeAsync("POST /v1/session", null, cookie));
        await _admin.OkAsync("DELETE /v1/tokens/viewer");
        Assert.Equal("unauthorized", await _browser.OutcomeAsync("GET /v1/session", null, cookie));
    }

    [Fact]
    public async Task EachSignInReplacesTheBrowsersPreviousSession()
    {
        string reader = (await _admin.CreateTokenAsync("replacing", "read")).Token!;
        using var http = new HttpClient { BaseAddress = cluster.HostOf(1).Address };
        ApiClient browser = _browser with { Http = http };
        foreach (string token in new[] { SecuredCluster.AdminToken, reader, SecuredCluster.AdminToken, reader })
        {
            await browser.As(token).OkAsync("POST /v1/session");
            Assert.Equal(
                token == reader ? "replacing" : "AdminToken",
                (string?)(await browser.OkAsync("GET /v1/session"))["token"]
            );
        }

        await browser.OkAsync("DELETE /v1/session");
        Assert.Equal("unauthorized", await browser.OutcomeAsync("GET /v1/session"));
    }

    [Fact]
    public async Task ASessionExpiresAfterTwelveHoursAndCannotBeExtended()
    {
        string secret = (await _admin.CreateTokenAsync("expiring", "read")).Token!;
        AccessService access = cluster.HostOf(1).Server.Services.Access;
        var clock = new ManualClock();
        var sessions = new TokenSessions(access, clock);
        var http = new DefaultHttpContext();
        sessions.Begin(http, access.FindBySecret(secret)!, secret);
        string cookie = http.Response.Headers.SetCookie.ToString().Split(';')[0];
        clock.Advance(TimeSpan.FromHours(12) - TimeSpan.FromMilliseconds(1));
        Assert.True(IsValid(cookie));
        clock.Advance(TimeSpan.FromMilliseconds(1));
        Assert.False(IsValid(cookie));
        Assert.False(IsValid(cookie.Replace("=", "=9", StringComparison.Ordinal)));

        bool IsValid(string sent) =>
            sessions.Find(new DefaultHttpContext { Request = { Headers = { Cookie = sent } } }.Request) is not null;
    }

    [Theory]
    [InlineData("")]
    [InlineData("..")]
    [InlineData("1.*******************************************.0")]
    [InlineData("1.BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBB.0")]
    [InlineData("1.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA%3D.0")]
    public async Task AMalformedCookieIsRejected(string value)
    {
        string name = (await (await _admin.CreateTokenAsync(cluster.NewQueue(), "read")).SignInAsync()).Split('=')[0];
        Assert.Equal("unauthorized", await _browser.OutcomeAsync("GET /v1/queues", null, ("Cookie", $"{name}={value}")));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task NeitherABackupNorTheLogContainsACredential()
    {
        ApiClient client = await _admin.CreateTokenAsync("in-the-backup", "admin");
        string proof = (await client.SignInAsync()).Split('.')[1];
        using FaktoryClient faktory = await client.ConnectAsync();
        Assert.Equal(200, (await client.SqsAsync("CreateQueue", """{"QueueName":"q"}""")).Status);
        byte[] backup = (await client.SendAsync("GET /v1/cluster/backup")).Body;
        byte[] log = Encoding.UTF8.GetBytes(string.Join('\n', cluster.Log.Lines));
        string[] texts = [SecuredCluster.AdminToken, client.Token![3..], proof, faktory.Hash(client.Token)];
        byte[][] credentials =
        [
            .. texts.Select(Encoding.ASCII.GetBytes),
            Base64Url.DecodeFromChars(texts[1]),
            Base64Url.DecodeFromChars(texts[2]),
            Convert.FromHexString(texts[3]),
        ];
        foreach (byte[] stored in new[] { backup, log })
        {
            Assert.True(stored.AsSpan().IndexOf("in-the-backup"u8) >= 0);
            Assert.All(credentials, credential => Assert.Equal(-1, stored.AsSpan().IndexOf(credential)));
        }
    }

    [Fact]
    public async Task TheStoredHashesDoNotAllowSigningIn()
    {
        string[] cookie = (await (await _admin.CreateTokenAsync("hashed", "admin")).SignInAsync()).Split('=', '.');
        AccessToken stored = cluster.HostOf(1).Node.AccessTokens.Tokens.Single(static token => token.Name == "hashed");
        // The signature can be computed from the state, so only the proof protects the cookie.
        string signature = Convert.ToHexStringLower(
            HMACSHA256.HashData(stored.BearerHash.Span, Encoding.ASCII.GetBytes(cookie[1]))
        );
        Assert.Equal("ok", await UseCookieAsync(cookie[2]));
        foreach (byte[] hash in new[] { stored.BearerHash.ToArray(), stored.SessionHash.ToArray(), stored.FaktoryHash.ToArray() })
        {
            foreach (byte[] guess in new[] { hash, SHA256.HashData(hash) })
            {
                Assert.Equal("unauthorized", await UseCookieAsync(Base64Url.EncodeToString(guess)));
                Assert.Equal(
                    "unauthorized",
                    await _admin.As($"rq_{Base64Url.EncodeToString(guess)}").OutcomeAsync("GET /v1/queues")
                );
                Assert.Equal("-ERR Invalid password", await HelloAsync(guess));
            }
        }

        // A stolen cookie must not be a Faktory password, which would outlast the session.
        Assert.Equal("-ERR Invalid password", await HelloAsync(Base64Url.DecodeFromChars(cookie[2])));

        Task<string> UseCookieAsync(string proof) =>
            _browser.OutcomeAsync("GET /v1/queues", null, ("Cookie", $"{cookie[0]}={cookie[1]}.{proof}.{signature}"));
    }

    private async Task<string?> HelloAsync(byte[] passwordHash)
    {
        using FaktoryClient client = await FaktoryClient.DialAsync(_admin.FaktoryAddress);
        return await client.RequestAsync($$"""HELLO {"v":2,"pwdhash":"{{Convert.ToHexStringLower(passwordHash)}}"}""");
    }
}
