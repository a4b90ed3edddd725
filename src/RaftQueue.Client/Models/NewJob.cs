using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>A job to enqueue. What is absent takes the queue's defaults, then the server's.</summary>
public sealed record NewJob : JobSettings
{
    /// <summary>
    /// Creates a job with this payload. The payload's runtime type determines the serialized properties and
    /// <see cref="JobSettings.Type"/>; see <see cref="JobTypes.NameOf"/>.
    /// </summary>
    [RequiresUnreferencedCode(JsonText.NeedsReflection), RequiresDynamicCode(JsonText.NeedsReflection)]
    public static NewJob Of<T>(T payload, JsonSerializerOptions? json = null) =>
        new() { Payload = JsonText.FromPayload(payload, json), Type = JobTypes.NameOf(JobTypes.TypeOf(payload)) };

    /// <summary>Where it goes, when it follows other jobs (see <see cref="Ack.Then"/> and <see cref="RaftQueueClient.BatchAsync"/>). Elsewhere the call says that, and a server refuses this.</summary>
    public string? Queue { get; init; }

    /// <summary>The JSON payload; absent means <c>null</c>. Excludes <see cref="PayloadBytes"/>.</summary>
    public JsonText? Payload { get; init; }

    /// <summary>A payload of bytes, with <see cref="JobSettings.ContentType"/>. Excludes <see cref="Payload"/>.</summary>
    [JsonPropertyName("payloadBase64")]
    public byte[]? PayloadBytes { get; init; }

    /// <summary>What enqueues it, such as a program and its version, at most 128 characters. Absent: <see cref="RaftQueueClientOptions.Source"/>.</summary>
    public string? Source { get; init; }

    /// <summary>When the job is due; the past is now. Excludes <see cref="JobSettings.Delay"/>.</summary>
    public DateTimeOffset? RunAt { get; init; }

    /// <summary>A key that at most one job of the queue holds.</summary>
    public UniqueOptions? Unique { get; init; }

    /// <summary>
    /// Ids of jobs, of any queue, that must succeed before this one starts; at most 10,000. Their results are then in <see cref="Job.Dependencies"/>. An id that
    /// is not known (any more) is refused with <c>job_not_found</c>.
    /// </summary>
    public IReadOnlyList<string>? DependsOn { get; init; }

    /// <summary>What becomes of this job when one of <see cref="DependsOn"/> dies or is cancelled; absent means that it dies as well.</summary>
    public DependencyFailure? OnDependencyFailure { get; init; }

    /// <summary><see cref="JobState.Dead"/> for a job that has died elsewhere and is taken over as it is; else absent.</summary>
    public JobState? State { get; init; }

    /// <summary>What a dead one died of.</summary>
    public string? Error { get; init; }

    /// <summary>A name by which <see cref="DependsOn"/> of later jobs of the same request can mean this one: <c>#name</c>. It is not stored.</summary>
    [JsonInclude]
    internal string? Ref { get; init; }

    /// <summary>Whether the meaning of this job depends on the other jobs in its request.</summary>
    internal bool UsesRefs => Ref is not null || DependsOn?.Any(id => id is ['#', ..]) == true;

    internal NewJob WithHeader(string name, string value) => this with
    {
        Headers = new Dictionary<string, string>(Headers ?? ImmutableDictionary<string, string>.Empty, StringComparer.Ordinal) { [name] = value },
    };
}
