using RaftQueue.Jobs;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The outcomes of a request that was sent to several shards.</summary>
public sealed class ShardOutcomes(IReadOnlyList<CommandOutcome> all) : ICommandResult
{
    /// <summary>
    /// The outcome to report for the whole request, which is the most severe of the shards' outcomes. "Not found" ranks below
    /// success, so it is only reported if no shard has the schedule or limit.
    /// </summary>
    public CommandOutcome Overall { get; } = all.MaxBy(Severity);

    /// <summary>The number of shards in which the request took effect.</summary>
    public int AppliedCount { get; } = all.Count(outcome => Severity(outcome) == 1);

    public CommandOutcome[] Decided { get; } = [.. all.Where(outcome => outcome.Kind == OutcomeKind.Applied)];

    CommandOutcome ICommandResult.Outcome => Overall;

    /// <summary>The reads of the shards to which the change was passed on, after its arrival.</summary>
    internal ReadOutcome[] Arrivals { get; private init; } = [];

    /// <summary>
    /// Returns the outcomes of a change that one shard applied and passed on to others. Their outcomes have the index of a later
    /// read and no result. The whole is unknown unless the arrival is confirmed.
    /// </summary>
    internal static ShardOutcomes OfPassedOn(CommandOutcome applied, bool hasArrived, ReadOutcome[] arrivals) =>
        hasArrived && Array.TrueForAll(arrivals, static read => read.Decided)
            ? new([
                applied,
                .. arrivals.Select(static read => CommandOutcome.Applied(read.Shard, read.Index, ResultCode.Ok, default)),
            ])
            {
                Arrivals = arrivals,
            }
            : new([CommandOutcome.Unknown(applied.Shard)]);

    private static int Severity(CommandOutcome outcome) =>
        outcome switch
        {
            { Kind: OutcomeKind.Unknown } or { Code: ResultCode.DuplicateRequest } => 4,
            { Kind: OutcomeKind.NotApplied } => 3,
            { Code: ResultCode.ScheduleNotFound or ResultCode.LimitNotFound } => 0,
            { Code: ResultCode.Ok } => 1,
            _ => 2,
        };
}
