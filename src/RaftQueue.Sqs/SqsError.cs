using RaftQueue.JobService;

namespace RaftQueue.Sqs;

/// <summary>An error in the form that SQS clients expect.</summary>
/// <param name="Status">The HTTP status. Clients retry a request after a 5xx status.</param>
/// <param name="Name">The error's name in the JSON protocol, which clients map to an exception type.</param>
/// <param name="Message">A human-readable description.</param>
public sealed record SqsError(int Status, string Name, string Message)
{
    private const string Prefix = "AWS.SimpleQueueService.";

    /// <summary>Gets how long the client should wait before retrying, in milliseconds.</summary>
    public int? RetryAfterMs { get; init; }

    /// <summary>Gets the error's name in the query protocol.</summary>
    public string Code =>
        Name switch
        {
            "QueueDoesNotExist" => Prefix + "NonExistentQueue",
            "QueueNameExists" => "QueueAlreadyExists",
            "BatchEntryIdsNotDistinct"
            or "BatchRequestTooLong"
            or "EmptyBatchRequest"
            or "InvalidBatchEntryId"
            or "MessageNotInflight"
            or "TooManyEntriesInBatchRequest"
            or "UnsupportedOperation" => Prefix + Name,
            _ => Name,
        };

    public bool IsSenderFault => Status < 500;

    public static SqsError NoLeader { get; } = Unavailable("Timed out waiting for a leader.");

    public static SqsError QueueDoesNotExist { get; } = new(400, "QueueDoesNotExist", "The specified queue does not exist.");

    public static SqsError Stray { get; } =
        Unavailable("This node belongs to another cluster than its peers. The request was not applied.");

    public static SqsError InvalidToken { get; } =
        new(
            403,
            "InvalidClientTokenId",
            "The access key id must be a valid access token or the AdminToken setting of the nodes."
        );

    /// <summary>Returns <see cref="InvalidToken"/>, with the reason unless that is worded for the HTTP API's clients.</summary>
    public static SqsError Unauthorized(string reason) =>
        reason == AccessDeniedException.MissingAdminTokenMessage ? InvalidToken with { Message = reason } : InvalidToken;

    public static SqsError AccessDenied(string message) => new(403, "AccessDenied", message);

    public static SqsError Unsupported(string message) => new(400, "UnsupportedOperation", message);

    public static SqsError Invalid(string message) => new(400, "InvalidParameterValue", message);

    public static SqsError Missing(string parameter) =>
        new(400, "MissingParameter", $"The request must contain the parameter {parameter}.");

    /// <summary>Creates a retryable error, for a request that was not applied or is safe to repeat.</summary>
    public static SqsError Unavailable(string message) => new(503, "ServiceUnavailable", message) { RetryAfterMs = 1000 };
}
