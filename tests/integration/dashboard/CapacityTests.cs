using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Checks the notices about limits at which the cluster refuses work.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class CapacityTests(Chromium chromium) : IAsyncLifetime
{
    private readonly LocalCluster _cluster = new()
    {
        Settings = new Dictionary<string, string>(StringComparer.Ordinal) { ["RaftQueue__MaxQueues"] = "6" },
    };

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task ALimitIsShownWhenItIsNearAndOnEveryViewWhenItIsReached()
    {
        for (int i = 0; i < 5; i++)
            await _cluster.PutAsync($"v1/queues/q{i}", """{"maxJobs":1}""");
        await _cluster.PostAsync("v1/queues/q0/jobs", "{}");
        await chromium.VisitAsync(_cluster.Http(1), "cluster", async page =>
        {
            await Expect(page.GetByText("The cluster is near its limit on queues. 5 of 6 in use.")).ToBeVisibleAsync();
            await _cluster.PutAsync("v1/queues/last", "{}");
            await Expect(page.GetByText("The cluster has reached its limit on queues. 6 of 6 in use."))
                .ToContainTextAsync("raise MaxQueues");
            await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Capacity" })).ToContainTextAsync("6 of 6");
            await Chromium.AssertAccessibleAsync(page);

            await page.GotoAsync(new Uri(_cluster.Http(1), "#/queues/q0").AbsoluteUri);
            await Expect(page.GetByText("This queue is full: it has 1 unfinished job, and its limit is 1.")).ToBeVisibleAsync();
            await Expect(page.GetByText("The cluster has reached its limit on queues. View details")).ToBeVisibleAsync();

            await _cluster.PostAsync("v1/queues/last/jobs", """{"jobs":[{"group":"ada"},{"group":"ada"}]}""");
            await page.GotoAsync(new Uri(_cluster.Http(1), "#/queues/last").AbsoluteUri);
            await Expect(page.GetByText("longest wait for a group")).ToBeVisibleAsync();
        });
    }
}
