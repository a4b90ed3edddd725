namespace RaftQueue.Jobs.Tests.Paths;

/// <summary>
/// Checks every cell of the table "Job properties on each path" in docs/reference/jobs/paths.md, which is read from that file.
/// </summary>
public sealed class PathTableTests
{
    /// <summary>
    /// Returns one test case per cell of the table in docs/reference/jobs/paths.md: its row (an operation such as a retry), its
    /// column (a job property) and the first word of its text.
    /// </summary>
    public static TheoryData<string, string, string> Cells() => CellsOf("paths.md", "| path |");

    /// <summary>Returns the cells of the page's table whose first line starts with <paramref name="header"/>.</summary>
    internal static TheoryData<string, string, string> CellsOf(string page, string header)
    {
        string[][] rows =
        [
            .. File.ReadLines(Path.Combine(AppContext.BaseDirectory, page))
                .SkipWhile(line => !line.StartsWith(header, StringComparison.Ordinal))
                .TakeWhile(line => line.StartsWith('|'))
                .Select(line => line.Split('|', StringSplitOptions.TrimEntries)[1..^1]),
        ];
        var cells = new TheoryData<string, string, string>();
        foreach (string[] row in rows[2..])
        {
            for (int column = 1; column < rows[0].Length; column++)
            {
                string outcome = row[column].Split(':')[0];
                cells.Add(row[0], rows[0][column], outcome);
                // The column also applies to the message groups of standard SQS queues.
                if (rows[0][column] == "fairness")
                    cells.Add(row[0], "fairness without order", outcome);
            }
        }

        return cells;
    }

    [Theory]
    [MemberData(nameof(Cells))]
    public void EachPropertyBehavesAsDocumentedOnEachPath(string path, string property, string documented)
    {
        foreach (int otherShard in new[] { 0, 1 })
        {
            using var scenario = new PathScenario(property, otherShard);
            Assert.Equal((otherShard, documented), (otherShard, scenario.Observe(path)));
        }
    }
}
