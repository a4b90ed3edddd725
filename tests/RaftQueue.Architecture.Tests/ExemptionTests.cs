namespace RaftQueue.Architecture.Tests;

/// <summary>Checks that every exemption of the checkers is listed with a guarantee that allows it.</summary>
public sealed class ExemptionTests
{
    private static readonly string[] Page = Read("jepsen-style-tests/EXEMPTIONS.md").Split('\n');

    /// <summary>The pages in docs that a row may quote.</summary>
    private static readonly string[] QuotedPages =
    [
        "reference/consistency.md",
        "reference/shards.md",
        "reference/cluster/corruption.md",
        "reference/cluster/lifecycle.md",
        "reference/cluster/overload.md",
        "guides/groups.md",
        "guides/limits.md",
        "reference/jobs/paths.md",
    ];

    [Fact]
    public void ThePageListsExactlyTheExemptionsThatAreCounted()
    {
        IEnumerable<string> counted = Read("jepsen-style-tests/Checkers/Exemption.cs")
            .Split('\n', StringSplitOptions.TrimEntries)
            .Where(line => line.EndsWith(',') && !line.StartsWith('/'))
            .Select(line => line.TrimEnd(','));
        IEnumerable<string> listed = Page.Where(line => line.StartsWith("| `", StringComparison.Ordinal))
            .Select(row => row.Split('`')[1]);
        Assert.Equal(counted.Order(StringComparer.Ordinal), listed.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void EveryRowQuotesTheGuarantees()
    {
        string longJobs = Read("docs/guides/long-jobs.md").Split("\n## Guarantees\n")[1];
        string guarantees = string.Concat(QuotedPages.Select(page => Read($"docs/{page}"))) + longJobs;
        IEnumerable<string> cells = Page.Where(line => line.StartsWith('|')).Select(row => row.Split('|')[^2].Trim());
        foreach (string cell in cells.Where(cell => cell is not ("Guarantee" or "---")))
        {
            Assert.StartsWith("\"", cell, StringComparison.Ordinal);
            foreach (string quotation in cell.Split('"').Where((_, position) => position % 2 == 1))
                Assert.True(guarantees.Contains(quotation, StringComparison.Ordinal), $"The guarantees lack: {quotation}");
        }
    }

    private static string Read(string path) => File.ReadAllText(Path.Combine(Repository.Root, path));
}
