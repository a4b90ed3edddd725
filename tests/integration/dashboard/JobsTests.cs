using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Tests inspecting dead jobs and managing jobs and queues in the dashboard.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed partial class JobsTests(Chromium chromium, LocalCluster cluster) : IClassFixture<LocalCluster>
{
    [Fact]
    public async Task DeadJobsShowTheirErrorAndCanBeRetried()
    {
        for (int job = 0; job < 3; job++)
            await CreateDeadJobAsync("CardDeclined: the bank said no");
        await chromium.VisitAsync(cluster.Http(1), "overview", async page =>
        {
            await page.GetByRole(AriaRole.Link, new() { Name = "failed permanently" }).ClickAsync();
            ILocator jobs = page.GetByRole(AriaRole.Row).Filter(new() { HasText = "CardDeclined" });
            await Expect(jobs).ToHaveCountAsync(3);

            await jobs.First.GetByRole(AriaRole.Link, new() { Name = "ChargeCard" }).ClickAsync();
            await Expect(page.GetByText("CardDeclined: the bank said no").First).ToBeVisibleAsync();
            await Expect(page.GetByText("host-7").First).ToBeVisibleAsync();
            await page.GetByRole(AriaRole.Button, new() { Name = "Retry", Exact = true }).ClickAsync();
            await Run.UntilAsync("one job is ready", async () => await cluster.CountAsync("billing", "ready") == 1);

            await page.GoBackAsync();
            await Expect(jobs).ToHaveCountAsync(2);
            await page.GetByRole(AriaRole.Button, new() { Name = "Retry all" }).ClickAsync();
            await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Retry" }).ClickAsync();
            await Expect(jobs).ToHaveCountAsync(0);
            Assert.Equal(3, await cluster.CountAsync("billing", "ready"));
        });
    }

    [Fact]
    public async Task AChainedPythonTracebackOpensOnTheFramesOfTheHandler()
    {
        const string Error = """
            requests.exceptions.ConnectionError: Max retries exceeded
            Traceback (most recent call last):
              File "/venv/site-packages/urllib3/connection.py", line 198, in _new_conn
                sock = connection.create_connection(
            ConnectionRefusedError: [Errno 111] Connection refused

            The above exception was the direct cause of the following exception:

            Traceback (most recent call last):
              File "/venv/site-packages/urllib3/util/retry.py", line 519, in increment
                raise MaxRetryError(_pool, url, reason) from reason
            urllib3.exceptions.MaxRetryError: Max retries exceeded

            During handling of the above exception, another exception occurred:

            Traceback (most recent call last):
              File "/app/billing.py", line 12, in charge_card
                requests.post(url)
              File "/venv/site-packages/requests/adapters.py", line 700, in send
                raise ConnectionError(e, request=request)
            requests.exceptions.ConnectionError: Max retries exceeded
            """;
        await CreateDeadJobAsync(Error, "chained");
        string id = (await cluster.JsonAsync("jobs", "chained")).GetProperty("id").GetString()!;
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            await Expect(page.GetByLabel("Failure reason", new() { Exact = true }))
                .ToHaveTextAsync(Error[Error.LastIndexOf("Traceback", StringComparison.Ordinal)..]);
            ILocator whole = page.GetByLabel("Failure reason with its causes");
            await Expect(whole).ToBeHiddenAsync();
            await page.GetByText("Full traceback, with 2 earlier exceptions").First.ClickAsync();
            await Expect(whole).ToBeVisibleAsync();
            await Expect(whole).ToHaveTextAsync(Error);
        });
    }

    [Fact]
    public async Task DeadJobsWithTheSameReasonAreRetriedTogether()
    {
        foreach (string error in new[] { "GatewayTimeout after 30 s", "CardExpired", "GatewayTimeout after 31 s" })
            await CreateDeadJobAsync(error, "cards");
        await chromium.VisitAsync(cluster.Http(1), "jobs?state=dead&queue=cards", async page =>
        {
            ILocator reason = page.GetByRole(AriaRole.Listitem).Filter(new() { HasText = "GatewayTimeout" });
            await Expect(reason).ToContainTextAsync("GatewayTimeout after # s");
            await Expect(reason).ToContainTextAsync("2 jobs");
            await reason.GetByRole(AriaRole.Button, new() { Name = "Retry matching" }).ClickAsync();
            await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Retry jobs" }).ClickAsync();
            await Expect(reason).ToContainTextAsync("2 retried");
            await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "GatewayTimeout" })).ToHaveCountAsync(0);
            Assert.Equal(2, await cluster.CountAsync("cards", "ready"));
            Assert.Equal(1, await cluster.CountAsync("cards", "dead"));
        });
    }

    [Fact]
    public async Task ADeadJobIsGivenAnotherPayloadAndRetried()
    {
        await CreateDeadJobAsync("NoSuchCurrency", "invoices");
        string id = (await cluster.JsonAsync("jobs", "invoices")).GetProperty("id").GetString()!;
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            await page.GetByRole(AriaRole.Button, new() { Name = "Edit and retry" }).ClickAsync();
            ILocator payload = page.GetByLabel("Payload");
            ILocator save = page.GetByRole(AriaRole.Button, new() { Name = "Save and retry" });
            await payload.FillAsync("""{"currency":EUR}""");
            await save.ClickAsync();
            await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("Invalid JSON");

            (await cluster.CommandAsync("job", "change", id, "--priority", "3")).Ok();
            await payload.FillAsync("""{ "currency": "E U R",  "id": 12345678901234567890, "amount": 1.0 }""");
            await save.ClickAsync();
            await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("The job changed while you were editing");
            Assert.Equal(1, await cluster.CountAsync("invoices", "dead"));
            await save.ClickAsync();
            await Expect(save).ToHaveCountAsync(0);
            JsonElement job = await cluster.JsonAsync("job", id);
            Assert.Equal("ready", job.GetProperty("state").GetString());
            Assert.Equal(
                """{"currency":"E U R","id":12345678901234567890,"amount":1.0}""",
                job.GetProperty("payload").GetRawText()
            );
        });
    }

    [Fact]
    public async Task TheLeaseOfAJobThatIgnoresItsCancellationCanBeEnded()
    {
        await cluster.PostAsync("v1/queues/stuck/jobs", "{}");
        string id = (await LeaseAsync("stuck"))[0].GetProperty("id").GetString()!;
        (await cluster.CommandAsync("job", "cancel", id)).Ok();
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            await page.GetByRole(AriaRole.Button, new() { Name = "End lease" }).ClickAsync();
            await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "End lease" }).ClickAsync();
            await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Retry", Exact = true })).ToBeVisibleAsync();
            Assert.Equal(1, await cluster.CountAsync("stuck", "cancelled"));
        });
    }

    [Theory]
    [InlineData("outage", "queues/outage")]
    [InlineData("outage-list", "jobs?queue=outage-list&state=retrying")]
    public async Task JobsInABackoffAreRetriedNow(string queue, string view)
    {
        await cluster.PostAsync($"v1/queues/{queue}/jobs", """{"jobs":[{"type":"Sync"},{"delayMs":600000}]}""");
        string token = (await LeaseAsync(queue))[0].GetProperty("lease").GetProperty("token").GetString()!;
        await cluster.PostAsync("v1/leases/nack", $$"""{"nacks":[{"token":"{{token}}","error":"Busy","delayMs":600000}]}""");
        await chromium.VisitAsync(cluster.Http(1), view, async page =>
        {
            await page.GetByRole(AriaRole.Button, new() { Name = "Retry now" }).ClickAsync();
            ILocator dialog = page.GetByRole(AriaRole.Dialog);
            await Expect(dialog).ToContainTextAsync($"Retry 1 job in {queue} now?");
            await Chromium.SaveScreenshotsAsync(page, queue);
            await dialog.GetByRole(AriaRole.Button, new() { Name = "Retry jobs" }).ClickAsync();
            await Expect(page.GetByText("1 job retried.")).ToBeVisibleAsync();
            Assert.Equal((1, 1), (await cluster.CountAsync(queue, "ready"), await cluster.CountAsync(queue, "scheduled")));
        });
    }

    [Fact]
    public async Task ACancelReportsTheJobsThatStillMatch()
    {
        await cluster.PostAsync("v1/queues/chain/jobs", """{"type":"Hop"}""");
        await LeaseAsync("chain");
        await chromium.VisitAsync(cluster.Http(1), "jobs?queue=chain&type=Hop", async page =>
        {
            await page.GetByRole(AriaRole.Button, new() { Name = "Cancel all" }).ClickAsync();
            await page.GetByRole(AriaRole.Button, new() { Name = "Cancel jobs" }).ClickAsync();
            await Expect(page.GetByText("1 job cancelled.")).ToBeVisibleAsync();
            await cluster.PostAsync("v1/queues/chain/jobs", """{"jobs":[{"type":"Hop"},{"type":"Hop"},{"type":"Other"}]}""");
            await Expect(page.GetByText("The filter still matches 2 unfinished jobs")).ToBeVisibleAsync();
            await Chromium.SaveScreenshotsAsync(page, "still-matching");
        });
    }

    [Fact]
    public async Task RetryingJobsAreListedAndCancelledSeparately()
    {
        await cluster.PostAsync("v1/queues/flaky/jobs", """{"jobs":[{"type":"Sync"},{"type":"Later","delayMs":600000}]}""");
        string token = (await LeaseAsync("flaky"))[0].GetProperty("lease").GetProperty("token").GetString()!;
        await cluster.PostAsync(
            "v1/leases/nack",
            JsonSerializer.Serialize(
                new
                {
                    nacks = new[]
                    {
                        new
                        {
                            token,
                            error = "ServerBusy",
                            delayMs = 600_000,
                        },
                    },
                }
            )
        );
        await chromium.VisitAsync(cluster.Http(1), "queues/flaky", async page =>
        {
            await page.GetByRole(AriaRole.Link, new() { Name = "Retrying 1" }).ClickAsync();
            await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "Sync" })).ToContainTextAsync("ServerBusy");
            await Expect(page.GetByText("Later")).ToHaveCountAsync(0);
            await page.GetByRole(AriaRole.Link, new() { Name = "Sync #" }).ClickAsync();
            await Expect(page.Locator("main > .card").First).ToContainTextAsync("Last failure attempt 1 of 25, next attempt in");
            await Expect(page.Locator("main > .card").First).ToContainTextAsync("ServerBusy");
            await page.GoBackAsync();
            await page.GetByRole(AriaRole.Button, new() { Name = "Cancel all" }).ClickAsync();
            ILocator dialog = page.GetByRole(AriaRole.Dialog);
            await Expect(dialog).ToContainTextAsync("Cancel 1 retrying job in flaky?");
            await dialog.GetByRole(AriaRole.Button, new() { Name = "Cancel jobs" }).ClickAsync();
            await Expect(page.GetByText("No retrying jobs in flaky.")).ToBeVisibleAsync();
            Assert.Equal(
                (1, 1),
                (await cluster.CountAsync("flaky", "cancelled"), await cluster.CountAsync("flaky", "scheduled"))
            );
        });
    }

    [Fact]
    public async Task ASecondClickDoesNotRetryTheNextJob()
    {
        for (int job = 0; job < 3; job++)
            await CreateDeadJobAsync("RefundRefused", "refunds");
        await chromium.VisitAsync(cluster.Http(1), "jobs?state=dead&queue=refunds", async page =>
        {
            ILocator rows = page.GetByRole(AriaRole.Row).Filter(new() { HasText = "RefundRefused" });
            await rows.First.GetByRole(AriaRole.Button, new() { Name = "Retry" }).ClickAsync();
            // The refreshed list no longer contains the retried job, but the rows must not move while the pointer is over them.
            await Expect(page.GetByText("The list has changed.")).ToBeVisibleAsync();
            await Expect(rows.First).ToContainTextAsync("Retried");
            await Expect(rows).ToHaveCountAsync(3);
            await page.Mouse.MoveAsync(0, 0);
            await Expect(rows).ToHaveCountAsync(2);
            Assert.Equal(1, await cluster.CountAsync("refunds", "ready"));
        });
    }

    [Fact]
    public async Task AReadyJobShowsWhyItIsWaiting()
    {
        await cluster.PostAsync("v1/queues/letters/jobs", "{}");
        await cluster.PostAsync("v1/queues/letters/pause", "{}");
        await chromium.VisitAsync(cluster.Http(3), "jobs?queue=letters", page =>
            Expect(page.GetByRole(AriaRole.Table)).ToContainTextAsync("queue paused")
        );
    }

    [Fact]
    public async Task AReadyJobShowsWhichLimitBlocksIt()
    {
        (await cluster.CommandAsync("limits", "set", "bank", "--concurrency", "0")).Ok();
        string id = (await cluster.CommandAsync("enqueue", "transfers", "1", "--limit", "bank")).Ok();
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", page =>
            Expect(page.GetByText("Waiting for a permit from the limit bank.")).ToBeVisibleAsync()
        );
    }

    [Fact]
    public async Task TheDeadLetterQueueAndTheOnFullPolicyCanBeSet()
    {
        await cluster.PostAsync("v1/queues/parcels/jobs", "{}");
        await chromium.VisitAsync(cluster.Http(1), "queues/parcels", async page =>
        {
            await page.GetByRole(AriaRole.Button, new() { Name = "Limits" }).ClickAsync();
            await page.GetByLabel("Max unfinished jobs").FillAsync("50");
            await page.GetByLabel("When the queue is full").SelectOptionAsync("wait for capacity");
            await page.GetByLabel("Dead letter queue").FillAsync("lost-parcels");
            await page.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
            await Expect(page.GetByText("Size limit: 50 unfinished jobs. Further jobs wait for capacity.")).ToBeVisibleAsync();
            await Expect(page.GetByText("Dead letter queue: lost-parcels.")).ToBeVisibleAsync();

            // A refresh of the view behind the form must not discard the input.
            await page.GetByRole(AriaRole.Button, new() { Name = "Limits" }).ClickAsync();
            await page.GetByLabel("Max unfinished jobs").FillAsync("60");
            await cluster.PostAsync("v1/queues/parcels/jobs", "{}");
            await Expect(page.GetByRole(AriaRole.Link, new() { Name = "Ready 2" })).ToBeVisibleAsync();
            await Expect(page.GetByLabel("Max unfinished jobs")).ToHaveValueAsync("60");
        });
    }

    [Fact]
    public async Task APausedQueueGrantsNoJobsUntilItIsResumed()
    {
        (await cluster.CommandAsync("enqueue", "mail", "1")).Ok();
        await chromium.VisitAsync(cluster.Http(2), "queues", async page =>
        {
            await page.GetByRole(AriaRole.Button, new() { Name = "Pause mail" }).ClickAsync();
            await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "mail" })).ToContainTextAsync("paused");
            Assert.Equal(0, (await LeaseAsync("mail")).GetArrayLength());
            await page.GetByRole(AriaRole.Button, new() { Name = "Resume mail" }).ClickAsync();
            await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Pause mail" })).ToBeVisibleAsync();
            Assert.Equal(1, (await LeaseAsync("mail")).GetArrayLength());
        });
    }

    /// <summary>Creates a dead job by failing its only attempt.</summary>
    private async Task CreateDeadJobAsync(string error, string queue = "billing")
    {
        await cluster.PostAsync(
            $"v1/queues/{queue}/jobs",
            """{"type":"ChargeCard","payload":{"customerId":17},"maxAttempts":1}"""
        );
        string token = (await LeaseAsync(queue))[0].GetProperty("lease").GetProperty("token").GetString()!;
        await cluster.PostAsync("v1/leases/nack", JsonSerializer.Serialize(new { nacks = new[] { new { token, error } } }));
    }

    private async Task<JsonElement> LeaseAsync(string queue) =>
        (
            await cluster.PostAsync("v1/leases", JsonSerializer.Serialize(new { queues = new[] { queue }, worker = "host-7" }))
        ).GetProperty("jobs");
}
