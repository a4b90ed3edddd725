using Microsoft.AspNetCore.Http;
using RaftQueue.Server.Http;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests how the dashboard's session begins and ends.</summary>
public sealed class BrowserSessionTests(AdminTokenTests.LockedNode locked) : IClassFixture<AdminTokenTests.LockedNode>
{
    private const string Bearer = $"Bearer {AdminTokenTests.Token}";

    [Theory]
    [InlineData("Bearer wrong-horse.battery_staple")]
    [InlineData("Basic eDp5")]
    public async Task ACookieWithAWrongAuthorizationHeaderDoesNotRenewTheSession(string authorization)
    {
        Reply reply = await SendAsync(HttpMethod.Post, ("Cookie", await SignInAsync()), ("Authorization", authorization));
        Assert.Equal((401, null), (reply.Status, reply.Header("Set-Cookie")));
    }

    [Fact]
    public void ASessionExpiresAfterTwelveHours()
    {
        var clock = new ManualClock();
        var sessions = new BrowserSession(new AdminToken(AdminTokenTests.Token), clock);
        var http = new DefaultHttpContext();
        sessions.Begin(http);
        http.Request.Headers.Cookie = http.Response.Headers.SetCookie.ToString().Split(';')[0];
        clock.Advance(TimeSpan.FromHours(12) - TimeSpan.FromMilliseconds(1));
        Assert.True(sessions.IsValid(http.Request));
        clock.Advance(TimeSpan.FromMilliseconds(1));
        Assert.False(sessions.IsValid(http.Request));
    }

    [Fact]
    public async Task SigningOutDeletesTheCookieFromTheBrowser()
    {
        using var browser = new HttpClient { BaseAddress = locked.Node.Host.Address };
        await browser.SendAsync(HttpMethod.Post, "/v1/session", null, null, ("Authorization", Bearer));
        Assert.Equal(200, (await browser.GetReplyAsync("/v1/queues")).Status);
        Assert.Equal(204, (await browser.SendAsync(HttpMethod.Delete, "/v1/session", null, null)).Status);
        Assert.Equal(401, (await browser.GetReplyAsync("/v1/queues")).Status);
    }

    [Fact]
    public async Task AnotherSiteCannotSignTheBrowserOut()
    {
        Reply reply = await SendAsync(HttpMethod.Delete, ("Cookie", await SignInAsync()), ("Origin", "http://127.0.0.1:3000"));
        Assert.Equal((403, null), (reply.Status, reply.Header("Set-Cookie")));
    }

    [Fact]
    public async Task OnlyARequestWithTheCookieIsSignedIn()
    {
        Assert.Equal(
            """{"signedIn":true,"token":"AdminToken","roles":["admin"],"queues":["*"],"payloads":true}""",
            (await SendAsync(HttpMethod.Get, ("Cookie", await SignInAsync()))).Text
        );
        Assert.False((bool)(await SendAsync(HttpMethod.Get, ("Authorization", Bearer))).Json["signedIn"]!);
    }

    private async Task<string> SignInAsync() =>
        (await SendAsync(HttpMethod.Post, ("Authorization", Bearer))).Header("Set-Cookie")!.Split(';')[0];

    private Task<Reply> SendAsync(HttpMethod method, params (string, string)[] headers) =>
        locked.Node.Http.SendAsync(method, "/v1/session", null, null, headers);
}
