using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

public sealed partial class JobsTests
{
    [Fact]
    public async Task AJobsPageShowsWhyItWasReleasedAndFollowsItsLog()
    {
        const string Reason = "The worker has no handler for jobs of type SendInvoice.";
        JsonElement job = await cluster.PostAsync("v1/queues/logged/jobs", """{"type":"SendInvoice","payload":{"order":7}}""");
        for (int i = 0; i < 3; i++)
            await CallAsync("release", new { token = await LeaseAsync(), reason = Reason });
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{job.GetProperty("id")}", async page =>
        {
            ILocator log = page.GetByRole(AriaRole.Region, new() { Name = "Log", Exact = true });
            await Expect(page.GetByText($"This job was released 3 times. {Reason}")).ToBeVisibleAsync();
            await Expect(page.Locator(".attempts li")).ToHaveCountAsync(1);
            await Expect(log).ToHaveCountAsync(0);

            object[] failure =
            [
                new { message = "\u001b[32mRendering\u001b[0m <b>invoice</b>" },
                new { message = "The mail server is slow", level = "warning" },
                new { message = "Sending failed\nSmtpException: mailbox full\n   at Mailer.SendAsync()", level = "error" },
            ];
            await CallAsync(
                "nack",
                new
                {
                    token = await LeaseAsync(),
                    delayMs = 0,
                    error = "mailbox full",
                    logs = failure,
                }
            );
            string token = await LeaseAsync();
            await CallAsync(
                "extend",
                new
                {
                    token,
                    leaseMs = 600_000,
                    logs = new[] { new { message = "Connecting" } },
                }
            );
            await Expect(log.Locator("section")).ToContainTextAsync(["Rendering <b>invoice</b>", "Connecting"]);
            await Expect(log.GetByRole(AriaRole.Heading)).ToContainTextAsync(["Attempt 1", "Attempt 2"]);
            await Chromium.AssertAccessibleAsync(page);

            var many = Enumerable.Range(1, 300).Select(i => new { message = $"Row {i}: {new string('x', 250)}" });
            await CallAsync("ack", new { token, logs = many });
            await Expect(page.GetByText("earlier lines did not fit")).ToBeVisibleAsync();
            await log.ScrollIntoViewIfNeededAsync();
            await Expect(log.GetByText("Row 300:")).ToBeInViewportAsync();
        });

        async Task<string> LeaseAsync()
        {
            JsonElement reply = await cluster.PostAsync(
                "v1/leases",
                """{"queues":["logged"],"worker":"host-7","leaseMs":600000}"""
            );
            return reply.GetProperty("jobs")[0].GetProperty("lease").GetProperty("token").GetString()!;
        }

        Task CallAsync(string verb, object item) =>
            cluster.PostAsync($"v1/leases/{verb}", $$"""{"{{verb}}s":[{{JsonSerializer.Serialize(item)}}]}""");
    }
}
