using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Hangfire;
using Hangfire.Common;
using Hangfire.States;
using Hangfire.Storage;
using RaftQueue.Client;
using RaftQueue.Client.Models;

namespace RaftQueue.Hangfire;

/// <summary>Presents each schedule whose name starts with <c>hangfire:</c> as the hash of a recurring job.</summary>
internal sealed partial class RecurringJobs(StorageConnection connection)
{
    /// <summary>The key of Hangfire's set of recurring job ids.</summary>
    public const string SetKey = "recurring-jobs";

    private const string HashPrefix = "recurring-job:";
    private const string NamePrefix = "hangfire:";

    private static readonly string[] HangfiresFields =
        "Job Queue Cron TimeZoneId Misfire CreatedAt NextExecution LastExecution LastJobId Error RetryAttempt V".Split(' ');

    private readonly RaftQueueClient _client = connection.Storage.Client;
    private readonly Dictionary<string, Dictionary<string, string>?> _observed = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (DateTimeOffset? Start, DateTimeOffset? End)> _bounds = new(StringComparer.Ordinal);

    [GeneratedRegex("(?<=[Ll])-0+(?![0-9])", RegexOptions.None, matchTimeoutMilliseconds: Timeout.Infinite)]
    private static partial Regex ZeroOffset { get; }

    public static string IdOf(string hashKey) =>
        hashKey.StartsWith(HashPrefix, StringComparison.Ordinal) ? hashKey[HashPrefix.Length..] : throw Unsupported.Data(hashKey);

    /// <summary>A schedule cannot store other fields, such as the one in which a filter records that a run is active.</summary>
    public static void RequireHangfiresField(string name)
    {
        if (!HangfiresFields.Contains(name, StringComparer.Ordinal))
        {
            throw Unsupported.Feature(
                $"custom fields of a recurring job (\"{name}\")",
                "To keep its runs from overlapping, use [DisableConcurrentExecution]. Keep other data in your own database."
            );
        }
    }

    public long Count(string setKey)
    {
        if (setKey != SetKey)
            throw Unsupported.Data(setKey);
        using JsonDocument counted = Blocking.Wait(() => _client.Api.GetJsonAsync($"v1/stats/schedules?prefix={NamePrefix}"));
        return counted.RootElement.GetProperty("count").GetInt64();
    }

    public List<string> ListIds(string setKey) =>
        setKey != SetKey
            ? throw Unsupported.Data(setKey)
            :
            [
                .. Blocking
                    .Wait(() => _client.Administration.ListSchedulesAsync(new() { Prefix = NamePrefix }).ToListAsync().AsTask())
                    .Select(schedule => PayloadOf(schedule)?.Recurring?.Id)
                    .OfType<string>(),
            ];

    /// <summary>
    /// Returns the fields of a recurring job, or null if it does not exist. The version field is left out, so Hangfire always
    /// finds a change and writes the job again. The schedule's job depends on attributes that Hangfire does not compare.
    /// </summary>
    public Dictionary<string, string>? Read(string id)
    {
        ScheduleInfo? schedule = Blocking.Wait(() => _client.Administration.GetScheduleAsync(NameOf(id)));
        _bounds[id] = (schedule?.StartAt, schedule?.EndAt);
        if (schedule is null || PayloadOf(schedule) is not { Recurring: { } recurring } payload)
            return _observed[id] = null;
        var fields = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["Job"] = payload.ToInvocationData().SerializePayload(),
            ["Queue"] = recurring.Queue,
            // Hangfire cannot express an operator's interval, and refuses to trigger a job without a valid expression.
            ["Cron"] =
                recurring.Cron is { } original && Rewrite(original) == schedule.Cron
                    ? original
                    : schedule.Cron ?? recurring.Never?.Cron ?? Cron.Never(),
            ["TimeZoneId"] = schedule.TimeZone ?? recurring.Never?.TimeZone ?? TimeZoneInfo.Utc.Id,
            ["CreatedAt"] = JobHelper.SerializeDateTime(recurring.CreatedAt),
            ["Misfire"] = MisfireOf(schedule.Missed).ToString("D"),
        };
        if (schedule.Cron is not null)
            fields["NextExecution"] = schedule is { Paused: false, NextRuns: [var next, ..] }
                ? JobHelper.SerializeDateTime(next.UtcDateTime)
                : "";
        if (schedule.LastJob is { } lastJob)
        {
            fields["LastJobId"] = lastJob;
            if (connection.FindObserved(lastJob) is { } job)
                fields["LastExecution"] = JobHelper.SerializeDateTime((job.ScheduledFor ?? job.CreatedAt).UtcDateTime);
        }

        _observed[id] = fields;
        return new(fields, StringComparer.Ordinal);
    }

    /// <summary>Returns the state in which a manual trigger enqueues the job.</summary>
    public EnqueuedState InitialStateOf(string id) => new(FindObserved(id)?.GetValueOrDefault("Queue"));

    /// <summary>
    /// Replaces the schedule, except for an operator's start and end. The cluster keeps the upcoming runs if the timing is
    /// unchanged.
    /// </summary>
    public void Write(string id, Dictionary<string, string> changes)
    {
        // A manual trigger changes only the record of the last run, which the cluster keeps itself.
        if (changes.ContainsKey("LastExecution"))
            return;
        Unsupported.ThrowIfInTransaction();
        UnsupportedExtensions.ThrowIfConfigured();
        var fields = new Dictionary<string, string>(FindObserved(id) ?? [], StringComparer.Ordinal);
        foreach ((string name, string value) in changes)
            fields[name] = value;

        // Hangfire leaves the next execution empty for an expression that never matches, such as Cron.Never(). It computes that
        // field only if the timing has changed, and a paused schedule has no next execution either.
        bool isNever =
            changes.ContainsKey("Cron") || changes.ContainsKey("TimeZoneId")
                ? string.IsNullOrEmpty(fields.GetValueOrDefault("NextExecution"))
                : FindObserved(id)?.ContainsKey("NextExecution") != true;
        NewSchedule schedule = ScheduleOf(id, fields, isNever);
        try
        {
            Blocking.Wait(() => _client.PutScheduleAsync(NameOf(id), schedule));
        }
        catch (RaftQueueException exception) when (exception.Code == "payload_too_large")
        {
            throw Unsupported.LargeArguments(schedule.Job!, exception);
        }
    }

    public void Remove(string id)
    {
        Unsupported.ThrowIfInTransaction();
        Blocking.Wait(() => _client.DeleteScheduleAsync(NameOf(id)));
    }

    private static string NameOf(string id) => Names.Encode(NamePrefix, id);

    /// <summary>
    /// For Hangfire, <c>?</c> is the same as <c>*</c>. The cluster takes it as a sign of Quartz or EventBridge, whose fields mean
    /// something else. It also has no <c>L-0</c> for <c>L</c>.
    /// </summary>
    private static string Rewrite(string cron) => ZeroOffset.Replace(cron, "").Replace('?', '*').Trim();

    private static MisfireHandlingMode MisfireOf(MissedRuns missed) =>
        missed switch
        {
            MissedRuns.All => MisfireHandlingMode.Strict,
            MissedRuns.Skip => MisfireHandlingMode.Ignorable,
            _ => MisfireHandlingMode.Relaxed,
        };

    private static JobPayload? PayloadOf(ScheduleInfo schedule)
    {
        if (schedule.PayloadHidden)
        {
            throw new InvalidOperationException(
                $"Recurring jobs need a token with \"payloads\": true, to read the job of the schedule {schedule.Name}."
            );
        }

        using JsonDocument job = JsonDocument.Parse(schedule.Job?.Text ?? "{}", new() { MaxDepth = JobPayload.MaxDepth + 1 });
        return job.RootElement.TryGetProperty("payload", out JsonElement payload) ? JobPayload.Parse(payload.GetRawText()) : null;
    }

    private Dictionary<string, string>? FindObserved(string id) =>
        _observed.TryGetValue(id, out Dictionary<string, string>? fields) ? fields : Read(id);

    private NewSchedule ScheduleOf(string id, Dictionary<string, string> fields, bool isNever)
    {
        HangfireJob job = InvocationData.DeserializePayload(fields["Job"]).DeserializeJob();
        var parameters = new Dictionary<string, string?>(StringComparer.Ordinal)
        {
            [JobParameters.RecurringJobId] = SerializationHelper.Serialize(id, SerializationOption.User),
        };
        string queue = connection.Creation.ElectQueue(job, parameters, new EnqueuedState(fields["Queue"]), current: null);
        var misfire = (MisfireHandlingMode)int.Parse(fields.GetValueOrDefault("Misfire", "0"), CultureInfo.InvariantCulture);
        JobPayload payload = JobPayload.Of(job, parameters) with
        {
            Recurring = new(
                id,
                fields["Queue"],
                JobHelper.DeserializeDateTime(fields["CreatedAt"]),
                isNever ? new(fields["Cron"], fields["TimeZoneId"]) : null,
                Rewrite(fields["Cron"]) == fields["Cron"] ? null : fields["Cron"]
            ),
        };
        var schedule = new NewSchedule(queue)
        {
            // An interval fires at its start, which a job that never runs must not do.
            StartAt = isNever ? null : _bounds[id].Start,
            EndAt = _bounds[id].End,
            Missed = Enum.GetValues<MissedRuns>().Single(missed => missed != MissedRuns.Unknown && MisfireOf(missed) == misfire),
            Job = connection.Creation.Describe(job, payload) with
            {
                // The cluster also fires while the application is down. Unless every run is wanted, a run that no worker has
                // started absorbs the following ones, and keeps its place in the queue. The key depends on the call, so that
                // a run with outdated arguments absorbs none with the new ones.
                Unique =
                    misfire == MisfireHandlingMode.Strict
                        ? null
                        : new UniqueOptions($"{NameOf(id)}:{Names.Hash(payload.ToInvocationData().SerializePayload())}")
                        {
                            Until = UniqueUntil.Leased,
                        },
            },
        };

        // The cluster rejects an expression that never matches, but the schedule must exist so that it can be triggered.
        return isNever
            ? schedule with
            {
                Every = JobCreation.Forever,
            }
            : schedule with
            {
                Cron = Rewrite(fields["Cron"]),
                TimeZone = fields["TimeZoneId"],
                DayMatch = DayMatch.Both,
            };
    }
}
