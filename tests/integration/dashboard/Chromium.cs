using System.Collections.Concurrent;
using Microsoft.Playwright;

namespace RaftQueue.Dashboard.Tests;

/// <summary>The machine's own Chromium: `chromium` on the PATH, or what the variable CHROMIUM names. Nothing is downloaded.</summary>
public sealed class Chromium : IAsyncLifetime
{
    private IPlaywright? _playwright;
    private IBrowser? _browser;

    public async Task InitializeAsync()
    {
        Assertions.SetDefaultExpectTimeout(30_000);
        _playwright = await Playwright.CreateAsync();
        _browser = await _playwright.Chromium.LaunchAsync(new()
        {
            ExecutablePath = Find(),
            Args = ["--disable-background-networking", "--disable-quic", "--disable-component-update"],
        });
    }

    public async Task DisposeAsync()
    {
        if (_browser is not null) await _browser.CloseAsync();
        _playwright?.Dispose();
    }

    /// <summary>Opens the page, does something with it, and fails on whatever the page itself complains of: exceptions, and what its security policy refuses.</summary>
    internal async Task VisitAsync(Uri node, string view, Func<IPage, Task> visit)
    {
        await using IBrowserContext context = await _browser!.NewContextAsync(new() { TimezoneId = "Europe/Berlin", Locale = "en-GB" });
        IPage page = await context.NewPageAsync();
        var complaints = new ConcurrentQueue<string>();
        page.PageError += (_, error) => complaints.Enqueue(error);
        page.Console += (_, message) =>
        {
            // The browser says this of every answer that is no success, also of those that the page expects.
            if (message.Type == "error" && !message.Text.StartsWith("Failed to load resource", StringComparison.Ordinal)) complaints.Enqueue(message.Text);
        };
        await page.GotoAsync(new Uri(node, $"#/{view}").AbsoluteUri);
        await visit(page);
        Assert.Empty(complaints);
    }

    private static string Find()
    {
        if (Environment.GetEnvironmentVariable("CHROMIUM") is { Length: > 0 } named) return named;
        IEnumerable<string> places = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Select(directory => Path.Combine(directory, "chromium"));
        return places.FirstOrDefault(File.Exists)
            ?? throw new InvalidOperationException("There is no chromium on the PATH: install it, or name one in the variable CHROMIUM.");
    }
}

/// <summary>One browser for all, and one class after the other: each has a cluster of its own.</summary>
[CollectionDefinition(Name)]
public sealed class InChromium : ICollectionFixture<Chromium>
{
    public const string Name = "Chromium";
}
