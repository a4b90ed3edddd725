using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

public sealed partial class SchedulesTests
{
    [Fact]
    public async Task ANewScheduleDoesNotOverwriteThe1001st()
    {
        await PutCustomersAsync();
        await chromium.VisitAsync(cluster.Http(1), "schedules", async page =>
        {
            await CreateAsync(page, "z-1000");
            await Expect(Field(page, "Name")).ToHaveAccessibleDescriptionAsync("A schedule with this name already exists.");
            Assert.Equal("billing", await ReadAsync("z-1000", "queue"));

            await Field(page, "Name").FillAsync("z-new");
            await PressAsync(page, "Save");
            await Link(page, "z-new").ClickAsync();
            await Expect(Row(page, "z-new")).ToContainTextAsync("reports");
        });
    }

    [Theory]
    [InlineData("changed")]
    [InlineData("deleted")]
    public async Task AnOpenFormDoesNotUndoAnotherUsersChange(string change)
    {
        await cluster.PutAsync($"v1/schedules/{change}", Yearly);
        await chromium.VisitAsync(cluster.Http(1), $"schedules/{change}", async page =>
        {
            await EditAsync(page, change, type: "Mine");
            await (
                change == "deleted"
                    ? cluster.DeleteAsync("v1/schedules/deleted")
                    : cluster.PutAsync("v1/schedules/changed", """{"cron":"0 0 1 1 *","queue":"theirs"}""")
            );
            await Expect(Row(page, change).Filter(new() { HasText = "billing" })).ToHaveCountAsync(0);
            await PressAsync(page, "Save");
            await Expect(page.Locator("dialog [role=alert]")).ToContainTextAsync($"was {change} after you opened the form");
            await Expect(Field(page, "Job type")).ToHaveValueAsync("Mine");
            Assert.DoesNotContain("Mine", $"{await cluster.GetAsync($"v1/schedules?prefix={change}")}", StringComparison.Ordinal);
            await Chromium.CheckLayoutAsync(page, $"schedule-{change}");
        });
    }

    [Fact]
    public Task ASaveWhoseResponseWasLostDoesNotConflictWithItself() =>
        chromium.VisitAsync(cluster.Http(1), "schedules", async page =>
        {
            await page.RouteAsync("**/v1/schedules/lost", LoseResponseAsync, new() { Times = 1 });
            await CreateAsync(page, "lost");
            await Expect(page.Locator("dialog [role=alert]")).ToContainTextAsync("HTTP 502");
            await PressAsync(page, "Save");
            await Expect(page.GetByText("Created lost.")).ToBeVisibleAsync();
        });

    [Fact]
    public Task AMonthlyScheduleIsTypedInItsOwnZone() =>
        chromium.VisitAsync(cluster.Http(1), "schedules?prefix=monthly", async page =>
        {
            await PressAsync(page, "New schedule");
            await Field(page, "Name").FillAsync("monthly");
            await Field(page, "Queue").FillAsync("billing");
            await Field(page, "Runs").SelectOptionAsync("Monthly");
            await Field(page, "Time zone").FillAsync("America/New_York");
            await Field(page, "Start (America/New_York)").FillAsync("2036-03-09T02:30");
            await PressAsync(page, "Save");
            await Expect(Field(page, "Start (America/New_York)"))
                .ToHaveAccessibleDescriptionAsync(
                    "2036-03-09 02:30 does not exist in America/New_York, because the clocks skip it."
                );

            await Field(page, "Start (America/New_York)").FillAsync("2036-01-31T21:00");
            await Field(page, "End (America/New_York)").FillAsync("2036-11-02T01:30"); // occurs twice
            await Chromium.CheckLayoutAsync(page, "schedule-form");
            await PressAsync(page, "Save");
            await Expect(Row(page, "monthly").Locator("[data-label=Runs]"))
                .ToHaveTextAsync(
                    "monthly America/New_York from 31 Jan 2036, 21:00 until 2 Nov 2036, 01:30",
                    new() { UseInnerText = true }
                );
            Assert.Equal(
                "2036-02-01T02:00:00.000Z 2036-11-02T05:30:00.000Z 1 all",
                await ReadAsync("monthly", "startAt", "endAt", "everyMonths", "missed")
            );
        });

    /// <summary>The start is in the second pass through an hour that Berlin repeats.</summary>
    [Theory]
    [InlineData("kept-months", """ "everyMonths":3,"timeZone":"Europe/Berlin" """, "Europe/Berlin", "02:30:07.123")]
    [InlineData("kept-cron", """ "cron":"0 9 * * *","timeZone":"Asia/Kathmandu" """, "Asia/Kathmandu", "07:15:07.123")]
    [InlineData("kept-windows", """ "everyMonths":1,"timeZone":"Tokyo Standard Time" """, "UTC", "01:30:07.123")]
    [InlineData("kept-interval", """ "everyMs":3600001 """, "Europe/Berlin", "02:30:07.123")]
    public async Task SavingAnUntouchedFormChangesNothing(string name, string recurrence, string zone, string wallTime)
    {
        const string Rest = """ "startAt":"2036-10-26T01:30:07.123Z","endAt":"2040-01-01T00:00:00.001Z","queue":"billing" """;
        JsonElement before = await cluster.PutAsync($"v1/schedules/{name}", $$"""{ {{recurrence}}, {{Rest}} }""");
        await chromium.VisitAsync(cluster.Http(1), $"schedules/{name}", async page =>
        {
            await PressAsync(page, $"Edit {name}");
            await Expect(Field(page, $"Start ({zone})")).ToHaveValueAsync($"2036-10-26T{wallTime}");
            await PressAsync(page, "Save");
            await Expect(page.Locator("dialog")).ToHaveCountAsync(0);
            Assert.Equal($"{before}", $"{await cluster.GetAsync($"v1/schedules/{name}")}");

            await PressAsync(page, $"Edit {name}");
            await Field(page, $"End ({zone})").ClearAsync();
            await PressAsync(page, "Save");
            await Expect(Row(page, name)).Not.ToContainTextAsync("until");
            Assert.Equal("2036-10-26T01:30:07.123Z", await ReadAsync(name, "startAt"));
        });
    }

    internal static async Task CreateAsync(IPage page, string name)
    {
        await PressAsync(page, "New schedule");
        await Field(page, "Name").FillAsync(name);
        await Field(page, "Queue").FillAsync("reports");
        await Field(page, "Cron expression").FillAsync("0 0 1 1 *");
        await PressAsync(page, "Save");
    }

    internal static async Task EditAsync(IPage page, string name, string type)
    {
        await PressAsync(page, $"Edit {name}");
        await Field(page, "Job type").FillAsync(type);
    }

    private static ILocator Field(IPage page, string label) => page.Locator("dialog").GetByLabel(label, new() { Exact = true });

    /// <summary>Lets a request take effect, and responds like a proxy that has lost its connection.</summary>
    private static async Task LoseResponseAsync(IRoute route)
    {
        await route.FetchAsync();
        await route.FulfillAsync(new() { Status = 502 });
    }

    private async Task<string> ReadAsync(string name, params string[] fields)
    {
        JsonElement schedule = await cluster.GetAsync($"v1/schedules/{name}");
        return string.Join(' ', fields.Select(field => schedule.GetProperty(field)));
    }
}
