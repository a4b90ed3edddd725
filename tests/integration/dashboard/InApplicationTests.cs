using System.Collections.Concurrent;
using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Playwright;
using RaftQueue.Client;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>
/// Tests the dashboard of an application with cookie sign-in. Its second port is a foreign origin that receives the same cookies,
/// and its CORS policy allows every origin.
/// </summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class InApplicationTests(Chromium chromium) : IAsyncLifetime, IDisposable
{
    private const string Fetch = "([method, url]) => fetch(url, { method, credentials: 'include' }).then((r) => r.status)";

    private readonly Scratch _scratch = new();
    private WebApplication _app = null!;
    private string _id = "";

    private RaftQueueClient Client => _app.Services.GetRequiredService<RaftQueueClient>();

    private string Dashboard => $"{_app.Urls.First()}/jobs/";

    public async Task InitializeAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0", "http://127.0.0.1:0");
        builder.AddRaftQueueNode(_scratch.Directory);
        builder.Services.AddCors().AddAuthorization().AddAuthentication().AddCookie();
        _app = builder.Build();
        _app.UseCors(policy => policy.SetIsOriginAllowed(_ => true).AllowCredentials());
        _app.MapGet("/Account/Login", () => "Please sign in");
        _app.MapGet("/sign-in/{name}", (string name) =>
            Results.SignIn(new(new ClaimsIdentity([new(ClaimTypes.Name, name)], "test")))
        );
        _app.MapRaftQueueDashboard("/jobs", user => new() { CanOperate = user.Identity!.Name == "olga" }).RequireAuthorization();
        await _app.StartAsync();
        _id = (await Client.EnqueueAsync("mail", "Ada")).Id;
        await Client.CancelAsync(_id);
    }

    public async Task DisposeAsync() => await _app.DisposeAsync();

    public void Dispose() => _scratch.Dispose();

    [Fact]
    public Task AnOperatorRetriesAJobOpensEveryViewAndIsSentToTheSignInLater() => VisitAsync("olga", async page =>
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
                await page.Locator("nav[aria-label=Views] ul").GetByText(view).ClickAsync();
                await Expect(page.Locator("h1")).ToContainTextAsync(view);
                await Expect(page.Locator("main")).Not.ToContainTextAsync("Loading");
            }

            await Expect(page.Locator("tr", new() { HasText = "/retry" })).ToContainTextAsync("olga");
            Assert.Empty(failed);
            await page.Context.ClearCookiesAsync();
            await Expect(page.Locator("body")).ToHaveTextAsync("Please sign in");
        });

    [Fact]
    public Task AReaderCannotRetry() => VisitAsync("rita", async page =>
        {
            await Expect(page.Locator("main")).ToContainTextAsync("Ada");
            await Expect(Button(page, "Retry")).ToHaveCountAsync(0);
            Assert.Equal(403, await FetchAsync(page, "POST", "/retry"));
        });

    [Fact]
    public Task AnAnonymousVisitorGetsOnlyTheSignIn() => VisitAsync(user: null, async page =>
        {
            await Expect(page.Locator("body")).ToHaveTextAsync("Please sign in");
            await page.GotoAsync($"{Dashboard}v1/jobs/{_id}");
            await Expect(page.Locator("body")).ToHaveTextAsync("Please sign in");
            await FetchAsync(page, "POST", "/retry");
        });

    [Fact]
    public Task AForeignOriginCannotUseAnOperatorsCookie() => VisitAsync("olga", async page =>
        {
            Assert.Equal(200, await FetchAsync(page, "GET", ""));
            await page.GotoAsync($"{_app.Urls.Last()}/Account/Login");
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

    private Task VisitAsync(string? user, Func<IPage, Task> visit) =>
        chromium.VisitAsync(
            new Uri(Dashboard.TrimEnd('/')),
            $"jobs/{_id}",
            visit,
            user is null ? null : page => page.APIRequest.GetAsync($"{_app.Urls.First()}/sign-in/{user}")
        );
}
