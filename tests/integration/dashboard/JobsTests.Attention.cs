using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

public sealed partial class JobsTests
{
    [Fact]
    public async Task ASuccessorLinksToTheJobThatItWaitsFor()
    {
        const string Version = """{"type":"Index","unique":{"key":"document-1","onConflict":"replace"}}""";
        string first = await EnqueueAsync("versions", Version);
        await LeaseAsync("versions");
        string second = await EnqueueAsync("versions", Version);
        await chromium.VisitAsync(cluster.Http(1), "jobs?queue=versions", async page =>
        {
            await Expect(page.GetByText("runs after").GetByRole(AriaRole.Link)).ToHaveAttributeAsync("href", $"#/jobs/{first}");
            await Chromium.CheckLayoutAsync(page, "successor-list");
            await page.Locator($"a[title='{second}']").ClickAsync();
            await Expect(page.Locator(".facts")).ToContainTextAsync("Waiting for an earlier job with its unique key.");
            await Chromium.CheckLayoutAsync(page, "successor");
            await page.Locator(".facts div:has-text('Runs after') a").ClickAsync();
            await Expect(page.Locator(".facts code")).ToHaveTextAsync(first);
        });
    }

    [Fact]
    public async Task RetryingASelectionSkipsAnOutdatedVersion()
    {
        foreach (string verb in new[] { "nack", "ack" })
        {
            await EnqueueAsync("outdated", """{"maxAttempts":1,"unique":{"key":"document-1","onConflict":"replace"}}""");
            await RunNextAsync("outdated", verb);
        }

        await CreateDeadJobAsync("Unrelated", "outdated");
        await chromium.VisitAsync(cluster.Http(1), "jobs?queue=outdated&state=dead", async page =>
        {
            await page.GetByLabel("Select this page").CheckAsync();
            await ConfirmAsync(page, "Retry selected", "Retry jobs");
            await Expect(page.Locator(".operation")).ToContainTextAsync("1 job retried. 1 job skipped");
        });
        Assert.Equal(
            "ChargeCard",
            Assert.Single((await LeaseAsync("outdated")).EnumerateArray()).GetProperty("type").GetString()
        );
    }

    [Fact]
    public async Task HeldGroupsAreShownListedAndReleased()
    {
        await cluster.PutAsync("v1/queues/held", "{}");
        await chromium.VisitAsync(cluster.Http(1), "queues/held", async page =>
        {
            await SetOnDeadAsync(page, "waits for the dead job");
            await Expect(page.GetByText("A dead job holds its ordered group.")).ToBeVisibleAsync();
            await CreateDeadJobAsync("Ungrouped", "held");
            foreach (string group in new[] { "a", "b", "c" })
            {
                await EnqueueAsync("held", $$"""{"type":"Apply","group":"{{group}}","maxAttempts":1}""");
                await RunNextAsync("held", "nack");
                await EnqueueAsync("held", $$"""{"group":"{{group}}"}""");
            }

            await Expect(page.Locator(".attention")).ToContainTextAsync("3 held groups");
            await Chromium.CheckLayoutAsync(page, "held-queue");
            await page.GotoAsync(new Uri(cluster.Http(1), "#/queues?search=held").AbsoluteUri);
            await Expect(page.GetByRole(AriaRole.Table)).ToContainTextAsync("3 held groups");
            await Chromium.CheckLayoutAsync(page, "held-queues");
            await page.GetByRole(AriaRole.Link, new() { Name = "3 held groups" }).ClickAsync();
            ILocator rows = page.Locator(".jobs tbody tr");
            await Expect(rows).ToContainTextAsync(["holds its group", "holds its group", "holds its group"]);
            await Chromium.CheckLayoutAsync(page, "held-list");

            await rows.First.GetByRole(AriaRole.Link, new() { Name = "Apply" }).ClickAsync();
            await Expect(page.Locator(".attention"))
                .ToContainTextAsync("wait until you retry it, so that it runs first, or cancel");
            await Chromium.CheckLayoutAsync(page, "held-job");
            await ConfirmAsync(page, "Cancel", "Cancel job");
            await Expect(page.Locator(".attention")).ToHaveCountAsync(0);

            await page.GoBackAsync();
            await Expect(rows).ToHaveCountAsync(2);
            await rows.First.GetByRole(AriaRole.Checkbox).CheckAsync();
            await ConfirmAsync(page, "Cancel selected", "Cancel jobs");
            await Expect(page.GetByText("1 job cancelled.")).ToBeVisibleAsync();
            await ConfirmAsync(page, "Cancel all", "Cancel jobs");
            await Expect(page.GetByText("No jobs in held holding a group.")).ToBeVisibleAsync();
            Assert.Equal((3, 1), (await cluster.CountAsync("held", "ready"), await cluster.CountAsync("held", "dead")));

            await page.GotoAsync(new Uri(cluster.Http(1), "#/queues/held").AbsoluteUri);
            await SetOnDeadAsync(page, "continues with the next job");
            await Expect(page.GetByText("This queue has no limits of its own.")).ToBeVisibleAsync();
        });
    }

    [Fact]
    public async Task JobsWithUnreadMessagesAreShownListedAndDeleted()
    {
        string id = await EnqueueAsync("unread", """{"type":"Order"}""");
        await EnqueueAsync("unread", "{}");
        await cluster.PostAsync($"v1/jobs/{id}/messages", """{"name":"paid"}""");
        for (int i = 0; i < 2; i++)
            await RunNextAsync("unread", "ack");
        await chromium.VisitAsync(cluster.Http(1), "queues?search=unread", async page =>
        {
            await Expect(page.GetByRole(AriaRole.Link, new() { Name = "1 with unread messages" })).ToBeVisibleAsync();
            await Chromium.CheckLayoutAsync(page, "unread-queues");
            await page.GetByRole(AriaRole.Link, new() { Name = "unread", Exact = true }).ClickAsync();
            await page.GetByRole(AriaRole.Link, new() { Name = "1 job succeeded with unread messages" }).ClickAsync();
            ILocator rows = page.Locator(".jobs tbody tr");
            await Expect(rows).ToContainTextAsync("1 unread message");
            await rows.GetByRole(AriaRole.Link, new() { Name = "Order" }).ClickAsync();
            await Expect(page.Locator(".attention")).ToContainTextAsync("This job succeeded with 1 unread message.");
            await Chromium.CheckLayoutAsync(page, "unread-job");

            await page.GoBackAsync();
            await Button(page, "Remove Has unread messages").ClickAsync();
            await Expect(rows).ToHaveCountAsync(2);
            await page.GetByLabel("Filter by").SelectOptionAsync("Has unread messages");
            await Button(page, "Add filter").ClickAsync();
            await Expect(rows).ToHaveCountAsync(1);
            await Expect(page.Locator(".heading button")).ToHaveTextAsync(["Delete all"]);
            await ConfirmAsync(page, "Delete all", "Delete jobs");
            await Expect(page.GetByText("1 job deleted.")).ToBeVisibleAsync();
            Assert.Equal(1, await cluster.CountAsync("unread", "succeeded"));
        });
    }

    private static async Task SetOnDeadAsync(IPage page, string option)
    {
        await Button(page, "Limits").ClickAsync();
        await page.GetByLabel("When a job dies").SelectOptionAsync(option);
        await Chromium.SaveScreenshotsAsync(page, "on-dead");
        await Button(page, "Save").ClickAsync();
    }

    private static ILocator Button(IPage page, string name) =>
        page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    private static async Task ConfirmAsync(IPage page, string button, string confirmation)
    {
        await Button(page, button).ClickAsync();
        await Button(page, confirmation).ClickAsync();
    }

    private async Task<string> EnqueueAsync(string queue, string job) =>
        (await cluster.PostAsync($"v1/queues/{queue}/jobs", job)).GetProperty("id").GetString()!;

    /// <param name="members">More members of the request's item, each with a leading comma.</param>
    private async Task RunNextAsync(string queue, string verb, string members = "")
    {
        JsonElement token = (await LeaseAsync(queue))[0].GetProperty("lease").GetProperty("token");
        await cluster.PostAsync($"v1/leases/{verb}", $$"""{"{{verb}}s":[{"token":"{{token}}"{{members}}}]}""");
    }
}
