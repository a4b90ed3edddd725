using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

public sealed partial class FlowTests
{
    private const string ImportSteps = """
        "steps":{"count":12345678901234567890,"__proto__":null,
          "inspect":{"columns":["customer","street","postcode","city","country"],"encoding":"utf-8","separator":";"}},
        "failures":{"card":{"type":"OSError","message":"declined"}},"contains":{"step:inspect":["step:count"]},
        "cursors":{"line":800}
        """;

    [Fact]
    public async Task ALongJobShowsItsStepsAndWaitsUntilItsEventIsCompleted()
    {
        JsonElement id = (await cluster.PostAsync("v1/queues/imports/jobs", """{"type":"Import"}""")).GetProperty("id");
        await ReleaseImportAsync(
            """{"chunks":{"first":0,"count":2}}""",
            """[{"queue":"imports","type":"Chunk","ref":"a"},{"queue":"imports","type":"Chunk","ref":"b"}]""",
            """["#a","#b"]"""
        );
        string[] chunks = await LeaseAsync("imports");
        await AckAsync(chunks[..1]);
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            ILocator wait = page.GetByRole(AriaRole.Region, new() { Name = "Current wait" });
            ILocator state = page.GetByRole(AriaRole.Region, new() { Name = "Resume state" });
            await Expect(wait).ToContainTextAsync("Waiting for 1 of 2 jobs chunks");
            await Expect(state.GetByRole(AriaRole.Term))
                .ToHaveTextAsync(["count", "__proto__", "inspect", "card", "line", "chunks"]);
            await Expect(state.GetByRole(AriaRole.Definition))
                .ToContainTextAsync([
                    "12345678901234567890",
                    "no value",
                    "postcode",
                    "OSError: declined",
                    "800",
                    "1 open, 1 succeeded",
                ]);
            await SaveAsync(page, "waiting-for-jobs");

            await AckAsync(chunks[1..]);
            await ReleaseImportAsync(
                """{"chunks":{"first":0,"count":2},"approval":{"first":2,"count":1}}""",
                """[{"queue":"imports","type":"Approval","ref":"a","external":true,"expireAfterMs":604800000}]""",
                """["#a"]"""
            );
            await page.GetByRole(AriaRole.Link, new() { Name = "View flow" }).ClickAsync();
            // Only the edges from the parent are drawn, each with a second arrow for the wait.
            await Expect(page.Locator("polyline[marker-start]")).ToHaveCountAsync(3);
            await Expect(page.Locator("polyline")).ToHaveCountAsync(3);
            await SaveAsync(page, "waiting-parent");
            await page.GoBackAsync();
            await Expect(wait).ToContainTextAsync("Waiting for an event approval");
            await Expect(wait).ToContainTextAsync("It times out in 6 d");
            await SaveAsync(page, "waiting-for-event");
            await AssertAccessibleAsync(page, 1280);

            await page.GotoAsync($"{cluster.Http(1)}#/jobs?queue=imports");
            await page.GetByRole(AriaRole.Row).Filter(new() { HasText = "awaits an event" }).GetByText("Approval").ClickAsync();
            await page.GetByRole(AriaRole.Button, new() { Name = "Complete" }).ClickAsync();
            await CompleteAsync(page, "Ada");
            await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("Invalid JSON");
            await SaveAsync(page, "complete");
            await CompleteAsync(page, """{ "by": 12345678901234567890 }""");
            await Expect(page.GetByRole(AriaRole.Dialog)).ToHaveCountAsync(0);
            JsonElement approval = (await cluster.GetAsync($"v1/jobs/{id}")).GetProperty("dependencies")[2];
            Assert.Equal("""{"by":12345678901234567890}""", approval.GetProperty("result").GetRawText());

            await page.GotoAsync($"{cluster.Http(1)}#/jobs/{id}");
            await page.GetByRole(AriaRole.Button, new() { Name = "Clear resume state" }).ClickAsync();
            await page.GetByRole(AriaRole.Button, new() { Name = "Clear state" }).ClickAsync();
            await Expect(state).ToHaveCountAsync(0);
        });
    }

    private static async Task CompleteAsync(IPage page, string result)
    {
        await page.GetByLabel("Result (JSON, optional)").FillAsync(result);
        await page.GetByRole(AriaRole.Button, new() { Name = "Complete job" }).ClickAsync();
    }

    /// <summary>Leases the import job and makes it wait, as a client library does. The arguments are JSON.</summary>
    private async Task ReleaseImportAsync(string waits, string then, string dependsOn)
    {
        string token = Assert.Single(await LeaseAsync("imports"));
        string state = $$"""{{{ImportSteps}},"waits":{{waits}}}""";
        await cluster.PostAsync(
            "v1/leases/release",
            $$"""{"releases":[{"token":"{{token}}","resumeState":{{state}},"then":{{then}},"dependsOn":{{dependsOn}}}]}"""
        );
    }
}
