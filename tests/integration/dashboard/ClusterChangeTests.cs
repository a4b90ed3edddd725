using System.Text.Json.Nodes;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Checks how an open page reports changes to the cluster.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class ClusterChangeTests(Chromium chromium) : IDisposable
{
    private readonly ServedNode[] _nodes = [new(1), new(2), new(3)];

    public void Dispose() => Array.ForEach(_nodes, node => node.Dispose());

    [Fact]
    public async Task AnotherNodesChangedAddressIsShownOnEveryView()
    {
        await ServedNode.StartClusterAsync(_nodes);
        _nodes[2].Settings["Peer"] = ServedNode.FreeAddress();
        _nodes[2].Settings["MaxQueues"] = "500";
        _nodes[2].SetMembers(_nodes);
        await _nodes[2].RestartAsync();
        await _nodes[2].UntilReadyAsync();
        await chromium.VisitAsync(new Uri(_nodes[0].Http), "queues", async page =>
        {
            ILocator notice = page.Locator(".notice", new() { HasText = $"configured with the peer address {_nodes[2].Peer}" });
            await notice.GetByText("View details").ClickAsync();
            await Expect(notice).ToContainTextAsync("Move a node");
            await Expect(page.GetByText("MaxQueues differs between the nodes")).ToBeVisibleAsync();
            await Expect(page.GetByText("No action is needed")).ToHaveCountAsync(0);
            await Chromium.SaveScreenshotsAsync(page, "changed-address");
            await Chromium.AssertAccessibleAsync(page);
        });
    }

    [Fact]
    public async Task AHealthyNodeDoesNotAdviseRestartingAStrayOne()
    {
        await ServedNode.StartClusterAsync(_nodes);
        await _nodes[2].StopAsync();
        using var stray = new ServedNode(3);
        (stray.Settings["Http"], stray.Settings["Peer"]) = (_nodes[2].Http, _nodes[2].Peer);
        stray.SetMembers(stray);
        await stray.RestartAsync();
        await chromium.VisitAsync(new Uri(_nodes[0].Http), "cluster", async page =>
        {
            await Expect(page.GetByText("Node 3 belongs to another cluster")).ToBeVisibleAsync();
            await Expect(page.GetByText("Restart node")).ToHaveCountAsync(0);
            await Expect(page.Locator(".node.silent .state")).ToHaveTextAsync("in another cluster");
            await Chromium.SaveScreenshotsAsync(page, "stray");
        });
    }

    [Fact]
    public async Task AddedShardsAndAnotherNodesFullDiskAreShown()
    {
        await ServedNode.StartClusterAsync(_nodes[0]);
        JsonNode status = JsonNode.Parse((await _nodes[0].CommandAsync("cluster", "--json")).Ok())!;
        JsonNode added = status["shards"]![0]!.DeepClone();
        (added["id"], added["leader"]) = (1, 2);
        (added["members"]![0]!["id"], added["members"]![0]!["diskFull"]) = (2, true);
        status["shards"]!.AsArray().Add(added);
        await chromium.VisitAsync(new Uri(_nodes[0].Http), "cluster", async page =>
        {
            await Expect(page.GetByText("Node 1 is the leader")).ToBeVisibleAsync();
            await page.RouteAsync("**/v1/cluster*", route => route.FulfillAsync(new() { Json = status }));
            await Expect(page.GetByText("Shard 1: node 2 is the leader")).ToBeVisibleAsync();
            await Expect(page.GetByText("The disk of node 2 is full.")).ToBeVisibleAsync();
        });
    }
}
