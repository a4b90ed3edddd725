using Microsoft.Playwright;
using RaftQueue.Cli.Tests;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Tests signing out of a cluster that requires a token.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class SignOutTests(Chromium chromium) : IAsyncLifetime
{
    private readonly LocalCluster _cluster = new() { Token = KilledNodeTests.Token };

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public Task SigningOutClearsThePageAndEndsTheSessionInEveryTab() =>
        chromium.VisitAsync(_cluster.Http(1), "schedules", async page =>
        {
            await KilledNodeTests.SignInAsync(page, KilledNodeTests.Token);
            await Expect(page.GetByText("No schedules yet.")).ToBeVisibleAsync();
            await Expect(SignOut(page)).ToBeVisibleAsync();
            IPage tab = await page.Context.NewPageAsync();
            await tab.GotoAsync(new Uri(_cluster.Http(2), "#/schedules").AbsoluteUri);
            await Expect(tab.GetByText("No schedules yet.")).ToBeVisibleAsync();

            await SignOut(tab).ClickAsync();
            await Expect(tab.GetByRole(AriaRole.Dialog)).ToContainTextAsync("Authentication required");
            await Expect(tab.GetByText("No schedules yet.")).ToHaveCountAsync(0);
            await Expect(SignOut(tab)).ToHaveCountAsync(0);
            Assert.Empty(await page.Context.CookiesAsync());
            await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("Authentication required");
        });

    private static ILocator SignOut(IPage page) => page.GetByRole(AriaRole.Button, new() { Name = "Sign out" });
}
