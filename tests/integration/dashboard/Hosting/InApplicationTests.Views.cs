using Microsoft.Playwright;
using RaftQueue.Client;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

public sealed partial class InApplicationTests
{
    [Fact]
    public Task TheHeaderAndTheTabNameTheApplicationAndLinkBackToIt() => VisitAsync("olga", isProxied: false, async page =>
        {
            await OpenAsync(page, "Queues");
            await Expect(page).ToHaveTitleAsync("Queues · Shop (Staging) · RaftQueue");
            await Expect(page.Locator(".site")).ToContainTextAsync("Shop Staging");
            await page.GetByText("Back to application").ClickAsync();
            await Expect(page.Locator("body")).ToHaveTextAsync("Welcome");
        });

    [Fact]
    public Task WithoutForwardedHeadersAProxyServesReadsAndARejectedChangeNamesBothHosts()
    {
        _proxy.SendsForwardedHeaders = false;
        return VisitAsync("olga", isProxied: true, async page =>
        {
            await Expect(page.Locator("main")).ToContainTextAsync("Ada");
            await Button(page, "Retry").ClickAsync();
            await Expect(page.Locator("dialog")).ToContainTextAsync(new Uri(Dashboard).Authority);
            await Expect(page.Locator("dialog")).ToContainTextAsync(new Uri(_app.Urls.First()).Authority);
            await Chromium.CheckLayoutAsync(page, "proxy");
            await Button(page, "Close").ClickAsync();
            await page.GetByText("Back to application").ClickAsync();
            await Expect(page.Locator("body")).ToHaveTextAsync("Welcome");
            await page.GotoAsync($"{_urls[1]}/Account/Login");
            Assert.Equal((403, 403), (await FetchAsync(page, "GET", ""), await FetchAsync(page, "POST", "/retry")));
        });
    }

    [Fact]
    public Task AnOperatorSendsAMessageAndCountsJobs() => VisitAsync("olga", isProxied: false, async page =>
        {
            await Button(page, "Retry").ClickAsync();
            await Button(page, "Send message").ClickAsync();
            await page.GetByLabel("Name").FillAsync("paid");
            await page.Locator("dialog button.main").ClickAsync();
            await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Messages" })).ToContainTextAsync("paid #0");
            await OpenAsync(page, "Jobs");
            await Button(page, "Cancel all").ClickAsync();
            await Expect(page.Locator("dialog h2")).ToContainTextAsync("Cancel 1 ");
        });

    [Fact]
    public Task ALimitWithAPatternIsSaved() => VisitAsync("olga", isProxied: false, async page =>
        {
            await OpenAsync(page, "Limits");
            await page.Locator(".heading button").ClickAsync();
            await page.Locator("[name=limitName]").FillAsync("customer:*");
            await page.Locator("[name=concurrency]").FillAsync("2");
            await Button(page, "Save").ClickAsync();
            await Expect(page.Locator(".named-limits")).ToContainTextAsync("customer:*");
        });

    [Fact]
    public Task WithoutACallbackAUserCanOnlyReadAndSeesWhy() => VisitAsync("olga", isProxied: false, async page =>
        {
            await page.GotoAsync($"{_urls[0]}/default/#/jobs/{_id}");
            Assert.Equal(403, await page.EvaluateAsync<int>(Fetch, new[] { "POST", $"v1/jobs/{_id}/retry" }));
            await Expect(page.Locator("main")).ToContainTextAsync("Ada");
            await Expect(page.GetByLabel("Account")).ToContainTextAsync("Read-only");
            await Chromium.CheckLayoutAsync(page, "read-only");
        });

    [Fact]
    public Task TheClusterViewDescribesAnEmbeddedNode() => VisitAsync("olga", isProxied: false, async page =>
        {
            await OpenAsync(page, "Cluster");
            await Expect(page.Locator("main")).ToContainTextAsync(_scratch.Directory);
            await Expect(page.Locator("main")).ToContainTextAsync("not replicated");
            await Expect(page.Locator(".capacity li")).ToContainTextAsync(["State size", "Disk size"]);
            await Expect(page.Locator("meter")).ToHaveCountAsync(2);
            await Chromium.CheckLayoutAsync(page, "embedded");
        });

    [Fact]
    public async Task AQueueWithoutAWorkerStandsOut()
    {
        await Client.EnqueueAsync("invoices", "Ada");
        await VisitAsync("olga", isProxied: false, async page =>
        {
            await OpenAsync(page, "Overview");
            await Expect(page.Locator(".notice.bad")).ToContainTextAsync("No worker is taking the ready jobs of invoices");
            foreach (string view in new[] { "Overview", "Queues", "Jobs" })
            {
                await OpenAsync(page, view);
                await Expect(page.Locator(".badge.bad")).ToHaveTextAsync("no worker");
                await Chromium.CheckLayoutAsync(page, $"no-worker-{view}");
            }

            await page.GotoAsync($"{Dashboard}#/queues/invoices");
            await Expect(page.Locator(".notice.bad")).ToContainTextAsync("Check that the application");
        });
    }

    [Fact]
    public Task AQueueBetweenTwoPermitsIsNotSaidToLackAWorker() => VisitAsync("olga", isProxied: false, async page =>
        {
            const string Reasons = """
                import('./assets/waiting.js').then(({ whyWaiting }) => [4000, 60000].map((idleMs) => whyWaiting({
                  counts: { ready: 9, leased: 0 }, settings: { rate: { permits: 1, perMs: 5000 } }, oldestReadyAgeMs: 90000,
                  succeeded: 0, failed: 0, workers: [{ lastLeasedAt: new Date(Date.now() - idleMs).toISOString() }],
                }).short).join())
                """;
            Assert.Equal("rate limit,no worker", await page.EvaluateAsync<string>(Reasons));
        });

    private static async Task OpenAsync(IPage page, string view)
    {
        await page.Locator("nav[aria-label=Views] ul").GetByText(view).ClickAsync();
        await Expect(page.Locator("h1")).ToContainTextAsync(view);
    }
}
