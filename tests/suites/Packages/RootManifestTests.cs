namespace RaftQueue.Suites.Packages;

/// <summary>Checks the package.json at the repository's root, which npm reads when it installs the client from Git.</summary>
public sealed class RootManifestTests
{
    // A "type" at the root would change how Node.js, TypeScript and Prettier read every script outside a package.
    private static readonly string[] ClientOnly = ["type", "keywords", "author", "devDependencies"];
    private static readonly string[] Different = ["description", "private", "files", "scripts"];

    [Fact]
    public void TheRootDescribesTheSamePackageAsTheClient()
    {
        string client = Sandbox
            .ReadSource("clients/typescript/package.json")
            .Replace("\"./dist/", "\"./clients/typescript/dist/", StringComparison.Ordinal);
        Assert.Equal(Without(client, [.. Different, .. ClientOnly]), Without(Sandbox.ReadSource("package.json"), Different));
    }

    [Fact]
    public void TheRootIncludesTheSameFilesAsTheClient() =>
        Assert.Equal(
            Files("clients/typescript/package.json").Select(file => $"clients/typescript/{file}"),
            Files("package.json")
        );

    private static IEnumerable<string> Files(string path) =>
        JsonNode.Parse(Sandbox.ReadSource(path))!["files"]!.AsArray().GetValues<string>();

    // The comparison is of text, because the order of the conditions in "exports" matters.
    private static string Without(string manifest, string[] fields)
    {
        JsonObject remaining = JsonNode.Parse(manifest)!.AsObject();
        foreach (string field in fields)
            remaining.Remove(field);
        return remaining.ToString();
    }
}
