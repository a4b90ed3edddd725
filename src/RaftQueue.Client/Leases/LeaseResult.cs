using System.Text.Json.Serialization;

namespace RaftQueue.Client.Leases;

/// <summary>The result of one ack, nack, extend, release or reschedule.</summary>
public sealed record LeaseResult
{
    private readonly RareMembers _rare = RareMembers.None;

    public required string Token { get; init; }

    public LeaseStatus Status { get; init; }

    /// <summary>The stable error code, if the operation is invalid or <see cref="RetryAfter"/> is set.</summary>
    public string? Code
    {
        get => _rare.Code;
        init => _rare = (value ?? Code) is null ? _rare : _rare with { Code = value };
    }

    /// <summary>A description of the error that <see cref="Code"/> names.</summary>
    public string? Detail
    {
        get => _rare.Detail;
        init => _rare = (value ?? Detail) is null ? _rare : _rare with { Detail = value };
    }

    /// <summary>The field for which the operation was rejected, such as <c>/result</c> or <c>/then/0/queue</c>.</summary>
    public string? Pointer
    {
        get => _rare.Pointer;
        init => _rare = (value ?? Pointer) is null ? _rare : _rare with { Pointer = value };
    }

    /// <summary>
    /// How long to wait before repeating an operation that was not applied because its follow-up jobs do not fit. The
    /// lease is still held, and must be extended until the operation succeeds.
    /// </summary>
    [JsonPropertyName("retryAfterMs")]
    public TimeSpan? RetryAfter
    {
        get => _rare.RetryAfter;
        init => _rare = (value ?? RetryAfter) is null ? _rare : _rare with { RetryAfter = value };
    }

    /// <summary>
    /// The ids of the follow-up jobs, in order. An id is null if the job belongs to another shard, which assigns it shortly
    /// afterwards. The list is null if the call was a retry of one that had already taken effect.
    /// </summary>
    public IReadOnlyList<string?>? Then
    {
        get => _rare.Then;
        init => _rare = (value ?? Then) is null ? _rare : _rare with { Then = value };
    }

    /// <summary>For an extend, the time at which the lease expires.</summary>
    public DateTimeOffset? ExpiresAt
    {
        get => _rare.ExpiresAt;
        init => _rare = (value ?? ExpiresAt) is null ? _rare : _rare with { ExpiresAt = value };
    }

    /// <summary>For an extend, the time remaining on the lease when the server responded.</summary>
    [JsonPropertyName("remainingMs")]
    public TimeSpan? Remaining
    {
        get => _rare.Remaining;
        init => _rare = (value ?? Remaining) is null ? _rare : _rare with { Remaining = value };
    }

    /// <summary>
    /// For an extend, whether cancellation of the job was requested. The worker should then finish or abandon the job.
    /// </summary>
    public bool CancelRequested { get; init; }

    /// <summary>
    /// For an extend with the status <see cref="LeaseStatus.LeaseLost"/>, whether the worker should still finish the job. The job
    /// died because this lease of its last attempt expired, so no other worker runs it, and an ack still makes it succeed.
    /// </summary>
    public bool MayFinish { get; init; }

    /// <summary>For an extend with a patch, the highest sequence that the lease has stored.</summary>
    [JsonInclude]
    internal long? ResumeSequence
    {
        get => _rare.ResumeSequence;
        init => _rare = (value ?? ResumeSequence) is null ? _rare : _rare with { ResumeSequence = value };
    }

    /// <summary>
    /// Whether the token lacks a permission. A shard rejects all its items of a request together, so the cause may be another
    /// item.
    /// </summary>
    internal bool IsForbidden => Code == "forbidden";

    /// <summary>Whether the server asks for the operation to be repeated later, which may take indefinitely.</summary>
    internal bool IsPostponed => Status == LeaseStatus.NotApplied && RetryAfter is not null;

    /// <summary>The members that the result of a successful ack does not have. Such results share one instance.</summary>
    private sealed record RareMembers
    {
        public static RareMembers None { get; } = new();

        public string? Code { get; init; }
        public string? Detail { get; init; }
        public string? Pointer { get; init; }
        public IReadOnlyList<string?>? Then { get; init; }
        public DateTimeOffset? ExpiresAt { get; init; }
        public TimeSpan? Remaining { get; init; }
        public TimeSpan? RetryAfter { get; init; }
        public long? ResumeSequence { get; init; }
    }
}
