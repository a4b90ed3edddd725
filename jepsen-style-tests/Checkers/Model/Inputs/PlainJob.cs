using System.Text;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.Checkers.Model;

/// <summary>A job as a caller specifies it, in simple types.</summary>
public sealed record PlainJob
{
    public string? Payload { get; init; } = "1";
    public bool Bytes { get; init; }
    public string? ContentType { get; init; }

    /// <summary>
    /// The fields that the state machine stores but never interprets, such as the type, tags and headers. See
    /// <see cref="PlainContent"/>.
    /// </summary>
    public ModelMap Content { get; init; } = new();
    public string? Source
    {
        get => Content["source"] as string;
        init => Content = Content.With("source", value);
    }
    public string? Type
    {
        get => Content["type"] as string;
        init => Content = Content.With("type", value);
    }
    public int? Priority { get; init; }
    public long? DelayMs { get; init; }
    public long? RunAtMs { get; init; }
    public string? Key { get; init; }
    public UniqueUntil Until { get; init; } = UniqueUntil.Finished;
    public long WindowMs { get; init; }
    public ConflictChoice OnConflict { get; init; }
    public long? MaxDelayMs { get; init; }
    public int? MaxAttempts { get; init; }
    public RetryPolicy? Retry { get; init; }
    public long? ExpireAfterMs { get; init; }
    public long? KeepMs { get; init; }
    public long? KeepDeadMs { get; init; }
    public string[]? Tags
    {
        get => Content["tags"] as string[];
        init => Content = Content.With("tags", value);
    }

    /// <summary>Alternating header names and values.</summary>
    public string[]? Headers
    {
        get => (Content["headers"] as ModelMap)?.Pairs;
        init => Content = Content.With("headers", value is null ? null : ModelMap.OfPairs(value));
    }
    public long? TimeoutMs { get; init; }
    public string? Group { get; init; }

    /// <inheritdoc cref="JobSpec.UnorderedGroup"/>
    public string? UnorderedGroup { get; init; }

    /// <summary>The names of the limits that must each have a free permit.</summary>
    public IReadOnlyList<string> Limits { get; init; } = [];

    /// <summary>The jobs that must succeed first.</summary>
    public IReadOnlyList<Dependency> DependsOn { get; init; } = [];

    /// <summary>Whether the job also runs if its dependencies fail.</summary>
    public bool RunsAfterFailure { get; init; }

    /// <summary>
    /// Whether the job is created directly in the dead state, because it had already died before it was enqueued here.
    /// </summary>
    public bool IsDead { get; init; }

    public string? Error { get; init; }

    /// <summary>The job that enqueued this one as a follow-up. The slot is 0, because the model does not know it.</summary>
    public JobId? Parent { get; init; }

    public long ParentRevision { get; init; }

    /// <summary>Whether the job waits for an event instead of a worker.</summary>
    public bool IsExternal { get; init; }

    /// <summary>The resume state that a dead letter or moved job inherits.</summary>
    public string? ResumeState { get; init; }

    /// <summary>The schedule that a dead letter or moved job inherits, with the time of its occurrence.</summary>
    public string? Schedule { get; init; }

    public long ScheduledForMs { get; init; }

    /// <summary>The job's key in a batch, which <see cref="EncodeKeys"/> writes.</summary>
    public string? DeduplicationKey { get; init; }

    /// <inheritdoc cref="Jobs.DeduplicationKey.FormerRequest"/>
    public Int128? FormerRequest { get; init; }

    /// <summary>
    /// The final state of a job that is stored without taking its key: cancelled if its parent's cancellation was requested, and
    /// dead if it could not replace the holder. It is not encoded.
    /// </summary>
    public JobState? StoredAs { get; private init; }

    public PayloadKind PayloadKind =>
        Payload is null ? PayloadKind.None
        : Bytes ? PayloadKind.Bytes
        : PayloadKind.Json;

    /// <summary>
    /// Returns the fields that a dead letter or a moved job keeps: everything that the producer set, except the due time and the
    /// expiry.
    /// </summary>
    public static PlainJob CopyOf(ModelJob job, VersionGates gates) =>
        new()
        {
            Payload = job.Payload,
            Bytes = job.PayloadKind == PayloadKind.Bytes,
            ContentType = job.ContentType,
            Content = job.Spec.Content,
            Priority = job.Given.Priority,
            Group = job.Given.Group,
            UnorderedGroup = job.Group is null ? job.UnorderedGroup : null,
            Limits = job.Limits,
            Key = job.Key,
            MaxAttempts = job.Given.MaxAttempts,
            Retry = job.Given.Retry,
            TimeoutMs = job.Given.TimeoutMs,
            KeepMs = job.Given.KeepMs,
            KeepDeadMs = job.Given.KeepDeadMs,
            Parent = job.Spec.Parent,
            IsExternal = job.IsExternal,
            ResumeState = job.ResumeState,
            Schedule = gates.CopiesKeepSchedule ? job.Schedule : null,
            ScheduledForMs = gates.CopiesKeepSchedule ? job.ScheduledFor ?? 0 : 0,
        };

    public PlainJob StoreAs(JobState state) =>
        this with
        {
            StoredAs = state,
            Until = Until == UniqueUntil.Window ? UniqueUntil.Finished : Until,
        };

    public void Write(in MessagePackWriter writer)
    {
        var spec = new JobSpec
        {
            PayloadKind = PayloadKind,
            Payload = Utf8(Payload),
            ContentType = Utf8(ContentType),
            Content = PlainContent.Write(Content),
            Priority = Priority,
            DelayMs = DelayMs,
            RunAtMs = RunAtMs,
            UniqueKey = Utf8(Key),
            UniqueUntil = Until,
            UniqueWindowMs = WindowMs,
            OnConflict = OnConflict,
            UniqueMaxDelayMs = MaxDelayMs,
            MaxAttempts = MaxAttempts,
            Retry = Retry,
            ExpireAfterMs = ExpireAfterMs,
            KeepMs = KeepMs,
            KeepDeadMs = KeepDeadMs,
            TimeoutMs = TimeoutMs,
            Group = Utf8(Group),
            UnorderedGroup = Utf8(UnorderedGroup),
            DependsOn = EncodeDependencies(DependsOn, RunsAfterFailure),
            Limits = Encode(Limits),
            IsDead = IsDead,
            Error = Utf8(Error),
            Parent = Parent,
            ParentRevision = ParentRevision,
            IsExternal = IsExternal,
            ResumeState = Utf8(ResumeState),
            Schedule = Utf8(Schedule),
            ScheduledForMs = ScheduledForMs,
        };
        spec.Write(writer);
    }

    /// <summary>Encodes the deduplication keys of a batch. Returns an empty array if there are none.</summary>
    public static byte[] EncodeKeys(IReadOnlyList<PlainJob> jobs)
    {
        if (jobs.All(job => job.DeduplicationKey is null))
            return [];
        using var buffer = new PooledBuffer();
        var writer = new MessagePackWriter(buffer);
        writer.WriteArrayHeader(jobs.Count);
        foreach (PlainJob job in jobs)
        {
            byte[] former = job.FormerRequest is { } request ? BitConverter.GetBytes(request) : [];
            new DeduplicationKey { Text = Utf8(job.DeduplicationKey), FormerRequest = former }.Write(writer);
        }

        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Encodes limit names in the command format. Returns an empty array if there are none.</summary>
    public static byte[] Encode(IReadOnlyList<string> limits)
    {
        ArgumentNullException.ThrowIfNull(limits);
        if (limits.Count == 0)
            return [];
        using var buffer = new PooledBuffer();
        ModelMap.WriteValue(new MessagePackWriter(buffer), limits.ToArray());
        return buffer.WrittenSpan.ToArray();
    }

    public static IReadOnlyList<Dependency> DecodeDependencies(ReadOnlySpan<byte> encoded)
    {
        var dependsOn = new List<Dependency>();
        for (var each = new DependencyList(encoded); each.MoveNext(); )
            dependsOn.Add(each.Current);
        return dependsOn;
    }

    /// <summary>Encodes a <see cref="DependencyList"/>. Returns an empty array if there are no dependencies.</summary>
    public static byte[] EncodeDependencies(IReadOnlyList<Dependency> dependsOn, bool runsAfterFailure)
    {
        ArgumentNullException.ThrowIfNull(dependsOn);
        if (dependsOn.Count == 0)
            return [];
        using var buffer = new PooledBuffer();
        var writer = new MessagePackWriter(buffer);
        DependencyList.WriteStart(writer, dependsOn.Count, runsAfterFailure);
        foreach (Dependency one in dependsOn)
            one.Write(writer);
        return buffer.WrittenSpan.ToArray();
    }

    private static byte[] Utf8(string? text) => text is null ? [] : Encoding.UTF8.GetBytes(text);
}
