using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Runtime;

namespace RaftQueue.Server.Contracts;

/// <summary>What became of a command, as the problem that says so: 4xx and 503 mean that nothing was applied, 504 leaves it open.</summary>
internal static class Outcomes
{
    public static Problem Unknown { get; } = new(
        ProblemCode.OutcomeUnknown,
        "The request may or may not take effect. Repeat it with the same Idempotency-Key, or look before repeating it.");

    /// <summary>What an outcome without a result means; null when the command was decided.</summary>
    public static Problem? Undecided(in CommandOutcome outcome) => outcome.Kind switch
    {
        OutcomeKind.Applied => null,
        OutcomeKind.NotApplied => NotApplied(outcome.Reason),
        _ => Unknown,
    };

    /// <summary>A read that was not decided: no leader confirmed it in time, or this node had not applied in time what it had to show.</summary>
    public static Problem Undecided(in ReadOutcome read) => read.LacksState ? WithoutState
        : read.IsBehind ? Busy("This node is far behind the others. Ask another one, or read with ?consistency=stale.")
        : NoLeader("No leader was found in time. Try again, or read with ?consistency=stale.");

    public static Problem WithoutState => Busy("This node has no state yet, or has lost it and gets it back from the others. Ask another one.");

    public static Problem NotApplied(NotAppliedReason reason) => reason switch
    {
        NotAppliedReason.NoLeader => NoLeader("No leader was found in time; nothing was applied. Try again."),
        NotAppliedReason.DiskFull => Busy("The disk is full; new work is refused until there is room, finishing goes on while there is a reserve."),
        NotAppliedReason.CannotAnswer => Busy("This node gets its state from the others, or its disk is full or stalled; nothing was applied. Ask another one."),
        NotAppliedReason.Stopping => Busy("This node is stopping; ask another one."),
        NotAppliedReason.Removed => new Problem(ProblemCode.Removed, "This node was removed from the cluster; ask another one."),
        NotAppliedReason.TooLarge => new Problem(ProblemCode.PayloadTooLarge, "The request is larger than one entry of the log may be; split it."),
        _ => Busy("Too much is under way; nothing was applied. Come again shortly."),
    };

    /// <summary>A decided refusal; null for <see cref="ResultCode.Ok"/> and <see cref="ResultCode.Empty"/>.</summary>
    public static Problem? Refused(ResultCode code) => code switch
    {
        ResultCode.Ok or ResultCode.Empty => null,
        ResultCode.DuplicateRequest => Unknown,
        ResultCode.InvalidCommand => Problem.Invalid("The cluster refused the request as invalid; nothing was applied."),
        ResultCode.UniqueConflict => new Problem(ProblemCode.UniqueConflict, "The unique key is held by another job."),
        ResultCode.IdempotencyConflict => new Problem(
            ProblemCode.IdempotencyConflict, "This Idempotency-Key came with another body before; use a new key for a new request."),
        ResultCode.JobNotFound => new Problem(ProblemCode.JobNotFound, "There is no job of this id, or it is forgotten."),
        ResultCode.QueueNotFound => new Problem(ProblemCode.QueueNotFound, "There is no queue of this name."),
        ResultCode.WrongState => new Problem(ProblemCode.WrongState, "The job's state does not allow this."),
        ResultCode.VersionMismatch => new Problem(ProblemCode.VersionMismatch, "The job has changed; read it and decide again."),
        ResultCode.QueueFull => new Problem(ProblemCode.QueueFull, "The queue holds as many jobs as it may."),
        ResultCode.BatchTooLarge => new Problem(ProblemCode.QueueFull, "The batch has more jobs than the queue may hold, which is its setting maxJobs; split it.") { IsFinal = true },
        ResultCode.TooManyQueues => new Problem(ProblemCode.TooManyQueues, "There are as many queues as there may be."),
        ResultCode.IdempotencyFull => Busy("As many idempotency keys are remembered as may be; nothing was applied."),
        ResultCode.StateFull => Busy("The cluster holds as much as it may; new work is refused until jobs are finished."),
        ResultCode.ScheduleNotFound => new Problem(ProblemCode.ScheduleNotFound, "There is no schedule of this name."),
        ResultCode.SchedulesFull => new Problem(ProblemCode.TooManySchedules, $"There are {JobLimits.MaxSchedules:N0} schedules, as many as there may be in a shard.") { IsFinal = true },
        ResultCode.LimitNotFound => new Problem(ProblemCode.NotFound, "There is no limit of this name; it may be one of those that a name with * stands for."),
        ResultCode.LimitsFull => Problem.Invalid($"{JobLimits.MaxLimitSettings:N0} limits are set, as many as may be; a name that ends in * stands for many."),
        ResultCode.OperationsFull => new Problem(
            ProblemCode.TooManyOperations,
            $"A shard runs at most {JobLimits.MaxRunningOperations} operations at once and keeps a limited number of finished ones; retry later."),
        _ => Unknown,
    };

    /// <summary>What keeps every token of a request from being decided; null when they have each their own result.</summary>
    public static Problem? Refused(TokenResults results) => results.ForAll is { } outcome ? Undecided(outcome) ?? Refused(outcome.Code) : null;

    /// <summary>Null when a request took effect in all shards that it is for. When only in some, it is open what will become of it.</summary>
    public static Problem? Refused(ShardOutcomes outcomes)
    {
        Problem? problem = Undecided(outcomes.Decisive) ?? Refused(outcomes.Decisive.Code);
        return problem is not null && outcomes.Effects > 0 ? Unknown : problem;
    }

    private static Problem NoLeader(string detail) => new(ProblemCode.NoLeader, detail) { RetryAfterMs = 500 };

    private static Problem Busy(string detail) => new(ProblemCode.Overloaded, detail);
}
