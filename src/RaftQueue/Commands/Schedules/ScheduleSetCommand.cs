using System.CommandLine;
using RaftQueue.Client;
using RaftQueue.Client.Models;

namespace RaftQueue.Commands;

internal static class ScheduleSetCommand
{
    private const int MaxAttempts = 10;

    private static readonly Argument<string?> Payload = new("PAYLOAD")
    {
        Description = "The payload of each job as JSON. If omitted, it is unchanged, or null for a new schedule.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<string?> Cron = new("--cron")
    {
        Description = "A cron expression (minute, hour, day of month, month, day of week), or a shortcut such as @daily.",
        HelpName = "\"0 5 * * *\"",
    };

    private static readonly Option<string?> TimeZone = new("--time-zone")
    {
        Description = "The time zone for --cron or --every-months. Default: UTC.",
        HelpName = "Europe/Berlin",
    };

    private static readonly Option<DayMatch?> Days = new("--day-match")
    {
        Description =
            "If --cron restricts the day of month and the day of week, whether a day must match either (the default) or both.",
        HelpName = "either|both",
    };

    private static readonly Option<TimeSpan?> Every = Durations.Option(
        "--every",
        "10m",
        "Run at this fixed interval instead of using --cron. It counts from --start-at, if the schedule has a start."
    );

    private static readonly Option<int?> EveryMonths = new("--every-months")
    {
        Description = "Run every N months, on the day and at the time of --start-at. A shorter month uses its last day.",
        HelpName = "N",
    };

    private static readonly Option<ScheduleTime?> StartAt = ScheduleTime.Option(
        "--start-at",
        "The earliest time of a run.",
        isRemovable: true
    );

    private static readonly Option<ScheduleTime?> EndAt = ScheduleTime.Option(
        "--end-at",
        "The time from which there are no more runs.",
        isRemovable: true
    );

    private static readonly Option<bool> IfAbsent = new("--if-absent") { Description = "Fail if the schedule already exists." };

    private static readonly Option<string?> Queue = new("--queue")
    {
        Description = "The queue to enqueue the jobs in. Required for a new schedule.",
        HelpName = "QUEUE",
    };

    private static readonly Option<MissedRuns?> Missed = new("--missed")
    {
        Description =
            "How to handle missed runs: enqueue one job for all of them (one, the default), no job (skip), "
            + "or one job for each (all, the default for a new schedule with --every-months).",
        HelpName = "one|skip|all",
    };

    private static readonly Option<ScheduleOverlap?> Overlap = new("--overlap")
    {
        Description = "Whether to enqueue a job while the previous one is unfinished: allow (the default) or skip.",
        HelpName = "allow|skip",
    };

    public static Command Build() =>
        ClientCommand.Build(
            "set",
            "Create or update a schedule. Omitted options are unchanged, so a token needs the roles operate and read.",
            [
                SchedulesCommand.Name,
                Payload,
                Cron,
                TimeZone,
                Days,
                Every,
                EveryMonths,
                StartAt,
                EndAt,
                Queue,
                Missed,
                Overlap,
                EnqueueCommand.Text,
                EnqueueCommand.Type,
                EnqueueCommand.Priority,
                EnqueueCommand.MaxAttempts,
                IfAbsent,
                SchedulesCommand.IfMatch,
            ],
            RunAsync
        );

    private static async Task<int> RunAsync(ClientCommand run)
    {
        ScheduleCondition? asked = run.Parsed.GetValue(SchedulesCommand.IfMatch);
        if (run.Parsed.GetValue(IfAbsent))
            asked = asked is null
                ? ScheduleCondition.IfAbsent
                : throw new UsageException("--if-absent and --if-match cannot be used together.");
        bool acceptsAnyVersion = asked is null || asked == ScheduleCondition.IfExists;
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await SetAsync(run, asked, acceptsAnyVersion);
            }
            catch (RaftQueueException exception)
                when (exception is { Code: "version_mismatch", IsOutcomeUnknown: false }
                    && acceptsAnyVersion
                    && attempt < MaxAttempts
                )
            {
                // Someone changed the schedule after it was read, so the options are merged into their version.
            }
        }
    }

    private static async Task<int> SetAsync(ClientCommand run, ScheduleCondition? asked, bool acceptsAnyVersion)
    {
        string name = SchedulesCommand.NameOf(run);
        bool isCreation = asked == ScheduleCondition.IfAbsent;
        ScheduleInfo? current = isCreation ? null : await run.Client.GetScheduleAsync(name);
        if (current is null && asked is not null && !isCreation)
            return SchedulesCommand.NotFound(run);
        if (current is { PayloadHidden: true })
            return ExitCode.Fail(
                $"the token may not see the payload and headers of schedule {name}, so an update would erase them. "
                    + "Use a token that was created with --payloads."
            );
        NewSchedule schedule = Changed(run.Parsed, current?.ToNewSchedule() ?? New(run.Parsed, name));

        // Before cluster version 5, there is no ETag that could protect the merge.
        if (!acceptsAnyVersion || current?.ETag is null)
            schedule = schedule with { Condition = asked };
        return await SchedulesCommand.ConfirmAsync(run, await run.Client.PutScheduleAsync(name, schedule));
    }

    private static NewSchedule New(ParseResult parsed, string name) =>
        CountTimings(parsed) == 0
            ? throw new UsageException($"{name} is a new schedule, which requires --cron, --every or --every-months.")
            : new(parsed.GetValue(Queue) ?? throw new UsageException("a new schedule requires --queue."));

    private static int CountTimings(ParseResult parsed) =>
        new Option[] { Cron, Every, EveryMonths }.Count(option => parsed.GetResult(option) is not null);

    /// <summary>Merges the command-line options into a schedule.</summary>
    private static NewSchedule Changed(ParseResult parsed, NewSchedule schedule)
    {
        if (CountTimings(parsed) > 1)
            throw new UsageException("only one of --cron, --every and --every-months can be used.");
        if (CountTimings(parsed) == 1)
            schedule = schedule with
            {
                Cron = parsed.GetValue(Cron),
                Every = parsed.GetValue(Every),
                EveryMonths = parsed.GetValue(EveryMonths),
            };
        string? zone = parsed.GetValue(TimeZone) ?? (schedule.Every is null ? schedule.TimeZone : null);
        schedule = schedule with
        {
            Queue = parsed.GetValue(Queue) ?? schedule.Queue,
            TimeZone = zone,
            DayMatch = parsed.GetValue(Days) ?? (schedule.Cron is null ? null : schedule.DayMatch),
            StartAt = parsed.GetValue(StartAt) is { } start ? start.In(zone) : schedule.StartAt,
            EndAt = parsed.GetValue(EndAt) is { } end ? end.In(zone) : schedule.EndAt,
            Missed = parsed.GetValue(Missed) ?? schedule.Missed,
            Overlap = parsed.GetValue(Overlap) ?? schedule.Overlap,
            Job = Changed(parsed, schedule.Job ?? new NewJob()),
        };
        return schedule is { EveryMonths: not null, StartAt: null }
            ? throw new UsageException("--every-months requires --start-at, which sets the day and the time.")
            : schedule;
    }

    private static NewJob Changed(ParseResult parsed, NewJob job)
    {
        if (parsed.GetValue(Payload) is { } payload)
            job = job with
            {
                Payload = EnqueueCommand.Parse(payload, parsed.GetValue(EnqueueCommand.Text)),
                PayloadBytes = null,
                ContentType = null,
            };
        return job with
        {
            Type = parsed.GetValue(EnqueueCommand.Type) ?? job.Type,
            Priority = parsed.GetValue(EnqueueCommand.Priority) ?? job.Priority,
            MaxAttempts = parsed.GetValue(EnqueueCommand.MaxAttempts) ?? job.MaxAttempts,
        };
    }
}
