using RaftQueue.Jobs.Statistics;

namespace RaftQueue.JobService;

/// <summary>Selects the statistics for a <see cref="StatisticsReport"/>.</summary>
/// <param name="Queue">A queue's name, or empty for all of the caller's queues.</param>
/// <param name="Type">A job type, empty for jobs without a type, or null for all jobs.</param>
/// <param name="IsDay">Whether to report 24 hours instead of one, or null to do so if there are older statistics.</param>
/// <param name="Order">One of the <see cref="Orders"/>.</param>
public sealed record StatisticsQuery(byte[] Queue, byte[]? Type, bool? IsDay, Func<Tally, double> Order, int MaxTypes)
{
    /// <summary>The keys by which types can be sorted, highest first.</summary>
    public static IReadOnlyDictionary<string, Func<Tally, double>> Orders { get; } =
        new Dictionary<string, Func<Tally, double>>(StringComparer.Ordinal)
        {
            ["runMs"] = static tally => tally[Measure.RunMs],
            ["failureRate"] = static tally => JobFigures.FailureRateOf(tally) ?? 0,
            ["succeeded"] = static tally => tally[Measure.Succeeded],
            ["failed"] = static tally => tally[Measure.Failed],
            ["dead"] = static tally => tally[Measure.Dead],
            ["runP95Ms"] = static tally => tally.RunMs(95) ?? 0,
            ["waitP95Ms"] = static tally => tally.WaitMs(95) ?? 0,
        };
}
