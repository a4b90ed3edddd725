using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;
using static RaftQueue.Dashboard.Tests.SecuredCluster;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Tests the dialog that shows a token's secret once.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class SecretTests(Chromium chromium, SecuredCluster cluster) : IClassFixture<SecuredCluster>
{
    [Fact]
    public Task EscapeDoesNotDiscardATokensSecret() => chromium.VisitAsync(cluster.Http(1), "tokens", async page =>
        {
            await SignInAsync(page, AdminToken);
            await page.GetByRole(AriaRole.Button, new() { Name = "New token" }).ClickAsync();
            await page.GetByPlaceholder("billing-worker").FillAsync("escaped");
            await page.GetByPlaceholder("billing-*").FillAsync("*");
            await page.GetByRole(AriaRole.Button, new() { Name = "Create token" }).ClickAsync();
            await Expect(page.Locator(".secret")).ToBeVisibleAsync();
            for (int i = 0; i < 3; i++)
                await page.Keyboard.PressAsync("Escape");
            await page.GetByRole(AriaRole.Button, new() { Name = "Done" }).ClickAsync();
            await Expect(page.Locator(".secret")).ToHaveCountAsync(0);
        });
}
