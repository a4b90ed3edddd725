using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

public sealed partial class FlowTests
{
    [Fact]
    public async Task AJobShowsItsMessagesAndTheOneThatItAwaits()
    {
        JsonElement id = (await cluster.PostAsync("v1/queues/receiving/jobs", """{"payload":7}""")).GetProperty("id");
        await cluster.PostAsync($"v1/jobs/{id}/messages", """{"name":"paid","payload":{"receipt":12345678901234567890}}""");
        await ReleaseNextAsync(
            "receiving",
            """
            "delayMs":604800000,"reason":"Receiving: \"shipped\"","awaitMessage":{"name":"shipped","index":0},"resumeState":
            {"receives":{"payment":{"message":"paid","deadline":1,"index":0},"parcel":{"message":"shipped","deadline":1}}}
            """
        );
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            ILocator awaited = page.GetByRole(AriaRole.Region, new() { Name = "Awaited message" });
            ILocator messages = page.GetByRole(AriaRole.Region, new() { Name = "Messages" });
            await Expect(awaited).ToContainTextAsync("Waiting for a message shipped");
            await Expect(awaited).ToContainTextAsync("It times out in 6 d");
            await Expect(messages).ToContainTextAsync("12345678901234567890");
            await SaveAsync(page, "waiting-for-message");
            await AssertAccessibleAsync(page, 1280);

            await cluster.PostAsync($"v1/jobs/{id}/messages", """{"name":"shipped"}""");
            await Expect(awaited).ToHaveCountAsync(0);
            await Expect(messages.GetByRole(AriaRole.Term)).ToContainTextAsync(["paid #0", "shipped #0"]);

            await page.GetByRole(AriaRole.Button, new() { Name = "Edit" }).ClickAsync();
            await page.GetByLabel("Payload (JSON)").FillAsync("8");
            await page.GetByLabel("The job has 2 messages").SelectOptionAsync("keep");
            await SaveAsync(page, "message-choice");
            await page.GetByRole(AriaRole.Button, new() { Name = "Save", Exact = true }).ClickAsync();
            await page.GetByRole(AriaRole.Button, new() { Name = "Save and start over" }).ClickAsync();
            await Expect(page.GetByLabel("Payload (JSON)")).ToHaveCountAsync(0);
            await Expect(messages.GetByRole(AriaRole.Term)).ToHaveCountAsync(2);

            JsonElement job = (await cluster.PostAsync("v1/leases", """{"queues":["receiving"]}""")).GetProperty("jobs")[0];
            await cluster.PostAsync(
                "v1/leases/ack",
                $$"""{"acks":[{"token":"{{job.GetProperty("lease").GetProperty("token")}}"}]}"""
            );
            await page.GetByRole(AriaRole.Button, new() { Name = "Run again" }).ClickAsync();
            ILocator dialog = page.GetByRole(AriaRole.Dialog);
            await Expect(dialog.GetByRole(AriaRole.Button, new() { Name = "Run again" })).ToBeDisabledAsync();
            await dialog.GetByLabel("The job has 2 messages").SelectOptionAsync("keep");
            await dialog.GetByRole(AriaRole.Button, new() { Name = "Go back" }).ClickAsync();
            await page.GetByRole(AriaRole.Button, new() { Name = "Run again" }).ClickAsync();
            await Expect(dialog.GetByLabel("The job has 2 messages")).ToHaveValueAsync("");
            await dialog.GetByLabel("The job has 2 messages").SelectOptionAsync("delete");
            await SaveAsync(page, "run-again-with-messages");
            await dialog.GetByRole(AriaRole.Button, new() { Name = "Run again" }).ClickAsync();
            await Expect(messages).ToHaveCountAsync(0);
        });
    }

    [Fact]
    public async Task CancellingATreeCountsItsJobsFirst()
    {
        JsonElement id = (await cluster.PostAsync("v1/queues/trees/jobs", """{"type":"Import"}""")).GetProperty("id");
        for (int i = 0; i < 2; i++)
        {
            await ReleaseNextAsync(
                "trees",
                """
                "then":[{"queue":"trees","ref":"a"},{"queue":"trees","ref":"b"}],"dependsOn":["#a","#b"]
                """
            );
        }

        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            await page.GetByRole(AriaRole.Button, new() { Name = "Cancel with children" }).ClickAsync();
            await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("Cancel 5 jobs?");
            await SaveAsync(page, "cancel-tree");
            await page.GetByRole(AriaRole.Button, new() { Name = "Cancel jobs" }).ClickAsync();
            await Expect(page.GetByText("5 jobs cancelled.")).ToBeVisibleAsync();
        });
    }

    [Fact]
    public async Task CancelAllChangesOnlyTheListedTree()
    {
        JsonElement id = (await cluster.PostAsync("v1/queues/listed/jobs", """{"type":"Import"}""")).GetProperty("id");
        await ReleaseNextAsync(
            "listed",
            """
            "then":[{"queue":"listed","ref":"a"},{"queue":"listed","ref":"b"}],"dependsOn":["#a","#b"]
            """
        );
        await cluster.PostAsync("v1/queues/unlisted/jobs", "{}");
        await chromium.VisitAsync(cluster.Http(1), $"jobs?tree={id}", async page =>
        {
            await page.GetByRole(AriaRole.Button, new() { Name = "Cancel all" }).ClickAsync();
            await SaveAsync(page, "cancel-listed-tree");
            await page.GetByRole(AriaRole.Button, new() { Name = "Cancel jobs" }).ClickAsync();
            await Expect(page.GetByText("jobs cancelled.")).ToBeVisibleAsync();
            Assert.Equal(
                (3, 1),
                (await cluster.CountAsync("listed", "cancelled"), await cluster.CountAsync("unlisted", "ready"))
            );
            await Expect(page.GetByRole(AriaRole.List, new() { Name = "Filters" })).ToContainTextAsync($"Tree: {id}");
            await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Delete all" })).ToHaveCountAsync(0);
        });
    }

    /// <summary>The API would list these, but a bulk action would select other jobs.</summary>
    [Theory]
    [InlineData("retrying=false", "cannot filter by retrying")]
    [InlineData("state=retrying&state=dead", "state")]
    public async Task AFilterThatAnActionCannotApplyIsAnError(string filter, string error)
    {
        await cluster.PostAsync("v1/queues/unfiltered/jobs", "{}");
        await chromium.VisitAsync(cluster.Http(1), $"jobs?{filter}", async page =>
        {
            await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync(error);
            await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Cancel all" })).ToHaveCountAsync(0);
            await SaveAsync(page, $"unknown-filter-{filter[..5]}");
        });
    }

    [Fact]
    public async Task TheTimelineDoesNotCallAWaitForAMessageASleep()
    {
        JsonElement id = (await cluster.PostAsync("v1/queues/timed/jobs", "{}")).GetProperty("id");
        await ReleaseNextAsync(
            "timed",
            """
            "delayMs":604800000,"reason":"Receiving: \"paid\"","awaitMessage":{"name":"paid","index":0}
            """
        );
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            await Expect(page.Locator(".timeline")).ToContainTextAsync("waiting for a message for");
            await SaveAsync(page, "timeline-of-receive");
        });
    }

    [Fact]
    public async Task AFoldShowsAllOfItsCounts()
    {
        string parts = string.Join(',', Enumerable.Repeat("""{"queue":"folded","type":"Part"}""", 100));
        JsonElement id = (await cluster.PostAsync("v1/queues/folded/jobs", """{"type":"Split"}""")).GetProperty("id");
        await ReleaseNextAsync("folded", $"\"delayMs\":600000,\"then\":[{parts}]");
        await cluster.PostAsync("v1/leases", """{"queues":["folded"],"maxJobs":20,"leaseMs":600000}""");
        for (int i = 0; i < 2; i++)
            await ReleaseNextAsync("folded", "\"delayMs\":600000");
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}?flow=graph", async page =>
        {
            ILocator fold = page.GetByRole(AriaRole.Button, new() { Name = "Part 100 jobs" });
            await Expect(fold).ToContainTextAsync("20 running");
            await SaveAsync(page, "fold-with-counts");
            Assert.False(
                await fold.EvaluateAsync<bool>(
                    "box => box.scrollHeight > box.clientHeight"
                        + " || [...box.children].some(line => line.scrollWidth > line.clientWidth)"
                )
            );
        });
    }

    private async Task ReleaseNextAsync(string queue, string members)
    {
        JsonElement job = (await cluster.PostAsync("v1/leases", $$"""{"queues":["{{queue}}"]}""")).GetProperty("jobs")[0];
        JsonElement token = job.GetProperty("lease").GetProperty("token");
        await cluster.PostAsync("v1/leases/release", $$"""{"releases":[{"token":"{{token}}",{{members}}}]}""");
    }
}
