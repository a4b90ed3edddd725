using System.Formats.Tar;
using System.IO.Compression;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Tests a node that has opened the data of release 1.2.0, and whose cluster has not been upgraded.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class Version4Tests(Chromium chromium) : IDisposable
{
    private readonly ServedNode _node = new(1);

    public void Dispose() => _node.Dispose();

    [Fact]
    public async Task JobsAreListedCountedAndRetriedAndNewerChangesAreNotOffered()
    {
        await StartAsync();
        foreach (string key in new[] { "taken", "free" })
            (await _node.CommandAsync("enqueue", "old", "1", "--max-attempts", "1", "--unique-key", key)).Ok();
        await Run.ToEndAsync("work", "old", "--drain", "--server", _node.Http, "--", "false");
        (await _node.CommandAsync("enqueue", "old", "1", "--unique-key", "taken")).Ok();
        await chromium.VisitAsync(new Uri(_node.Http), "cluster", async page =>
        {
            await Expect(page.GetByText("cluster version 4")).ToBeVisibleAsync();
            await page.GotoAsync($"{_node.Http}/#/jobs?queue=old&state=dead&failedAfter=2020-01-01T00:00:00Z");
            await Expect(page.Locator(".jobs tbody tr")).ToHaveCountAsync(2);
            await Expect(page.GetByText("raftqueue cluster upgrade")).ToBeVisibleAsync();
            await Expect(page.Locator(".heading button, .reasons li button")).ToHaveCountAsync(0);
            await Expect(page.GetByLabel("Filter by")).Not.ToContainTextAsync("Holds its group");

            await page.GetByLabel("Remove Failed after").ClickAsync();
            await page.GetByRole(AriaRole.Button, new() { Name = "Retry all" }).ClickAsync();
            await Expect(page.Locator("dialog h2")).ToHaveTextAsync("Retry 2 dead jobs in old?");
            await page.GetByRole(AriaRole.Button, new() { Name = "Retry jobs" }).ClickAsync();
            await Expect(page.Locator(".notice.operation"))
                .ToContainTextAsync("1 job retried. 1 job skipped (reason not recorded).");
        });
    }

    private async Task StartAsync()
    {
        Directory.CreateDirectory(_node.Data);
        await using FileStream file = File.OpenRead(Path.Combine(AppContext.BaseDirectory, "1.2.0.tar.br"));
        await using var content = new BrotliStream(file, CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(content, _node.Data, overwriteFiles: false);
        _node.Settings["ClusterId"] = "earlier";
        await ServedNode.StartClusterAsync(_node);
    }
}
