using System.Collections.Concurrent;
using Deque.AxeCore.Commons;
using Deque.AxeCore.Playwright;
using Microsoft.Playwright;

namespace RaftQueue.Dashboard.Tests;

/// <summary>
/// Launches the locally installed Chromium, from the CHROMIUM environment variable or the PATH. Its headless shell is preferred,
/// because it is faster. Nothing is downloaded.
/// </summary>
public sealed class Chromium : IAsyncLifetime
{
    private IPlaywright? _playwright;
    private IBrowser? _browser;

    public async Task InitializeAsync()
    {
        Assertions.SetDefaultExpectTimeout(30_000);
        _playwright = await Playwright.CreateAsync();
        _browser = await _playwright.Chromium.LaunchAsync(
            new()
            {
                ExecutablePath = Find(),
                Args =
                [
                    "--disable-background-networking",
                    "--disable-quic",
                    "--disable-component-update",
                    "--disable-gpu",
                    "--no-proxy-server",
                    $"--host-resolver-rules=MAP {ReverseProxy.HostName} 127.0.0.1",
                ],
            }
        );
    }

    public async Task DisposeAsync()
    {
        if (_browser is not null)
            await _browser.CloseAsync();
        _playwright?.Dispose();
    }

    /// <summary>
    /// Opens the dashboard and runs an action on it. Fails if the page reports an exception or a content security policy
    /// violation.
    /// </summary>
    internal async Task VisitAsync(Uri node, string view, Func<IPage, Task> visit, Func<IPage, Task>? prepare = null)
    {
        await using IBrowserContext context = await _browser!.NewContextAsync(
            new() { TimezoneId = "Europe/Berlin", Locale = "en-GB" }
        );
        IPage page = await context.NewPageAsync();
        var errors = new ConcurrentQueue<string>();
        page.PageError += (_, error) => errors.Enqueue(error);
        page.Console += (_, message) =>
        {
            // The browser logs this message for every unsuccessful response, including those that the dashboard expects.
            if (message.Type == "error" && !message.Text.StartsWith("Failed to load resource", StringComparison.Ordinal))
                errors.Enqueue(message.Text);
        };
        var failedRequests = new ConcurrentQueue<string>();
        page.RequestFailed += (_, request) => failedRequests.Enqueue($"{request.Failure} for {request.Url}");
        if (prepare is not null)
            await prepare(page);
        try
        {
            await page.GotoAsync(new Uri(node, $"#/{view}").AbsoluteUri);
            await visit(page);
        }
        catch (Exception failure) when (failure is PlaywrightException or TimeoutException)
        {
            // A script that fails to load or to run would otherwise appear only as a missing element.
            if (errors.Concat(failedRequests).FirstOrDefault() is { } first)
                throw new PlaywrightException($"The browser reported {first}. {failure.Message}", failure);
            throw;
        }

        Assert.Empty(errors);
    }

    /// <summary>Checks that the page is accessible in both color schemes and fits a phone.</summary>
    internal static async Task AssertAccessibleAsync(IPage page, int resizeCount = 1)
    {
        foreach (ColorScheme colours in new[] { ColorScheme.Light, ColorScheme.Dark })
        {
            // Reduced motion disables transitions, so the contrast check sees the final colors.
            await page.EmulateMediaAsync(new() { ColorScheme = colours, ReducedMotion = ReducedMotion.Reduce });
            // Only violations need details, and only the color rules depend on the scheme.
            var options = new AxeRunOptions { ResultTypes = [ResultType.Violations] };
            if (colours == ColorScheme.Dark)
                options.RunOnly = RunOnlyOptions.Rules(["color-contrast", "link-in-text-block"]);
            AxeResult result = await page.RunAxe(options);
            Assert.True(
                result.Violations.Length == 0,
                string.Join(
                    '\n',
                    result.Violations.Select(violation => $"{colours}: {violation.Help}: {violation.Nodes[0].Html}")
                )
            );
        }

        for (int turn = 0; turn < resizeCount; turn++)
        {
            await page.SetViewportSizeAsync(1280, 800);
            await page.SetViewportSizeAsync(390, 800);
            Assert.True(
                await page.EvaluateAsync<bool>("document.documentElement.scrollWidth <= innerWidth"),
                "The page is wider than a phone."
            );
        }
    }

    /// <summary>Saves screenshots at the widths of a laptop and a phone, and checks accessibility.</summary>
    internal static async Task CheckLayoutAsync(IPage page, string name)
    {
        foreach (int width in new[] { 390, 1360 })
        {
            await page.SetViewportSizeAsync(width, 800);
            await SaveScreenshotsAsync(page, $"{name}-{width}");
        }

        await AssertAccessibleAsync(page);
    }

    /// <summary>Saves the page in both color schemes, if RAFTQUEUE_SCREENSHOTS names a directory.</summary>
    internal static async Task SaveScreenshotsAsync(IPage page, string name)
    {
        if (Environment.GetEnvironmentVariable("RAFTQUEUE_SCREENSHOTS") is not { Length: > 0 } directory)
            return;
        foreach (ColorScheme colours in new[] { ColorScheme.Dark, ColorScheme.Light })
        {
            await page.EmulateMediaAsync(new() { ColorScheme = colours, ReducedMotion = ReducedMotion.Reduce });
            await page.EvaluateAsync("new Promise(drawn => requestAnimationFrame(() => setTimeout(drawn)))");
            await page.ScreenshotAsync(new() { Path = Path.Combine(directory, $"{name}-{colours}.png"), FullPage = true });
        }
    }

    private static string Find()
    {
        if (Environment.GetEnvironmentVariable("CHROMIUM") is { Length: > 0 } named)
            return named;
        string[] directories = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':');
        string[] names = ["chromium-headless-shell", "chromium"];
        IEnumerable<string> candidates = names.SelectMany(name => directories.Select(directory => Path.Combine(directory, name)));
        return candidates.FirstOrDefault(File.Exists)
            ?? throw new InvalidOperationException(
                "chromium was not found on the PATH. Install it, or set the CHROMIUM environment variable to its path."
            );
    }
}

/// <summary>Shares one browser among all test classes and runs them sequentially. Each class has its own cluster.</summary>
[CollectionDefinition(Name)]
public sealed class InChromium : ICollectionFixture<Chromium>
{
    public const string Name = "Chromium";
}
