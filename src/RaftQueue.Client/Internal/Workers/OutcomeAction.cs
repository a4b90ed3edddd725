namespace RaftQueue.Client;

/// <summary>What a worker does after the server has responded to an outcome.</summary>
internal enum OutcomeAction
{
    Done,

    /// <summary>Give up the outcome, because the lease is lost.</summary>
    Drop,

    /// <summary>Keep the lease, and repeat the outcome after the delay that the server returned.</summary>
    Postpone,

    /// <summary>Repeat the outcome with backoff.</summary>
    Repeat,

    /// <summary>Repeat a nack or a plain release without its resume state or its follow-up jobs.</summary>
    Strip,

    AckWithFallback,
    FailAttempt,
    FailPermanently,
}

/// <summary>
/// Maps responses to actions. The workers of all languages have the same table, which docs/internals/architecture.md shows. It
/// must not depend on the text of an error, which may change in any release.
/// </summary>
internal static class OutcomeActions
{
    public static OutcomeAction For(JobOutcome outcome, LeaseResult result) =>
        result switch
        {
            { Status: LeaseStatus.Ok } => OutcomeAction.Done,
            { Status: LeaseStatus.LeaseLost } => OutcomeAction.Drop,
            { IsPostponed: true } => OutcomeAction.Postpone,
            { Status: not LeaseStatus.Invalid } or { Code: "unauthorized" } => OutcomeAction.Repeat,
            _ when outcome is JobOutcome.Failure or JobOutcome.Return { Wait: null, State: null } => OutcomeAction.Strip,
            _ when outcome is JobOutcome.Success { Result: not null } success && MayConcernResult(result) =>
                success.FallbackResult is null ? OutcomeAction.FailPermanently : OutcomeAction.AckWithFallback,
            _ => IsPermanent(result.Code, result.Pointer) ? OutcomeAction.FailPermanently : OutcomeAction.FailAttempt,
        };

    /// <summary>Returns whether no retry can make a rejected request valid. A unique key may become free.</summary>
    public static bool IsPermanent(string? code, string? pointer) =>
        code is "invalid_request" or "payload_too_large" or "job_not_found"
        && pointer?.EndsWith("/unique", StringComparison.Ordinal) != true;

    /// <inheritdoc cref="IsPermanent(string?, string?)"/>
    public static bool IsPermanent(RaftQueueException exception) =>
        IsPermanent(CodeOf(exception), exception.Errors is [var first, ..] ? first.Pointer : null);

    /// <summary>Returns the item's field that was rejected, such as <c>then</c> for the pointer <c>/then/0/queue</c>.</summary>
    public static string? FieldOf(LeaseResult result) => result.Pointer?.Split('/') is [_, var name, ..] ? name : null;

    /// <summary>Converts the error of a whole request to a result. A request with several outcomes is split first.</summary>
    public static LeaseResult ResultOf(string token, RaftQueueException exception)
    {
        // An undeliverable request has an unknown outcome, but repeating it cannot succeed.
        bool isRejected =
            exception is { IsUndeliverable: true } or { IsOutcomeUnknown: false, Status: (>= 400 and < 500 and not 429) or 501 };
        return new LeaseResult
        {
            Token = token,
            Status = isRejected ? LeaseStatus.Invalid : LeaseStatus.Unknown,
            Code = CodeOf(exception),
            Detail = exception.Message,

            // The request's /acks/0/result is the item's /result.
            Pointer =
                exception.Errors is [var first, ..] && first.Pointer.Split('/', 4) is [_, _, _, var rest] ? "/" + rest : null,
        };
    }

    private static string CodeOf(RaftQueueException exception) => exception.Status == 413 ? "payload_too_large" : exception.Code;

    /// <summary>A request that is too large or cannot be parsed is rejected without a pointer.</summary>
    private static bool MayConcernResult(LeaseResult result) =>
        FieldOf(result) is { } name ? name == "result" : IsPermanent(result.Code, pointer: null);
}
