using System.Text.RegularExpressions;
using RaftQueue.Server.Tests.Access;

namespace RaftQueue.Server.Tests.OpenApi.Reference;

/// <summary>Checks that the HTTP API reference in <c>docs</c> is current and complete. <c>make docs</c> regenerates it.</summary>
public sealed partial class ReferenceTests
{
    private static readonly Lazy<Dictionary<string, string>> Pages = new(ReferencePages.Generate);

    [Fact]
    public void ThePagesAreCurrent()
    {
        string folder = Path.Combine(ApiDocument.Docs, "http-api");
        if (Environment.GetEnvironmentVariable("RAFTQUEUE_WRITE_DOCS") == "1")
        {
            Array.ForEach(Directory.CreateDirectory(folder).GetFiles("*.md"), file => file.Delete());
            foreach ((string page, string text) in Pages.Value)
                File.WriteAllText(Path.Combine(ApiDocument.Docs, page), text);
        }

        string[] stale =
        [
            .. Directory
                .GetFiles(folder, "*.md")
                .Select(file => $"http-api/{Path.GetFileName(file)}")
                .Union(Pages.Value.Keys, StringComparer.Ordinal)
                .Where(page => Read(page) != Pages.Value.GetValueOrDefault(page)),
        ];
        Assert.True(stale.Length == 0, $"These pages in docs differ from v1.json: {string.Join(", ", stale)}. Run `make docs`.");
    }

    [Fact]
    public void EveryLinkResolves() =>
        Assert.Empty(
            from page in Pages.Value
            from link in Link().Matches(page.Value)
            where !Resolves(page.Key, link.Groups["file"].Value, link.Groups["anchor"].Value)
            select $"{page.Key}: {link.Value}"
        );

    [Fact]
    public void EveryOperationHasATopicAndAnExample() =>
        Assert.Empty(
            ApiDocument
                .Operations.Where(operation =>
                    !Pages.Value.ContainsKey($"http-api/{operation.Topic}.md") || !operation.Examples.Any()
                )
                .Select(operation => operation.Id)
        );

    [Fact]
    public void TheIntroductionListsEveryErrorCode() =>
        Assert.All(
            ApiDocument.Root["components"]!["schemas"]!["Problem"]!["properties"]!["code"]!["x-extensible-enum"]!.AsArray(),
            code => Assert.Contains($"`{code}`", ApiDocument.Root["info"]!.Text("description"), StringComparison.Ordinal)
        );

    [Fact]
    public void TheRolesAreThoseThatTheServerEnforces()
    {
        string[] all = ["read", "enqueue", "work", "operate", "backup", "metrics", "complete"];
        foreach (Operation operation in ApiDocument.Operations)
        {
            RoleMatrix.Row row = RoleMatrix.Http.Single(row => row.Name == $"{operation.Method} {operation.Path}");
            string[] documented =
                operation.IsPublic ? [RoleMatrix.Public]
                : operation.Roles is [] ? all
                : operation.Roles;

            // The audited role also suffices, although it can require a permission that the tokens of the matrix lack.
            IEnumerable<string> enforced = $"{row.AuditedRole} {row.Roles}".Trim().Split(' ').Distinct(StringComparer.Ordinal);
            Assert.Equal($"{row.Name}: {string.Join(' ', enforced)}", $"{row.Name}: {string.Join(' ', documented)}");
        }
    }

    private static string? Read(string page) =>
        Path.Combine(ApiDocument.Docs, page) is var path && File.Exists(path) ? File.ReadAllText(path) : null;

    private static bool Resolves(string page, string file, string anchor)
    {
        string target = file == "" ? page : new Uri(new Uri($"file:///{page}"), file).AbsolutePath[1..];
        if ((Pages.Value.GetValueOrDefault(target) ?? Read(target)) is not { } text)
            return false;
        return anchor == ""
            || Heading().Matches(text).Count(heading => ApiDocument.Anchor(heading.Groups["title"].Value) == anchor) == 1;
    }

    [GeneratedRegex(@"\]\((?<file>[^)#]*)#?(?<anchor>[^)]*)\)", RegexOptions.NonBacktracking)]
    private static partial Regex Link();

    [GeneratedRegex("^##+ (?<title>.*)$", RegexOptions.Multiline | RegexOptions.NonBacktracking)]
    private static partial Regex Heading();
}
