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

    [Fact]
    public Task AnOfflineBrowserStaysOnItsPage() => chromium.VisitAsync(_cluster.Http(1), "cluster", async page =>
        {
            await SignInAsync(page, AdminToken);
            await Expect(page.GetByText("All nodes are responding.")).ToBeVisibleAsync();
            await page.Context.SetOfflineAsync(true);
            await OutlastFailoverAsync(page);
            await page.Context.SetOfflineAsync(false);
            await Expect(page.GetByText("All nodes are responding.")).ToBeVisibleAsync();
        });

    [Fact]
    public async Task TheDashboardFailsOverToTheNodeThatSurvives()
    {
        int leader = await _cluster.LeaderAsync();
        int[] others = [.. new[] { 1, 2, 3 }.Where(node => node != leader)];
        await chromium.VisitAsync(_cluster.Http(others[0]), "cluster", async page =>
        {
            await SignInAsync(page, AdminToken);
            await Expect(page.GetByText("All nodes are responding.")).ToBeVisibleAsync();
            Run.Signal(_cluster.ProcessOf(others[0]), Run.SigKill);
            Run.Signal(_cluster.ProcessOf(leader), Run.SigKill);
            await Expect(page).ToHaveURLAsync(new Uri(_cluster.Http(others[1]), "#/cluster").AbsoluteUri);
            await Expect(page.GetByText("Quorum lost")).ToBeVisibleAsync();
        });
    }

    [Fact]
    public async Task AFailoverWaitsForAnEditedPayload()
    {
        string id = (await _cluster.PostAsync("v1/queues/mail/jobs", """{"payload":1}""")).GetProperty("id").GetString()!;
        await chromium.VisitAsync(_cluster.Http(1), $"jobs/{id}", async page =>
        {
            await SignInAsync(page, AdminToken);
            await page.GetByRole(AriaRole.Button, new() { Name = "Edit" }).ClickAsync();
            await page.GetByLabel("Payload (JSON)").FillAsync("2");
            await Expect(page.Locator(".site")).ToContainTextAsync("Cluster");
            Run.Signal(_cluster.ProcessOf(1), Run.SigKill);
            await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("This page stays open to keep your input.");
            await Expect(page.GetByLabel("Payload (JSON)")).ToHaveValueAsync("2");
            await Chromium.SaveScreenshotsAsync(page, "failover-with-input");
            await page.GetByRole(AriaRole.Button, new() { Name = "Cancel" }).ClickAsync();
            await Expect(page).Not.ToHaveURLAsync(new Uri(_cluster.Http(1), $"#/jobs/{id}").AbsoluteUri);
            await Expect(page.Locator(".facts code")).ToHaveTextAsync(id);
        });
    }

    /// <summary>Waits until the dashboard has twice considered a failover, each time trying both other nodes.</summary>
    private static async Task OutlastFailoverAsync(IPage page)
    {
        string address = page.Url;
        int attempts = 0;
        page.RequestFailed += (_, request) => attempts += request.ResourceType == "image" ? 1 : 0;
        await Run.UntilAsync("a failover was considered", () => Task.FromResult(attempts >= 4 || page.Url != address));
        Assert.Equal(address, page.Url);
        await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("Check your network");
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
