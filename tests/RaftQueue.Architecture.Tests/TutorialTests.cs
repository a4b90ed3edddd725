using System.Text.RegularExpressions;

namespace RaftQueue.Architecture.Tests;

/// <summary>
/// Checks that the manual stays short, and its tutorial shows only code that is tested elsewhere. tests/integration/guides runs
/// its <c>sh</c> blocks, and tests/integration/examples runs the blocks that have a language label.
/// </summary>
public sealed class TutorialTests
{
    private const int MaxWords = 13_000;
    private const int MaxManualWords = 115_000;
    private static readonly string Docs = Path.Combine(Repository.Root, "docs");
    private static readonly string[] Pages = Directory.GetFiles(Path.Combine(Docs, "tutorial"), "*.md");

    [Fact]
    public void TheTenPagesAreShort()
    {
        string[] pages = [Path.Combine(Docs, "README.md"), .. Pages];
        Assert.Equal(10, pages.Length);
        Assert.InRange(pages.Sum(page => Regex.Count(File.ReadAllText(page), @"\S+")), 1, MaxWords);
    }

    [Fact]
    public void TheHandwrittenManualIsShort() =>
        Assert.InRange(
            Directory
                .EnumerateFiles(Docs, "*.md", SearchOption.AllDirectories)
                .Select(File.ReadAllText)
                .Where(page => !page.StartsWith("<!-- Generated", StringComparison.Ordinal))
                .Sum(page => Regex.Count(page, @"\S+")),
            1,
            MaxManualWords
        );

    [Fact]
    public void EveryCSharpBlockIsAnExcerptOfTheSample()
    {
        string[] sample = [.. Repository.CSharpFiles("samples/subscriptions").Select(File.ReadAllText).Select(Unindented)];
        string[] blocks = [.. Pages.SelectMany(page => Blocks(page, "csharp")).Select(Unindented)];

        Assert.NotEmpty(blocks);
        Assert.All(blocks, block => Assert.Contains(sample, file => file.Contains(block, StringComparison.Ordinal)));
    }

    /// <summary>Only the compose suite can run Docker. A <c>bash</c> block may also run the .NET SDK.</summary>
    [Fact]
    public void EveryDockerCommandComesFromTheComposeGuide()
    {
        string[] tested = [.. Blocks(Path.Combine(Docs, "operations", "docker-compose.md"), "sh").SelectMany(Commands)];
        string[] commands =
        [
            .. Pages
                .SelectMany(page => Blocks(page, "bash"))
                .SelectMany(Commands)
                .Where(command => !command.StartsWith("dotnet ", StringComparison.Ordinal)),
        ];

        Assert.NotEmpty(commands);
        Assert.Empty(commands.Except(tested, StringComparer.Ordinal));
    }

    /// <summary>Returns a page's code blocks in one language, except those after a label such as **C#**.</summary>
    private static IEnumerable<string> Blocks(string page, string language) =>
        Regex
            .Matches(
                File.ReadAllText(page).ReplaceLineEndings("\n"),
                $@"(?<!\*\*C#\*\*\n\n)```{language}\n(?<code>.*?)```",
                RegexOptions.Singleline
            )
            .Select(block => block.Groups["code"].Value);

    /// <summary>Keeps a chain together, so that the tutorial cannot omit the check that guards a deletion.</summary>
    private static string[] Commands(string code) => Lines(code.Replace("&&\n", "&&", StringComparison.Ordinal));

    private static string[] Lines(string code) =>
        code.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Encloses every line in line breaks, so that an excerpt matches only whole lines.</summary>
    private static string Unindented(string code) => $"\n{string.Join('\n', Lines(code))}\n";
}
