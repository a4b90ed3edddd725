using RaftQueue.Jobs;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The result of a backfill. If it needed no command, the outcome is that of the read of the schedule.</summary>
public sealed record BackfillOutcome(CommandOutcome Outcome) : ICommandResult
{
    /// <summary>Why the schedule's occurrences in the period cannot be enqueued, or null.</summary>
    public string? Error { get; init; }

    /// <summary>The occurrences, without jobs, if nothing was enqueued.</summary>
    public BackfillView? Planned { get; init; }

    /// <summary>Returns the occurrences of an accepted request, or null if they cannot be decoded.</summary>
    public BackfillView? ReadView() => Planned ?? BackfillView.Read(CommandOutcomes.BodyOf(Outcome));
}
