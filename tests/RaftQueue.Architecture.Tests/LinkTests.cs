using System.Text.RegularExpressions;

namespace RaftQueue.Architecture.Tests;

/// <summary>Checks that the relative links of the documentation lead to existing files and headings.</summary>
public sealed partial class LinkTests
{
    private static readonly string[] SkippedDirectories = ["bin", "obj", "out", "node_modules"];

    [Fact]
    public void EveryRelativeLinkHasATarget()
    {
        Dictionary<string, string> pages = Pages(Repository.Root)
            .ToDictionary(file => file, file => CodeBlock().Replace(File.ReadAllText(file), ""), StringComparer.Ordinal);
        Dictionary<string, HashSet<string>> anchors = pages.ToDictionary(
            page => page.Key,
            page => AnchorsOf(page.Value),
            StringComparer.Ordinal
        );
        List<(string Page, Match Link)> links =
        [
            .. pages.SelectMany(page => Link().Matches(page.Value).Select(link => (page.Key, link))),
        ];

        Assert.NotEmpty(links);
        string[] broken = [.. links.Where(IsBroken).Select(found => $"{Repository.Relative(found.Page)}: {found.Link}")];
        Assert.True(broken.Length == 0, string.Join('\n', broken));

        bool IsBroken((string Page, Match Link) found)
        {
            (string path, string anchor) = (found.Link.Groups["path"].Value, found.Link.Groups["anchor"].Value);
            string target = path == "" ? found.Page : Path.GetFullPath(path, Path.GetDirectoryName(found.Page)!);
            return !Path.Exists(target)
                || (anchor != "" && anchors.TryGetValue(target, out HashSet<string>? known) && !known.Contains(anchor));
        }
    }

    private static IEnumerable<string> Pages(string directory) =>
        Directory
            .EnumerateDirectories(directory)
            .Where(child => Path.GetFileName(child) is [not '.', ..] or ".github")
            .Where(child => !SkippedDirectories.Contains(Path.GetFileName(child)))
            .SelectMany(Pages)
            .Concat(Directory.EnumerateFiles(directory, "*.md"));

    /// <summary>Returns the anchors that GitHub derives from the headings, with a number for each repetition.</summary>
    private static HashSet<string> AnchorsOf(string page)
    {
        HashSet<string> anchors = new(StringComparer.Ordinal);
        foreach (Match heading in Heading().Matches(page))
        {
            string anchor = Punctuation().Replace(heading.Groups["text"].Value, "").ToLowerInvariant().Replace(' ', '-');
            string unique = anchor;
            for (int repetition = 1; !anchors.Add(unique); repetition++)
                unique = $"{anchor}-{repetition}";
        }

        return anchors;
    }

    [GeneratedRegex(@"^ *```.*?^ *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex(@"\]\((?<path>[^):# ]*)(?:#(?<anchor>[^) ]+))?\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"^#+ (?<text>[^\r\n]+)", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w\- ]")]
    private static partial Regex Punctuation();
}
