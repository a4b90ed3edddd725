using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Runtime;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Maps command outcomes to problems. A 4xx or 503 status means that nothing was applied; 504 means that the outcome is unknown.
/// </summary>
internal static class Outcomes
{
    public static Problem Unknown { get; } =
        new(
            ProblemCode.OutcomeUnknown,
            "The request may or may not take effect. Retry it with the same Idempotency-Key, or check its effect before retrying."
        );

    /// <summary>
    /// Returns the problem for a command that was not applied or whose outcome is unknown, or null if the command was applied.
    /// </summary>
    public static Problem? Undecided(in CommandOutcome outcome) =>
        outcome.Kind switch
        {
            OutcomeKind.Applied => null,
            OutcomeKind.NotApplied => NotApplied(outcome.Reason),
            _ => Unknown,
        };

    /// <summary>
    /// Returns the problem for a read that could not be served, because this node has no state, did not catch up in time or found
    /// no leader to confirm the read.
    /// </summary>
    public static Problem Undecided(in ReadOutcome read) =>
        read.LacksState ? WithoutState
        : read.IsBehind ? Busy("This node is far behind the others. Try another node, or read with ?consistency=stale.")
        : NoLeader("No leader was found in time. Try again, or read with ?consistency=stale.");

    public static Problem WithoutState =>
        Busy("This node has no state yet, or is recovering its state from the other nodes. Try another node.");

    public static Problem Stray =>
        NoLeader("This node belongs to another cluster than its peers; nothing was applied. Try another node.");

    public static Problem NotApplied(NotAppliedReason reason) =>
        reason switch
        {
            NotAppliedReason.NoLeader => NoLeader("No leader was found in time; nothing was applied. Try again."),
            NotAppliedReason.Stalled => NoLeader(
                "This node is stalled and cannot follow the leader; nothing was applied. Try another node."
            ),
            NotAppliedReason.Stray => Stray,
            NotAppliedReason.DiskFull => Busy(
                "The disk is full. New work is rejected until space is available; "
                    + "existing jobs can be finished while reserved space remains. Free some space, or delete jobs."
            ),
            NotAppliedReason.CannotRespond => Busy(
                "This node is fetching its state from the other nodes, or its disk is full; "
                    + "nothing was applied. Try another node."
            ),
            NotAppliedReason.RequestShareUsed => Busy(
                "This token has used its share of the node's pending requests; nothing was applied. Retry shortly."
            ),
            NotAppliedReason.KeyShareUsed => Busy(
                "This token has used its share of the shard's idempotency keys; nothing was applied. "
                    + "Enqueue in batches, which share a key."
            ),
            NotAppliedReason.ResponseMemoryFull => Busy(
                "This node has reached its memory limit for unsent responses, or this token its share of that memory. "
                    + "Retry later."
            ),
            NotAppliedReason.TooManyLongPolls => Busy(
                "Too many requests are waiting on this node. Retry later, use another node, or raise HttpLimits:MaxConnections."
            ),
            NotAppliedReason.Stopping => Busy("This node is stopping. Try another node."),
            NotAppliedReason.Removed => new Problem(
                ProblemCode.Removed,
                "This node was removed from the cluster. Try another node."
            ),
            NotAppliedReason.TooLarge => new Problem(
                ProblemCode.PayloadTooLarge,
                "The request exceeds the maximum size of a log entry. Split it into smaller requests."
            ),
            _ => Busy("Too many requests are in flight; nothing was applied. Retry shortly."),
        };

    /// <summary>
    /// Returns the problem for a result code that rejects a command, or null for <see cref="ResultCode.Ok"/> and
    /// <see cref="ResultCode.Empty"/>.
    /// </summary>
    public static Problem? Rejected(ResultCode code) =>
        code switch
        {
            ResultCode.Ok or ResultCode.Empty => null,
            ResultCode.DuplicateRequest => Unknown,
            ResultCode.InvalidCommand => Problem.Invalid("The cluster rejected the request as invalid; nothing was applied."),
            ResultCode.UniqueConflict => new Problem(ProblemCode.UniqueConflict, "The unique key is held by another job."),
            ResultCode.IdempotencyConflict => new Problem(
                ProblemCode.IdempotencyConflict,
                "This Idempotency-Key was already used with a different body. Use a new key for a new request."
            ),
            ResultCode.JobNotFound => new Problem(
                ProblemCode.JobNotFound,
                "No job with this id exists, or it is no longer retained."
            ),
            ResultCode.QueueNotFound => new Problem(ProblemCode.QueueNotFound, "No queue with this name exists."),
            ResultCode.WrongState => new Problem(
                ProblemCode.WrongState,
                "The job's current state does not allow this operation."
            ),
            ResultCode.HasResumeState => new Problem(
                ProblemCode.WrongState,
                "The job has a resume state, which records its finished steps for the current payload. To change the payload, "
                    + "also set \"resumeState\": null, which runs every step again."
            ),
            ResultCode.VersionMismatch => new Problem(
                ProblemCode.VersionMismatch,
                "The job has changed. Read it again before retrying."
            ),
            ResultCode.QuotaNotFound => new Problem(ProblemCode.NotFound, "No quota with this exact pattern exists."),
            ResultCode.ScheduleNotFound => new Problem(ProblemCode.ScheduleNotFound, "No schedule with this name exists."),
            ResultCode.LimitNotFound => new Problem(
                ProblemCode.NotFound,
                "No limit with this exact name exists. It may be covered by a name that ends in *."
            ),
            ResultCode.Unauthorized => new Problem(ProblemCode.Unauthorized, "The token has expired or was revoked."),
            ResultCode.Forbidden => new Problem(
                ProblemCode.Forbidden,
                "The request includes a job or schedule outside the token's queues, so its part for that shard was rejected."
            ),
            _ => OutOfCapacity(code) ?? Unknown,
        };

    private static Problem? OutOfCapacity(ResultCode code) =>
        code switch
        {
            ResultCode.QueueFull => new Problem(ProblemCode.QueueFull, "The queue has reached its maximum number of jobs."),
            ResultCode.BatchTooLarge => new Problem(
                ProblemCode.QueueFull,
                "The batch has more jobs than the queue's maxJobs setting allows. Split it into smaller batches."
            )
            {
                IsFinal = true,
            },
            ResultCode.HasMessages => new Problem(
                ProblemCode.WrongState,
                "The job has messages. To change its payload or run it again after success, set messages to \"keep\", so that "
                    + "it receives them again from the first, or to \"delete\". With the same payload, a job that has not "
                    + "succeeded continues where it stopped, so it can only keep them."
            ),
            ResultCode.MailboxFull => new Problem(
                ProblemCode.PayloadTooLarge,
                "A job holds at most 1,000 messages and 4 MiB. To make room, its handler must receive them and reschedule it."
            ),
            ResultCode.TooManyQueues => new Problem(ProblemCode.TooManyQueues, "The maximum number of queues has been reached."),
            ResultCode.QueueQuotaExceeded => new Problem(
                ProblemCode.QuotaExceeded,
                "A new queue would exceed the maxQueues of a quota. Delete unused queues, or raise the quota (GET /v1/quotas)."
            ),
            ResultCode.ByteQuotaExceeded => new Problem(
                ProblemCode.QuotaExceeded,
                "This would exceed the maxBytes of a quota. Delete jobs, including finished and dead ones, "
                    + "or raise the quota (GET /v1/quotas)."
            ),
            ResultCode.QuotasFull => Problem.Invalid($"The maximum of {JobLimits.MaxQuotas:N0} quotas has been reached."),
            ResultCode.IdempotencyFull => Busy(
                "The maximum number of stored idempotency keys has been reached; nothing was applied."
            ),
            ResultCode.StateFull => Busy(
                "The cluster has reached its capacity. New work is rejected until jobs are finished or deleted. "
                    + "Dead jobs count too."
            ),
            ResultCode.ScheduleIsBehind => new Problem(
                ProblemCode.WrongState,
                "The schedule still has to enqueue occurrences from before an earlier end. Extend it when it has caught up."
            ),
            ResultCode.BackfillTooLarge => new Problem(
                ProblemCode.PayloadTooLarge,
                $"The jobs exceed {JobLimits.MaxBackfillBytes >> 20} MiB together. Backfill the period in parts."
            ),
            ResultCode.SchedulesFull => new Problem(
                ProblemCode.TooManySchedules,
                $"The limit of {JobLimits.MaxSchedules:N0} schedules per shard, or this token's share of it, has been reached."
            )
            {
                IsFinal = true,
            },
            ResultCode.LimitsFull => Problem.Invalid(
                $"The maximum of {JobLimits.MaxLimitSettings:N0} limits, or this token's share of it, has been reached. "
                    + $"A name that ends in * can cover many limits."
            ),
            ResultCode.OperationsFull => new Problem(
                ProblemCode.TooManyOperations,
                $"A shard runs at most {JobLimits.MaxRunningOperations} operations concurrently, "
                    + "and one token only its share of them. Retry later."
            ),
            ResultCode.TokensFull => new Problem(
                ProblemCode.WrongState,
                $"The maximum of {JobLimits.MaxSecrets:N0} secrets has been reached. Delete unused tokens first."
            ),
            _ => null,
        };

    /// <summary>
    /// Returns the error response for an ack, nack or similar request in which all lease tokens failed for the same reason, or
    /// null if the response should list a result for each token.
    /// </summary>
    public static Problem? Rejected(LeaseVerbResults results) =>
        results.CommonFailure is { } outcome ? Undecided(outcome) ?? Rejected(outcome.Code) : null;

    /// <summary>
    /// Returns the problem for a request that was sent to several shards, or null if it took effect in all of them. If it took
    /// effect in only some, the problem is <c>outcome_unknown</c>.
    /// </summary>
    public static Problem? Rejected(ShardOutcomes outcomes)
    {
        Problem? problem = Undecided(outcomes.Overall) ?? Rejected(outcomes.Overall.Code);
        return problem is not null && outcomes.AppliedCount > 0 ? Unknown : problem;
    }

    private static Problem NoLeader(string detail) => new(ProblemCode.NoLeader, detail) { RetryAfterMs = 500 };

    private static Problem Busy(string detail) => new(ProblemCode.Overloaded, detail);
}
