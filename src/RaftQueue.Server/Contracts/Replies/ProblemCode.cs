namespace RaftQueue.Server.Contracts;

/// <summary>A stable error code.</summary>
/// <param name="Text">The code as it appears in a response.</param>
/// <param name="Status">The HTTP status.</param>
/// <param name="Title">A short summary of the error.</param>
public sealed record ProblemCode(string Text, int Status, string Title)
{
    public static readonly ProblemCode InvalidRequest = new("invalid_request", 400, "The request is not valid");
    public static readonly ProblemCode Unauthorized = new("unauthorized", 401, "A token is required");
    public static readonly ProblemCode Forbidden = new("forbidden", 403, "Not allowed");
    public static readonly ProblemCode NotFound = new("not_found", 404, "Not found");
    public static readonly ProblemCode JobNotFound = new("job_not_found", 404, "No such job");
    public static readonly ProblemCode QueueNotFound = new("queue_not_found", 404, "No such queue");
    public static readonly ProblemCode ScheduleNotFound = new("schedule_not_found", 404, "No such schedule");
    public static readonly ProblemCode OperationNotFound = new("operation_not_found", 404, "No such operation");
    public static readonly ProblemCode MethodNotAllowed = new("method_not_allowed", 405, "Method not allowed");
    public static readonly ProblemCode UniqueConflict = new("unique_conflict", 409, "The unique key is held by another job");
    public static readonly ProblemCode IdempotencyConflict = new(
        "idempotency_conflict",
        409,
        "The Idempotency-Key was used with a different request"
    );
    public static readonly ProblemCode WrongState = new("wrong_state", 409, "Not allowed in the current state");
    public static readonly ProblemCode UpgradeRequired = new("upgrade_required", 409, "The cluster version is too old");
    public static readonly ProblemCode VersionMismatch = new("version_mismatch", 412, "The version does not match");
    public static readonly ProblemCode PayloadTooLarge = new("payload_too_large", 413, "Payload too large");
    public static readonly ProblemCode UnsupportedMediaType = new("unsupported_media_type", 415, "Unsupported media type");
    public static readonly ProblemCode QueueFull = new("queue_full", 429, "The queue is full");
    public static readonly ProblemCode TooManyQueues = new("too_many_queues", 429, "Too many queues");
    public static readonly ProblemCode QuotaExceeded = new("quota_exceeded", 429, "A quota is exceeded");
    public static readonly ProblemCode TooManySchedules = new("too_many_schedules", 429, "Too many schedules");
    public static readonly ProblemCode TooManyOperations = new("too_many_operations", 429, "Too many operations");
    public static readonly ProblemCode Internal = new("internal", 500, "Internal error; the outcome is unknown");
    public static readonly ProblemCode NotImplemented = new("not_implemented", 501, "Not available yet");
    public static readonly ProblemCode Overloaded = new("overloaded", 503, "The server is overloaded");
    public static readonly ProblemCode NoLeader = new("no_leader", 503, "The cluster currently has no leader");
    public static readonly ProblemCode Removed = new("removed", 503, "This node was removed from the cluster");
    public static readonly ProblemCode OutcomeUnknown = new("outcome_unknown", 504, "The outcome is unknown");

    /// <summary>Whether the response includes a retry delay.</summary>
    public bool IsRetryable => Status is 429 or 503;
}
