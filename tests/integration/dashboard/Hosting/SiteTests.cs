using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Tests how a node's own dashboard identifies its cluster, and how it works behind a proxy.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class SiteTests(Chromium chromium, LocalCluster cluster) : IClassFixture<LocalCluster>
{
    [Fact]
    public Task TheHeaderAndTheTabNameTheCluster() => chromium.VisitAsync(cluster.Http(1), "queues", async page =>
        {
            await Expect(page).ToHaveTitleAsync("Queues · dev · RaftQueue");
            await Expect(page.Locator(".site")).ToHaveTextAsync("Cluster dev");
        });

    [Fact]
    public async Task BehindAProxyThatReplacesTheHostARejectedChangeNamesBothHosts()
    {
        await cluster.PutAsync("v1/queues/mail", "{}");
        await using var proxy = new ReverseProxy();
        await proxy.StartAsync(cluster.Http(1));
        var address = new Uri($"{proxy.Urls.First()}/");
        await chromium.VisitAsync(address, "queues", async page =>
        {
            await Expect(page.Locator("h1")).ToHaveTextAsync("Queues");
            await page.GetByLabel("Pause mail").ClickAsync();
            await Expect(page.Locator("dialog")).ToContainTextAsync(address.Authority);
            await Expect(page.Locator("dialog")).ToContainTextAsync(cluster.Http(1).Authority);
        });
    }
}
