using RaftQueue.Jobs.Statistics;

namespace RaftQueue.JobService;

/// <summary>The reported figures of a <see cref="Tally"/>.</summary>
public sealed class JobFigures(Tally tally)
{
    public long Enqueued { get; } = tally[Measure.Enqueued];
    public long Succeeded { get; } = tally[Measure.Succeeded];
    public long Failed { get; } = tally[Measure.Failed];
    public long Dead { get; } = tally[Measure.Dead];
    public long RunMs { get; } = tally[Measure.RunMs];
    public double? FailureRate { get; } = FailureRateOf(tally);
    public long? RunP50Ms { get; } = tally.RunMs(50);
    public long? RunP95Ms { get; } = tally.RunMs(95);
    public long? WaitP50Ms { get; } = tally.WaitMs(50);
    public long? WaitP95Ms { get; } = tally.WaitMs(95);

    /// <summary>Returns the share of failures among the attempts that succeeded or failed, or null if there are none.</summary>
    internal static double? FailureRateOf(Tally tally) =>
        tally[Measure.Failed] + tally[Measure.Succeeded] is > 0 and long attempts
            ? (double)tally[Measure.Failed] / attempts
            : null;
}
