using System.Text.Json;
using Microsoft.Playwright;
using RaftQueue.Cli.Tests;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Tests finding and retrying the failed steps of a flow. Set SCREENSHOTS to a directory to save images.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class FlowTests(Chromium chromium, LocalCluster cluster) : IClassFixture<LocalCluster>
{
    [Theory]
    [InlineData(1280)]
    [InlineData(390)]
    public async Task TheFailedStepOfALargeFlowIsFoundAndRetriedInFiveClicks(int width)
    {
        string publish = await CreateFlowAsync("films", scenes: 197, failing: [120]);
        await chromium.VisitAsync(cluster.Http(1), "overview", async page =>
        {
            int clicks = 0;
            Task ClickAsync(ILocator target)
            {
                clicks++;
                return target.ClickAsync();
            }

            await page.SetViewportSizeAsync(width, 800);
            await ClickAsync(page.GetByRole(AriaRole.Link, new() { Name = "Dead" }));
            // The user opens a job that only died with its dependencies, which is the longest way to the cause.
            await ClickAsync(page.GetByRole(AriaRole.Link, new() { Name = "JoinScenes #" }));
            await Expect(page.GetByRole(AriaRole.Definition).GetByRole(AriaRole.Link, new() { Name = "ConvertScene #" }).First)
                .ToBeVisibleAsync();
            await SaveAsync(page, $"join-{width}");
            await ClickAsync(page.GetByRole(AriaRole.Link, new() { Name = "View flow" }));
            ILocator graph = page.GetByRole(AriaRole.Region, new() { Name = "Graph" });
            await Expect(graph.GetByRole(AriaRole.Button)).ToHaveAccessibleNameAsync("ConvertScene 196 jobs 196 succeeded");
            await Expect(graph.GetByRole(AriaRole.Link)).ToHaveCountAsync(4);
            await SaveAsync(page, $"flow-{width}");
            await AssertAccessibleAsync(page, width);

            await ClickAsync(graph.GetByRole(AriaRole.Link, new() { Name = "Failed" }));
            await Expect(page.GetByText("UnsupportedCodec").First).ToBeVisibleAsync();
            await Expect(page.GetByRole(AriaRole.Definition).GetByRole(AriaRole.Link, new() { Name = "SplitFilm #" }))
                .ToBeVisibleAsync();
            await SaveAsync(page, $"step-{width}");
            await AssertAccessibleAsync(page, width);
            await ClickAsync(page.GetByRole(AriaRole.Button, new() { Name = "Retry flow" }));
            await Expect(page.GetByText("Retried 1 failed step.")).ToBeVisibleAsync();
            Assert.InRange(clicks, 1, 5);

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
