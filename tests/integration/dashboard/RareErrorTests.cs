using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.Playwright;
using Xunit.Abstractions;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Counts the requests that show one error among many dead jobs.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class RareErrorTests(Chromium chromium, LocalCluster cluster, ITestOutputHelper output)
    : IClassFixture<LocalCluster>
{
    private const int DeadJobs = 30_000;
    private const int BatchSize = 1000;

    /// <summary>The dashboard samples the queues every two seconds, so these take 40 seconds.</summary>
    private const int Samples = 20;

    [Fact]
    public async Task ARareErrorIsShownWithFewRequests()
    {
        // The two reasons share their longest part.
        await CreateDeadJobsAsync(1, "is locked");
        for (int i = 0; i < DeadJobs; i += BatchSize)
            await CreateDeadJobsAsync(BatchSize, "is gone");
        await chromium.VisitAsync(cluster.Http(1), "jobs?state=dead&queue=orders", async page =>
        {
            ILocator rare = page.Locator(".reasons a", new() { HasText = "is locked" });
            await Expect(rare).ToBeVisibleAsync();
            var paths = new ConcurrentQueue<string>();
            page.Request += (_, request) => paths.Enqueue(new Uri(request.Url).AbsolutePath);
            await rare.ClickAsync();
            for (int i = 0; i < Samples; i++)
                await page.WaitForResponseAsync("**/v1/queues?*");
            await Expect(page.Locator(".jobs .error")).ToHaveTextAsync(["System.InvalidOperationException: Order 0 is locked"]);

            foreach ((string path, int count) in paths.CountBy(path => path, StringComparer.Ordinal))
                output.WriteLine($"{count} requests for {path}");
            Assert.InRange(paths.Count(path => path is "/v1/jobs" or "/v1/queues/orders/dead/reasons"), 1, 40);
        });
    }

    private Task<JsonElement> CreateDeadJobsAsync(int count, string problem)
    {
        string frames = string.Concat(Enumerable.Repeat("\n   at Shop.Orders.Ship(Int64 id) in /src/Orders.cs:line 42", 20));
        var jobs = Enumerable
            .Range(0, count)
            .Select(i => new { state = "dead", error = $"System.InvalidOperationException: Order {i} {problem}{frames}" });
        return cluster.PostAsync("v1/queues/orders/jobs", JsonSerializer.Serialize(new { jobs }));
    }
}
