using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>Selects the jobs that match all specified criteria. An empty filter matches all jobs.</summary>
public sealed record JobFilter
{
    public string? Queue { get; init; }

    /// <summary>Matches jobs in any of these states.</summary>
    [JsonPropertyName("state")]
    public IReadOnlyList<JobState>? States { get; init; }

    public string? Type { get; init; }

    /// <summary>Matches jobs that have all of these tags.</summary>
    [JsonPropertyName("tag")]
    public IReadOnlyList<string>? Tags { get; init; }

    public string? Group { get; init; }

    public string? UniqueKey { get; init; }

    /// <summary>Matches jobs whose <see cref="Job.Parent"/> has this id.</summary>
    public string? Parent { get; init; }

    /// <summary>Matches jobs that this worker has leased now or leased last.</summary>
    public string? Worker { get; init; }

    /// <summary>
    /// Matches jobs whose payload contains this text, ignoring the case of ASCII letters. The token must be allowed to read
    /// payloads.
    /// </summary>
    public string? PayloadContains { get; init; }

    /// <summary>Matches jobs whose <see cref="Job.Error"/> contains this text, ignoring the case of ASCII letters.</summary>
    public string? ErrorContains { get; init; }

    /// <summary>
    /// Matches the leased jobs that hold a permit of this limit or, if the name ends in <c>*</c>, of any limit with that prefix.
    /// Only listings support it, because a bulk change cannot end a lease.
    /// </summary>
    public string? HoldsLimit { get; init; }

    public DateTimeOffset? CreatedAfter { get; init; }

    public DateTimeOffset? CreatedBefore { get; init; }

    /// <summary>
    /// If true, matches only jobs that are waiting for a retry after a failed attempt. If false, excludes them.
    /// </summary>
    public bool? Retrying { get; init; }

    /// <summary>
    /// Formats the filter as query parameters, each prefixed with <c>&amp;</c>. They use the JSON names, and a list becomes one
    /// parameter per item.
    /// </summary>
    internal string ToQuery() =>
        string.Concat(
            from field in JsonSerializer.SerializeToElement(this, ClientJson.Default.JobFilter).EnumerateObject()
            from value in field.Value.ValueKind == JsonValueKind.Array ? field.Value.EnumerateArray().ToArray() : [field.Value]
            let text = value.ValueKind == JsonValueKind.String ? value.GetString()! : value.GetRawText()
            where text.Length > 0
            select $"&{field.Name}={Uri.EscapeDataString(text)}"
        );
}
