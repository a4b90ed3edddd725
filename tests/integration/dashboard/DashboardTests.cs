using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Tests the dashboard in a browser against a three-node cluster.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class DashboardTests(Chromium chromium, LocalCluster cluster) : IClassFixture<LocalCluster>
{
    [Fact]
    public async Task UpcomingRunsAreListedInTimeOrder()
    {
        await cluster.PutAsync("v1/schedules/early", """{"cron":"0 5 * * *","timeZone":"Europe/Berlin","queue":"reports"}""");
        await cluster.PutAsync("v1/schedules/night", """{"cron":"0 3 * * *","timeZone":"Europe/Berlin","queue":"reports"}""");
        await cluster.PutAsync("v1/schedules/often", """{"everyMs":60000,"queue":"reports"}""");
        await chromium.VisitAsync(cluster.Http(1), "schedules", async page =>
        {
            ILocator runs = page.GetByRole(AriaRole.List)
                .Filter(new() { HasText = "in queue reports" })
                .GetByRole(AriaRole.Listitem);
            await Expect(runs.Filter(new() { HasText = "03:00" })).ToContainTextAsync("night");
            await Expect(runs.Filter(new() { HasText = "05:00" })).ToContainTextAsync("early");
            await Expect(runs.Filter(new() { HasText = "often" })).ToHaveCountAsync(1);
            IReadOnlyList<string> texts = await runs.AllInnerTextsAsync();
            int[] hours =
            [
                .. texts
                    .Where(text => !text.Contains("often", StringComparison.Ordinal))
                    .Select(text => text.StartsWith("Today", StringComparison.Ordinal) ? 0 : 1),
            ];
            Assert.Equal(hours.Order(), hours);
            await page.GetByRole(AriaRole.Button, new() { Name = "Pause night" }).ClickAsync();
            await Expect(runs.Filter(new() { HasText = "night" })).ToHaveCountAsync(0);
        });
    }

    [Fact]
    public async Task AScheduleIsCreatedAndErrorsAppearAtTheirField() =>
        await chromium.VisitAsync(cluster.Http(2), "schedules", async page =>
        {
            await page.GetByRole(AriaRole.Button, new() { Name = "New schedule" }).ClickAsync();
            ILocator form = page.GetByRole(AriaRole.Dialog);
            await form.GetByLabel("Name").FillAsync("cleanup");
            await form.GetByLabel("Queue").FillAsync("chores");
            await form.GetByLabel("Job type").FillAsync("Sweep");
            await form.GetByLabel("Cron expression").FillAsync("0 25 * * *");
            await form.GetByLabel("Payload").FillAsync("""{"id":12345678901234567890}""");
            await form.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
            await Expect(form.GetByLabel("Cron expression"))
                .ToHaveAccessibleDescriptionAsync("25 is not a valid hour: use 0 to 23.");
            await form.GetByLabel("Cron expression").FillAsync("0 23 1-7 * mon");
            await form.GetByLabel("Day of month and day of week").SelectOptionAsync("both");
            await form.GetByLabel("Time zone").FillAsync("W. Europe Standard Time"); // a name that browsers do not support
            await form.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
            await Expect(form).ToHaveCountAsync(0);
            await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "cleanup" }))
                .ToContainTextAsync("both day fields");
            await page.GetByRole(AriaRole.Button, new() { Name = "Run now: cleanup" }).ClickAsync();
            await Expect(
                    page.GetByRole(AriaRole.Row)
                        .Filter(new() { HasText = "cleanup" })
                        .GetByRole(AriaRole.Link, new() { Name = "ready" })
                )
                .ToBeVisibleAsync();
            JsonElement job = await cluster.JsonAsync("jobs", "chores");
            Assert.Equal("""{"id":12345678901234567890}""", job.GetProperty("payload").GetRawText());
            Assert.Equal("Sweep", job.GetProperty("type").GetString());
        });

    [Theory]
    [InlineData("schedules")]
    [InlineData("jobs")]
    public Task TheHeadingStaysFirstWhenAViewRecoversFromAnError(string view) =>
        chromium.VisitAsync(cluster.Http(1), "cluster", async page =>
        {
            await page.RouteAsync($"**/v1/{view}?*", route => route.FulfillAsync(new() { Status = 503 }));
            await page.GotoAsync(new Uri(cluster.Http(1), $"#/{view}").AbsoluteUri);
            await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("HTTP 503");
            await page.UnrouteAllAsync(new() { Behavior = UnrouteBehavior.Wait });
            await page.EvaluateAsync("document.dispatchEvent(new Event('visibilitychange'))"); // polls immediately
            await Expect(page.GetByRole(AriaRole.Alert)).ToHaveCountAsync(0);
            // This assertion does not retry, because the next poll would correct the order.
            Assert.Equal("heading", await page.Locator("main > :not(.notice)").First.GetAttributeAsync("class"));
        });

    [Fact]
    public async Task TokensAndTheAuditLogExplainThatTheyRequireAnAdminToken() =>
        await chromium.VisitAsync(cluster.Http(1), "tokens", async page =>
        {
            await Expect(page.GetByText("Tokens require the AdminToken setting")).ToBeVisibleAsync();
            await Expect(page.GetByRole(AriaRole.Button)).ToHaveCountAsync(0);
            await page.GetByRole(AriaRole.Link, new() { Name = "Audit" }).ClickAsync();
            await Expect(page.GetByText("Audit records require the AdminToken setting")).ToBeVisibleAsync();
        });

    [Fact]
    public async Task AWorkerIsListedWithItsJobs()
    {
        (await cluster.CommandAsync("enqueue", "slow", "1", "--type", "Convert")).Ok();
        await cluster.PostAsync("v1/leases", """{"queues":["slow"],"leaseMs":600000,"worker":"host-7"}""");
        await chromium.VisitAsync(cluster.Http(1), "workers", async page =>
        {
            ILocator worker = page.GetByRole(AriaRole.Rowgroup).Filter(new() { HasText = "host-7" });
            await Expect(worker.GetByRole(AriaRole.Link, new() { Name = "Convert" })).ToBeVisibleAsync();
            await Expect(worker).ToContainTextAsync("in 9 min");
        });
    }

    [Fact]
    public async Task AWaitingWorkerIsListedOnceTogetherWithItsJobs()
    {
        Task waiting = cluster.PostAsync("v1/leases", """{"queues":["later"],"waitMs":60000,"worker":"host-8"}""");
        await chromium.VisitAsync(cluster.Http(2), "workers", async page =>
        {
            ILocator worker = page.GetByRole(AriaRole.Rowgroup).Filter(new() { HasText = "host-8" });
            await Expect(worker.GetByRole(AriaRole.Row).Filter(new() { HasText = "Waiting for a job" }))
                .ToContainTextAsync("later");
            (await cluster.CommandAsync("enqueue", "sooner", "1", "--type", "Paint")).Ok();
            await cluster.PostAsync("v1/leases", """{"queues":["sooner"],"leaseMs":600000,"worker":"host-8"}""");
            await Expect(worker).ToContainTextAsync("1 job, waiting for more");
            await Expect(worker.GetByRole(AriaRole.Link, new() { Name = "Paint" })).ToBeVisibleAsync();
            (await cluster.CommandAsync("enqueue", "later", "1")).Ok();
            await waiting;
            await Expect(worker).ToContainTextAsync("2 jobs");
            await Expect(worker).Not.ToContainTextAsync("waiting for more");
        });
    }

    [Fact]
    public async Task TheChartIncludesHistoryFromBeforeThePageWasOpened()
    {
        (await cluster.CommandAsync("enqueue", "drawn", "1")).Ok();
        using var http = new HttpClient();
        await Run.UntilAsync("the node has counted the job", async () =>
        {
            JsonElement known = JsonElement.Parse(await http.GetStringAsync(new Uri(cluster.Http(3), "v1/throughput")));
            return known.GetProperty("enqueued").EnumerateArray().Any(count => count.GetInt32() > 0);
        });
        await chromium.VisitAsync(cluster.Http(3), "overview", page =>
            Expect(page.GetByRole(AriaRole.Img, new() { Name = "Jobs per second, last" })).ToBeVisibleAsync()
        );
    }

    [Fact]
    public async Task AQueueThatBecomesBusyTakesTheRowOfAnIdleOne()
    {
        for (int queue = 1; queue <= 9; queue++)
            await cluster.PutAsync($"v1/queues/idle-{queue}", "{}");
        await chromium.VisitAsync(cluster.Http(1), "overview", async page =>
        {
            ILocator rows = page.Locator(".bars > li > a");
            await Expect(rows).ToHaveCountAsync(8);
            string[] before = [.. await rows.AllInnerTextsAsync()];
            Assert.DoesNotContain("idle-9", before);

            await cluster.PostAsync("v1/queues/idle-9/jobs", "{}");
            await Expect(rows).ToHaveTextAsync([.. before[..^1], "idle-9"]);
        });
    }

    [Theory]
    [InlineData("overview")]
    [InlineData("queues")]
    [InlineData("queues/mail")]
    [InlineData("jobs")]
    [InlineData("jobs?state=dead")]
    [InlineData("schedules")]
    [InlineData("limits")]
    [InlineData("workers")]
    [InlineData("cluster")]
    public async Task EveryViewIsAccessibleAndFitsAPhone(string view)
    {
        (await cluster.CommandAsync("enqueue", "mail", "1")).Ok();
        await cluster.PutAsync("v1/schedules/weekly", """{"cron":"0 0 * * 1","queue":"mail"}""");
        await chromium.VisitAsync(cluster.Http(1), view, async page =>
        {
            await Expect(page.GetByText("Loading…")).ToHaveCountAsync(0);
            await Expect(page.GetByText("Loading failure reasons…")).ToHaveCountAsync(0);
            // Resize and check several times, because an element that redraws on resize may be too wide only briefly.
            await Chromium.AssertAccessibleAsync(page, resizeCount: 10);
        });
    }
}
