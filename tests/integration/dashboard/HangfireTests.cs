using System.ComponentModel;
using Hangfire;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Playwright;
using RaftQueue.Client;
using RaftQueue.Hangfire;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Tests how the dashboard and the command line show the jobs of a Hangfire application.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class HangfireTests(Chromium chromium, SecuredCluster cluster) : IClassFixture<SecuredCluster>, IDisposable
{
    private const string RecurringId = "Monthly invoices for Müller & Söhne (Switzerland, Liechtenstein and Austria)";

    private readonly RaftQueueClient _client = new(
        new RaftQueueClientOptions
        {
            Servers = [cluster.Http(1)],
            Token = SecuredCluster.AdminToken,
            MaxRetryDuration = TimeSpan.FromMinutes(1),
        }
    );

    public void Dispose() => _client.Dispose();

    [Fact]
    public Task JobsAreShownAsCalls() => chromium.VisitAsync(cluster.Http(1), "jobs?queue=shop", async page =>
        {
            string id = await RunJobsAsync("shop");
            await SecuredCluster.SignInAsync(page, SecuredCluster.AdminToken);
            await Expect(Row(page, "Invoices.Render")).ToContainTextAsync("Render(1000)");
            await Expect(Row(page, "Invoice for order 1000")).ToContainTextAsync("3 of 3");
            await Expect(Row(page, "Mail to <b>Zoë</b>")).ToContainTextAsync("""Mail("<b>Zoë</b>", [9007199254740993, 2])""");
            await Expect(Row(page, "Archive<String>")).ToContainTextAsync("Archive(\"a,]\\\"xxx");
            await LookAsync(page, "list");
            await Row(page, "Invoices.Render").GetByRole(AriaRole.Link).First.ClickAsync();
            await Expect(page.GetByRole(AriaRole.Heading, new() { Level = 1 })).ToHaveTextAsync("Invoice for order 1000");
            await Expect(page.Locator(".facts")).ToContainTextAsync("3 of 3");
            await LookAsync(page, "job");

            string payload = (await _client.GetJobAsync(id))!.Payload!.Value.Text;
            await _client.ChangeAsync(
                id,
                new() { Payload = JsonText.Parse(payload.Replace("[1000]", " [ 7 ]", StringComparison.Ordinal)) }
            );
            await Expect(page.GetByLabel("Call", new() { Exact = true })).ToHaveTextAsync("Render(7)");
        });

    [Fact]
    public Task WithoutPayloadsOnlyTheAttemptsAreShown() =>
        chromium.VisitAsync(cluster.Http(1), "jobs?queue=hidden", async page =>
        {
            string id = await RunJobsAsync("hidden");
            await SecuredCluster.SignInAsync(page, await cluster.CreateTokenAsync("support", ["read", "operate"], "*"));
            await Expect(Row(page, "Invoices.Render")).ToContainTextAsync("3 of 3");
            Assert.DoesNotMatch(@"order 1000|\(1000|Zoë", await page.ContentAsync());
            await page.GotoAsync(new Uri(cluster.Http(1), $"#/jobs/{id}").AbsoluteUri);
            await Expect(page.Locator(".facts")).ToContainTextAsync("3 of 3");
            Assert.DoesNotMatch(@"order 1000|\(1000", await page.ContentAsync());

            new RecurringJobManager(new RaftQueueStorage(_client)).AddOrUpdate(
                RecurringId,
                () => Invoices.Render(1000),
                Cron.Daily()
            );
            await page.GotoAsync(new Uri(cluster.Http(1), "#/schedules").AbsoluteUri);
            await Expect(Row(page, "Monthly_invoices").GetByText("Delete").First).ToBeInViewportAsync(new() { Ratio = 1 });
            Assert.DoesNotMatch(@"order 1000|\(1000", await page.ContentAsync());
        });

    [Fact]
    public Task RecurringJobsAreShownByTheirIds() => chromium.VisitAsync(cluster.Http(1), "schedules", async page =>
        {
            var recurring = new RecurringJobManager(new RaftQueueStorage(_client));
            recurring.AddOrUpdate(RecurringId, () => Invoices.Render(1000), Cron.Daily());
            recurring.AddOrUpdate("archive", () => Invoices.Archive(2026), Cron.Never());
            await SecuredCluster.SignInAsync(page, SecuredCluster.AdminToken);
            await page.SetViewportSizeAsync(1360, 800);
            await Expect(Row(page, "Monthly").GetByText("Delete").First).ToBeInViewportAsync(new() { Ratio = 1 });
            await Expect(Row(page, RecurringId)).ToContainTextAsync("Render(1000)");
            await Expect(Row(page, "Archive(2026)")).ToContainTextAsync("only when triggered");
            await Expect(Row(page, "Archive(2026)").Locator("time")).ToHaveCountAsync(0);
            await LookAsync(page, "schedules");
            Assert.Matches("(?m)archive +only when triggered +default +\\S+$", (await cluster.CommandAsync("schedules")).Ok());
        });

    [Fact]
    public async Task TheCommandLineShowsCalls()
    {
        string id = await RunJobsAsync("terminal");
        string list = (await cluster.CommandAsync("jobs", "terminal")).Ok();
        Assert.Matches(@"Invoice for order 1000 +dead +3 of 3 ", list);
        Assert.Matches("""Archive\("a,]\\"x+… +succeeded +1 of 11 """, list);
        Assert.Contains("Archive([1, 2]) ", list, StringComparison.Ordinal);
        Assert.Matches(
            @"(?s)name: +Invoice for order 1000\ncall: +Render\(1000\)\n.*attempt: +3 of 3\n",
            (await cluster.CommandAsync("job", id)).Ok()
        );
    }

    private static ILocator Row(IPage page, string text) => page.GetByRole(AriaRole.Row).Filter(new() { HasText = text });

    private static async Task LookAsync(IPage page, string name)
    {
        await page.SetViewportSizeAsync(1360, 800);
        await Chromium.SaveScreenshotsAsync(page, $"hangfire-{name}-1360");
        await Chromium.AssertAccessibleAsync(page);
        await Chromium.SaveScreenshotsAsync(page, $"hangfire-{name}-390");
    }

    /// <summary>Runs some jobs until they have finished, and returns the id of the one that fails.</summary>
    private async Task<string> RunJobsAsync(string queue)
    {
        var storage = new RaftQueueStorage(_client);
        var jobs = new BackgroundJobClient(storage);
        long[] orders = [9007199254740993, 2];
        int[] months = [1, 2];
        string[] ids =
        [
            jobs.Enqueue(queue, () => Invoices.Render(1000)),
            jobs.Enqueue(queue, () => Invoices.Mail("<b>Zoë</b>", orders)),
            jobs.Enqueue(queue, () => Invoices.Archive("a,]\"" + new string('x', 1000))),
            jobs.Enqueue(queue, () => Invoices.Archive(months)),
        ];
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddSingleton<JobStorage>(storage).AddRaftQueueHangfireServer(server => server.Queues = [queue]);
        using IHost host = builder.Build();
        await host.StartAsync();
        foreach (string id in ids)
            Assert.True((await _client.WaitForJobAsync(id, TimeSpan.FromMinutes(1)))!.IsFinished);
        await host.StopAsync();
        return ids[0];
    }

    public static class Invoices
    {
        [JobDisplayName("Invoice for order {0}")]
        [AutomaticRetry(Attempts = 2, DelaysInSeconds = [0])]
        public static int Render(int order) => order < 1000 ? order : throw new InvalidOperationException("No VAT rate for CH");

        [DisplayName("Mail to {0}")]
        public static int Mail(string name, long[] orders) => name.Length + orders.Length;

        public static T Archive<T>(T value) => value;
    }
}
