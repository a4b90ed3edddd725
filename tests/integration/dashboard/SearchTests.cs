using System.Text;
using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Tests searching and selecting jobs, and the named limits, in the dashboard.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class SearchTests(Chromium chromium, LocalCluster cluster) : IClassFixture<LocalCluster>
{
    private const int Desktop = 1280;
    private const int Phone = 390;

    [Theory]
    [InlineData(Desktop)]
    [InlineData(Phone)]
    public async Task FoundJobsAreSelectedAndChangedWithATruthfulResult(int width)
    {
        // A UUID in a search is text, although the other filters treat it as a job id.
        (string queue, Guid customer) = ($"orders-{width}", Guid.NewGuid());
        object Dead(object payload) =>
            new
            {
                type = "Charge",
                payload,
                state = "dead",
                error = "HTTP 410 Gone for order 77",
            };
        object[] jobs =
        [
            Dead(new { customer }),
            Dead(new { customer }),
            new { type = "Ship", payload = new { customer } },
            Dead(1),
        ];
        JsonElement created = await cluster.PostAsync($"v1/queues/{queue}/jobs", JsonSerializer.Serialize(new { jobs }));
        string[] ids = [.. created.GetProperty("jobs").EnumerateArray().Select(job => job.GetProperty("id").GetString()!)];
        await chromium.VisitAsync(cluster.Http(1), $"jobs?queue={queue}", async page =>
        {
            await page.SetViewportSizeAsync(width, 800);
            await page.GetByLabel("Filter by").SelectOptionAsync("Payload text");
            await page.GetByLabel("Value").FillAsync($"{customer}");
            await page.GetByRole(AriaRole.Button, new() { Name = "Add filter" }).ClickAsync();
            ILocator rows = page.GetByLabel("Select job");
            await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Search again" })).ToBeVisibleAsync();
            await Expect(rows).ToHaveCountAsync(3);

            await page.GetByLabel("Select this page").CheckAsync();
            await cluster.PostAsync($"v1/jobs/{ids[0]}/retry", "{}");
            await ConfirmAsync(page, "Retry selected", "Retry 2 selected jobs?");
            ILocator result = page.GetByRole(AriaRole.Status).Filter(new() { HasText = "1 job retried." });
            await Expect(result).ToContainTextAsync("1 job skipped (state changed");
            await Expect(result).ToContainTextAsync("1 job skipped (not dead or cancelled).");

            await Expect(page.GetByLabel("Select this page")).ToBeVisibleAsync();
            await page.GetByLabel($"Select job {ids[2]}").CheckAsync();
            await ConfirmAsync(page, "Cancel selected", "Cancel 1 selected job?");
            await Expect(page.GetByText("1 job cancelled.")).ToBeVisibleAsync();
            await Expect(page.GetByLabel("Select this page")).ToBeVisibleAsync();
            await page.GetByLabel($"Select job {ids[2]}").CheckAsync();
            if (width == Phone)
                await Chromium.AssertAccessibleAsync(page);
            await ConfirmAsync(page, "Delete selected", "Delete 1 selected job?");
            await Expect(page.GetByText("1 job deleted.")).ToBeVisibleAsync();
            JsonElement counts = (await cluster.GetAsync($"v1/queues/{queue}")).GetProperty("counts");
            Assert.Equal(
                [2, 1, 0],
                ((string[])["ready", "dead", "cancelled"]).Select(state => counts.GetProperty(state).GetInt32())
            );

            // The dashboard must fold an error as the node does, or the link of a reason would find no jobs.
            await page.GotoAsync(new Uri(cluster.Http(1), $"#/jobs?queue={queue}&state=dead").AbsoluteUri);
            await page.GetByRole(AriaRole.Link, new() { Name = "HTTP 410 Gone for order #" }).ClickAsync();
            await Expect(page.GetByLabel("Filters")).ToContainTextAsync("HTTP 410 Gone");
            await Expect(rows).ToHaveCountAsync(1);
        });
    }

    [Fact]
    public Task ALongSearchShowsItsProgressAndStopsWhenCancelled() =>
        chromium.VisitAsync(cluster.Http(1), "cluster", async page =>
        {
            var requests = System.Threading.Channels.Channel.CreateUnbounded<IRoute>();
            await page.RouteAsync("**/v1/jobs?*", route => requests.Writer.TryWrite(route));
            await page.GotoAsync(new Uri(cluster.Http(1), "#/jobs?errorContains=timeout").AbsoluteUri);
            await (await requests.Reader.ReadAsync()).FulfillAsync(Incomplete(37));
            await Expect(page.GetByRole(AriaRole.Status)).ToHaveTextAsync("Searching… 37%");
            await Expect(page.GetByRole(AriaRole.Progressbar)).ToHaveAttributeAsync("value", "37");

            IRoute pending = await requests.Reader.ReadAsync();
            await page.GetByRole(AriaRole.Button, new() { Name = "Cancel search" }).ClickAsync();
            await page.RunAndWaitForRequestFinishedAsync(
                () => pending.FulfillAsync(Incomplete(74)),
                new() { Predicate = request => request == pending.Request }
            );
            await Expect(page.GetByRole(AriaRole.Status)).ToHaveTextAsync("The search was cancelled at 37%.");

            // The next request belongs to a new search, so the cancelled one did not ask for another page.
            await page.GetByRole(AriaRole.Button, new() { Name = "Search again" }).ClickAsync();
            IRoute restarted = await requests.Reader.ReadAsync();
            Assert.DoesNotContain("cursor", restarted.Request.Url, StringComparison.Ordinal);
            await restarted.ContinueAsync();
            await Expect(page.GetByText("No jobs with error text timeout.")).ToBeVisibleAsync();
        });

    [Fact]
    public async Task ACeleryTaskShowsItsArguments()
    {
        string body = Base64("""[[12345678901234567890, "M\u00fcller"], {"notify": true}, {"chain": null}]""");
        string message = Base64(
            $$$"""
            {"body":"{{{body}}}","content-type":"application/json",
             "headers":{"task":"bill","id":"1"},"properties":{"body_encoding":"base64"}}
            """
        );
        JsonElement job = await cluster.PostAsync("v1/queues/celery/jobs", $$"""{"type":"bill","payload":"{{message}}"}""");
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{job.GetProperty("id")}", async page =>
        {
            await Expect(page.GetByLabel("Positional arguments")).ToHaveTextAsync("""[ 12345678901234567890, "Müller" ]""");
            await Expect(page.GetByLabel("Keyword arguments")).ToHaveTextAsync("""{ "notify": true }""");
        });
    }

    [Theory]
    [InlineData(Desktop)]
    [InlineData(Phone)]
    public async Task ALimitIsCreatedShownWithItsJobsEditedAndDeleted(int width)
    {
        (string queue, string limit) = ($"refunds-{width}", $"stripe-{width}");
        await chromium.VisitAsync(cluster.Http(1), "limits", async page =>
        {
            await page.SetViewportSizeAsync(width, 800);
            await page.GetByRole(AriaRole.Button, new() { Name = "New limit" }).ClickAsync();
            ILocator form = page.GetByRole(AriaRole.Dialog);
            await form.GetByLabel("Name").FillAsync(limit);
            await form.GetByLabel("Max concurrent jobs").FillAsync("1");
            await form.GetByLabel("Rate limit (jobs)").FillAsync("100");
            await Expect(form.GetByLabel("Scope")).ToHaveValueAsync("cluster");
            await form.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
            await Expect(form).ToHaveCountAsync(0);

            object[] jobs = [.. Enumerable.Repeat(new { limits = new[] { limit } }, 3)];
            await cluster.PostAsync($"v1/queues/{queue}/jobs", JsonSerializer.Serialize(new { jobs }));
            await cluster.PostAsync("v1/leases", $$"""{"queues":["{{queue}}"],"leaseMs":600000,"waitMs":30000}""");
            ILocator row = page.GetByRole(AriaRole.Row).Filter(new() { HasText = limit });
            await Expect(row).ToContainTextAsync("1 of 1");
            await Expect(row).ToContainTextAsync($"2 jobs in {queue}");
            if (width == Phone)
                await Chromium.AssertAccessibleAsync(page);

            await row.GetByRole(AriaRole.Link, new() { Name = "1 of 1" }).ClickAsync();
            await Expect(page.GetByText($"Held limit: {limit}")).ToBeVisibleAsync();
            await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = queue })).ToHaveCountAsync(1);
            await page.GoBackAsync();

            await row.GetByRole(AriaRole.Link, new() { Name = queue }).ClickAsync();
            await Expect(page.GetByText($"The named limit {limit} holds back 2 jobs.")).ToBeVisibleAsync();
            await Expect(page.GetByRole(AriaRole.Img, new() { Name = "Jobs over time" })).ToBeVisibleAsync();
            await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Wait time" })).Not.ToContainTextAsync("–");
            await Expect(page.GetByText("longest wait")).ToBeVisibleAsync();
            if (width == Phone)
                await Chromium.AssertAccessibleAsync(page);

            await page.GetByRole(AriaRole.Link, new() { Name = limit }).ClickAsync();
            await page.GetByRole(AriaRole.Button, new() { Name = $"Edit {limit}" }).ClickAsync();
            await form.GetByLabel("Max concurrent jobs").FillAsync("5");
            await form.GetByLabel("Rate limit (jobs)").FillAsync("20"); // the default burst follows the rate
            await form.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
            await Expect(row).ToContainTextAsync("1 of 5");
            await Expect(row).ToContainTextAsync("20 per 1 s, burst 2");
            await Expect(row).ToContainTextAsync("whole cluster");
            await ConfirmAsync(page, $"Delete {limit}", $"Delete the limit {limit}?");
            await Expect(page.GetByText("No named limits.")).ToBeVisibleAsync();
        });
    }

    private static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private static RouteFulfillOptions Incomplete(int percent) =>
        new() { ContentType = "application/json", Body = $$"""{"jobs":[],"next":"0.0.0","searchedPercent":{{percent}}}""" };

    /// <summary>Presses a button, and confirms the question that it asks.</summary>
    private static async Task ConfirmAsync(IPage page, string button, string question)
    {
        await page.GetByRole(AriaRole.Button, new() { Name = button }).ClickAsync();
        await page.GetByRole(AriaRole.Dialog, new() { Name = question }).GetByRole(AriaRole.Button).Last.ClickAsync();
    }
}
