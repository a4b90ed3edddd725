using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>
/// Tests the schedules view. The browser is in Berlin. The names of all schedules sort before those of the thousand customers,
/// so each test finds its own on the first page.
/// </summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed partial class SchedulesTests(Chromium chromium, LocalCluster cluster) : IClassFixture<LocalCluster>
{
    private const string Yearly = """{"cron":"0 0 1 1 *","queue":"billing"}""";

    [Fact]
    public async Task SchedulesArePagedAndSearchedAndEachRefreshReadsOnePage()
    {
        await PutCustomersAsync();
        await chromium.VisitAsync(cluster.Http(1), "schedules", async page =>
        {
            var lists = new ConcurrentQueue<string>();
            page.Request += (_, request) => lists.Enqueue(request.Url);
            ILocator names = page.Locator(".schedules strong");
            await Expect(names).ToHaveCountAsync(50);
            await page.GetByLabel("Name starts with").FillAsync("z-09");
            await page.GetByLabel("In queue").FillAsync("billing");
            await PressAsync(page, "Search");
            await Expect(names.First).ToHaveTextAsync("z-0900");
            await Expect(page.Locator("h2")).ToContainTextAsync("on this page");
            await Link(page, "Next page").ClickAsync();
            await page.ReloadAsync();
            await Expect(names).ToHaveTextAsync(Enumerable.Range(950, 50).Select(number => $"z-0{number}"));
            await Expect(page.GetByLabel("In queue")).ToHaveValueAsync("billing");
            await Expect(Link(page, "Next page")).ToHaveCountAsync(0);
            await Link(page, "First page").ClickAsync();
            await Expect(page).ToHaveURLAsync($"{cluster.Http(1)}#/schedules?prefix=z-09&queue=billing");

            await page.GetByLabel("Name starts with").FillAsync("<b>");
            await PressAsync(page, "Search");
            await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("prefix");
            await page.GetByLabel("Name starts with").FillAsync("z-");
            await page.GetByLabel("In queue").FillAsync("nowhere");
            await PressAsync(page, "Search");
            await Expect(page.GetByText("No schedules in nowhere whose name starts with z-.")).ToBeVisibleAsync();
            await page.GoBackAsync();
            await Expect(page.GetByLabel("Name starts with")).ToHaveValueAsync("<b>");
            Assert.All(lists.Where(url => url.Contains("v1/schedules", StringComparison.Ordinal)), url =>
                Assert.EndsWith("limit=50", url, StringComparison.Ordinal)
            );
        });
    }

    [Fact]
    public async Task AJobLeadsToItsScheduleAndBackEvenAfterADeletion()
    {
        await cluster.PutAsync("v1/schedules/linked", Yearly);
        await cluster.PutAsync("v1/schedules/linked-too", Yearly);
        await cluster.PostAsync("v1/schedules/linked-too/run", "{}");
        JsonElement job = await cluster.PostAsync("v1/schedules/linked/run", "{}");
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{job.GetProperty("id")}", async page =>
        {
            await Link(page, "linked").ClickAsync();
            await Expect(page.Locator(".schedules strong")).ToHaveTextAsync(["linked"]);
            await Link(page, "Jobs of linked").ClickAsync();
            await Expect(page.Locator(".jobs tbody tr")).ToHaveCountAsync(1);
            await page.GoBackAsync();
            await PressAsync(page, "Delete linked");
            await PressAsync(page, "Delete");
            await Link(page, "its jobs").ClickAsync();
            await Expect(page.Locator($".jobs a[title='{job.GetProperty("id")}']")).ToBeVisibleAsync();
        });
    }

    [Theory]
    [InlineData("return", "Run now added no job, because it duplicates")]
    [InlineData("replace", "Run now replaced")]
    public async Task RunNowSaysThatItsJobWasADuplicate(string onConflict, string expected)
    {
        string name = $"duplicate-{onConflict}";
        await cluster.PutAsync(
            $"v1/schedules/{name}",
            $$"""{"cron":"0 0 1 1 *","queue":"billing","job":{"unique":{"key":"{{name}}","onConflict":"{{onConflict}}"} } }"""
        );
        await chromium.VisitAsync(cluster.Http(1), "schedules", async page =>
        {
            ILocator notice = Row(page, name).GetByRole(AriaRole.Status);
            await PressAsync(page, $"Run now: {name}");
            await Expect(Row(page, name)).ToContainTextAsync("ready");
            await Expect(notice).ToHaveCountAsync(0);
            await PressAsync(page, $"Run now: {name}");
            await Expect(notice).ToContainTextAsync(expected);
            JsonElement job = (await cluster.GetAsync($"v1/schedules/{name}")).GetProperty("lastJob");
            await Expect(notice.GetByRole(AriaRole.Link)).ToHaveAttributeAsync("href", $"#/jobs/{job}");
            await Chromium.CheckLayoutAsync(page, name);
        });
    }

    [Fact]
    public async Task ALongZoneLeavesTheButtonsInViewAt1280Pixels()
    {
        await cluster.PutAsync(
            "v1/schedules/a-long-zone",
            """{"cron":"0 9 1-7 * mon","timeZone":"America/Argentina/ComodRivadavia","queue":"subscription-invoices"}"""
        );
        await cluster.PostAsync("v1/schedules/a-long-zone/run", "{}");
        await chromium.VisitAsync(cluster.Http(1), "schedules", async page =>
        {
            await page.SetViewportSizeAsync(1280, 1000);
            await Expect(Row(page, "a-long-zone")).ToContainTextAsync("ready");
            await Expect(page.GetByLabel("Delete a-long-zone")).ToBeInViewportAsync(new() { Ratio = 1 });
            Assert.True(await page.GetByLabel("All schedules").EvaluateAsync<bool>("box => box.scrollWidth <= box.clientWidth"));
        });
    }

    internal static Task PressAsync(IPage page, string name) =>
        page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true }).ClickAsync();

    private static ILocator Link(IPage page, string name) => page.GetByRole(AriaRole.Link, new() { Name = name, Exact = true });

    private static ILocator Row(IPage page, string name) => page.Locator($"tr:has(strong[title='{name}'])");

    /// <summary>Stores 1,001 schedules, from z-0000 to z-1000.</summary>
    private Task PutCustomersAsync() =>
        Parallel.ForAsync(0, 1001, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (number, _) =>
            await cluster.PutAsync($"v1/schedules/z-{number:0000}", Yearly)
        );
}
