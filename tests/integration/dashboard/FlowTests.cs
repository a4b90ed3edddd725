using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Tests finding and retrying the failed steps of a flow. Set SCREENSHOTS to a directory to save images.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed partial class FlowTests(Chromium chromium, LocalCluster cluster) : IClassFixture<LocalCluster>
{
    private const string LogLine = "No decoder for the codec prores_raw";

    [Theory]
    [InlineData(1280)]
    [InlineData(390)]
    public async Task TheFailedStepOfALargeFlowIsFoundAndRetriedInFiveClicks(int width)
    {
        string publish = await CreateFlowAsync("films", scenes: 197, failing: [120]);
        await chromium.VisitAsync(cluster.Http(1), "overview", async page =>
        {
            await page.SetViewportSizeAsync(width, 800);
            await page.GetByRole(AriaRole.Link, new() { Name = "failed permanently" }).ClickAsync(); // click 1
            // The user opens a job that only died with its dependencies, which is the longest way to the cause.
            await page.GetByRole(AriaRole.Link, new() { Name = "JoinScenes #" }).ClickAsync(); // click 2
            await Expect(page.GetByRole(AriaRole.Definition).GetByRole(AriaRole.Link, new() { Name = "ConvertScene #" }).First)
                .ToBeVisibleAsync();
            await SaveAsync(page, $"join-{width}");
            await page.GetByRole(AriaRole.Link, new() { Name = "View flow" }).ClickAsync(); // click 3
            ILocator graph = page.GetByRole(AriaRole.Region, new() { Name = "Graph" });
            await Expect(graph.GetByRole(AriaRole.Button)).ToHaveAccessibleNameAsync("ConvertScene 196 jobs 196 succeeded");
            await Expect(graph.GetByRole(AriaRole.Link)).ToHaveCountAsync(4);
            await SaveAsync(page, $"flow-{width}");
            await AssertAccessibleAsync(page, width);

            await graph.GetByRole(AriaRole.Link, new() { Name = "Failed" }).ClickAsync(); // click 4
            await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Log", Exact = true }).GetByText(LogLine))
                .ToBeVisibleAsync();
            await Expect(page.GetByText("UnsupportedCodec").First).ToBeVisibleAsync();
            await Expect(page.GetByRole(AriaRole.Definition).GetByRole(AriaRole.Link, new() { Name = "SplitFilm #" }))
                .ToBeVisibleAsync();
            await SaveAsync(page, $"step-{width}");
            await AssertAccessibleAsync(page, width);
            await page.GetByRole(AriaRole.Button, new() { Name = "Retry flow" }).ClickAsync(); // click 5
            await Expect(page.GetByText("Retried 1 failed step.")).ToBeVisibleAsync();

            for (int step = 0; step < 3; step++)
                await AckAsync([Assert.Single(await LeaseAsync("films"))]);
            Assert.Equal("succeeded", (await cluster.GetAsync($"v1/jobs/{publish}")).GetProperty("state").GetString());
            await page.EvaluateAsync("document.dispatchEvent(new Event('visibilitychange'))"); // polls immediately
            await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "Flow of 200 jobs 200 succeeded" })).ToBeVisibleAsync();
        });
    }

    [Fact]
    public async Task FoldedFailuresAreReachableAndAPartialRetryIsReported()
    {
        string publish = await CreateFlowAsync("clips", scenes: 12, failing: [0, 1, 2, 3, 4, 5]);
        string root = (await cluster.GetAsync($"v1/jobs/{publish}/flow")).GetProperty("jobs")[0].GetProperty("id").GetString()!;
        JsonElement failed = (await cluster.GetAsync("v1/jobs?queue=clips&state=dead")).GetProperty("jobs")[0];
        Assert.Contains($"parent:     {root}", (await cluster.CommandAsync("job", $"{failed.GetProperty("id")}")).Ok());
        // A new job takes the unique key of the first failed step, which therefore cannot be retried.
        await cluster.PostAsync("v1/queues/clips/jobs", """{"unique":{"key":"scene-0"},"delayMs":600000}""");
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{publish}?flow=graph", async page =>
        {
            await page.GetByRole(AriaRole.Button, new() { Name = "ConvertScene 8 jobs 2 failed" }).PressAsync("Enter");
            await Expect(page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Listitem).Nth(1)).ToContainTextAsync("dead");
            await SaveAsync(page, "fold");
            await page.GetByRole(AriaRole.Button, new() { Name = "Close" }).ClickAsync();

            await page.GetByRole(AriaRole.Button, new() { Name = "Retry flow" }).ClickAsync();
            await page.GetByRole(AriaRole.Button, new() { Name = "Retry steps" }).ClickAsync();
            ILocator outcome = page.GetByRole(AriaRole.Status).Filter(new() { HasText = "Retried 5 of 6 failed steps." });
            await Expect(outcome.GetByRole(AriaRole.Link)).ToHaveAttributeAsync("href", $"#/jobs/{failed.GetProperty("id")}");
            await SaveAsync(page, "partial");
        });
        await cluster.DeleteAsync("v1/queues/clips?force=true");
    }

    [Fact]
    public async Task ARetryAsksFirstIfTheStepHasFollowUpsOrIsAnotherJob()
    {
        JsonElement charge = await cluster.PostAsync("v1/queues/charges/jobs", """{"type":"ChargeCard"}""");
        var then = new[] { new { queue = "refunds", type = "Refund" } };
        string token = (await LeaseAsync("charges"))[0];
        await PostAsync(
            "v1/leases/nack",
            new
            {
                nacks = new[]
                {
                    new
                    {
                        token,
                        dead = true,
                        then,
                    },
                },
            }
        );
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{charge.GetProperty("id")}", async page =>
        {
            ILocator dialog = page.GetByRole(AriaRole.Dialog);
            await page.GetByRole(AriaRole.Button, new() { Name = "Retry flow" }).ClickAsync();
            await Expect(dialog).ToContainTextAsync("already enqueued Refund #");
            await SaveAsync(page, "warning");
            await Chromium.AssertAccessibleAsync(page);
            await page.GetByRole(AriaRole.Button, new() { Name = "Go back" }).ClickAsync();
            Assert.Equal("dead", $"{(await cluster.GetAsync($"v1/jobs/{charge.GetProperty("id")}")).GetProperty("state")}");

            await page.GotoAsync($"{cluster.Http(1)}#/jobs/{await CreateFlowAsync("shorts", scenes: 2, failing: [1])}");
            await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "PublishFilm" })).ToBeVisibleAsync();
            await page.GetByRole(AriaRole.Button, new() { Name = "Retry flow" }).ClickAsync();
            await Expect(dialog.GetByRole(AriaRole.Listitem)).ToContainTextAsync(["ConvertScene #"]);
            await Expect(dialog).Not.ToContainTextAsync("already enqueued");
        });
        foreach (string queue in new[] { "charges", "shorts" })
            await cluster.DeleteAsync($"v1/queues/{queue}?force=true");
    }

    [Fact]
    public async Task ADeadLetteredStepOfARemovedParentIsReplacedByItsCopy()
    {
        await cluster.PutAsync("v1/queues/mail", """{"deadLetterQueue":"bounces"}""");
        await cluster.PostAsync("v1/queues/mail/jobs", """{"keepMs":0}""");
        var then = new[] { new { queue = "mail", type = "SendMail" } };
        await PostAsync("v1/leases/ack", new { acks = new[] { new { token = (await LeaseAsync("mail"))[0], then } } });
        await PostAsync("v1/leases/nack", new { nacks = new[] { new { token = (await LeaseAsync("mail"))[0], dead = true } } });
        string token = Assert.Single(await LeaseAsync("bounces"));
        JsonElement copy = (await cluster.GetAsync("v1/jobs?queue=bounces")).GetProperty("jobs")[0];
        await chromium.VisitAsync(cluster.Http(1), "overview", async page =>
        {
            // Without its slow poll, only the change of the job's state can refresh the flow.
            await page.EvaluateAsync(
                "() => { const set = setTimeout; window.setTimeout = (run, ms) => (ms >= 30000 ? 0 : set(run, ms)); }"
            );
            await page.GotoAsync($"{cluster.Http(1)}#/jobs/{copy.GetProperty("id")}");
            ILocator flow = page.GetByRole(AriaRole.Region, new() { Name = "Flow" });
            await Expect(flow).ToContainTextAsync("Flow of 2 jobs 1 running");
            await AckAsync([token]);
            await Expect(flow).ToContainTextAsync("1 succeeded");
            await Expect(flow).Not.ToContainTextAsync("Failed step");

            await page.GetByRole(AriaRole.Link, new() { Name = "View flow" }).ClickAsync();
            await Expect(page.GetByText("related through a job that no longer exists")).ToBeVisibleAsync();
            await SaveAsync(page, "siblings");
        });
    }

    private static async Task AssertAccessibleAsync(IPage page, int width)
    {
        await Chromium.AssertAccessibleAsync(page);
        await page.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Light });
        await page.SetViewportSizeAsync(width, 800);
    }

    private static async Task SaveAsync(IPage page, string name)
    {
        if (Environment.GetEnvironmentVariable("SCREENSHOTS") is { Length: > 0 } directory)
            await page.ScreenshotAsync(new() { Path = Path.Combine(directory, $"{name}.png") });
    }

    /// <summary>Runs a flow that splits a film, converts and joins the scenes, and publishes it. Returns the last job.</summary>
    private async Task<string> CreateFlowAsync(string queue, int scenes, int[] failing)
    {
        await cluster.PostAsync($"v1/queues/{queue}/jobs", """{"type":"SplitFilm"}""");
        var then = Enumerable
            .Range(0, scenes)
            .Select(scene => new
            {
                queue,
                type = "ConvertScene",
                payload = new { scene },
                unique = new { key = $"scene-{scene}" },
            });
        JsonElement split = await PostAsync(
            "v1/leases/ack",
            new { acks = new[] { new { token = (await LeaseAsync(queue))[0], then } } }
        );
        JsonElement parts = split.GetProperty("results")[0].GetProperty("then");
        JsonElement join = await PostAsync($"v1/queues/{queue}/jobs", new { type = "JoinScenes", dependsOn = parts });
        JsonElement publish = await PostAsync(
            $"v1/queues/{queue}/jobs",
            new { type = "PublishFilm", dependsOn = new[] { join.GetProperty("id") } }
        );
        string[] tokens = await LeaseAsync(queue);
        await AckAsync(tokens.Where((_, scene) => !failing.Contains(scene)));
        var nacks = failing.Select(scene => new
        {
            token = tokens[scene],
            dead = true,
            error = "UnsupportedCodec: the scene cannot be decoded",
            logs = new[] { new { message = LogLine, level = "error" } },
        });
        await PostAsync("v1/leases/nack", new { nacks });
        return publish.GetProperty("id").GetString()!;
    }

    private async Task<string[]> LeaseAsync(string queue)
    {
        JsonElement reply = await cluster.PostAsync(
            "v1/leases",
            $$"""{"queues":["{{queue}}"],"maxJobs":1000,"leaseMs":600000,"waitMs":30000}"""
        );
        return [.. reply.GetProperty("jobs").EnumerateArray().Select(job => $"{job.GetProperty("lease").GetProperty("token")}")];
    }

    private Task<JsonElement> AckAsync(IEnumerable<string> tokens) =>
        PostAsync("v1/leases/ack", new { acks = tokens.Select(token => new { token }) });

    private Task<JsonElement> PostAsync(string path, object body) => cluster.PostAsync(path, JsonSerializer.Serialize(body));
}
