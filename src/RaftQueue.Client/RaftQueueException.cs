namespace RaftQueue.Client;

/// <summary>
/// The exception that is thrown when a request fails. If <see cref="IsOutcomeUnknown"/> is true, the request may still have taken
/// effect; otherwise nothing was applied.
/// </summary>
public sealed class RaftQueueException(string code, string message, Exception? innerException = null)
    : Exception(message, innerException)
{
    /// <summary>
    /// Gets the server's stable error code, such as <c>queue_full</c> or <c>unique_conflict</c>. The client uses
    /// <c>outcome_unknown</c> if the result is unknown, and <c>unreachable</c> if it could not connect to any server.
    /// </summary>
    public string Code { get; } = code;

    /// <summary>Gets the HTTP status of the last response, or 0 if there was no response.</summary>
    public int Status { get; init; }

    /// <summary>Gets whether the request may have taken effect, or may still do so.</summary>
    public bool IsOutcomeUnknown { get; init; }

    /// <summary>Gets how long the server asked the client to wait before retrying.</summary>
    public TimeSpan? RetryAfter { get; init; }

    /// <summary>Gets the id of the job that holds the key, for <c>unique_conflict</c>.</summary>
    public string? JobId { get; init; }

    /// <summary>Gets the validation errors, for <c>invalid_request</c>.</summary>
    public IReadOnlyList<RequestError> Errors { get; init; } = [];

    /// <summary>Whether the server rejected the client's token, or the token lacks a permission.</summary>
    internal bool IsAccessDenied => Code is "unauthorized" or "forbidden";

    /// <summary>
    /// Whether the server may accept part of a batch that it rejected. This includes a full queue or quota, which accepts the
    /// jobs that still fit and any duplicates of unique jobs, and a missing permission, which one job's dependency or follow-up
    /// can cause.
    /// A batch that may have been applied is never split, because its parts would be sent with new idempotency keys.
    /// </summary>
    internal bool MayDependOnContent =>
        !IsOutcomeUnknown
        && (Code is "queue_full" or "quota_exceeded" || Status is (>= 400 and < 500 and not (401 or 429)) or 501);

    /// <summary>Whether to split a batch of idempotent items, such as acks. A proxy's 413 has an unknown outcome.</summary>
    internal bool ShouldSplitIdempotentItems => MayDependOnContent || IsUndeliverable || Status == 413;

    /// <summary>Whether the request's content keeps it from being processed, although no node has rejected it.</summary>
    internal bool IsUndeliverable => Code == Diagnosis.Undeliverable || (Status == 413 && IsOutcomeUnknown);
}
