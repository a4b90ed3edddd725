namespace RaftQueue.Client.Administration;

/// <summary>A privileged request, a sign-in, a denied request or a restore.</summary>
public sealed record AuditEntry
{
    public required string Id { get; init; }

    public DateTimeOffset At { get; init; }

    /// <summary>
    /// The name of the caller's token, or <c>AdminToken</c> for the setting of that name. Null if the caller had no valid token,
    /// and for a restore.
    /// </summary>
    public string? Token { get; init; }

    /// <summary>A role that allows the action, or null if it needs no particular one.</summary>
    public TokenRole? Role { get; init; }

    /// <summary>The caller's IP address, if it is known.</summary>
    public string? Address { get; init; }

    /// <summary>The user of an application's dashboard, as the holder of the token reported it, or null.</summary>
    public string? User { get; init; }

    /// <summary>The protocol of the request: <c>HTTP</c>, <c>SQS</c> or <c>Faktory</c>, or <c>CLI</c> for a restore.</summary>
    public required string Protocol { get; init; }

    /// <summary>The request, such as <c>POST /v1/queues/email/purge</c>.</summary>
    public required string Action { get; init; }

    /// <summary>Additional information about the request, if there is any.</summary>
    public string? Detail { get; init; }

    /// <summary>The result: <c>ok</c> or an error code.</summary>
    public required string Outcome { get; init; }

    /// <summary>The number of requests, if the entry summarizes several of the preceding minute. Otherwise null.</summary>
    public long? Count { get; init; }
}
