using System.Text;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>A job filter in simple types. A null or empty field matches every job.</summary>
public sealed partial record ModelFilter
{
    public string? Queue { get; init; }

    /// <summary>The job must be in one of these states.</summary>
    public JobState[] States { get; init; } = [];

    public string? Type { get; init; }

    public string? Key { get; init; }

    /// <summary>The job must have all of these tags.</summary>
    public string[] Tags { get; init; } = [];

    public string? Worker { get; init; }

    public long? CreatedAfter { get; init; }

    public long? CreatedBefore { get; init; }

    /// <summary>Whether the job must be waiting for a retry after a failed attempt.</summary>
    public bool? Retrying { get; init; }

    public string? Group { get; init; }

    public JobId? Parent { get; init; }

    public string? PayloadContains { get; init; }

    public string? ErrorContains { get; init; }

    public bool HoldsGroup { get; init; }

    public bool HasUnreadMessages { get; init; }

    public string? Schedule { get; init; }

    public long? FailedAfter { get; init; }

    public long? FailedBefore { get; init; }

    /// <summary>A job must not be dead or retrying because of a failure at or after this time.</summary>
    public long? NotFailedSince { get; init; }

    /// <summary>The job must be one of these. Their slots are ignored.</summary>
    public JobId[] Ids { get; init; } = [];

    /// <summary>Whether the filter tests the type, key, tags, worker, group, parent, schedule, failure, text or id.</summary>
    [JsonIgnore]
    public bool TestsDetails =>
        Type is not null
        || Key is not null
        || Tags.Length > 0
        || Worker is not null
        || Group is not null
        || Parent is not null
        || PayloadContains is not null
        || ErrorContains is not null
        || Ids.Length > 0
        || Schedule is not null
        || (FailedAfter ?? FailedBefore ?? NotFailedSince) is not null;

    /// <summary>Returns the filter without the criteria that a cluster version does not know.</summary>
    public ModelFilter KnownTo(VersionGates gates) =>
        this with
        {
            HoldsGroup = HoldsGroup && gates.HoldsGroupsAtDeadJobs,
            HasUnreadMessages = HasUnreadMessages && gates.KeepsUnreadMessages,
            Schedule = gates.FiltersByScheduleAndFailure ? Schedule : null,
            FailedAfter = gates.FiltersByScheduleAndFailure ? FailedAfter : null,
            FailedBefore = gates.FiltersByScheduleAndFailure ? FailedBefore : null,
            NotFailedSince = gates.FiltersByScheduleAndFailure ? NotFailedSince : null,
        };

    public bool MatchesSummary(ModelJob job) => MatchesSummary(job, job.State);

    /// <summary>
    /// Returns whether the job would satisfy the filter's conditions on queue, state, times and retrying if it were in the given
    /// state.
    /// </summary>
    public bool MatchesSummary(ModelJob job, JobState state) =>
        (Queue is null || Queue == job.Queue.Name)
        && (States.Length == 0 || States.Contains(state))
        && (!HoldsGroup || (state == JobState.Dead && job.HoldsGroup))
        && (!HasUnreadMessages || (state == JobState.Succeeded && job.UnreadMessages > 0))
        && (CreatedAfter is null || job.CreatedAt > CreatedAfter)
        && (CreatedBefore is null || job.CreatedAt < CreatedBefore)
        && (Retrying is null || Retrying == (state == JobState.Scheduled && job.Retrying))
        && (FailedAfter is null || FailedAt(job, state) > FailedAfter)
        && (FailedBefore is null || FailedAt(job, state) < FailedBefore)
        && !(FailedAt(job, state) >= NotFailedSince);

    public bool MatchesDetails(ModelJob job) =>
        (Type is null || Type == job.Spec.Type)
        && (Key is null || Key == job.Key)
        && (Schedule is null || Schedule == job.Schedule)
        && (Group is null || Group == job.AnyGroup)
        && (Parent is null || Parent.Value.Key() == job.Spec.Parent)
        && (Worker is null || Worker == job.Attempts.LastOrDefault()?.Worker)
        && Tags.All(tag => job.Spec.Tags?.Contains(tag) == true)
        && (Ids.Length == 0 || Ids.Any(id => id.Sequence == job.Sequence && id.Shard == job.Shard))
        && (ErrorContains is null || Contains(job.Snapshot(withPayload: false).Error, ErrorContains))
        && (PayloadContains is null || PayloadForms(job).Any(form => Contains(form, PayloadContains)));

    public static ModelFilter Of(scoped in JobFilter filter)
    {
        int states = filter.States;
        return new ModelFilter
        {
            Queue = ViewText.Text(filter.Queue),
            States = [.. Enum.GetValues<JobState>().Where(state => (states & (1 << (int)state)) != 0)],
            Type = ViewText.Text(filter.Type),
            Key = ViewText.Text(filter.UniqueKey),
            Worker = ViewText.Text(filter.Worker),
            Tags = filter.Tags.IsEmpty ? [] : (string[])ModelMap.ReadValue(filter.Tags)!,
            CreatedAfter = filter.CreatedAfterMs,
            CreatedBefore = filter.CreatedBeforeMs,
            Retrying = filter.Retrying,
            HoldsGroup = filter.HoldsGroup,
            HasUnreadMessages = filter.HasUnreadMessages,
            Group = ViewText.Text(filter.Group),
            Parent = filter.Parent,
            Schedule = ViewText.Text(filter.Schedule),
            FailedAfter = filter.FailedAfterMs,
            FailedBefore = filter.FailedBeforeMs,
            NotFailedSince = filter.NotFailedSinceMs,
            PayloadContains = ViewText.Text(filter.PayloadContains),
            ErrorContains = ViewText.Text(filter.ErrorContains),
            Ids =
            [
                .. filter
                    .Ids.ToArray()
                    .Chunk(10)
                    .Select(id => new JobId(BitConverter.ToUInt64(id, 2), new ShardId(BitConverter.ToUInt16(id)), 0)),
            ],
        };
    }

    public JobFilter Encoded() =>
        new()
        {
            Queue = Utf8(Queue),
            States = States.Aggregate(0, (states, state) => states | (1 << (int)state)),
            Type = Utf8(Type),
            UniqueKey = Utf8(Key),
            Worker = Utf8(Worker),
            Tags = EncodedTags(),
            CreatedAfterMs = CreatedAfter,
            CreatedBeforeMs = CreatedBefore,
            Retrying = Retrying,
            HoldsGroup = HoldsGroup,
            HasUnreadMessages = HasUnreadMessages,
            Group = Utf8(Group),
            Parent = Parent,
            Schedule = Utf8(Schedule),
            FailedAfterMs = FailedAfter,
            FailedBeforeMs = FailedBefore,
            NotFailedSinceMs = NotFailedSince,
            PayloadContains = Utf8(PayloadContains),
            ErrorContains = Utf8(ErrorContains),
            Ids = JobFilter.EncodeIds(Ids),
        };

    public override string ToString() =>
        $"{Queue ?? "all queues"} [{string.Join(',', States)}] type {Type} key {Key} worker {Worker} tags "
        + $"[{string.Join(',', Tags)}] created {CreatedAfter} to {CreatedBefore} retrying {Retrying} group {Group} "
        + $"parent {Parent} holds group {HoldsGroup} unread {HasUnreadMessages} "
        + $"schedule {Schedule} failed {FailedAfter} to {FailedBefore} not since {NotFailedSince} "
        + $"payload {PayloadContains} error {ErrorContains} ids [{string.Join(',', Ids.Select(id => id.Sequence))}]";

    private static long? FailedAt(ModelJob job, JobState state) =>
        state switch
        {
            JobState.Dead => job.FinishedAt,
            JobState.Scheduled when job.Retrying => job
                .Attempts.FindLast(attempt => attempt.Outcome is AttemptOutcome.Failed or AttemptOutcome.Expired)
                ?.EndedAt,
            _ => null,
        };

    private static bool Contains(string? content, string text) =>
        content is not null && Lower(content).Contains(Lower(text), StringComparison.Ordinal);

    private static string Lower(string text) => string.Concat(text.Select(c => char.IsAsciiLetterUpper(c) ? (char)(c + 32) : c));

    /// <summary>Returns the payload as stored and, if it is JSON, with spaces after its colons and decoded.</summary>
    private static string?[] PayloadForms(ModelJob job)
    {
        if (job.Payload is not { } stored || job.PayloadKind != PayloadKind.Json)
            return [job.Payload];
        string spaced = StringOrColon().Replace(stored, match => match.Value == ":" ? ": " : match.Value);
        string base64 = stored.StartsWith("\"eyJ", StringComparison.Ordinal)
            ? string.Concat(stored.Skip(1).TakeWhile(c => char.IsAsciiLetterOrDigit(c) || c is '+' or '/'))
            : "";
        string decoded = Encoding.UTF8.GetString(Convert.FromBase64String(base64[..(base64.Length & ~3)]));
        return [stored, spaced, Regex.Unescape(stored), Regex.Unescape(spaced), Regex.Unescape(decoded)];
    }

    [GeneratedRegex(@"""(?:[^""\\]|\\.)*""|:(?! )", RegexOptions.None, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex StringOrColon();

    private static byte[] Utf8(string? text) => text is null ? [] : Encoding.UTF8.GetBytes(text);

    private byte[] EncodedTags()
    {
        if (Tags.Length == 0)
            return [];
        using var buffer = new PooledBuffer();
        var writer = new MessagePackWriter(buffer);
        writer.WriteArrayHeader(Tags.Length);
        foreach (string tag in Tags)
            writer.WriteString(tag);
        return buffer.WrittenSpan.ToArray();
    }
}
