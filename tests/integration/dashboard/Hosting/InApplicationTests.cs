using System.Collections.Concurrent;
using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.HttpOverrides;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Playwright;
using RaftQueue.Client;
using Xunit.Abstractions;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>
/// Tests the dashboard of an application with cookie sign-in. Its second port is a foreign origin that receives the same cookies,
/// and its CORS policy allows every origin.
/// </summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed partial class InApplicationTests(Chromium chromium, ITestOutputHelper output) : IAsyncLifetime, IDisposable
{
    private const string Fetch = "([method, url]) => fetch(url, { method, credentials: 'include' }).then((r) => r.status)";

    private readonly Scratch _scratch = new();
    private readonly ReverseProxy _proxy = new();
    private WebApplication _app = null!;
    private string[] _urls = [];
    private string _id = "";

    private RaftQueueClient Client => _app.Services.GetRequiredService<RaftQueueClient>();

    private string Dashboard => $"{_urls[0]}/jobs/";

    public async Task InitializeAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(
            new WebApplicationOptions { ApplicationName = "Shop", EnvironmentName = "Staging" }
        );
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0", "http://127.0.0.1:0");
        builder.AddRaftQueueNode(_scratch.Directory, node => node.AcceptDataLoss = true);
        builder.Services.AddCors().AddAuthorization().AddAuthentication().AddCookie();
        _app = builder.Build();
        _app.UseForwardedHeaders(new() { ForwardedHeaders = ForwardedHeaders.All });
        _app.UseAuthentication().UseAuthorization();
        _app.UseCors(policy => policy.SetIsOriginAllowed(_ => true).AllowCredentials());
        _app.MapGet("/", () => "Welcome");
        _app.MapGet("/Account/Login", () => "Please sign in");
        _app.MapGet("/sign-in/{name}", (string name) =>
            Results.SignIn(new(new ClaimsIdentity([new(ClaimTypes.Name, name)], "test")))
        );
        _app.MapRaftQueueDashboard("/jobs", options =>
                options.AccessProvider = async context => new() { CanOperate = context.User.Identity!.Name == "olga" }
            )
            .RequireAuthorization();
        _app.MapRaftQueueDashboard("/default").RequireAuthorization();
        await _app.StartAsync();
        await _proxy.StartAsync(new Uri(_app.Urls.First()));
        _id = (await Client.EnqueueAsync("mail", "Ada")).Id;
        await Client.CancelAsync(_id);
    }

    public async Task DisposeAsync()
    {
        await _proxy.DisposeAsync();
        await _app.DisposeAsync();
    }

    public void Dispose() => _scratch.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task AnOperatorRetriesAJobOpensEveryViewAndIsSentToTheSignInLater(bool isProxied) =>
        VisitAsync("olga", isProxied, async page =>
        {
            var failed = new ConcurrentQueue<string>();
            page.Response += (_, response) =>
            {
                if (response.Status >= 400)
                    failed.Enqueue(response.Url);
            };
            await Button(page, "Retry").ClickAsync();
            await Eventually.TrueAsync(async () => (await Client.GetJobAsync(_id))!.State == JobState.Ready);
            await Expect(Button(page, "Sign out").Or(Button(page, "Edit"))).ToHaveCountAsync(0);
            foreach (string view in "Overview Queues Jobs Schedules Limits Quotas Workers Cluster Audit".Split(' '))
            {
                await OpenAsync(page, view);
                await Expect(page.Locator("main")).Not.ToContainTextAsync("Loading");
            }

            await Expect(page.Locator("tr", new() { HasText = "/retry" })).ToContainTextAsync("olga");
            await Expect(page.GetByLabel("Account")).Not.ToContainTextAsync("Read-only");
            Assert.Empty(failed);
            await page.Context.ClearCookiesAsync();
            await Expect(page.Locator("body")).ToHaveTextAsync("Please sign in");
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task AReaderCannotRetry(bool isProxied) => VisitAsync("rita", isProxied, async page =>
        {
            await Expect(page.Locator("main")).ToContainTextAsync("Ada");
            await Expect(Button(page, "Retry")).ToHaveCountAsync(0);
            Assert.Equal(403, await FetchAsync(page, "POST", "/retry"));
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task AnAnonymousVisitorGetsOnlyTheSignIn(bool isProxied) => VisitAsync(user: null, isProxied, async page =>
        {
            await Expect(page.Locator("body")).ToHaveTextAsync("Please sign in");
            await page.GotoAsync($"{Dashboard}v1/jobs/{_id}");
            await Expect(page.Locator("body")).ToHaveTextAsync("Please sign in");
            await FetchAsync(page, "POST", "/retry");
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task AForeignOriginCannotUseAnOperatorsCookie(bool isProxied) => VisitAsync("olga", isProxied, async page =>
        {
            Assert.Equal(200, await FetchAsync(page, "GET", ""));
            await page.GotoAsync($"{_urls[1]}/Account/Login");
            Assert.Equal((403, 403), (await FetchAsync(page, "GET", ""), await FetchAsync(page, "POST", "/retry")));
        });

    private static ILocator Button(IPage page, string name) => page.GetByRole(AriaRole.Button, new() { Name = name });

    /// <summary>Sends a request from the page's script, and checks that it has not changed the job.</summary>
    private async Task<int> FetchAsync(IPage page, string method, string action)
    {
        int status = await page.EvaluateAsync<int>(Fetch, new[] { method, $"{Dashboard}v1/jobs/{_id}{action}" });
        Assert.Equal(JobState.Cancelled, (await Client.GetJobAsync(_id))!.State);
        return status;
    }

    private Task VisitAsync(string? user, bool isProxied, Func<IPage, Task> visit)
    {
        _urls = [.. isProxied ? _proxy.Urls : _app.Urls];
        return chromium.VisitAsync(
            new Uri(Dashboard.TrimEnd('/')),
            $"jobs/{_id}",
            visit,
            user is null ? null : page => page.GotoAsync($"{_urls[0]}/sign-in/{user}")
        );
    }
}
