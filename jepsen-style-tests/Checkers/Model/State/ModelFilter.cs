using System.Text;
using System.Text.Json.Serialization;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.Checkers.Model;

/// <summary>A job filter in simple types. A null or empty field matches every job.</summary>
public sealed record ModelFilter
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

    /// <summary>Whether the filter tests the type, key, tags, worker or group.</summary>
    [JsonIgnore]
    public bool TestsDetails => Type is not null || Key is not null || Tags.Length > 0 || Worker is not null || Group is not null;

    public bool MatchesSummary(ModelJob job) => MatchesSummary(job, job.State);

    /// <summary>
    /// Returns whether the job would satisfy the filter's conditions on queue, state, creation time and retrying if it were in
    /// the given state.
    /// </summary>
    public bool MatchesSummary(ModelJob job, JobState state) =>
        (Queue is null || Queue == job.Queue.Name)
        && (States.Length == 0 || States.Contains(state))
        && (CreatedAfter is null || job.CreatedAt > CreatedAfter)
        && (CreatedBefore is null || job.CreatedAt < CreatedBefore)
        && (Retrying is null || Retrying == (state == JobState.Scheduled && job.Retrying));

    public bool MatchesDetails(ModelJob job) =>
        (Type is null || Type == job.Spec.Type)
        && (Key is null || Key == job.Key)
        && (Group is null || Group == job.Group)
        && (Worker is null || Worker == job.Attempts.LastOrDefault()?.Worker)
        && Tags.All(tag => job.Spec.Tags?.Contains(tag) == true);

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
            Group = ViewText.Text(filter.Group),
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
            Group = Utf8(Group),
        };

    public override string ToString() =>
        $"{Queue ?? "all queues"} [{string.Join(',', States)}] type {Type} key {Key} worker {Worker} tags "
        + $"[{string.Join(',', Tags)}] created {CreatedAfter} to {CreatedBefore} retrying {Retrying} group {Group}";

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
