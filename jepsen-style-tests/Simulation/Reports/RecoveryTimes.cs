namespace RaftQueue.Simulation;

/// <summary>Recovery times, in milliseconds of virtual time since the faults ended.</summary>
internal sealed class RecoveryTimes
{
    private const int HighestShown = 5;

    /// <summary>
    /// For each queue, the time in ms to enqueue, lease and finish a job while only a bare majority of the nodes was free of
    /// faults. The queues are tested one after another, and each time is measured from the end of the previous queue's test.
    /// </summary>
    public List<long> MajorityMs { get; } = [];

    /// <summary>
    /// For each run, the time from the healing of all faults until a first job had been enqueued, leased and finished.
    /// </summary>
    public List<long> FirstResponseMs { get; } = [];

    /// <summary>The time until every node was ready and a voter of every shard.</summary>
    public List<long> FullRecoveryMs { get; } = [];

    /// <summary>The measured time of each time-bounded requirement that was met, by name.</summary>
    public SortedDictionary<string, List<long>> RequirementsMs { get; } = new(StringComparer.Ordinal);

    public void Met(string requirement, long ms) => Of(requirement).Add(ms);

    /// <summary>Formats the median, the 99th percentile and the maximum.</summary>
    public static string Percentiles(IEnumerable<long> values)
    {
        List<long> sorted = [.. values.Order()];
        return sorted.Count == 0
            ? "none"
            : $"p50 {At(sorted, 50)} ms, p99 {At(sorted, 99)} ms, max {sorted[^1]} ms of {sorted.Count}";
    }

    public void Add(RecoveryTimes other)
    {
        MajorityMs.AddRange(other.MajorityMs);
        FirstResponseMs.AddRange(other.FirstResponseMs);
        FullRecoveryMs.AddRange(other.FullRecoveryMs);
        foreach ((string requirement, List<long> ms) in other.RequirementsMs)
            Of(requirement).AddRange(ms);
    }

    public override string ToString() =>
        $"majority only {Percentiles(MajorityMs)}; all healed, first job {Percentiles(FirstResponseMs)}; all healed, "
        + $"voters and ready {Percentiles(FullRecoveryMs)}\n"
        + $"time-bounded requirements: {string.Join("; ", RequirementsMs.Select(pair => $"{pair.Key} {Highest(pair.Value)}"))}";

    private static string Highest(List<long> values)
    {
        List<long> sorted = [.. values.OrderDescending()];
        return $"{string.Join(" ", sorted.Take(HighestShown))} ms of {sorted.Count}";
    }

    private List<long> Of(string requirement)
    {
        if (!RequirementsMs.TryGetValue(requirement, out List<long>? ms))
            RequirementsMs.Add(requirement, ms = []);
        return ms;
    }

    private static long At(List<long> sorted, int percent) => sorted[(sorted.Count - 1) * percent / 100];
}
