using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Time.Testing;
using Microsoft.Playwright;
using RaftQueue.Testing;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Opens the dashboard after a workload has run. The node runs in this process, so that a day takes seconds.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed partial class HistoryTests : IAsyncLifetime
{
    /// <summary>09:00 in the browser's time zone.</summary>
    private static readonly DateTimeOffset Start = new(2026, 12, 1, 8, 0, 0, TimeSpan.Zero);

    private static readonly (string Queue, string Type)[] Types =
    [
        .. Of("billing", "ChargeCard CreateInvoice RefundOrder SyncLedger UpdateTaxRates"),
        .. Of("mail", "SendDigest SendInvite SendReceipt SendReminder SendWelcome"),
        .. Of("media", "ExtractText RenderPdf ResizeImage ScanUpload TranscodeClip"),
        .. Of("search", "IndexPage IndexProduct PurgeCache RebuildSitemap UpdateRanking"),
    ];

    private readonly FakeTimeProvider _time = new(Start);
    private readonly Chromium _chromium;
    private readonly InProcessNode _node;

    public HistoryTests(Chromium chromium) => (_chromium, _node) = (chromium, new InProcessNode(_time));

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _node.DisposeAsync().AsTask();

    [Fact]
    public async Task TheSlowAndTheFailingTypeAndTheirStartsAreFoundWithinTwoClicks()
    {
        await RunDayAsync(slowFromQuarter: 58, failingFromQuarter: 73);
        await VisitAsync("overview", async page =>
        {
            ILocator types = page.GetByLabel("Job types").Locator("tbody a");
            await Expect(types).ToHaveCountAsync(20);
            await Chromium.SaveScreenshotsAsync(page, "overview");
            await types.First.ClickAsync();
            await Expect(page.Locator("h1")).ToHaveTextAsync("RenderPdf");
            await ExpectAtAsync(page, "Run time", 57, @"23:15.*23:30.*Median \d+ ms");
            await ExpectAtAsync(page, "Run time", 58, @"23:30.*23:45.*Median [\d.]+ s");
            await Chromium.SaveScreenshotsAsync(page, "slow");

            await page.GoBackAsync();
            await page.GetByRole(AriaRole.Link, new() { Name = "Failure rate" }).ClickAsync();
            await Expect(types.First).ToHaveTextAsync("ChargeCard");
            await types.First.ClickAsync();
            await ExpectAtAsync(page, "Failures", 72, "3:00.*3:15.*Failed attempts 0");
            await ExpectAtAsync(page, "Failures", 73, "3:15.*3:30.*Failed attempts [1-9]");

            await page.GetByRole(AriaRole.Link, new() { Name = "Dead jobs" }).ClickAsync();
            await Expect(page.GetByLabel("Failure reasons")).ToContainTextAsync("Gateway unavailable");
            await Expect(page.Locator("td[data-label=Duration]").First).ToContainTextAsync("ms");
            await page.GetByRole(AriaRole.Link, new() { Name = "billing" }).First.ClickAsync();
            await Expect(types).ToHaveCountAsync(5);
            await Chromium.SaveScreenshotsAsync(page, "queue");
            await Chromium.AssertAccessibleAsync(page);
        });
    }

    [Fact]
    public async Task AStuckWorkerIsNamedInsteadOfAdvisingToStartOne()
    {
        await PostAsync("queues/reports/jobs", new { type = "Export", timeoutMs = 20_000 });
        for (int copy = 0; copy < 3; copy++)
        {
            Assert.Single(await LeaseAsync("reports"));
            await AdvanceAsync(20, 280);
        }

        await VisitAsync("workers", async page =>
        {
            const string Diagnosis = "The worker web-1 last took a job from reports 5 min ago, and 3 attempts timed out";
            await Expect(page.GetByText(Diagnosis)).ToBeVisibleAsync();
            await Expect(page.GetByText("Start a worker")).ToHaveCountAsync(0);
            await page.GotoAsync($"{InProcessNode.Address}/#/queues/reports");
            await Expect(page.Locator("h1")).ToHaveTextAsync("reports");
            await Expect(page.GetByText(Diagnosis)).ToBeVisibleAsync();
            await Expect(page.GetByText("Start a worker")).ToHaveCountAsync(0);
            await Chromium.SaveScreenshotsAsync(page, "stuck");
        });
    }

    [Fact]
    public async Task AJobShowsItsTimelineAndExplainsAnExpiredLease()
    {
        JsonNode job = await PostAsync("queues/reports/jobs", new { type = "Export", maxAttempts = 2 });
        await AdvanceAsync(12);
        JsonNode? token = Assert.Single(await LeaseAsync("reports"))!["lease"]!["token"];
        await AdvanceAsync(5);
        await PostAsync("leases/nack", new { nacks = new[] { new { token, delayMs = 30_000 } } });
        await AdvanceAsync(40);
        Assert.Single(await LeaseAsync("reports"));
        await AdvanceAsync(60, 100);
        await VisitAsync($"jobs/{job["id"]}", async page =>
        {
            await Expect(page.GetByLabel("Timeline").Locator("li small"))
                .ToHaveTextAsync([
                    "started after 12 s, failed after 5 s",
                    "backoff 30 s, waited 10 s, lease expired after 1 min",
                ]);
            await Expect(page.GetByText("usually means that the worker crashed").First).ToBeVisibleAsync();
            await Chromium.SaveScreenshotsAsync(page, "timeline");
            await Chromium.AssertAccessibleAsync(page);
        });
    }

    [Fact]
    public async Task TheTimelineOfARetriedSuccessShowsNoEarlierAttempts()
    {
        JsonNode job = await PostAsync("queues/reports/jobs", new { type = "Export" });
        await AdvanceAsync(12);
        JsonNode? token = Assert.Single(await LeaseAsync("reports"))!["lease"]!["token"];
        await AdvanceAsync(5);
        await PostAsync("leases/ack", new { acks = new[] { new { token } } });
        await PostAsync($"jobs/{job["id"]}/retry", new { });
        await VisitAsync($"jobs/{job["id"]}", page =>
            Expect(page.GetByLabel("Timeline").Locator("li small").First)
                .ToHaveTextAsync("started after 12 s, succeeded after 5 s")
        );
    }

    /// <summary>A node in this process cannot crash, so the test adds the gap to the node's response.</summary>
    [Fact]
    public async Task AGapIsNamedAndShaded()
    {
        const string ShadedHours = """
            plot => {
              const canvas = plot.parentElement.querySelector('canvas');
              const { data } = canvas.getContext('2d').getImageData(plot.offsetLeft, plot.offsetTop + 3, plot.offsetWidth, 1);
              const opaque = data.filter((value, index) => index % 4 === 3 && value > 0).length;
              return Math.round((24 * opaque) / plot.offsetWidth);
            }
            """;
        await PostAsync("queues/reports/jobs", new { type = "Export" });
        using HttpClient http = Connect();
        JsonNode stats = (await http.GetReplyAsync("/v1/stats?queue=reports&period=day")).Json;
        stats["gaps"]!.AsArray().Add(new JsonObject { ["from"] = Start.AddHours(-8), ["to"] = Start.AddHours(-2) });
        await VisitAsync("cluster", async page =>
        {
            await page.RouteAsync("**/v1/stats?*", route => route.FulfillAsync(new() { Json = stats }));
            await page.GotoAsync($"{InProcessNode.Address}/#/queues/reports");
            await Expect(page.GetByText("history is incomplete for")).ToContainTextAsync("07:00");
            ILocator plot = page.GetByRole(AriaRole.Region, new() { Name = "Failures" }).Locator(".u-over");
            await Run.UntilAsync("six hours are shaded", async () => await plot.EvaluateAsync<int>(ShadedHours) == 6);
            await Chromium.SaveScreenshotsAsync(page, "gap");
        });
    }

    private static IEnumerable<(string, string)> Of(string queue, string types) => types.Split(' ').Select(type => (queue, type));

    private static async Task ExpectAtAsync(IPage page, string chart, int quarter, string pattern)
    {
        ILocator card = page.GetByRole(AriaRole.Region, new() { Name = chart });
        ILocator plot = card.Locator(".u-over");
        await plot.HoverAsync();
        await plot.HoverAsync(
            new()
            {
                Position = new() { X = (await plot.BoundingBoxAsync())!.Width * (quarter + 0.5f) / 96, Y = 20 },
            }
        );
        await Expect(card).ToHaveTextAsync(new System.Text.RegularExpressions.Regex(pattern, default, Run.DefaultTimeout));
    }

    private async Task RunDayAsync(int slowFromQuarter, int failingFromQuarter)
    {
        var random = new Random(1);
        for (int quarter = 0; quarter < 96; quarter++)
        {
            _time.SetUtcNow(Start.AddMinutes(15 * quarter));
            foreach ((int index, (string queue, string type)) in Types.Index())
            {
                int count = random.Next(4, 7) + (int)(index % 4 * (1 + Math.Sin(quarter * Math.PI / 48)));
                await PostAsync($"queues/{queue}/jobs", new { jobs = Enumerable.Repeat(new { type, maxAttempts = 2 }, count) });
                _time.Advance(TimeSpan.FromMilliseconds(random.Next(5, 60)));
                int runMs = type == "RenderPdf" && quarter >= slowFromQuarter ? 4_000 : 60 + (index * 137 % 500);
                bool isFailing = type == "ChargeCard" && quarter >= failingFromQuarter;
                for (int failures = 1; failures > 0; )
                {
                    JsonNode?[] tokens = [.. (await LeaseAsync(queue)).Select(job => job!["lease"]!["token"])];
                    _time.Advance(TimeSpan.FromMilliseconds(random.Next(runMs, runMs * 3 / 2)));
                    failures =
                        isFailing ? tokens.Length * 3 / 4
                        : index % 7 == 5 && random.Next(20) == 0 ? tokens.Length / 4
                        : 0;
                    var nacks = tokens[..failures]
                        .Select(token => new
                        {
                            token,
                            error = "Gateway unavailable",
                            delayMs = 0,
                        });
                    if (failures > 0)
                        await PostAsync("leases/nack", new { nacks });
                    if (tokens.Length > 0)
                        await PostAsync("leases/ack", new { acks = tokens[failures..].Select(token => new { token }) });
                }
            }
        }
    }

    /// <summary>Advances the clock in steps. The request after each step makes the node fire its timers.</summary>
    private async Task AdvanceAsync(params int[] seconds)
    {
        foreach (int step in seconds)
        {
            _time.Advance(TimeSpan.FromSeconds(step));
            await LeaseAsync("empty");
        }
    }

    private async Task<JsonArray> LeaseAsync(string queue) =>
        (
            await PostAsync(
                "leases",
                new
                {
                    queues = new[] { queue },
                    maxJobs = 100,
                    leaseMs = 60_000,
                    worker = "web-1",
                }
            )
        )["jobs"]!.AsArray();

    private HttpClient Connect() => new(_node.CreateHandler()) { BaseAddress = new Uri(InProcessNode.Address) };

    private async Task<JsonNode> PostAsync(string path, object body)
    {
        using HttpClient http = Connect();
        Reply response = await http.PostAsync($"/v1/{path}", JsonSerializer.Serialize(body));
        Assert.True(response.Status < 300, response.Text);
        return response.Json;
    }

    private Task VisitAsync(string view, Func<IPage, Task> visit) =>
        _chromium.VisitAsync(new Uri(InProcessNode.Address), view, visit, async page =>
        {
            await page.SetViewportSizeAsync(1440, 800);
            await page.Clock.SetSystemTimeAsync(_time.GetUtcNow().UtcDateTime);
            await page.RouteAsync("**/*", async route =>
            {
                using HttpClient http = Connect();
                Reply response = await http.GetReplyAsync(new Uri(route.Request.Url).PathAndQuery);
                string type = $"{response.Message.Content.Headers.ContentType}";
                await route.FulfillAsync(
                    new()
                    {
                        Status = response.Status,
                        ContentType = type,
                        BodyBytes = response.Body,
                    }
                );
            });
        });
}
