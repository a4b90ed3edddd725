using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

public sealed partial class JobsTests
{
    [Theory]
    [InlineData("counted-list", "jobs?queue=counted-list&type=ChargeCard", "Retry all", "Retry 2 dead jobs in")]
    [InlineData("counted-reason", "jobs?queue=counted-reason&state=dead", "Retry matching: Declined", "Retry 2 jobs?")]
    [InlineData("counted-queue", "queues/counted-queue", "Retry dead jobs", "Retry 2 dead jobs in")]
    public async Task ABulkRetryChangesOnlyTheDeadJobsThatItCounted(string queue, string view, string button, string question)
    {
        await cluster.DeleteAsync($"v1/jobs/{await EnqueueAsync(queue, """{"type":"ChargeCard"}""")}");
        for (int i = 0; i < 2; i++)
            await CreateDeadJobAsync("Declined", queue);
        await EnqueueAsync(queue, """{"type":"ChargeCard","maxAttempts":1}""");
        await chromium.VisitAsync(cluster.Http(1), view, async page =>
        {
            await Button(page, button).ClickAsync();
            await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync(question);
            await Chromium.CheckLayoutAsync(page, queue);
            await RunNextAsync(queue, "nack", ""","error":"Declined" """);
            await CreateDeadJobAsync("Declined", queue);
            await Button(page, "Retry jobs").ClickAsync();
            await Expect(page.GetByText("retried.")).ToBeVisibleAsync();
        });
        JsonElement counts = (await cluster.GetAsync($"v1/queues/{queue}")).GetProperty("counts");
        Assert.Equal([2, 2, 1], ((string[])["ready", "dead", "cancelled"]).Select(state => counts.GetProperty(state).GetInt32()));
    }

    [Fact]
    public async Task JobsAreFoundAndMovedByTheTimeOfTheirFailure()
    {
        await CreateDeadJobAsync("Before the deployment", "deployed");
        DateTimeOffset failed = (await cluster.JsonAsync("jobs", "deployed")).GetProperty("finishedAt").GetDateTimeOffset();
        DateTimeOffset since = DateTimeOffset.FromUnixTimeSeconds(failed.ToUnixTimeSeconds() + 1);
        await Run.UntilAsync("the deployment has begun", () =>
            Task.FromResult(DateTimeOffset.UtcNow > since.AddMilliseconds(100))
        );
        await CreateDeadJobAsync("After the deployment", "deployed");
        string local = TimeZoneInfo
            .ConvertTimeBySystemTimeZoneId(since, "Europe/Berlin")
            .ToString(since.Second == 0 ? "yyyy-MM-ddTHH:mm" : "yyyy-MM-ddTHH:mm:ss", CultureInfo.InvariantCulture);
        await chromium.VisitAsync(cluster.Http(1), "jobs?queue=deployed", async page =>
        {
            await AddFilterAsync(page, "Failed before", local);
            await Expect(page.Locator(".jobs .error")).ToHaveTextAsync(["Before the deployment"]);
            await page.GetByLabel("Remove Failed before").ClickAsync();
            await Expect(page.Locator(".jobs .error")).ToHaveCountAsync(2);
            await AddFilterAsync(page, "Failed after", local);
            await Expect(page.Locator(".jobs .error")).ToHaveTextAsync(["After the deployment"]);
            await Chromium.CheckLayoutAsync(page, "failed-after");
            await Button(page, "Move all").ClickAsync();
            await page.GetByLabel("To queue").FillAsync("deployed-manual");
            await Chromium.CheckLayoutAsync(page, "move-all");
            await Button(page, "Move jobs").ClickAsync();
            await Expect(page.GetByText("1 job moved.")).ToBeVisibleAsync();
        });
        Assert.Equal(
            (1, 1),
            (await cluster.CountAsync("deployed", "dead"), await cluster.CountAsync("deployed-manual", "ready"))
        );
    }

    [Fact]
    public async Task JobsAreFilteredByScheduleAndBySeveralStates()
    {
        await cluster.PutAsync("v1/schedules/yearly", """{"cron":"0 0 29 2 *","queue":"periodic","job":{"type":"Yearly"}}""");
        await cluster.PostAsync("v1/schedules/yearly/run", "{}");
        await cluster.DeleteAsync($"v1/jobs/{await EnqueueAsync("periodic", "{}")}");
        await chromium.VisitAsync(cluster.Http(1), "jobs?queue=periodic&state=cancelled", async page =>
        {
            await page.GetByLabel("Filter by").SelectOptionAsync("Another state");
            await page.GetByLabel("Value").SelectOptionAsync("ready");
            await Button(page, "Add filter").ClickAsync();
            await Expect(page.Locator(".jobs tbody tr")).ToHaveCountAsync(2);
            await AddFilterAsync(page, "Schedule", "yearly");
            await Expect(page.Locator(".jobs tbody tr")).ToHaveCountAsync(1);
            await Button(page, "Cancel all").ClickAsync();
            await Expect(page.Locator("dialog h2")).ToHaveTextAsync("Cancel 1 ready job in periodic with schedule yearly?");
        });
    }

    [Fact]
    public async Task AnOperationShowsWhyItSkippedJobs()
    {
        await EnqueueAsync("skipping", """{"maxAttempts":1,"unique":{"key":"k"}}""");
        await RunNextAsync("skipping", "nack");
        await CreateDeadJobAsync("Declined", "skipping");
        await EnqueueAsync("skipping", """{"unique":{"key":"k"}}""");
        await chromium.VisitAsync(cluster.Http(1), "jobs?queue=skipping&state=dead", async page =>
        {
            await ConfirmAsync(page, "Retry all", "Retry jobs");
            await Expect(page.Locator(".notice.operation"))
                .ToContainTextAsync("1 job retried. 1 job skipped (unique key in use).");
        });
    }

    [Fact]
    public async Task ThePagesOfALongCountAreAddedUp()
    {
        await CreateDeadJobAsync("Declined", "paged");
        await chromium.VisitAsync(cluster.Http(1), "jobs?queue=paged", async page =>
        {
            var requests = System.Threading.Channels.Channel.CreateUnbounded<IRoute>();
            await page.RouteAsync("**/v1/jobs/count?*", route => requests.Writer.TryWrite(route));
            await Button(page, "Delete all").ClickAsync();
            await Expect(page.Locator("dialog h2")).ToHaveTextAsync("Counting…");
            await (await requests.Reader.ReadAsync()).FulfillAsync(
                new() { Json = JsonNode.Parse("""{"count":40,"next":"n","searchedPercent":37}""") }
            );
            await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("37% searched, 40 jobs so far.");
            await (await requests.Reader.ReadAsync()).FulfillAsync(new() { Json = new { count = 2 } });
            await Expect(page.Locator("dialog h2")).ToContainTextAsync("Delete 42 ");
        });
    }

    [Fact]
    public async Task AListOpensInTheOrderOfItsState()
    {
        foreach ((string type, int hours) in new[] { ("Second", 2), ("First", 1), ("Third", 3) })
            await EnqueueAsync("ordered", $$"""{"type":"{{type}}","delayMs":{{hours * 3_600_000}}}""");
        await chromium.VisitAsync(cluster.Http(1), "jobs?queue=ordered&state=scheduled", async page =>
        {
            ILocator rows = page.Locator(".jobs tbody tr");
            await Expect(rows).ToContainTextAsync(["First", "Second", "Third"]);
            await Expect(page.Locator(".order option:checked")).ToHaveTextAsync("Next due first");
            await page.Locator(".order select").SelectOptionAsync("Newest first");
            await Expect(rows).ToContainTextAsync(["Third", "First", "Second"]);
            await page.Locator(".order select").SelectOptionAsync("Oldest first");
            await Expect(rows).ToContainTextAsync(["Second", "First", "Third"]);
        });
    }

    [Fact]
    public async Task ASlowListIsRefreshedOnlyOnRequest()
    {
        await EnqueueAsync("slow", "{}");
        await chromium.VisitAsync(cluster.Http(1), "cluster", async page =>
        {
            int reads = 0;
            await page.RouteAsync("**/v1/jobs?*", async route =>
            {
                reads++;
                await Task.Delay(1200);
                await route.ContinueAsync();
            });
            await page.GotoAsync(new Uri(cluster.Http(1), "#/jobs?queue=slow").AbsoluteUri);
            await Expect(page.GetByText("This list was slow to read")).ToBeVisibleAsync();
            await EnqueueAsync("slow", "{}");
            // The queues are sampled every two seconds, so the list would have been read again meanwhile.
            for (int i = 0; i < 4; i++)
                await page.WaitForResponseAsync("**/v1/queues?*");
            Assert.Equal(1, reads);
            await Chromium.CheckLayoutAsync(page, "slow-list");
            await Button(page, "Refresh this list").ClickAsync();
            await Expect(page.Locator(".jobs tbody tr")).ToHaveCountAsync(2);
        });
    }
}
