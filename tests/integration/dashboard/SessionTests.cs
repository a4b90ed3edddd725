using System.Net;
using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;
using static RaftQueue.Dashboard.Tests.SecuredCluster;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Tests sessions, roles, tokens and the audit log on a cluster that requires a token.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class SessionTests(Chromium chromium, SecuredCluster cluster) : IClassFixture<SecuredCluster>
{
    [Fact]
    public Task SigningOutClearsThePageAndEndsTheSessionInEveryTab() =>
        chromium.VisitAsync(cluster.Http(1), "schedules", async page =>
        {
            await SignInAsync(page, AdminToken);
            IPage tab = await page.Context.NewPageAsync();
            await tab.GotoAsync(new Uri(cluster.Http(2), "#/schedules").AbsoluteUri);
            await Expect(Button(tab, "New schedule")).ToBeVisibleAsync();

            await Button(tab, "Sign out").ClickAsync();
            foreach (IPage one in new[] { tab, page })
            {
                await Expect(one.GetByRole(AriaRole.Dialog)).ToContainTextAsync("Authentication required");
                await Expect(one.Locator("main")).ToHaveCountAsync(0);
            }

            Assert.Empty(await page.Context.CookiesAsync());
        });

    [Fact]
    public async Task AReadOnlyTokenSeesNoControlsAndNoPayloadsUntilItIsRevoked()
    {
        string id = await CreateDeadJobAndScheduleAsync("billing-eu");
        string worker = await cluster.CreateTokenAsync("worker", ["work"], "*");
        string viewer = await cluster.CreateTokenAsync("viewer", ["read"], "billing-*");
        await chromium.VisitAsync(cluster.Http(1), "overview", async page =>
        {
            await SubmitTokenAsync(page, worker);
            await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("does not have the read role");
            Assert.Empty(await page.Context.CookiesAsync());
            await SignInAsync(page, viewer);
            await Expect(page.GetByLabel("Account")).ToContainTextAsync("viewer");
            await Expect(page.GetByLabel("Views").GetByRole(AriaRole.Listitem))
                .ToHaveTextAsync(["Overview", "Queues", "Jobs", "Schedules", "Limits", "Quotas", "Workers", "Cluster"]);

            await ExpectButtonsAsync(page, "overview", "Jobs per second in the whole cluster");
            await ExpectButtonsAsync(page, "queues", "Longest wait", awaitedRow: "billing-eu");
            await ExpectButtonsAsync(page, "queues/billing-eu", "View jobs");
            await ExpectButtonsAsync(page, "jobs?state=dead&queue=billing-eu", "1 job", "Payload hidden", ["Add filter"]);
            await ExpectButtonsAsync(page, $"jobs/{id}", "you may not read payloads", buttons: ["Copy"]);
            await ExpectButtonsAsync(page, "schedules", "Next 24 hours", buttons: ["Search"]);
            await cluster.PutAsync("v1/quotas/billing-*", """{"maxQueues":1000}""");
            await ExpectButtonsAsync(page, "quotas", "Pattern", awaitedRow: "billing-*");
            await ExpectButtonsAsync(page, "tokens", "requires a token with the admin role");
            await ExpectButtonsAsync(page, "audit", "requires a token with access to all queues");

            await cluster.DeleteAsync("v1/tokens/viewer");
            await page.GotoAsync(new Uri(cluster.Http(1), "#/schedules").AbsoluteUri);
            await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("Your session has ended.");
            await Expect(page.Locator("main")).ToHaveCountAsync(0);
        });
    }

    [Fact]
    public async Task ATokenWithoutPayloadsSeesASleepButNoSteps()
    {
        JsonElement job = await cluster.PostAsync("v1/queues/trials/jobs", """{"type":"Trial"}""");
        JsonElement leased = (await cluster.PostAsync("v1/leases", """{"queues":["trials"]}""")).GetProperty("jobs")[0];
        JsonElement token = leased.GetProperty("lease").GetProperty("token");
        const string Line = """{"level":"step","message":"Sleep \"trial\" started for 3600000 ms"}""";
        await cluster.PostAsync(
            "v1/leases/extend",
            $$"""{"extends":[{"token":"{{token}}","leaseMs":60000,"logs":[{{Line}}]}]}"""
        );
        await cluster.PostAsync(
            "v1/leases/release",
            $$"""{"releases":[{"token":"{{token}}","reason":"Sleeping: \"trial\"","delayMs":3600000}]}"""
        );
        string secret = await cluster.CreateTokenAsync("trial-viewer", ["read"], "trials");
        await chromium.VisitAsync(cluster.Http(1), $"jobs/{job.GetProperty("id")}", async page =>
        {
            await SignInAsync(page, secret);
            await Expect(page.GetByLabel("Current sleep")).ToContainTextAsync("Sleeping trial");
            await Expect(page.GetByLabel("Timeline").Locator("li > span")).ToHaveTextAsync(["Attempt 1", "Next"]);
            await Expect(page.GetByText("steps and log are hidden because")).ToBeVisibleAsync();
        });
    }

    [Fact]
    public async Task AnOperatorIsOfferedOnlyChangesThatItMayMakeAndThatKeepHiddenPayloads()
    {
        string id = await CreateDeadJobAndScheduleAsync("shop");
        await cluster.PutAsync("v1/queues/shop", """{"deadLetterQueue":"central"}""");
        string secret = await cluster.CreateTokenAsync("shop-operator", ["read", "operate"], "shop");
        await chromium.VisitAsync(cluster.Http(2), "cluster", async page =>
        {
            await SignInAsync(page, secret);
            await ExpectButtonsAsync(page, "jobs", "Filter by", "Payload hidden", ["Add filter", "Retry"]);
            await ExpectButtonsAsync(
                page,
                $"jobs/{id}",
                "may not read payloads",
                buttons: ["Send message", "Retry", "Move", "Set priority", "Delete", "Copy"]
            );
            await ExpectButtonsAsync(
                page,
                $"jobs/{await CreateExternalJobAsync("shop")}",
                "no timeout",
                buttons: ["Complete", "Fail", "Cancel", "Copy"]
            );
            await ExpectButtonsAsync(
                page,
                "schedules",
                "cannot edit",
                buttons: ["New schedule", "Search", "Run now", "Pause", "Delete"]
            );
            await page.GotoAsync(new Uri(cluster.Http(2), "#/jobs?queue=shop").AbsoluteUri);
            await Expect(Button(page, "Retry all")).ToBeVisibleAsync();

            // The dead letter queue is outside the token's patterns, which must not prevent changes to other settings.
            await page.GotoAsync(new Uri(cluster.Http(2), "#/queues/shop").AbsoluteUri);
            await Button(page, "Limits").ClickAsync();
            await page.GetByLabel("Max concurrent jobs").FillAsync("3");
            await Button(page, "Save").ClickAsync();
            await Expect(page.GetByText("Concurrency limit: 3 jobs.")).ToBeVisibleAsync();
            await Expect(page.GetByText("Dead letter queue: central.")).ToBeVisibleAsync();
        });
    }

    [Fact]
    public async Task AnApproverMayOnlyDecideAndARejectionIsReopenedOnlyOnItsPage()
    {
        JsonElement job = await cluster.PostAsync("v1/queues/hooks/jobs", "{}");
        JsonElement lease = (await cluster.PostAsync("v1/leases", """{"queues":["hooks"]}""")).GetProperty("jobs")[0];
        JsonElement token = lease.GetProperty("lease").GetProperty("token");
        await cluster.PostAsync("v1/leases/release", $$$"""{"releases":[{"token":"{{{token}}}","resumeState":{"offset":7}}]}""");
        JsonElement external = await CreateExternalJobAsync("hooks");
        JsonElement approver = await cluster.PostAsync(
            "v1/tokens",
            """{"name":"approver","roles":["read","complete"],"queues":["hooks"],"payloads":true}"""
        );
        await chromium.VisitAsync(cluster.Http(1), "cluster", async page =>
        {
            await SignInAsync(page, approver.GetProperty("token").GetString()!);
            await ExpectButtonsAsync(page, $"jobs/{job.GetProperty("id")}", "\"offset\": 7", buttons: ["Send message", "Copy"]);
            await ExpectButtonsAsync(page, $"jobs/{external}", "no timeout", buttons: ["Complete", "Fail", "Copy"]);
            await Button(page, "Fail").ClickAsync();
            await page.GetByLabel("Error").FillAsync("Rejected by legal");
            await Button(page, "Fail job").ClickAsync();
            await Expect(page.Locator("main > .card").First).ToHaveTextAsync("Failure reason Rejected by legal");
        });
        await chromium.VisitAsync(cluster.Http(1), "cluster", async page =>
        {
            await SignInAsync(page, AdminToken);
            await page.GotoAsync(new Uri(cluster.Http(1), "#/jobs?queue=hooks&state=dead").AbsoluteUri);
            await Button(page, "Retry matching: Rejected by legal").ClickAsync();
            await Button(page, "Retry jobs").ClickAsync();
            await Expect(page.GetByText("0 retried. 1 job skipped (external job).")).ToBeVisibleAsync();
            await page.GotoAsync(new Uri(cluster.Http(1), $"#/jobs/{external}").AbsoluteUri);
            await Expect(page.Locator(".facts")).ToContainTextAsync("approver");
            await Button(page, "Retry").ClickAsync();
            await Button(page, "Reopen job").ClickAsync();
            await Expect(Button(page, "Complete")).ToBeVisibleAsync();
        });
    }

    [Fact]
    public async Task ALimitedTokenRetriesAReasonInAllOfItsQueues()
    {
        string[] queues = ["team-a", "team-b", "rival"];
        foreach (string queue in queues)
            await cluster.PostAsync($"v1/queues/{queue}/jobs", """{"state":"dead","error":"Printer 7 is jammed"}""");
        JsonElement team = await cluster.PostAsync(
            "v1/tokens",
            """{"name":"printing","roles":["read","operate"],"queues":["team-*"]}"""
        );
        await chromium.VisitAsync(cluster.Http(1), "cluster", async page =>
        {
            await SignInAsync(page, team.GetProperty("token").GetString()!);
            await page.GotoAsync(new Uri(cluster.Http(1), "#/jobs?state=dead").AbsoluteUri);
            await Button(page, "Retry matching: Printer # is jammed").ClickAsync();
            await Button(page, "Retry jobs").ClickAsync();
            await Expect(page.GetByText("2 retried")).ToBeVisibleAsync();
        });
        foreach (string queue in queues)
            await cluster.DeleteAsync($"v1/queues/{queue}?force=true");
    }

    [Fact]
    public Task ATokenIsCreatedRotatedAndRevokedAndTheAuditLogShowsIt() =>
        chromium.VisitAsync(cluster.Http(1), "tokens", async page =>
        {
            await SignInAsync(page, AdminToken);
            await Button(page, "New token").ClickAsync();
            await page.GetByLabel("Name", new() { Exact = true }).FillAsync("mailer");
            await page.GetByRole(AriaRole.Textbox, new() { Name = "Queues" }).FillAsync("mail-*, sms");
            string first = await IssueAsync(page, "Create token");
            await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "mailer" })).ToContainTextAsync("mail-*, sms");

            await Button(page, "Rotate mailer").ClickAsync();
            string aborted = await IssueAsync(page, "Add secret");
            await RevokeAsync(page, "Revoke newer: mailer");
            await Button(page, "Rotate mailer").ClickAsync();
            string second = await IssueAsync(page, "Add secret");
            Assert.Equal(
                (true, false, true),
                (await MayReadAsync(first), await MayReadAsync(aborted), await MayReadAsync(second))
            );
            await Expect(Button(page, "Revoke all: mailer")).ToBeVisibleAsync();
            await Chromium.AssertAccessibleAsync(page);
            await RevokeAsync(page, "Revoke older: mailer");
            await Expect(Button(page, "Revoke: mailer")).ToBeVisibleAsync();
            Assert.Equal((false, true), (await MayReadAsync(first), await MayReadAsync(second)));

            // The revocation takes effect, but its response is lost.
            await page.RouteAsync("**/v1/tokens/mailer", LoseResponseAsync, new() { Times = 1 });
            await RevokeAsync(page, "Revoke: mailer");
            await Button(page, "Repeat").ClickAsync();
            await Expect(page.GetByRole(AriaRole.Dialog)).ToHaveCountAsync(0);
            Assert.False(await MayReadAsync(second));

            await page.GetByRole(AriaRole.Link, new() { Name = "Audit" }).ClickAsync();
            ILocator revocations = page.GetByRole(AriaRole.Row).Filter(new() { HasText = "DELETE /v1/tokens/mailer" });
            await Expect(revocations.Locator(".state")).ToHaveTextAsync(["not_found", "ok", "ok", "ok"]);
            await Expect(revocations.First).ToContainTextAsync("AdminToken");
            await Chromium.AssertAccessibleAsync(page);
        });

    private static ILocator Button(IPage page, string name) =>
        page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    private static async Task LoseResponseAsync(IRoute route)
    {
        await route.FetchAsync();
        await route.FulfillAsync(new() { Status = 504 });
    }

    /// <summary>Opens a view, waits until it has loaded, and checks that it has exactly the given buttons.</summary>
    private static async Task ExpectButtonsAsync(
        IPage page,
        string view,
        string awaitedText,
        string? awaitedRow = null,
        string[]? buttons = null
    )
    {
        await page.GotoAsync(new Uri(new Uri(page.Url), $"#/{view}").AbsoluteUri);
        ILocator main = page.GetByRole(AriaRole.Main);
        await Expect(main).ToContainTextAsync(awaitedText);
        if (awaitedRow is not null)
            await Expect(main.GetByRole(AriaRole.Table)).ToContainTextAsync(awaitedRow);
        Assert.Equal(buttons ?? [], await main.GetByRole(AriaRole.Button).AllInnerTextsAsync());
    }

    /// <summary>Submits the token form and returns the secret, which must disappear when its dialog is closed.</summary>
    private static async Task<string> IssueAsync(IPage page, string button)
    {
        await Button(page, button).ClickAsync();
        await Button(page, "Copy secret").ClickAsync();
        await Expect(Button(page, "Copy secret")).ToHaveTextAsync("Copied");
        string secret = await page.EvaluateAsync<string>("getSelection().toString()");
        await Button(page, "Done").ClickAsync();
        await Expect(page.GetByText(secret)).ToHaveCountAsync(0);
        return secret;
    }

    private static async Task RevokeAsync(IPage page, string button)
    {
        await Button(page, button).ClickAsync();
        await Button(page, "Revoke").ClickAsync();
    }

    private async Task<bool> MayReadAsync(string secret)
    {
        using var http = new HttpClient { DefaultRequestHeaders = { Authorization = new("Bearer", secret) } };
        using HttpResponseMessage response = await http.GetAsync(new Uri(cluster.Http(1), "v1/queues"));
        return response.StatusCode == HttpStatusCode.OK;
    }

    private async Task<JsonElement> CreateExternalJobAsync(string queue) =>
        (await cluster.PostAsync($"v1/queues/{queue}/jobs", """{"external":true}""")).GetProperty("id");

    private async Task<string> CreateDeadJobAndScheduleAsync(string queue)
    {
        await cluster.PutAsync($"v1/schedules/{queue}", $$$"""{"everyMs":36000000,"queue":"{{{queue}}}","job":{"payload":1}}""");
        JsonElement job = await cluster.PostAsync($"v1/queues/{queue}/jobs", """{"payload":"private","maxAttempts":1}""");
        JsonElement leased = await cluster.PostAsync("v1/leases", $$"""{"queues":["{{queue}}"]}""");
        string token = leased.GetProperty("jobs")[0].GetProperty("lease").GetProperty("token").GetString()!;
        await cluster.PostAsync("v1/leases/nack", $$"""{"nacks":[{"token":"{{token}}","error":"Declined"}]}""");
        return job.GetProperty("id").GetString()!;
    }
}
