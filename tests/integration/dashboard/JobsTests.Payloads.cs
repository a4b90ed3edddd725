using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

public sealed partial class JobsTests
{
    private const string ExactMembers = """
        "id":12345678901234567890,"price":1.10,"e":1E+400,"2":-0,"1":"a  b\u00e9\ud83d\ude00 é\n\"{ }\\"
        """;

    [Fact]
    public async Task ANewPayloadClearsTheStepsOnlyAfterAConfirmation()
    {
        string id = await CreateDeadJobWithStepsAsync("corrected");
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            await Button(page, "Edit and retry").ClickAsync();
            ILocator payload = page.GetByLabel("Payload (JSON)");
            await payload.FillAsync((await payload.InputValueAsync()).Replace("Paris", "Rome", StringComparison.Ordinal));
            await page.GetByLabel("The job has 1 message").SelectOptionAsync("keep");
            await Button(page, "Save and retry").ClickAsync();
            await Expect(page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Listitem)).ToHaveTextAsync(["charge", "refund"]);
            await Chromium.CheckLayoutAsync(page, "start-over");
            await Button(page, "Go back").ClickAsync();
            Assert.True((await cluster.GetAsync($"v1/jobs/{id}")).TryGetProperty("resumeState", out _));

            await ConfirmAsync(page, "Save and retry", "Save and start over");
            await Expect(payload).ToHaveCountAsync(0);
        });
        JsonElement job = await cluster.GetAsync($"v1/jobs/{id}");
        Assert.Equal(("ready", false), (job.GetProperty("state").GetString(), job.TryGetProperty("resumeState", out _)));
        Assert.Equal($$"""{"to":"Rome",{{ExactMembers}}}""", job.GetProperty("payload").GetRawText());
    }

    /// <summary>Cluster version 4 would clear the steps if it received the payload.</summary>
    [Fact]
    public async Task AReformattedPayloadIsNotSentAndNeedsNoAnswer()
    {
        string id = await CreateDeadJobWithStepsAsync("reformatted");
        var methods = new ConcurrentBag<string>();
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            page.Request += (_, request) => methods.Add(request.Method);
            ILocator payload = page.GetByLabel("Payload (JSON)");
            await ConfirmAsync(page, "Edit and retry", "Save");
            await Expect(payload).ToHaveCountAsync(0);
            await Button(page, "Edit and retry").ClickAsync();
            await payload.FillAsync($$"""{ "to" : "\u0050aris", {{ExactMembers}} }""");
            await Button(page, "Save and retry").ClickAsync();
            await Expect(payload).ToHaveCountAsync(0);
        });
        Assert.DoesNotContain("PATCH", methods);
        JsonElement job = await cluster.GetAsync($"v1/jobs/{id}");
        Assert.Equal(("ready", true), (job.GetProperty("state").GetString(), job.TryGetProperty("resumeState", out _)));
    }

    private async Task<string> CreateDeadJobWithStepsAsync(string queue)
    {
        string id = await EnqueueAsync(queue, $$"""{"payload":{"to": "Paris", {{ExactMembers}}},"maxAttempts":1}""");
        await cluster.PostAsync($"v1/jobs/{id}/messages", """{"name":"paid"}""");
        await RunNextAsync(queue, "release", ""","resumeState":{"steps":{"charge":1,"refund":null}}""");
        await RunNextAsync(queue, "nack");
        return id;
    }
}
