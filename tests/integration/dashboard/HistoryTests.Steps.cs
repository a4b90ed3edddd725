using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

public sealed partial class HistoryTests
{
    private readonly List<object> _unsentLines = [];
    private TimeSpan _workerSkew;
    private string? _leaseToken;

    [Fact]
    public async Task ASucceededJobShowsItsStepsApartFromItsOwnLog()
    {
        string longName = new('n', 200);
        string job = await StartOrderAsync();
        Log(2, """Step "reserve \"<b>\u00e9\"" succeeded after 2000 ms""");
        Log(0, """Step "own" succeeded after 1 ms""", level: "info");
        Log(0, """Step "\x" succeeded after 1 ms""");
        Log(3, """Step "charge" failed after 3000 ms: TimeoutError: no response""");
        await SendAsync("nack", new { error = "TimeoutError: no response", delayMs = 0 });
        await ResumeOrderAsync(1);
        Log(4, "Step \"charge\" failed permanently after 4000 ms: Declined: no funds\n    at charge (orders.js:7)");
        Log(0, """Sleep "pause" started for 10000 ms""");
        Log(1, """Sleep "pause" started for 10000 ms""");
        await SendAsync("release", new { delayMs = 10_000 });
        await ResumeOrderAsync(10);
        Log(0, """Wait "approval" started""");
        Log(1, """Wait "approval" started""");
        await SendAsync("release", new { });
        await ResumeOrderAsync(19);
        Log(0, """Wait "approval" ended: expired""");
        Log(1, """Wait "approval" ended: expired""");
        Log(0, """Wait "parcels" started""");
        Log(7, $"""Step "{longName}" succeeded after 2000 ms""");
        await SendAsync("ack", new { });
        await VisitAsync(job, async page =>
        {
            ILocator steps = StepsOf(page);
            await Expect(steps.Locator(".name"))
                .ToHaveTextAsync(["reserve \"<b>é\"", "charge", "charge", "pause", "approval", "parcels", longName]);
            await Expect(steps.Locator("small"))
                .ToHaveTextAsync([
                    "succeeded after 2 s",
                    "failed after 3 s",
                    "failed permanently after 4 s",
                    "sleep of 10 s",
                    "waited 20 s",
                    "waited at most 5 s",
                    "succeeded after 2 s",
                ]);
            await Expect(steps.Locator(".step-error")).ToContainTextAsync(["no response", "no funds", "expired"]);
            await Expect(page.Locator(".log-line")).ToHaveCountAsync(2);
            await Expect(page.GetByText("orders.js:7")).ToBeHiddenAsync();
            await steps.Locator("summary").ClickAsync();
            await Expect(page.GetByText("orders.js:7")).ToBeVisibleAsync();
            await Chromium.SaveScreenshotsAsync(page, "steps");
            await Chromium.AssertAccessibleAsync(page);
            await Chromium.SaveScreenshotsAsync(page, "steps-phone");
        });
    }

    [Theory]
    [InlineData(-3)]
    [InlineData(3)]
    public async Task OverlappingStepsStayWithinTheirAttemptIfTheWorkersClockIsWrong(int skewHours)
    {
        _workerSkew = TimeSpan.FromHours(skewHours);
        string job = await StartOrderAsync();
        Log(4, """Step "fast" succeeded after 2000 ms""");
        Log(6, """Step "slow" succeeded after 10000 ms""");
        await SendAsync("ack", new { });
        await VisitAsync(job, async page =>
        {
            const string Tenths = "bars => bars.flatMap(bar => [bar.x, bar.width]).map(n => Math.round(n.baseVal.value / 10))";
            await Expect(StepsOf(page)).ToHaveCountAsync(2);
            int[] startsAndWidths = await StepsOf(page).Locator("rect").EvaluateAllAsync<int[]>(Tenths);
            Assert.Equal([2, 2, 0, 10], startsAndWidths);
        });
    }

    [Theory]
    [InlineData(true, "job cancelled after 2 h")]
    [InlineData(false, "job died after 2 h")]
    public async Task AnOpenWaitEndsWithItsJob(bool isCancelled, string expected)
    {
        object[] then = [new { queue = "approvals", @ref = "approval" }];
        string[] dependsOn = ["#approval"];
        string job = await StartOrderAsync();
        Log(1, """Wait "approval" started""");
        Log(1, """Step "loser" succeeded after 2000 ms""");
        await SendAsync("release", new { then, dependsOn });
        await AdvanceAsync(7200);
        await VisitAsync(job, async page =>
        {
            await Expect(StepsOf(page).First).ToContainTextAsync("waiting for 2 h");
            if (isCancelled)
                await CancelAsync(job);
            else
            {
                _leaseToken = (string?)Assert.Single(await LeaseAsync("approvals"))!["lease"]!["token"];
                await SendAsync("nack", new { dead = true });
            }

            await Expect(StepsOf(page).First).ToContainTextAsync(expected);
        });
    }

    [Fact]
    public async Task ASleepingJobShowsNoWarningAndExplainsRunNow()
    {
        string job = await StartOrderAsync();
        Log(0, """Sleep "trial" started for 86400000 ms""");
        JsonNode? resumeState = JsonNode.Parse(
            $$$"""
            {"failures":{"card":{"type":"Declined","message":"no funds","details":12345678901234567890,"continued":true}},
             "attempts":{"ship":2},"order":{"card":1},"holds":{"card":[1,5]},
             "sleeps":{"trial":{{{Start.AddDays(1).ToUnixTimeMilliseconds()}}} }}
            """
        );
        await SendAsync(
            "release",
            new
            {
                delayMs = 86_400_000,
                reason = "Sleeping: \"trial\"",
                resumeState,
            }
        );
        await AdvanceAsync(7201);
        await VisitAsync(job, async page =>
        {
            await Expect(page.GetByLabel("Current sleep")).ToContainTextAsync("on 2 Dec 2026, 09:00");
            await Expect(StepsOf(page)).ToContainTextAsync("sleeping, 2 h of 1 d");
            await Expect(page.GetByText("This job was released")).ToHaveCountAsync(0);
            await Expect(page.GetByLabel("Resume state").GetByRole(AriaRole.Definition))
                .ToContainTextAsync(["12345678901234567890", "2 failed attempts", "until 2 Dec 2026"]);
            await Chromium.SaveScreenshotsAsync(page, "sleeping");
            await page.GetByRole(AriaRole.Button, new() { Name = "Run now" }).ClickAsync();
            await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("will sleep again until 2 Dec 2026");

            await CancelAsync(job);
            await Expect(StepsOf(page)).ToContainTextAsync("job cancelled after 2 h");
            await Expect(page.GetByLabel("Current sleep")).ToHaveCountAsync(0);
        });
    }

    [Fact]
    public async Task HundredsOfStepsAreFoldedAndDroppedLinesAreReported()
    {
        string job = await StartOrderAsync();
        Log(0, """Wait "upload" started""");
        for (int line = 0; line < 5; line++)
            Log(0, new string('x', 16_000), level: "info");
        Log(1, """Wait "upload" ended""");
        Log(1, """Step "scan" failed permanently after 900 ms: Unsupported: unknown format""");
        for (int row = 1; row <= 500; row++)
            Log(row % 10 / 9, $"""Step "row {row}" succeeded after 90 ms""");
        await SendAsync("ack", new { });
        await VisitAsync(job, async page =>
        {
            await Expect(page.GetByText("Some steps may be missing")).ToBeVisibleAsync();
            await Expect(StepsOf(page)).ToHaveCountAsync(21);
            await Expect(StepsOf(page)).ToContainTextAsync(["unknown format", "row 481", "row 500"]);
            await Chromium.SaveScreenshotsAsync(page, "many-steps");
            await page.GetByRole(AriaRole.Button, new() { Name = "Show all 502" }).ClickAsync();
            await Expect(StepsOf(page)).ToHaveCountAsync(502);
            await Expect(StepsOf(page).First).ToContainTextAsync("wait ended, start not logged");
        });
    }

    private static ILocator StepsOf(IPage page) => page.GetByLabel("Steps", new() { Exact = true }).Locator("li");

    /// <summary>Enqueues and leases a job, and returns its path.</summary>
    private async Task<string> StartOrderAsync()
    {
        JsonNode job = await PostAsync("queues/orders/jobs", new { type = "Order" });
        await ResumeOrderAsync(0);
        return $"jobs/{job["id"]}";
    }

    private async Task ResumeOrderAsync(int afterSeconds)
    {
        await AdvanceAsync(afterSeconds);
        _leaseToken = (string?)Assert.Single(await LeaseAsync("orders"))!["lease"]!["token"];
    }

    private void Log(int afterSeconds, string message, string level = "step")
    {
        _time.Advance(TimeSpan.FromSeconds(afterSeconds));
        _unsentLines.Add(
            new
            {
                at = _time.GetUtcNow() + _workerSkew,
                level,
                message,
            }
        );
    }

    /// <summary>Sends the logged lines and ends the lease. This takes two calls, because a release cannot carry lines.</summary>
    private async Task SendAsync(string verb, object fields)
    {
        JsonNode item = JsonSerializer.SerializeToNode(fields)!;
        item["token"] = _leaseToken;
        await PostAsync(
            "leases/extend",
            new
            {
                extends = new[]
                {
                    new
                    {
                        token = _leaseToken,
                        leaseMs = 60_000,
                        logs = _unsentLines,
                    },
                },
            }
        );
        _unsentLines.Clear();
        JsonNode reply = await PostAsync($"leases/{verb}", new JsonObject { [$"{verb}s"] = new JsonArray(item) });
        Assert.Equal("ok", (string?)reply["results"]![0]!["status"]);
    }

    private async Task CancelAsync(string job)
    {
        using HttpClient http = Connect();
        using HttpResponseMessage response = await http.DeleteAsync(new Uri($"/v1/{job}", UriKind.Relative));
        response.EnsureSuccessStatusCode();
    }
}
