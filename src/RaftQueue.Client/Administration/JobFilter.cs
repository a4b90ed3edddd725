using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftQueue.Client.Administration;

/// <summary>Selects the jobs that match all specified criteria. An empty filter matches all jobs.</summary>
/// <remarks>
/// Setting a criterion to null, an empty string or an empty list throws <see cref="ArgumentException"/>, so that a missing value
/// never selects more jobs than intended.
/// </remarks>
public sealed record JobFilter
{
    [DisallowNull]
    public string? Queue
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>Matches jobs in any of these states.</summary>
    [JsonPropertyName("state")]
    [DisallowNull]
    public IReadOnlyList<JobState>? States
    {
        get;
        init => field = Criterion(value);
    }

    [DisallowNull]
    public string? Type
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>Matches jobs that have all of these tags.</summary>
    [JsonPropertyName("tag")]
    [DisallowNull]
    public IReadOnlyList<string>? Tags
    {
        get;
        init => field = Criterion(value);
    }

    [DisallowNull]
    public string? Group
    {
        get;
        init => field = Criterion(value);
    }

    [DisallowNull]
    public string? UniqueKey
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>Matches jobs whose <see cref="JobInfo.Parent"/> has this id.</summary>
    [DisallowNull]
    public string? Parent
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>
    /// Matches the job with this id, the children of its waits at any depth, and the events that they created. Its only bulk
    /// action is <see cref="BulkAction.Cancel"/>. Once such a cancel is done, none of those jobs is leased again.
    /// </summary>
    [DisallowNull]
    public string? Tree
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>Matches jobs that this worker has leased now or leased last.</summary>
    [DisallowNull]
    public string? Worker
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>
    /// Matches jobs whose payload contains this text, ignoring the case of ASCII letters. The token must be allowed to read
    /// payloads.
    /// </summary>
    [DisallowNull]
    public string? PayloadContains
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>Matches jobs whose <see cref="JobInfo.Error"/> contains this text, ignoring the case of ASCII letters.</summary>
    [DisallowNull]
    public string? ErrorContains
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>
    /// Matches the leased jobs that hold a permit of this limit or, if the name ends in <c>*</c>, of any limit with that prefix.
    /// Only listings and counts support it, because a bulk change cannot end a lease.
    /// </summary>
    [DisallowNull]
    public string? HoldsLimit
    {
        get;
        init => field = Criterion(value);
    }

    [DisallowNull]
    public DateTimeOffset? CreatedAfter
    {
        get;
        init => field = Criterion(value);
    }

    [DisallowNull]
    public DateTimeOffset? CreatedBefore
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>Matches dead and retrying jobs that last failed after this time. Bulk changes need cluster version 5.</summary>
    [DisallowNull]
    public DateTimeOffset? FailedAfter
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>Matches dead and retrying jobs that last failed before this time. Bulk changes need cluster version 5.</summary>
    [DisallowNull]
    public DateTimeOffset? FailedBefore
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>Matches the jobs that this schedule has created. A bulk change needs cluster version 5.</summary>
    [DisallowNull]
    public string? Schedule
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>Matches the jobs with these ids, of which there can be up to 100.</summary>
    [JsonPropertyName("id")]
    [DisallowNull]
    public IReadOnlyList<string>? Ids
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>
    /// If true, matches only jobs that are waiting for a retry after a failed attempt. If false, excludes them.
    /// </summary>
    [DisallowNull]
    public bool? Retrying
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>Matches the dead jobs that their groups wait for (see <see cref="OnDead.Hold"/>). False is rejected.</summary>
    [DisallowNull]
    public bool? HoldsGroup
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>Matches jobs that have <see cref="JobInfo.UnreadMessages"/>. False is rejected.</summary>
    [JsonPropertyName("unreadMessages")]
    [DisallowNull]
    public bool? HasUnreadMessages
    {
        get;
        init => field = Criterion(value);
    }

    /// <summary>
    /// Formats the filter as query parameters, each prefixed with <c>&amp;</c>. They use the JSON names, and a list becomes one
    /// parameter per item.
    /// </summary>
    internal string ToQuery() =>
        string.Concat(
            from field in JsonSerializer.SerializeToElement(this, ClientJson.Default.JobFilter).EnumerateObject()
            from value in field.Value.ValueKind == JsonValueKind.Array ? field.Value.EnumerateArray().ToArray() : [field.Value]
            let text = value.ValueKind == JsonValueKind.String ? value.GetString()! : value.GetRawText()
            select $"&{field.Name}={Uri.EscapeDataString(text)}"
        );

    private static T Criterion<T>(T value, [CallerMemberName] string name = "") =>
        value is null or "" or IReadOnlyList<string> { Count: 0 } or IReadOnlyList<JobState> { Count: 0 }
            ? throw new ArgumentException("A criterion must not be null or empty. To match every value, do not set it.", name)
            : value;
}
