namespace RaftQueue.Client;

/// <summary>An RFC 9457 problem details response, with the server's extension fields.</summary>
internal sealed record Problem
{
    public string? Title { get; init; }

    public string? Detail { get; init; }

    public string? Code { get; init; }

    public long? RetryAfterMs { get; init; }

    public string? JobId { get; init; }

    public IReadOnlyList<RequestError>? Errors { get; init; }
}
