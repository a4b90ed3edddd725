using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>
/// A complete job, which an enqueue accepts in place of a payload. Use it for raw JSON, for bytes, or to give each job of a
/// list its own settings. Settings that are null use the queue's defaults, and then the server's.
/// </summary>
public sealed record NewJob : JobSettings
{
    /// <summary>Creates a job without a payload or settings.</summary>
    public NewJob() { }

    internal NewJob(EnqueueOptions options)
        : base(options) { }

    /// <summary>
    /// Creates a job with this payload. The payload's runtime type determines the serialized properties,
    /// <see cref="JobSettings.Type"/> (see <see cref="JobTypes.NameOf"/>) and the settings of <see cref="JobOptionsAttribute"/>.
    /// Without options, a payload that has a job type is sent with the <see cref="RaftQueueClientOptions.JsonSerializerOptions"/>
    /// of the client.
    /// </summary>
    /// <exception cref="NotSupportedException">The value would lose data. The message names the member.</exception>
    [RequiresUnreferencedCode(JsonText.NeedsReflection), RequiresDynamicCode(JsonText.NeedsReflection)]
    public static NewJob Of<T>(T payload, JsonSerializerOptions? options = null) =>
        TypedJobs.Create(
            options is null ? JsonText.FromPayloadForAnyClient(payload) : JsonText.FromPayload(payload, options),
            JobTypes.TypeOf(payload),
            options: null
        );

    /// <summary>Creates a job with this payload, using source-generated serialization.</summary>
    [OverloadResolutionPriority(-1)] // keeps a null argument unambiguous
    public static NewJob Of<T>(T payload, JsonTypeInfo<T> jsonTypeInfo) =>
        TypedJobs.Create(JsonText.FromPayload(payload, jsonTypeInfo), JobTypes.TypeOf(payload), options: null);

    /// <summary>
    /// The destination queue of a follow-up or continuation (see <see cref="Ack.Then"/> and
    /// <c>EnqueueWithContinuationAsync</c>), or of a call without a queue argument. If a call takes the queue as an
    /// argument, the server rejects this property.
    /// </summary>
    public string? Queue { get; init; }

    /// <summary>
    /// The JSON payload, which defaults to JSON <c>null</c>. Cannot be combined with <see cref="PayloadBytes"/>.
    /// </summary>
    public JsonText? Payload { get; init; }

    /// <summary>
    /// A binary payload, described by <see cref="JobSettings.ContentType"/>. Cannot be combined with <see cref="Payload"/>.
    /// </summary>
    [JsonPropertyName("payloadBase64")]
    public byte[]? PayloadBytes { get; init; }

    /// <summary>
    /// Identifies the producer, such as an application and its version, in at most 128 characters. Defaults to
    /// <see cref="RaftQueueClientOptions.Source"/>.
    /// </summary>
    public string? Source { get; init; }

    /// <summary>
    /// The time at which the job is due. A time in the past means now. Cannot be combined with <see cref="JobSettings.Delay"/>.
    /// </summary>
    public DateTimeOffset? RunAt { get; init; }

    /// <summary>A deduplication key, which at most one job in the queue can hold.</summary>
    public UniqueOptions? Unique { get; init; }

    /// <summary>
    /// The ids of up to 10,000 jobs, in any queues, that must succeed before this job starts. Their results are available in
    /// <see cref="JobInfo.Dependencies"/>. An unknown id is rejected with <c>job_not_found</c>. See also <see cref="Ref"/>.
    /// </summary>
    public IReadOnlyList<string>? DependsOn { get; init; }

    /// <summary>
    /// What happens to this job if a job in <see cref="DependsOn"/> dies or is cancelled. By default, this job also dies.
    /// </summary>
    public DependencyFailureBehavior? OnDependencyFailure { get; init; }

    /// <summary>
    /// Set to <see cref="JobState.Dead"/> to import a job that died in another system. Otherwise leave it null.
    /// </summary>
    public JobState? State { get; init; }

    /// <summary>The error message to record for a job that is imported in the dead state.</summary>
    public string? Error { get; init; }

    /// <summary>
    /// Whether the job waits for <c>IRaftQueueClient.CompleteAsync</c> instead of a worker. It is never leased, and cannot
    /// have <see cref="DependsOn"/>. Its timeout is <see cref="JobSettings.ExpireAfter"/>.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool External { get; init; }

    /// <summary>The running job that creates this external job.</summary>
    [JsonInclude]
    internal string? Parent { get; init; }

    /// <summary>Lets the job take its unique key from an event that its parent created for an earlier payload.</summary>
    [JsonInclude]
    internal long? ParentRevision { get; init; }

    /// <summary>
    /// A name that later jobs of the same batch, or of the same list of follow-up jobs, can use in <see cref="DependsOn"/>, as
    /// <c>#name</c>. It is not stored.
    /// </summary>
    public string? Ref { get; init; }

    /// <summary>The queue that the payload's type declares. It applies if the call names no queue, and is not sent.</summary>
    internal string? DeclaredQueue { get; init; }

    /// <summary>The unique key that was derived from the payload, until it is final. See <see cref="DerivedKeys"/>.</summary>
    internal string? DerivedKey { get; init; }

    /// <summary>
    /// Whether this job defines or uses a <see cref="Ref"/>, so that it must not share a request with the jobs of other callers.
    /// </summary>
    internal bool UsesRefs => Ref is not null || DependsOn?.Any(id => id is ['#', ..]) == true;

    /// <inheritdoc cref="JsonText.For"/>
    internal NewJob For(JsonSerializerOptions? options) =>
        DerivedKeys.Seal(options is null ? this : this with { Payload = Payload?.For(options) }, options);

    internal NewJob WithHeader(string name, string value) =>
        this with
        {
            Headers = new Dictionary<string, string>(Headers ?? ImmutableDictionary<string, string>.Empty, StringComparer.Ordinal)
            {
                [name] = value,
            },
        };
}
