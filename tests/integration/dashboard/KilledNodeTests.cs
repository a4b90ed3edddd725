using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;
using static RaftQueue.Dashboard.Tests.SecuredCluster;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Checks that the dashboard reports node failures and keeps working.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class KilledNodeTests(Chromium chromium) : IAsyncLifetime
{
    private readonly SecuredCluster _cluster = new() { Restarts = false };

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task TheLeaderAFailedNodeAndALostMajorityAreShown()
    {
        int leader = await _cluster.LeaderAsync();
        int[] others = [.. new[] { 1, 2, 3 }.Where(node => node != leader)];
        await chromium.VisitAsync(_cluster.Http(others[0]), "cluster", async page =>
        {
            await SignInAsync(page, AdminToken);
            ILocator Node(int id) => page.GetByRole(AriaRole.Listitem).Filter(new() { HasText = $"Node {id}" });
            await Expect(Node(leader)).ToContainTextAsync("leader");
            await Expect(page.GetByText("All nodes are responding.")).ToBeVisibleAsync();

            // Switch to the leader's dashboard, because only the leader knows the replication progress of the other nodes.
            await page.GetByRole(AriaRole.Link, new() { Name = $"view on node {leader}" }).ClickAsync();
            await Expect(page).ToHaveURLAsync(new Uri(_cluster.Http(leader), "#/cluster").AbsoluteUri);
            await Expect(Node(others[0])).ToContainTextAsync("Up to date");

            await ExpectStalledDiskAsync(page, others[1]);

            Run.Signal(_cluster.ProcessOf(others[1]), Run.SigKill);
            await Expect(Node(others[1])).ToContainTextAsync("not responding");
            await Expect(page.GetByText($"Restart node {others[1]}")).ToBeVisibleAsync();
            Run.Signal(_cluster.ProcessOf(others[0]), Run.SigKill);
            await Expect(page.GetByText("Quorum lost")).ToBeVisibleAsync();
        });
    }

    /// <summary>
    /// The dashboard prompts for the token once for all nodes and tabs. The token never appears in a URL or in storage that
    /// scripts can read.
    /// </summary>
    [Fact]
    public async Task TheDashboardFailsOverToAnotherNodeAndStoresNoToken()
    {
        int leader = await _cluster.LeaderAsync();
        string secret = await _cluster.CreateTokenAsync("viewer", ["read"], "mail");
        await chromium.VisitAsync(_cluster.Http(leader), "schedules", async page =>
        {
            var addresses = new ConcurrentQueue<string>();
            page.Context.Request += (_, request) => addresses.Enqueue(request.Url);
            page.FrameNavigated += (_, frame) => addresses.Enqueue(frame.Url);
            await SubmitTokenAsync(page, "wrong");
            await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("Invalid token.");
            await SignInAsync(page, secret);
            await Expect(page.GetByText("No schedules yet.")).ToBeVisibleAsync();

            IPage tab = await page.Context.NewPageAsync();
            await tab.GotoAsync(page.Url);
            await Expect(tab.GetByText("No schedules yet.")).ToBeVisibleAsync();
            await tab.CloseAsync();

            Run.Signal(_cluster.ProcessOf(leader), Run.SigKill);
            await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync($"Node {leader} is not responding.");
            await Expect(page).Not.ToHaveURLAsync(new Uri(_cluster.Http(leader), "#/schedules").AbsoluteUri);
            await Expect(page.GetByText("No schedules yet.")).ToBeVisibleAsync();
            await Expect(page.GetByText($"Node {leader} is not responding. View details")).ToBeVisibleAsync();
            await Expect(page.GetByLabel("Account")).ToContainTextAsync("viewer");
            Assert.EndsWith("/#/schedules", page.Url, StringComparison.Ordinal);
            Assert.DoesNotContain(addresses, address => address.Contains(secret, StringComparison.Ordinal));
            Assert.Equal(
                "",
                await page.EvaluateAsync<string>("document.cookie + Object.values(sessionStorage) + Object.values(localStorage)")
            );
        });
    }

    /// <summary>Temporarily modifies the cluster's status so that a node reports a stalled disk, and checks the page.</summary>
    private async Task ExpectStalledDiskAsync(IPage page, int node)
    {
        JsonNode status = JsonNode.Parse((await _cluster.GetAsync("v1/cluster")).GetRawText())!;
        status["shards"]![0]!["members"]!.AsArray().Single(member => (int)member!["id"]! == node)!["problem"] = "disk_stalled";
        await page.RouteAsync("**/v1/cluster", route => route.FulfillAsync(new() { Json = status }));
        await Expect(page.GetByText($"Node {node} is not ready: its log disk is stalled.")).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Listitem).Filter(new() { HasText = "stalled" })).ToContainTextAsync($"Node {node}");
        await Expect(page.GetByText("All nodes are responding.")).ToHaveCountAsync(0);
        await page.UnrouteAllAsync(new() { Behavior = UnrouteBehavior.Wait });
    }
}
