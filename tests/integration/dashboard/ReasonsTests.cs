using System.Net.Sockets;
using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Tests how the failures of a .NET application are shown, grouped and retried.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class ReasonsTests(Chromium chromium, LocalCluster cluster) : IClassFixture<LocalCluster>
{
    private const string JobType = "Contoso.Library.Application.Services.Tasks.Scanner.RefreshSeriesMetadata";

    [Fact]
    public async Task FailuresAreGroupedByTheirCause()
    {
        const string Outer = "System.InvalidOperationException: Saving failed";
        Exception[] causes =
        [
            new InvalidDataException("UNIQUE constraint failed: Series.Name"),
            new AggregateException(
                new IOException("The database is locked"),
                new IOException("Second", new IOException("Third"))
            ),
            new HttpRequestException("Connection refused (covers)", new SocketException()),
        ];
        foreach (Exception cause in causes)
            await CreateDeadJobsAsync("causes", 1, _ => new InvalidOperationException("Saving failed", cause).ToString());
        string[] expected =
        [
            "System.Net.Http.HttpRequestException: Connection refused (covers)",
            "System.IO.IOException: The database is locked",
            "System.IO.InvalidDataException: UNIQUE constraint failed: Series.Name",
        ];
        await chromium.VisitAsync(cluster.Http(1), "jobs?state=dead&queue=causes", async page =>
        {
            await Expect(page.Locator(".reasons a")).ToHaveTextAsync(expected);
            await Expect(page.Locator(".jobs .error"))
                .ToHaveTextAsync(expected.SelectMany(cause => new[] { Outer, $"Caused by {cause}" }));
            await Chromium.CheckLayoutAsync(page, "causes");
            await page.Locator(".jobs td:first-child > a").First.ClickAsync();
            await Expect(page.Locator("strong.error")).ToHaveTextAsync([Outer, $"Caused by {expected[0]}"]);
        });
    }

    [Fact]
    public async Task ADeadJobsPayloadIsOnTheFirstScreenAndOurFramesAreCollapsed()
    {
        string frames = string.Concat(Enumerable.Repeat("\n   at Shop.Pay()\n   at RaftQueue.Client.StepCall`1.RunAsync()", 30));
        await CreateDeadJobsAsync("deep", 1, _ => $"Shop.DeclinedException: No funds{frames}");
        string id = (await cluster.JsonAsync("jobs", "deep")).GetProperty("id").GetString()!;
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            await page.SetViewportSizeAsync(1280, 720);
            await Expect(page.GetByLabel("Payload", new() { Exact = true })).ToBeInViewportAsync();
            await Expect(page.GetByLabel("Failure reason", new() { Exact = true })).Not.ToContainTextAsync("StepCall");
            await Chromium.CheckLayoutAsync(page, "deep-stack");
        });
    }

    [Fact]
    public async Task ALongTypeWrapsBetweenItsPartsOnAPhone()
    {
        const string BrokenOrClippedWords = """
            element => [...element.childNodes].filter(node => node instanceof Text).flatMap(node =>
              [...node.data.matchAll(/\w+/g)].filter(word => {
                const range = new Range();
                range.setStart(node, word.index);
                range.setEnd(node, word.index + word[0].length);
                return range.getClientRects().length > 1 || range.getBoundingClientRect().right > innerWidth;
              })).join()
            """;
        await CreateDeadJobsAsync("phone", 1, _ => "Microsoft.EntityFrameworkCore.DbUpdateConcurrencyException: No row changed");
        string id = (await cluster.JsonAsync("jobs", "phone")).GetProperty("id").GetString()!;
        (string View, string Selector)[] places =
        [
            ("jobs?state=dead&queue=phone", ".jobs td:first-child > a"),
            ($"jobs/{id}", "h1"),
            ("queues/phone", ".types td a"),
        ];
        foreach ((int index, (string view, string selector)) in places.Index())
        {
            await chromium.VisitAsync(cluster.Http(1), view, async page =>
            {
                await page.SetViewportSizeAsync(390, 800);
                await Expect(page.Locator(selector)).ToContainTextAsync(JobType);
                await Chromium.SaveScreenshotsAsync(page, $"long-type-{index}");
                Assert.Empty(await page.Locator(selector).EvaluateAsync<string>(BrokenOrClippedWords));
                await Chromium.AssertAccessibleAsync(page);
            });
        }
    }

    [Fact]
    public async Task TheRetryFinishesIfThePageClosesAfterOneRequest()
    {
        await CreateDeadJobsAsync("closed", 900, i => $"The shelf with the number {i} is {(i % 9 == 0 ? "gone" : "locked")}");
        await chromium.VisitAsync(cluster.Http(1), "jobs?state=dead&queue=closed", async page =>
        {
            await page.RunAndWaitForResponseAsync(
                () => RetryAsync(page, "The shelf with the number # is locked"),
                response => response.Request.Method == "POST"
            );
            await page.CloseAsync();
        });
        await Run.UntilAsync("the jobs are ready", async () => await cluster.CountAsync("closed", "ready") == 800);
        Assert.Equal(100, await cluster.CountAsync("closed", "dead"));
    }

    [Fact]
    public async Task AReasonThatIsPartOfAnotherIsRetriedInBatchesOfIds()
    {
        await CreateDeadJobsAsync("similar", 160, i => i < 150 ? "Timeout" : "Timeout after the card was charged");
        await chromium.VisitAsync(cluster.Http(1), "jobs?state=dead&queue=similar", async page =>
        {
            int posts = 0;
            page.Request += (_, request) => posts += request.Method == "POST" ? 1 : 0;
            await RetryAsync(page, "Timeout");
            await Expect(page.GetByText("150 retried")).ToBeVisibleAsync();
            Assert.Equal(2, posts);
        });
        Assert.Equal(10, await cluster.CountAsync("similar", "dead"));
    }

    [Fact]
    public async Task AllReasonsThatMatchASearchAreRetriedTogether()
    {
        string[] errors = ["Busy for 3 s", "Busy for 4 s again", "Busy for ever", "Gone"];
        await CreateDeadJobsAsync("searched", errors.Length, i => errors[i]);
        await chromium.VisitAsync(cluster.Http(1), "jobs?state=dead&queue=searched&error=Busy+for+%23+s", async page =>
        {
            await RetryAsync(page, "All matching \"Busy for # s\"");
            await Expect(page.GetByText("No dead jobs")).ToBeVisibleAsync();
        });
        Assert.Equal(2, await cluster.CountAsync("searched", "dead"));
    }

    [Fact]
    public async Task AReasonDisappearsWithItsJobs()
    {
        await CreateDeadJobsAsync("vanishing", 2, i => i == 0 ? "Locked" : "Gone");
        await chromium.VisitAsync(
            cluster.Http(1),
            "jobs?state=dead&queue=vanishing",
            async page =>
            {
                await Expect(page.Locator(".reasons a")).ToHaveCountAsync(2);
                await page.GetByRole(AriaRole.Row).Filter(new() { HasText = "Locked" }).GetByRole(AriaRole.Button).ClickAsync();
                await Expect(page.Locator(".reasons a")).ToHaveTextAsync(["Gone"]);
                await page.GetByRole(AriaRole.Button, new() { Name = "Delete all" }).ClickAsync();
                await page.GetByRole(AriaRole.Button, new() { Name = "Delete jobs" }).ClickAsync();
                await Expect(page.Locator(".reasons")).ToHaveCountAsync(0);
            },
            // Neither the regular refresh nor a slow read may decide the outcome.
            page =>
                page.AddInitScriptAsync(
                    """
                    const [set, start] = [setTimeout, Date.now()];
                    window.setTimeout = (callback, ms) => (ms >= 30000 ? 0 : set(callback, ms));
                    Date.now = () => start;
                    """
                )
        );
    }

    [Theory]
    [InlineData("sh", "Connecting…\nUploading\ncurl: access denied\n", "curl: access denied")]
    [InlineData(
        "python",
        "Starting\nTraceback (most recent call last):\n  File \"a.py\", line 1\nKeyError: 'x'\n",
        "KeyError: 'x'"
    )]
    [InlineData(
        "node",
        "/app/a.js:1\nthrow e;\n\nTypeError: no name\n    at main (a.js:1:1)\n\nNode.js v20\n",
        "TypeError: no name"
    )]
    public async Task ACommandsFailureIsNamedByTheEndOfItsErrors(string queue, string error, string headline)
    {
        await CreateDeadJobsAsync(queue, 1, _ => error);
        await chromium.VisitAsync(cluster.Http(1), $"jobs?state=dead&queue={queue}", async page =>
        {
            await Expect(page.Locator(".jobs .error")).ToHaveTextAsync([headline]);
            await Expect(page.Locator(".reasons a")).ToHaveTextAsync([headline]);
        });
    }

    private static async Task RetryAsync(IPage page, string reason)
    {
        await page.GetByRole(AriaRole.Button, new() { Name = $"Retry matching: {reason}", Exact = true }).ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Retry jobs" }).ClickAsync();
    }

    private async Task CreateDeadJobsAsync(string queue, int count, Func<int, string> errorOf)
    {
        var jobs = Enumerable.Repeat(new { type = JobType, maxAttempts = 1 }, count);
        await cluster.PostAsync($"v1/queues/{queue}/jobs", JsonSerializer.Serialize(new { jobs }));
        JsonElement leased = await cluster.PostAsync("v1/leases", $$"""{"queues":["{{queue}}"],"maxJobs":{{count}}}""");
        var nacks = leased
            .GetProperty("jobs")
            .EnumerateArray()
            .Select((job, i) => new { token = job.GetProperty("lease").GetProperty("token"), error = errorOf(i) });
        await cluster.PostAsync("v1/leases/nack", JsonSerializer.Serialize(new { nacks }));
    }
}
