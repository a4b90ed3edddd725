using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>What came of sending a request to one server once.</summary>
internal sealed record ApiResponse(Uri Server)
{
    /// <summary>The HTTP status; 0 when there was no answer.</summary>
    public int Status { get; init; }

    /// <summary>In an array of <see cref="ArrayPool{T}.Shared"/>. Unless it is consumed, that is collected like any other.</summary>
    public ArraySegment<byte> Body { get; init; } = [];

    /// <summary>In place of the body, where a stream was asked for.</summary>
    public Stream? Stream { get; init; }

    /// <summary>What the server says is wrong; null also when it was not the server's own error, but a proxy's, for instance.</summary>
    public Problem? Problem { get; init; }

    /// <summary>Why there was no answer.</summary>
    public Exception? Exception { get; init; }

    /// <summary>Without an answer: the request may have reached the server.</summary>
    public bool WasConnected { get; init; }

    public bool IsSuccess => Status is >= 200 and < 300;

    /// <summary>
    /// It may have taken effect: no answer, a reply without a code, or one that says so. A 4xx, 501 or 503 with a code means that
    /// nothing was applied.
    /// </summary>
    public bool IsUnknown => Status == 0 ? WasConnected : Problem?.Code is null || (Status >= 500 && Status is not (501 or 503));

    /// <summary>Another try would be answered in the same way.</summary>
    public bool IsFinal => Status is (> 0 and < 500) or 501;

    public TimeSpan? RetryAfter => Problem?.RetryAfterMs is { } milliseconds ? TimeSpan.FromMilliseconds(milliseconds) : null;

    /// <summary>
    /// Reads a successful reply's body. Once that has succeeded, the body is gone: its array goes back to the pool, because the reply to a
    /// worker is large enough for the large object heap, which only a full collection cleans.
    /// </summary>
    /// <exception cref="RaftQueueException">The body is not what the server promises; what was asked for has happened.</exception>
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
            string text = $"The server's reply could not be read: {exception.Message}";
            throw new RaftQueueException("bad_reply", text, exception) { Status = Status, IsOutcomeUnknown = true };
        }
    }

    /// <inheritdoc cref="Consume{T}(Func{ReadOnlySpan{byte}, T})"/>
    public T Consume<T>(JsonTypeInfo<T> type)
        where T : class => Consume(body => JsonSerializer.Deserialize(body, type) ?? throw new JsonException("The reply is null."));

    /// <summary>The exception to end with.</summary>
    /// <param name="open">The last response to the same request that leaves open whether it took effect; null when nothing was applied.</param>
    /// <param name="asked">All servers that the request went to.</param>
    /// <param name="isRead">Nothing can be applied by it.</param>
    public RaftQueueException Error(ApiResponse? open, IReadOnlyList<Uri> asked, bool isRead)
    {
        string code = Problem?.Code ?? (open is not null ? "outcome_unknown" : Status == 0 ? "unreachable" : "not_understood");
        string text = open is not null ? OpenText(open, asked) : Status == 0 && !isRead ? $"{Text(asked)}; nothing was applied" : Text(asked);
        return new RaftQueueException(code, text, Exception)
        {
            Status = Status,
            IsOutcomeUnknown = open is not null,
            RetryAfter = RetryAfter,
            JobId = Problem?.JobId,
            Errors = Problem?.Errors ?? [],
        };
    }

    private string Failure => Exception is OperationCanceledException ? "no answer in time" : Exception!.GetBaseException().Message;

    private string Text(IReadOnlyList<Uri> asked)
    {
        if (Status == 0) return $"no answer from {string.Join(", ", asked)}: {Failure}";
        string text = Problem?.Detail ?? Problem?.Title ?? $"The server answered with status {Status} and no code.";

        // The server's detail begins with the first one.
        IEnumerable<string> errors = (Problem?.Errors ?? []).Select(error => $"{error.Pointer}: {error.Detail}");
        return $"{Server}: {string.Join(' ', errors.Where(error => !text.Contains(error, StringComparison.Ordinal)).Prepend(text))}";
    }

    /// <summary>What a later try met must not read as if it were what became of the request.</summary>
    private string OpenText(ApiResponse open, IReadOnlyList<Uri> asked)
    {
        string text = open.Status == 0 ? $"{open.Server} was sent the request, and then: {open.Failure}" : open.Text(asked);
        string later = Status == 0 ? $"no server answers ({string.Join(", ", asked)})" : $"{Server} answers {Problem?.Code}";
        if (!ReferenceEquals(this, open)) text += $"; since then {later}";
        return $"{text}; it may have been applied";
    }
}
