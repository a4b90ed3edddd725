using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

public sealed partial class SchedulesTests
{
    [Fact]
    public async Task ABackfillEnqueuesTheListedTimesOnceEvenIfItsResponseIsLost()
    {
        await PutEndedAsync("backfilled", everyMonths: 1);
        await chromium.VisitAsync(cluster.Http(1), "schedules/backfilled", async page =>
        {
            await Expect(Row(page, "backfilled").Locator(".state")).ToHaveTextAsync("ended");
            await PressAsync(page, "Backfill backfilled");
            await ListTimesAsync(page, "2024-06-01T00:00");
            await Expect(page.Locator("dialog")).ToContainTextAsync("no occurrence");
            await ListTimesAsync(page, "2024-02-29T09:01");
            await Expect(page.Locator(".occurrences li")).ToHaveCountAsync(1);
            await Field(page, "From (America/New_York)").FillAsync("2024-02-29T09:00");
            await Expect(page.Locator("dialog button")).ToHaveTextAsync(["Cancel", "List times"]);
            await PressAsync(page, "List times");
            await Expect(page.Locator(".occurrences li"))
                .ToHaveTextAsync(["29 Feb 2024, 09:00:00 GMT-5", "31 Mar 2024, 09:00:00 GMT-4"]);
            await Expect(page.Locator("dialog")).ToContainTextAsync("Occurrences that have already run are repeated");
            await Chromium.CheckLayoutAsync(page, "backfill");
            Assert.Empty(await OccurrencesAsync("backfilled"));

            await page.RouteAsync("**/backfill", LoseResponseAsync, new() { Times = 1 });
            await PressAsync(page, "Enqueue 2 jobs");
            await Expect(page.Locator("dialog [role=alert]")).ToContainTextAsync("HTTP 502");
            await PressAsync(page, "Enqueue 2 jobs");
            await Expect(page.Locator("dialog")).ToContainTextAsync("2 jobs enqueued.");
            Assert.Equal(["2024-02-29T14:00:00.000Z", "2024-03-31T13:00:00.000Z"], await OccurrencesAsync("backfilled"));
            await Link(page, "View the schedule's jobs").ClickAsync();
            await Expect(page.Locator(".jobs tbody tr")).ToHaveCountAsync(2);
        });
    }

    [Fact]
    public async Task ABackfillEnqueuesNothingIfTheScheduleChangedAfterItsTimesWereListed()
    {
        await PutEndedAsync("outdated", everyMonths: 2);
        await chromium.VisitAsync(cluster.Http(1), "schedules/outdated", async page =>
        {
            await PressAsync(page, "Backfill outdated");
            await ListTimesAsync(page, "2024-01-01T00:00");
            await Expect(page.Locator(".occurrences li")).ToHaveCountAsync(2);
            await PutEndedAsync("outdated", everyMonths: 1);
            await PressAsync(page, "Enqueue 2 jobs");
            await Expect(page.Locator("dialog [role=alert]")).ToContainTextAsync("Nothing was enqueued");
            Assert.Empty(await OccurrencesAsync("outdated"));
            await PressAsync(page, "List times");
            await PressAsync(page, "Enqueue 3 jobs");
            await Expect(page.Locator("dialog")).ToContainTextAsync("3 jobs enqueued.");
        });
    }

    private static async Task ListTimesAsync(IPage page, string from)
    {
        await Field(page, "From (America/New_York)").FillAsync(from);
        await PressAsync(page, "List times");
    }

    private Task<JsonElement> PutEndedAsync(string name, int everyMonths) =>
        cluster.PutAsync(
            $"v1/schedules/{name}",
            $$"""
            {
              "everyMonths": {{everyMonths}}, "timeZone": "America/New_York", "queue": "billing",
              "startAt": "2024-01-31T09:00:00-05:00", "endAt": "2024-04-15T00:00:00Z"
            }
            """
        );

    private async Task<IEnumerable<string>> OccurrencesAsync(string name) =>
        (await cluster.GetAsync($"v1/jobs?schedule={name}"))
            .GetProperty("jobs")
            .EnumerateArray()
            .Select(job => $"{job.GetProperty("scheduledFor")}")
            .Order(StringComparer.Ordinal);
}
