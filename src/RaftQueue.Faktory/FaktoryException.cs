using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Runtime;

namespace RaftQueue.Faktory;

/// <summary>Fails a command with an error message that is returned to the client.</summary>
internal sealed class FaktoryException(string message) : Exception(message)
{
    public const string NoLeader = "the cluster currently has no leader; retry the command";

    public static void ThrowIfFailed(in CommandOutcome outcome)
    {
        if (ErrorOf(outcome) is { } error)
            throw new FaktoryException(error);
    }

    /// <summary>
    /// Returns the error message to send to the Faktory client for a command's outcome, or null if the command succeeded.
    /// </summary>
    public static string? ErrorOf(in CommandOutcome outcome) =>
        outcome switch
        {
            { Kind: OutcomeKind.Applied, Code: ResultCode.Ok or ResultCode.Empty } => null,
            { Kind: OutcomeKind.NotApplied, Reason: NotAppliedReason.TooLarge } =>
                "the command is too large; push fewer jobs at a time",
            { Kind: OutcomeKind.NotApplied } => NoLeader,
            { Kind: OutcomeKind.Unknown } or { Code: ResultCode.DuplicateRequest } =>
                "the outcome of the command is unknown; retry it",
            { Code: ResultCode.QueueFull or ResultCode.BatchTooLarge } => "the queue is full",
            { Code: ResultCode.TooManyQueues } => "the maximum number of queues has been reached",
            _ when RetryingRequests.IsTransientFailure(outcome) => "the cluster is at capacity; nothing was applied",
            _ => "the cluster rejected the command as invalid; nothing was applied",
        };
}
