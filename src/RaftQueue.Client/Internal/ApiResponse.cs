using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>The result of one attempt to send a request to one server.</summary>
internal sealed record ApiResponse(Uri Server)
{
    /// <summary>The HTTP status, or 0 if there was no response.</summary>
    public int Status { get; init; }

    /// <summary>The entity tag, without quotes. The blocking transport does not read it.</summary>
    public string? ETag { get; init; }

    /// <summary>
    /// The body, in an array rented from <see cref="ArrayPool{T}.Shared"/>. If it is never consumed, the array is garbage
    /// collected.
    /// </summary>
    public ArraySegment<byte> Body { get; init; } = [];

    /// <summary>The open response stream, which is set instead of <see cref="Body"/> for a streaming request.</summary>
    public Stream? Stream { get; init; }

    /// <summary>
    /// The error details from the server. Null if there are none, for example because a proxy generated the error.
    /// </summary>
    public Problem? Problem { get; init; }

    /// <summary>The reason why there was no response.</summary>
    public Exception? Exception { get; init; }

    /// <summary>If there was no response, whether the request may have reached the server.</summary>
    public bool WasConnected { get; init; }

    public bool IsSuccess => Status is >= 200 and < 300;

    /// <summary>
    /// Whether the request may have taken effect despite failing. This is true if a server was reached but did not respond, if
    /// the error has no code, or if the status is a 5xx other than 501 and 503.
    /// </summary>
    public bool IsUnknown => Status == 0 ? WasConnected : Problem?.Code is null || (Status >= 500 && Status is not (501 or 503));

    /// <summary>Whether a retry would get the same response.</summary>
    public bool IsFinal => Status is (> 0 and < 500) or 501;

    public TimeSpan? RetryAfter => Problem?.RetryAfterMs is { } milliseconds ? TimeSpan.FromMilliseconds(milliseconds) : null;

    /// <summary>
    /// Reads the body of a successful response and returns its array to the pool, after which the body must not be used. Pooling
    /// matters because lease responses are large enough for the large object heap, which only a full collection reclaims.
    /// </summary>
    /// <exception cref="RaftQueueException">The body is malformed, although the request took effect.</exception>
    public T Consume<T>(Func<ReadOnlySpan<byte>, T> read)
    {
        try
        {
            T value = read(Body);
            ArrayPool<byte>.Shared.Return(Body.Array!);
            return value;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException or FormatException)
        {
            string text = $"The server's response could not be read: {exception.Message}";
            throw new RaftQueueException("bad_reply", text, exception) { Status = Status, IsOutcomeUnknown = true };
        }
    }

    /// <inheritdoc cref="Consume{T}(Func{ReadOnlySpan{byte}, T})"/>
    public T Consume<T>(JsonTypeInfo<T> type)
        where T : class =>
        Consume(body => JsonSerializer.Deserialize(body, type) ?? throw new JsonException("The response is null."));

    /// <summary>Creates the exception for a failed request.</summary>
    /// <param name="ambiguous">
    /// The last response to this request that left its outcome unknown, or null if nothing was applied.
    /// </param>
    /// <param name="servers">The servers that the request was sent to.</param>
    /// <param name="isRead">Whether the request has no side effects.</param>
    public RaftQueueException ToException(ApiResponse? ambiguous, IReadOnlyList<Uri> servers, bool isRead)
    {
        string code = Problem?.Code
            ?? (
                ambiguous is not null ? "outcome_unknown"
                : Status == 0 ? "unreachable"
                : "invalid_response"
            );
        string text =
            ambiguous is not null ? DescribeUnknownOutcome(ambiguous, servers)
            : Status == 0 && !isRead ? $"{Describe(servers)}; nothing was applied"
            : Describe(servers);
        return new RaftQueueException(code, text, Exception)
        {
            Status = Status,
            IsOutcomeUnknown = ambiguous is not null,
            RetryAfter = RetryAfter,
            JobId = Problem?.JobId,
            Errors = Problem?.Errors ?? [],
        };
    }

    public IOException ToIncompleteDownload() => new($"The download from {Server} is incomplete: {Failure}", Exception);

    /// <summary>Describes why there was no complete response.</summary>
    public string Failure =>
        Exception is OperationCanceledException ? "the request timed out" : Exception!.GetBaseException().Message;

    private string Describe(IReadOnlyList<Uri> servers)
    {
        if (Status == 0)
            return $"no response from {string.Join(", ", servers)}: {Failure}";
        string text = Problem?.Detail ?? Problem?.Title ?? $"The server responded with status {Status} and no error code.";

        // The server's detail text already includes the first validation error, so do not repeat it.
        IEnumerable<string> errors = (Problem?.Errors ?? []).Select(error => $"{error.Pointer}: {error.Detail}");
        return $"{Server}: "
            + $"{string.Join(' ', errors.Where(error => !text.Contains(error, StringComparison.Ordinal)).Prepend(text))}";
    }

    /// <summary>
    /// Builds the error message for a request whose outcome is unknown. The message starts with the ambiguous attempt, so that
    /// the error of a later retry is not mistaken for the result of the request.
    /// </summary>
    private string DescribeUnknownOutcome(ApiResponse ambiguous, IReadOnlyList<Uri> servers)
    {
        string text =
            ambiguous.Status == 0
                ? $"the request was sent to {ambiguous.Server} but failed: {ambiguous.Failure}"
                : ambiguous.Describe(servers);
        string later =
            Status == 0 ? $"no server has responded ({string.Join(", ", servers)})" : $"{Server} has returned {Problem?.Code}";
        if (!ReferenceEquals(this, ambiguous))
            text += $"; since then {later}";
        return $"{text}; it may have been applied";
    }
}
