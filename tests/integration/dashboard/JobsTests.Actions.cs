using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

public sealed partial class JobsTests
{
    private const string AwaitsPayment = """
        ,"delayMs":604800000,"reason":"Receiving: \"paid\"","awaitMessage":{"name":"paid","index":0}
        """;

    [Fact]
    public async Task AJobThatWaitsForAMessageIsUnblocked()
    {
        string id = await EnqueueAsync("orders", """{"type":"Order"}""");
        await RunNextAsync("orders", "release", AwaitsPayment);
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            await Button(page, "Send message").ClickAsync();
            await Expect(page.GetByLabel("Name")).ToHaveValueAsync("paid");
            await Expect(Button(page, "Move")).ToHaveCountAsync(0);
            await page.GetByLabel("Data").FillAsync("{cents}");
            await Button(page, "Send").ClickAsync();
            await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("Invalid JSON");
            await page.GetByLabel("Data").FillAsync("""{ "cents": 12345678901234567890 }""");
            await Chromium.CheckLayoutAsync(page, "send-message");
            await Button(page, "Send").ClickAsync();
            await Expect(page.Locator(".facts .state")).ToHaveTextAsync("ready");
        });
        JsonElement message = (await cluster.GetAsync($"v1/jobs/{id}/messages")).GetProperty("messages")[0];
        Assert.Equal("""{"cents":12345678901234567890}""", message.GetProperty("payload").GetRawText());
    }

    [Theory]
    [InlineData("jobs?queue=QUEUE", ".jobs tbody", "waiting for a message\\s*times out in")]
    [InlineData("jobs/ID?flow=graph", ".step[aria-current] .state", "^waiting$")]
    [InlineData("jobs/ID", ".timeline", "waiting for a message for \\d+(\\.\\d)? m?s, times out in 6 d")]
    public async Task AWaitForAMessageIsShownAsOneThatContinues(string view, string selector, string pattern)
    {
        string queue = $"waits-{Guid.NewGuid():N}";
        string id = await EnqueueAsync(queue, """{"type":"Order"}""");
        await RunNextAsync(queue, "release", AwaitsPayment);
        await chromium.VisitAsync(
            cluster.Http(1),
            view.Replace("QUEUE", queue, StringComparison.Ordinal).Replace("ID", id, StringComparison.Ordinal),
            page => Expect(page.Locator(selector)).ToContainTextAsync(new Regex(pattern, default, TimeSpan.FromSeconds(10)))
        );
    }

    [Fact]
    public async Task AMovedJobOffersNoRetryAndLeadsToItsCopy()
    {
        (string original, string letter) = await CreateDeadLetterAsync("sms");
        await chromium.VisitAsync(cluster.Http(1), "jobs?queue=sms", async page =>
        {
            await page.GetByLabel("Select this page").CheckAsync();
            await Expect(page.Locator(".selection button, .jobs button")).ToHaveTextAsync(["Delete"]);
            await page.Locator($"a[title='{original}']").ClickAsync();
            await Expect(page.Locator(".heading button")).ToHaveTextAsync(["Delete"]);
            await Chromium.CheckLayoutAsync(page, "moved-job");
            await page.Locator(".attention a").ClickAsync();
            await Expect(page.Locator(".facts code")).ToHaveTextAsync(letter);
        });
    }

    [Fact]
    public async Task ADeadLetterIsReturnedToItsQueue()
    {
        (_, string letter) = await CreateDeadLetterAsync("fax");
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{letter}", async page =>
        {
            await Expect(Button(page, "Return to fax")).ToBeVisibleAsync();
            await Chromium.CheckLayoutAsync(page, "dead-letter");
            await ConfirmAsync(page, "Return to fax", "Return job");
            await Expect(page.Locator(".attention")).ToContainTextAsync("This job was moved to fax,");
        });
        Assert.Equal((1, 0), (await cluster.CountAsync("fax", "ready"), await cluster.CountAsync("fax-dead", "ready")));
    }

    [Fact]
    public async Task ADeadLetterDoesNotClaimAManualRetry()
    {
        (_, string letter) = await CreateDeadLetterAsync("telex");
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{letter}", async page =>
        {
            await Expect(page.Locator(".timeline")).ToContainTextAsync("moved from telex, not started for");
            await RunNextAsync("telex-dead", "nack", ""","dead":true""");
            await Button(page, "Retry").ClickAsync();
            await Expect(page.Locator(".facts .state")).ToHaveTextAsync("ready");
            await RunNextAsync("telex-dead", "ack");
            await Expect(page.Locator(".attempts > li.quiet")).ToHaveTextAsync(["Retried manually", "Moved from telex"]);
        });
    }

    [Fact]
    public async Task AJobIsRescheduledAndMoved()
    {
        string id = await EnqueueAsync("reports", "{}");
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            await Button(page, "Reschedule").ClickAsync();
            await page.GetByLabel("Priority").FillAsync("7");
            await page.GetByLabel("Due time").FillAsync($"{DateTime.UtcNow.Year + 1}-01-15T09:30");
            await Chromium.CheckLayoutAsync(page, "reschedule");
            await Button(page, "Apply").ClickAsync();
            await Expect(page.Locator(".facts .state")).ToHaveTextAsync("scheduled");
            JsonElement job = await cluster.GetAsync($"v1/jobs/{id}");
            Assert.Equal(7, job.GetProperty("priority").GetInt32());
            Assert.EndsWith("-01-15T08:30:00.000Z", job.GetProperty("runAt").GetString(), StringComparison.Ordinal);

            await Button(page, "Move").ClickAsync();
            await page.GetByLabel("To queue").FillAsync("not a name");
            await Button(page, "Move job").ClickAsync();
            await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("/to");
            await page.GetByLabel("To queue").FillAsync("reports-slow");
            await Button(page, "Move job").ClickAsync();
            await Expect(page.Locator(".attention")).ToContainTextAsync("This job was moved to reports-slow,");
        });
    }

    [Fact]
    public async Task ABinaryPayloadIsReplaced()
    {
        string id = await EnqueueAsync("images", """{"payloadBase64":"AAEC","contentType":"image/png"}""");
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            await Button(page, "Edit").ClickAsync();
            await page.GetByLabel("Payload (JSON)").FillAsync("[1]");
            await Button(page, "Save").ClickAsync();
            await Expect(page.GetByLabel("Payload", new() { Exact = true })).ToHaveTextAsync("[ 1 ]");
        });
    }

    [Fact]
    public async Task CancellingOrDeletingAJobNamesItsDependents()
    {
        string id = await EnqueueAsync("builds", """{"type":"Build"}""");
        await EnqueueAsync("releases", $$"""{"type":"Publish","dependsOn":["{{id}}"]}""");
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            ILocator dialog = page.GetByRole(AriaRole.Dialog);
            await Button(page, "Cancel").ClickAsync();
            await Expect(dialog).ToContainTextAsync("1 dependent job. Dependents will be cancelled too");
            await Expect(dialog.GetByRole(AriaRole.Link)).ToContainTextAsync("Publish");
            await Expect(Button(page, "Move")).ToHaveCountAsync(0);
            await Chromium.CheckLayoutAsync(page, "cancel-with-dependents");
            await Button(page, "Cancel job").ClickAsync();

            await Button(page, "Delete").ClickAsync();
            await Expect(dialog).ToContainTextAsync("1 dependent job. Dependents can then never be retried");
            await Button(page, "Delete job").ClickAsync();
            await Expect(page.GetByText("No cancelled jobs in builds.")).ToBeVisibleAsync();

            await page.Locator(".filter select").First.SelectOptionAsync("releases");
            await page.GetByLabel("Select this page").CheckAsync();
            await Button(page, "Delete selected").ClickAsync();
            await Expect(dialog).ToContainTextAsync("Jobs that depend on them can then never be retried");
        });
    }

    [Fact]
    public async Task AJobInAHeldGroupLinksToTheDeadJob()
    {
        await cluster.PutAsync("v1/queues/ledger", """{"onDead":"hold"}""");
        var holders = new List<string>();
        foreach (string group in new[] { "a&b=c", "d" })
        {
            holders.Add(await EnqueueAsync("ledger", $$"""{"type":"Debit","group":"{{group}}","maxAttempts":1}"""));
            await RunNextAsync("ledger", "nack");
            await EnqueueAsync("ledger", $$"""{"type":"After {{group}}","group":"{{group}}"}""");
        }

        await chromium.VisitAsync(cluster.Http(1), "jobs?queue=ledger&state=blocked&order=oldest", async page =>
        {
            foreach ((int row, string holder) in holders.Index())
                await Expect(page.GetByText("group held by").Nth(row).Locator("a"))
                    .ToHaveAttributeAsync("href", $"#/jobs/{holder}");
            await page.GetByRole(AriaRole.Link, new() { Name = "After a&b=c" }).ClickAsync();
            await Expect(page.Locator(".attention")).ToContainTextAsync("group is held by the dead job Debit #");
            await Chromium.CheckLayoutAsync(page, "held-by");
            await page.Locator(".attention a").ClickAsync();
            await Expect(page.Locator(".facts code")).ToHaveTextAsync(holders[0]);
        });
    }

    private async Task<(string Original, string Letter)> CreateDeadLetterAsync(string queue)
    {
        await cluster.PutAsync($"v1/queues/{queue}", $$"""{"deadLetterQueue":"{{queue}}-dead"}""");
        string id = await EnqueueAsync(queue, """{"type":"Notify","maxAttempts":1}""");
        await RunNextAsync(queue, "nack", ""","error":"No such number" """);
        JsonElement letter = default;
        await Run.UntilAsync("the job has moved", async () =>
            (await cluster.GetAsync($"v1/jobs/{id}")).TryGetProperty("movedTo", out JsonElement copy)
            && copy.TryGetProperty("id", out letter)
        );
        return (id, letter.GetString()!);
    }
}
