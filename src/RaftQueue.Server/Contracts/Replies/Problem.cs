namespace RaftQueue.Server.Contracts;

/// <summary>An error response (RFC 9457) that has not been written yet.</summary>
/// <param name="Code">Determines the status and the title.</param>
/// <param name="Detail">What is wrong and how to fix it.</param>
public sealed record Problem(ProblemCode Code, string Detail)
{
    /// <summary>The retry delay for 429 and 503 responses. The default is one second.</summary>
    public long? RetryAfterMs
    {
        get => field ?? (Code.IsRetryable && !IsFinal ? 1000 : null);
        init;
    }

    /// <summary>Whether the same request would be rejected again, in which case the response suggests no retry.</summary>
    public bool IsFinal { get; init; }

    public IReadOnlyList<RequestError> Errors { get; init; } = [];

    /// <summary>The conflicting job (<c>unique_conflict</c>) or the first missing job (<c>job_not_found</c>).</summary>
    public string? JobId { get; init; }

    /// <summary>Creates a problem for invalid input. The first error is repeated in <see cref="Detail"/>.</summary>
    public static Problem Invalid(RequestErrors errors)
    {
        RequestError first = errors.Items[0];
        string where = first.Pointer.Length == 0 ? "Request body" : first.Pointer;
        string more = errors.Count > 1 ? $" ({errors.Count - 1} more)" : "";
        return new Problem(errors.Code, $"{where}: {first.Detail}{more}") { Errors = [.. errors.Items] };
    }

    /// <summary>Creates a problem for one field. <see cref="Detail"/> begins with the field's pointer.</summary>
    public static Problem At(ProblemCode code, string pointer, string detail) =>
        new(code, $"{pointer}: {detail}") { Errors = [new RequestError(pointer, detail)] };

    /// <summary>Creates a problem for invalid input outside the body, or for the body in general.</summary>
    public static Problem Invalid(string detail) => new(ProblemCode.InvalidRequest, detail);

    /// <summary>Creates a problem for invalid input at one JSON pointer.</summary>
    public static Problem Invalid(string pointer, string detail) =>
        new(ProblemCode.InvalidRequest, detail) { Errors = [new RequestError(pointer, detail)] };
}
