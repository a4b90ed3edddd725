using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftQueue.Harness;

/// <summary>The time until restarted nodes were ready, and the most log entries that any of them replayed.</summary>
/// <param name="ReplayedEntries">
/// Null if no node has logged a replay. A node logs only a replay of at least 100 entries, and only when it has caught up, which
/// under load can be long after it is ready.
/// </param>
internal sealed partial record RestartResult(TimeSpan Elapsed, long? ReplayedEntries)
{
    private static readonly TimeSpan LogFlushDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>Calls <paramref name="start"/>, which starts the stopped nodes and returns how long that took.</summary>
    public static RestartResult Measure(IReadOnlyList<ClusterNode> nodes, Func<TimeSpan> start)
    {
        int[] offsets = [.. nodes.Select(node => File.ReadAllText(node.LogFile).Length)];
        TimeSpan elapsed = start();
        Thread.Sleep(LogFlushDelay);
        long? entries = nodes
            .SelectMany((node, index) => ReplayMessage().Matches(File.ReadAllText(node.LogFile), offsets[index]))
            .Max(match => (long?)long.Parse(match.Groups["count"].Value, CultureInfo.InvariantCulture));
        return new RestartResult(elapsed, entries);
    }

    public override string ToString() =>
        $"ready after {Elapsed.TotalSeconds:0.00} s, "
        + (ReplayedEntries is { } entries ? $"{entries:N0} entries replayed" : "no replay logged");

    [GeneratedRegex(@"caught up by applying (?<count>\d+) entries", RegexOptions.None, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex ReplayMessage();
}
