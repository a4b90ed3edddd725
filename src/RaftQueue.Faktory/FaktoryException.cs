using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Runtime;

namespace RaftQueue.Faktory;

/// <summary>Fails a command with an error message that is returned to the client.</summary>
internal sealed class FaktoryException(string message) : Exception(message)
{
    public const string Stray = "this node belongs to another cluster than its peers; retry the command on another node";

    private const string NoLeader = "the cluster currently has no leader; retry the command";
    private const string Stopping = "this node is stopping; retry the command on another node";
    private const string Unknown = "the outcome of the command is unknown; retry it";

    /// <summary>Returns the error for a read without a result.</summary>
    public static FaktoryException Of(in ReadOutcome read, bool isStopping) =>
        new(
            isStopping ? Stopping
            : read.LacksState ? "this node has no state yet; retry the command on another node"
            : read.IsBehind ? "this node lags behind the leader; retry the command on another node"
            : NoLeader
        );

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
            { Kind: OutcomeKind.NotApplied } => ErrorOf(outcome.Reason),
            { Kind: OutcomeKind.Unknown } or { Code: ResultCode.DuplicateRequest } => Unknown,
            _ => ErrorOf(outcome.Code),
        };

    /// <summary>Returns the error message for an ACK or FAIL, or null if it took effect or the lease is lost.</summary>
    public static string? ErrorOf(in LeaseVerbResult result) =>
        result switch
        {
            { State: LeaseVerbState.Ok or LeaseVerbState.LeaseLost } => null,
            { State: LeaseVerbState.Unknown } => Unknown,
            { Reason: not NotAppliedReason.None } => ErrorOf(result.Reason),
            _ => ErrorOf(result.Rejection),
        };

    private static string ErrorOf(NotAppliedReason reason) =>
        reason switch
        {
            NotAppliedReason.NoLeader => NoLeader,
            NotAppliedReason.Stopping => Stopping,
            NotAppliedReason.RequestShareUsed or NotAppliedReason.KeyShareUsed =>
                "this token has used its share of the cluster's capacity; retry the command later",
            NotAppliedReason.TooLarge => "the command is too large; push fewer jobs at a time",
            NotAppliedReason.DiskFull => "the leader's disk is full; nothing was applied",
            NotAppliedReason.Removed => "this node was removed from the cluster; retry the command on another node",
            NotAppliedReason.Stray => Stray,
            NotAppliedReason.CannotRespond or NotAppliedReason.Stalled =>
                "this node has no state yet, or its disk is full or stalled; retry the command on another node",
            _ => "the cluster is overloaded; retry the command",
        };

    private static string ErrorOf(ResultCode code) =>
        code switch
        {
            ResultCode.QueueFull or ResultCode.BatchTooLarge => "the queue is full",
            ResultCode.Unauthorized => "the token has expired or was revoked",
            ResultCode.TooManyQueues => "the maximum number of queues has been reached",
            ResultCode.QueueQuotaExceeded => "a quota allows no more queues",
            ResultCode.ByteQuotaExceeded => "a quota allows no more bytes",
            ResultCode.StateFull or ResultCode.IdempotencyFull or ResultCode.OperationsFull =>
                "the cluster is at capacity; nothing was applied",
            _ => "the cluster rejected the command as invalid; nothing was applied",
        };
}
