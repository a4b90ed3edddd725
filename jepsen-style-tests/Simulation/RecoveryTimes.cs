namespace RaftQueue.Simulation;

/// <summary>Recovery times, in milliseconds of virtual time since the faults ended.</summary>
internal sealed class RecoveryTimes
{
    private const int HighestShown = 5;

    /// <summary>
    /// The time until a queue enqueued, leased and finished a job through a majority while the other nodes stayed broken. Each
    /// further queue is timed from the previous one.
    /// </summary>
    public List<long> MajorityMs { get; } = [];

    /// <summary>The time until a job was enqueued, leased and finished after everything had healed.</summary>
    public List<long> FirstAnswerMs { get; } = [];

    /// <summary>The time until every node was ready and a voter of every shard.</summary>
    public List<long> WholeMs { get; } = [];

    /// <summary>The measured time of each time-bounded requirement that was met, by name.</summary>
    public SortedDictionary<string, List<long>> DemandsMs { get; } = new(StringComparer.Ordinal);

    public void Met(string demand, long ms) => Of(demand).Add(ms);

    /// <summary>Formats the median, the 99th percentile and the maximum.</summary>
    public static string Spread(IEnumerable<long> values)
    {
        List<long> inOrder = [.. values.Order()];
        return inOrder.Count == 0 ? "none" : $"p50 {At(inOrder, 50)} ms, p99 {At(inOrder, 99)} ms, max {inOrder[^1]} ms of {inOrder.Count}";
    }

    public void Add(RecoveryTimes other)
    {
        MajorityMs.AddRange(other.MajorityMs);
        FirstAnswerMs.AddRange(other.FirstAnswerMs);
        WholeMs.AddRange(other.WholeMs);
        foreach ((string demand, List<long> ms) in other.DemandsMs) Of(demand).AddRange(ms);
    }

    public override string ToString() =>
        $"majority only {Spread(MajorityMs)}; all healed, first job {Spread(FirstAnswerMs)}; all healed, voters and ready {Spread(WholeMs)}\n"
        + $"time-bounded requirements: {string.Join("; ", DemandsMs.Select(pair => $"{pair.Key} {Highest(pair.Value)}"))}";

    private static string Highest(List<long> values)
    {
        List<long> inOrder = [.. values.OrderDescending()];
        return $"{string.Join(" ", inOrder.Take(HighestShown))} ms of {inOrder.Count}";
    }

    private List<long> Of(string demand)
    {
        if (!DemandsMs.TryGetValue(demand, out List<long>? ms)) DemandsMs.Add(demand, ms = []);
        return ms;
    }

    private static long At(List<long> inOrder, int percent) => inOrder[(inOrder.Count - 1) * percent / 100];
}
