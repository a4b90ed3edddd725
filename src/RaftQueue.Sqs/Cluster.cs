using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Runtime;
using RaftQueue.Sqs.Messages;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs;

/// <summary>
/// Gives the SQS actions access to the RaftQueue cluster: it reads queues, submits commands with retries and converts failures to
/// SQS errors.
/// </summary>
internal sealed class Cluster(RetryingRequests requests)
{
    public RetryingRequests Requests => requests;

    public NodeServices Services => requests.Services;

    public StrandedMessages Stranded { get; } = new(requests);

    public async Task<QueueState> ReadQueueAsync(
        Caller caller,
        byte[] queue,
        ReadConsistency consistency,
        CancellationToken callerGone
    )
    {
        ReadOutcome read = await requests.ReadAsync(
            () => Services.Queues.GetAsync(caller, queue, consistency, callerGone),
            callerGone
        );
        if (!read.Decided)
            throw new SqsException(SqsError.NoLeader);
        return read.Found ? QueueState.Read(queue, read.Result.Span) : QueueState.Empty(queue);
    }

    /// <summary>Merges changes into a queue's settings, and creates the queue if it does not exist.</summary>
    public async Task ConfigureQueueAsync(Caller caller, byte[] queue, SettingsPatch patch, CancellationToken callerGone)
    {
        QueueSettingsChange change = patch.ToChange(queue);
        ResourceOutcome result = await requests.SubmitAsync(() => Services.Queues.ConfigureAsync(caller, change), callerGone);
        if (ErrorOf(result.Outcome) is { } error)
            throw new SqsException(error);
    }

    /// <summary>Converts an outcome to an SQS error. Returns null if the command succeeded.</summary>
    public static SqsError? ErrorOf(in CommandOutcome outcome) =>
        outcome switch
        {
            { Kind: OutcomeKind.NotApplied, Reason: NotAppliedReason.TooLarge } => SqsError.Invalid(
                "The request is too large. Send fewer messages per request."
            ),
            { Reason: NotAppliedReason.Stray } => SqsError.Stray,
            { Kind: OutcomeKind.NotApplied } => SqsError.Unavailable(
                "The cluster cannot accept this request right now. The request was not applied."
            ),
            { Kind: OutcomeKind.Unknown } or { Code: ResultCode.DuplicateRequest } => SqsError.Unavailable(
                "The outcome is unknown: the request may or may not have been applied."
            ),
            { Code: ResultCode.Ok or ResultCode.Empty } => null,
            { Code: ResultCode.QueueNotFound } => SqsError.QueueDoesNotExist,
            { Code: ResultCode.Unauthorized } => SqsError.InvalidToken,
            { Code: ResultCode.Forbidden } => SqsError.AccessDenied("The message is outside the token's queues."),
            { Code: ResultCode.QueueFull } => new SqsError(400, "RequestThrottled", "The queue has reached its message limit.")
            {
                RetryAfterMs = 1000,
            },
            { Code: ResultCode.BatchTooLarge } => SqsError.Invalid("The batch has more messages than the queue can hold."),
            { Code: ResultCode.TooManyQueues } => new SqsError(
                403,
                "OverLimit",
                "The maximum number of queues has been reached."
            ),
            { Code: ResultCode.QueueQuotaExceeded } => new SqsError(403, "OverLimit", "A quota allows no more queues."),
            { Code: ResultCode.ByteQuotaExceeded } => new SqsError(400, "RequestThrottled", "A quota allows no more bytes.")
            {
                RetryAfterMs = 1000,
            },
            { Code: ResultCode.IdempotencyConflict } => SqsError.Invalid(
                "This amz-sdk-invocation-id was already used for a different request."
            ),
            { Code: ResultCode.StateFull or ResultCode.IdempotencyFull or ResultCode.OperationsFull } => SqsError.Unavailable(
                "The cluster has reached its capacity. The request was not applied."
            ),
            _ => SqsError.Invalid("The cluster rejected the request as invalid. The request was not applied."),
        };
}
