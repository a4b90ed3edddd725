using System.Collections.Immutable;

namespace RaftQueue.Client;

/// <summary>Collects the members of a job while <see cref="ReplyReader"/> parses it, without allocating.</summary>
internal struct JobBuilder()
{
    public string? Id { get; set; }
    public string? Queue { get; set; }
    public string? Type { get; set; }
    public string? Source { get; set; }
    public string? Group { get; set; }
    public string? Parent { get; set; }
    public string? UniqueKey { get; set; }
    public string? Error { get; set; }
    public JobState State { get; set; }
    public int Priority { get; set; }
    public int Attempt { get; set; }
    public int MaxAttempts { get; set; }
    public int Failures { get; set; }
    public long Runs { get; set; }
    public long Version { get; set; }
    public DateTimeOffset CreatedAt { get; set; }
    public DateTimeOffset? RunAt { get; set; }
    public DateTimeOffset? StartedAt { get; set; }
    public IReadOnlyList<string> Tags { get; set; } = [];
    public IReadOnlyList<string> Limits { get; set; } = [];
    public IReadOnlyDictionary<string, string> Headers { get; set; } = ImmutableDictionary<string, string>.Empty;
    public JsonText? Payload { get; set; }
    public IReadOnlyList<Attempt> Attempts { get; set; } = [];
    public LeaseInfo? Lease { get; set; }

    public readonly JobInfo? ToJob()
    {
        if (Id is not { } id || Queue is not { } queue)
            return null;
        return new JobInfo
        {
            Id = id,
            Queue = queue,
            Type = Type,
            State = State,
            Priority = Priority,
            Attempt = Attempt,
            MaxAttempts = MaxAttempts,
            Failures = Failures,
            Runs = Runs,
            Version = Version,
            CreatedAt = CreatedAt,
            RunAt = RunAt,
            StartedAt = StartedAt,
            Headers = Headers,
            Payload = Payload,
            Attempts = Attempts,
            Lease = Lease,
            Source = Source,
            Group = Group,
            Parent = Parent,
            UniqueKey = UniqueKey,
            Error = Error,
            Tags = Tags,
            Limits = Limits,
        };
    }
}
