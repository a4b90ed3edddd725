using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

public sealed partial class JobsTests
{
    [Theory]
    [InlineData("Tag", """{"tags":["TEXT"]}""")]
    [InlineData("Unique key", """{"unique":{"key":"TEXT"}}""")]
    [InlineData("Group", """{"group":"TEXT"}""")]
    public async Task AUuidInAFilterIsText(string field, string job)
    {
        string text = $"{Guid.NewGuid()}";
        string id = await EnqueueAsync("uuids", job.Replace("TEXT", text, StringComparison.Ordinal));
        await EnqueueAsync("uuids", "{}");
        await chromium.VisitAsync(cluster.Http(1), "jobs", async page =>
        {
            await AddFilterAsync(page, field, text);
            await Expect(page.GetByLabel("Filters")).ToContainTextAsync($"{field}: {text}");
            await Expect(page.Locator(".jobs td:first-child > a")).ToHaveAttributeAsync("title", id);
        });
    }

    [Fact]
    public async Task TheShortIdOfAListFindsItsJob()
    {
        string id = await EnqueueAsync("short", "{}");
        await cluster.PostAsync("v1/queues/shorter/jobs", Batch(1000, "{}"));
        await chromium.VisitAsync(cluster.Http(1), "jobs?queue=short", async page =>
        {
            string shortId = await page.Locator(".short-id").InnerTextAsync();
            foreach ((string field, string text) in new[] { ("Type", shortId), ("Job ID", shortId[1..]), ("Job ID", id) })
            {
                await AddFilterAsync(page, field, text);
                await Expect(page.Locator(".facts code")).ToHaveTextAsync(id);
                await page.GoBackAsync();
            }

            await AddFilterAsync(page, "Job ID", "#vvvvvvv");
            await Expect(page.GetByText("No job has the short ID #vvvvvvv.")).ToBeVisibleAsync();
        });
        (await cluster.CommandAsync("queues", "purge", "shorter")).Ok();
    }

    [Fact]
    public async Task OnlyItsButtonsCloseADialogWithInput()
    {
        await cluster.PutAsync("v1/queues/typed", "{}");
        await chromium.VisitAsync(cluster.Http(1), "queues/typed", async page =>
        {
            ILocator field = page.GetByLabel("Dead letter queue");
            await Button(page, "Limits").ClickAsync();
            await SelectAndReleaseOutsideAsync(page, field);
            await field.FillAsync("typed-dead", new() { Timeout = 10_000 });
            await SelectAndReleaseOutsideAsync(page, field);
            await page.Mouse.ClickAsync(5, 5);
            for (int i = 0; i < 3; i++)
                await page.Keyboard.PressAsync("Escape");
            await Expect(field).ToBeVisibleAsync();
            await Expect(field).ToHaveValueAsync("typed-dead");
            await Button(page, "Cancel").ClickAsync();

            await Button(page, "Limits").ClickAsync();
            await Expect(field).ToBeVisibleAsync();
            await page.Keyboard.PressAsync("Escape");
            await Expect(field).ToHaveCountAsync(0);
            await Button(page, "Limits").ClickAsync();
            await Expect(field).ToBeVisibleAsync();
            await page.Mouse.ClickAsync(5, 5);
            await Expect(field).ToHaveCountAsync(0);
        });
    }

    [Theory]
    [InlineData(503, "no_leader", "The cluster has no leader")]
    [InlineData(401, "unauthorized", "Your session has ended")]
    public async Task AFormOutlastsFailedReads(int status, string code, string notice)
    {
        await cluster.PutAsync("v1/queues/elected", "{}");
        await chromium.VisitAsync(cluster.Http(1), "queues/elected", async page =>
        {
            await Button(page, "Limits").ClickAsync();
            await page.GetByLabel("Max concurrent jobs").FillAsync($"{status}");
            await page.RouteAsync("**/v1/**", route => route.FulfillAsync(new() { Status = status, Json = new { code } }));
            await Expect(page.GetByText(notice).First).ToBeVisibleAsync();
            await page.UnrouteAllAsync(new() { Behavior = UnrouteBehavior.Wait });
            await Button(page, "Save").ClickAsync();
            await Expect(page.Locator("main li", new() { HasText = $"{status}" })).ToBeVisibleAsync();
        });
    }

    [Fact]
    public async Task LeavingAnEditedPayloadAsksFirst()
    {
        string id = await EnqueueAsync("drafts", """{"payload":1}""");
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{id}", async page =>
        {
            int questions = 0;
            page.Dialog += (_, dialog) => _ = ++questions == 1 ? dialog.DismissAsync() : dialog.AcceptAsync();
            await Button(page, "Edit").ClickAsync();
            await page.GetByLabel("Payload (JSON)").FillAsync("2");
            await page.Locator("nav").GetByText("Workers").ClickAsync();
            await Expect(page).ToHaveURLAsync(new Uri(cluster.Http(1), $"#/jobs/{id}").AbsoluteUri);
            await Expect(page.GetByLabel("Payload (JSON)")).ToHaveValueAsync("2");
            await page.Locator("nav").GetByText("Workers").ClickAsync();
            await Expect(page.Locator("h1")).ToHaveTextAsync("Workers");
            Assert.Equal(2, questions);
        });
    }

    [Fact]
    public async Task BackRestoresTheScrollPosition()
    {
        await cluster.PostAsync("v1/queues/scrolled/jobs", Batch(50, "{}"));
        await chromium.VisitAsync(cluster.Http(1), "jobs?queue=scrolled", async page =>
        {
            ILocator link = page.Locator(".jobs td:first-child > a").Nth(40);
            await link.ClickAsync();
            await Expect(page.Locator(".facts")).ToBeVisibleAsync();
            await Expect(page.Locator("h1")).ToBeInViewportAsync();
            await page.GoBackAsync();
            await Expect(link).ToBeInViewportAsync();
        });
    }

    [Fact]
    public Task ANameThatIsNotEncodedIsShown() => chromium.VisitAsync(cluster.Http(1), "queues/100%", async page =>
        {
            await page.EvaluateAsync("location.hash = '#/queues/100%'"); // Uri has encoded the first address.
            await page.ReloadAsync();
            await Expect(page.Locator("h1")).ToHaveTextAsync("100%");
            await Expect(page.GetByRole(AriaRole.Alert).First).ToContainTextAsync("queue");
        });

    private static string Batch(int count, string job) => $$"""{"jobs":[{{string.Join(',', Enumerable.Repeat(job, count))}}]}""";

    private static async Task AddFilterAsync(IPage page, string field, string value)
    {
        await page.GetByLabel("Filter by").SelectOptionAsync(field);
        await page.GetByLabel("Value").FillAsync(value);
        await Button(page, "Add filter").ClickAsync();
    }

    private static async Task SelectAndReleaseOutsideAsync(IPage page, ILocator field)
    {
        await field.HoverAsync();
        await page.Mouse.DownAsync();
        await page.Mouse.MoveAsync(5, 300);
        await page.Mouse.UpAsync();
    }
}
