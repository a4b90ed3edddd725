using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>Tests the Quotas view.</summary>
[Trait("Category", "Long")]
[Collection(InChromium.Name)]
public sealed class QuotaTests(Chromium chromium, LocalCluster cluster) : IClassFixture<LocalCluster>
{
    [Fact]
    public Task AQuotaIsCreatedShownWithItsUsageEditedAndDeleted() => chromium.VisitAsync(cluster.Http(1), "quotas", async page =>
        {
            ILocator form = page.GetByRole(AriaRole.Dialog);
            ILocator save = form.GetByRole(AriaRole.Button, new() { Name = "Save" });
            await page.GetByRole(AriaRole.Button, new() { Name = "New quota" }).ClickAsync();
            await form.GetByLabel("Pattern").FillAsync("billing-*");
            await save.ClickAsync();
            await Expect(form.GetByRole(AriaRole.Alert)).ToContainTextAsync("Enter a number of queues, a size or both.");
            await form.GetByLabel("Max queues").FillAsync("2");
            await form.GetByLabel("Max size").FillAsync("1.5");
            await form.GetByLabel("Unit").SelectOptionAsync("MiB");
            await save.ClickAsync();
            await Expect(form).ToHaveCountAsync(0);

            await cluster.PostAsync("v1/queues/billing-eu/jobs", $$"""{"payload":"{{new string('x', 102_400)}}"}""");
            await cluster.PostAsync("v1/queues/billing-us/jobs", "{}");
            ILocator row = page.GetByRole(AriaRole.Row).Filter(new() { HasText = "billing-*" });
            await Expect(row).ToContainTextAsync("2 of 2full");
            await Expect(row).ToContainTextAsync("KiB of 1.5 MiB6%");
            await Chromium.AssertAccessibleAsync(page);

            await page.GetByRole(AriaRole.Button, new() { Name = "Edit billing-*" }).ClickAsync();
            await form.GetByLabel("Max queues").FillAsync("");
            await save.ClickAsync();
            await Expect(row).ToContainTextAsync("2no limit");
            Assert.Equal(3 << 19, (await cluster.GetAsync("v1/quotas/billing-*")).GetProperty("maxBytes").GetInt32());

            await page.GetByRole(AriaRole.Button, new() { Name = "Delete billing-*" }).ClickAsync();
            await form.GetByRole(AriaRole.Button, new() { Name = "Delete quota" }).ClickAsync();
            await Expect(page.GetByText("No quotas.")).ToBeVisibleAsync();
        });
}
