using System.Formats.Tar;
using System.IO.Compression;
using System.Net;
using System.Net.Http.Json;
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

    [Fact]
    public async Task SchedulesAreCreatedAndEditedAfterACheckByReading()
    {
        await StartAsync();
        using var http = new HttpClient { BaseAddress = new Uri($"{_node.Http}/v1/schedules/") };
        await chromium.VisitAsync(new Uri(_node.Http), "schedules?prefix=v4-", async page =>
        {
            ILocator form = page.GetByRole(AriaRole.Dialog);
            await SchedulesTests.CreateAsync(page, "v4-report");
            await Expect(form).ToHaveCountAsync(0);
            await SchedulesTests.CreateAsync(page, "v4-report");
            await Expect(form.GetByLabel("Name")).ToHaveAccessibleDescriptionAsync("A schedule with this name already exists.");
            await Expect(form).ToContainTextAsync("raftqueue cluster upgrade");
            await Expect(form.GetByText("Monthly", new() { Exact = true }).Or(form.GetByLabel("Start"))).ToHaveCountAsync(0);
            await SchedulesTests.PressAsync(page, "Cancel");
            await Expect(page.GetByLabel("Backfill")).ToHaveCountAsync(0);

            await SchedulesTests.EditAsync(page, "v4-report", type: "First");
            (await http.PostAsync("v4-report/run", null)).EnsureSuccessStatusCode(); // does not change the definition
            await SchedulesTests.PressAsync(page, "Save");
            await Expect(form).ToHaveCountAsync(0);
            Assert.Contains("First", await http.GetStringAsync("v4-report"), StringComparison.Ordinal);

            await SchedulesTests.EditAsync(page, "v4-report", type: "Second");
            (await http.PutAsJsonAsync("v4-report", new { cron = "0 0 2 1 *", queue = "reports" })).EnsureSuccessStatusCode();
            await SchedulesTests.PressAsync(page, "Save");
            await Expect(form.GetByRole(AriaRole.Alert)).ToContainTextAsync("was changed after");
            (await http.DeleteAsync("v4-report")).EnsureSuccessStatusCode();
            await SchedulesTests.PressAsync(page, "Save");
            await Expect(form.GetByRole(AriaRole.Alert)).ToContainTextAsync("was deleted after");
            Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync("v4-report")).StatusCode);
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
