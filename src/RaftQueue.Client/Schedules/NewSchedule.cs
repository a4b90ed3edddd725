using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>
/// A recurring schedule, which enqueues a job at the times given by one of <see cref="Cron"/>, <see cref="Every"/> and
/// <see cref="EveryMonths"/>. A start, an end, months and a condition need cluster version 5.
/// </summary>
/// <param name="Queue">The queue that receives the jobs.</param>
public sealed record NewSchedule(string Queue)
{
    /// <summary>
    /// A cron expression: five fields (minute, hour, day of month, month, day of week), six fields starting with the second, or a
    /// macro such as <c>@daily</c>.
    /// </summary>
    public string? Cron { get; init; }

    /// <summary>
    /// The IANA or Windows time zone of <see cref="Cron"/> or <see cref="EveryMonths"/>, such as <c>Europe/Berlin</c>. The
    /// default is UTC.
    /// </summary>
    public string? TimeZone { get; init; }

    /// <summary>How the two day fields of <see cref="Cron"/> combine. The default is <see cref="DayMatch.Either"/>.</summary>
    public DayMatch? DayMatch { get; init; }

    /// <summary>A fixed interval of at least one second. It counts from <see cref="StartAt"/>, if that is set.</summary>
    [JsonPropertyName("everyMs")]
    public TimeSpan? Every { get; init; }

    /// <summary>
    /// An interval of 1 to 1,200 months. The schedule fires on the day of the month and at the wall time that
    /// <see cref="StartAt"/> has in <see cref="TimeZone"/>. A shorter month uses its last day: 31 January, 28 February, 31 March.
    /// </summary>
    public int? EveryMonths { get; init; }

    /// <summary>
    /// The earliest time of an occurrence, which <see cref="EveryMonths"/> requires. Creating the schedule fires an occurrence at
    /// this time if it is at most a minute old. Earlier ones need a backfill.
    /// </summary>
    public DateTimeOffset? StartAt { get; init; }

    /// <summary>The time at which the schedule ends. An occurrence at exactly this time does not fire.</summary>
    public DateTimeOffset? EndAt { get; init; }

    /// <summary>
    /// The job to enqueue, which must not set <see cref="NewJob.RunAt"/>. The default is a job without a payload.
    /// </summary>
    public NewJob? Job { get; init; }

    /// <summary>
    /// The default is <see cref="MissedRuns.All"/> with <see cref="EveryMonths"/>, and otherwise <see cref="MissedRuns.One"/>.
    /// </summary>
    public MissedRuns? Missed { get; init; }

    public ScheduleOverlap? Overlap { get; init; }

    /// <summary>If set, the schedule is only stored if this holds, such as <see cref="ScheduleCondition.IfAbsent"/>.</summary>
    [JsonIgnore]
    public ScheduleCondition? Condition { get; init; }

    /// <summary>
    /// Creates a schedule for a payload, in the queue that its type declares with <see cref="JobOptionsAttribute"/>. Add the
    /// timing to the result: <c>NewSchedule.Of(new Report()) with { Cron = "0 5 * * *" }</c>.
    /// </summary>
    /// <exception cref="ArgumentException">The type declares no queue.</exception>
    [RequiresUnreferencedCode(JsonText.NeedsReflection), RequiresDynamicCode(JsonText.NeedsReflection)]
    public static NewSchedule Of<T>(T payload, JsonSerializerOptions? options = null) =>
        Of(TypedJobs.Route(payload as NewJob ?? NewJob.Of(payload, options), JobTypes.TypeOf(payload)));

    /// <inheritdoc cref="Of{T}(T, JsonSerializerOptions?)"/>
    public static NewSchedule Of<T>(T payload, JsonTypeInfo<T> jsonTypeInfo) =>
        Of(TypedJobs.Route(NewJob.Of(payload, jsonTypeInfo), JobTypes.TypeOf(payload)));

    private static NewSchedule Of((string Queue, NewJob Job) routed) => new(routed.Queue) { Job = routed.Job };
}
