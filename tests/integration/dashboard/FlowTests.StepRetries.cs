using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

public sealed partial class FlowTests
{
    [Fact]
    public async Task ARetryFromAStepAsksBeforeItForgetsFinishedSteps()
    {
        const string State = """
            {"steps":{"charge":12345678901234567891,"unlock":null},"sleeps":{"grace":1797336000000},
             "failures":{"coupon":{"type":"Expired","message":"too late","continued":true},
               "ship":{"type":"TimeoutError","message":"the carrier did not respond","continued":true}},
             "after":{"sleep:grace":1,"step:charge":1,"step:ship":1,"step:unlock":2}}
            """;
        JsonElement id = (await cluster.PostAsync("v1/queues/parcels/jobs", """{"type":"Order"}""")).GetProperty("id");
        string token = Assert.Single(await LeaseAsync("parcels"));
        await cluster.PostAsync("v1/leases/nack", $$"""{"nacks":[{"token":"{{token}}","resumeState":{{State}},"dead":true}]}""");
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            ILocator retry = page.GetByRole(AriaRole.Button, new() { Name = "Retry from this step" });
            await Expect(page.GetByText("The sleep \"grace\" followed the error")).ToBeVisibleAsync();
            await AssertAccessibleAsync(page, 1280);
            await SaveAsync(page, "failed-steps");
            await retry.ClickAsync();
            await Expect(page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Listitem)).ToHaveTextAsync(["unlock"]);
            await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("A compensation is not undone");
            await SaveAsync(page, "retry-from-step");
            await page.GetByRole(AriaRole.Button, new() { Name = "Forget and retry" }).ClickAsync();
            await Expect(retry).ToHaveCountAsync(0);
        });
        JsonElement job = await cluster.GetAsync($"v1/jobs/{id}");
        Assert.Equal("ready", job.GetProperty("state").GetString());
        Assert.Equal("""{"charge":12345678901234567891}""", job.GetProperty("resumeState").GetProperty("steps").GetRawText());
    }

    [Fact]
    public async Task AJobIsShownWithItsConfiguredLimitAfterAStepHasResetItsFailures()
    {
        JsonElement id = (await cluster.PostAsync("v1/queues/progressing/jobs", """{"maxAttempts":5}""")).GetProperty("id");
        for (int step = 1; step <= 3; step++)
        {
            string token = Assert.Single(await LeaseAsync("progressing"));
            await cluster.PostAsync(
                "v1/leases/nack",
                $$"""{"nacks":[{"token":"{{token}}","resumeState":{{step}},"progressed":true,"delayMs":0}]}"""
            );
        }
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", page =>
            Expect(page.GetByText("3 (limit: 5 without progress)", new() { Exact = true })).ToBeVisibleAsync()
        );
    }

    [Fact]
    public Task ARetryFromAStepEditsTheStateAsTheSharedCasesRequire() =>
        chromium.VisitAsync(cluster.Http(1), "jobs", async page =>
        {
            const string Plan = """
                async (state) => {
                  const app = document.querySelector('script[type=module]').src;
                  const { plannerOf } = await import(new URL('resume/step-retry.js', app));
                  const plan = plannerOf(state)('ship');
                  if (plan.rejection) return JSON.stringify(plan);
                  return `{"finished":${JSON.stringify(plan.finished)},"edited":${plan.edit()}}`;
                }
                """;
            string cases = await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, "step-retries.json"));
            foreach (JsonNode? each in JsonNode.Parse(cases)!.AsArray())
            {
                JsonNode plan = JsonNode.Parse(await page.EvaluateAsync<string>(Plan, $"{each!["state"]}"))!;
                foreach (string field in new[] { "rejection", "finished", "edited" })
                    Assert.True(JsonNode.DeepEquals(each[field], plan[field]), $"{each["case"]}: {plan}");
            }
        });
}
