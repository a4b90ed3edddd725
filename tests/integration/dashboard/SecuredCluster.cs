using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace RaftQueue.Dashboard.Tests;

/// <summary>A cluster that requires a token.</summary>
public sealed class SecuredCluster : LocalCluster
{
    internal const string AdminToken = "0123456789abcdef";

    public SecuredCluster() => Token = AdminToken;

    /// <summary>Submits the sign-in form without waiting for the result.</summary>
    internal static async Task SubmitTokenAsync(IPage page, string token)
    {
        ILocator dialog = page.GetByRole(AriaRole.Dialog);
        await dialog.GetByLabel("Token").FillAsync(token);
        await dialog.GetByRole(AriaRole.Button).ClickAsync();
    }

    internal static async Task SignInAsync(IPage page, string token)
    {
        await SubmitTokenAsync(page, token);
        await Expect(page.GetByText("Signed in as")).ToBeVisibleAsync();
    }

    /// <summary>Creates a token without access to payloads, and returns its secret.</summary>
    internal async Task<string> CreateTokenAsync(string name, string[] roles, params string[] queues)
    {
        string request = JsonSerializer.Serialize(
            new
            {
                name,
                roles,
                queues,
            }
        );
        return (await this.PostAsync("v1/tokens", request)).GetProperty("token").GetString()!;
    }
}
