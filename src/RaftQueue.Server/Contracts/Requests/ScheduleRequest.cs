using System.Text;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Runtime;

namespace RaftQueue.Server.Contracts;

/// <summary>The body of a PUT of a recurring schedule.</summary>
public sealed class ScheduleRequest(RequestLimits limits, RequestScratch scratch, ScheduleWrite write) : BodyRequest
{
    /// <summary>The start of the year 2400. Cron expressions have no occurrences from 2500 on.</summary>
    private const long MaxStartMs = 13_569_465_600_000;

    private static readonly Fields Names = new(
        "cron",
        "timeZone",
        "everyMs",
        "everyMonths",
        "startAt",
        "endAt",
        "queue",
        "job",
        "missed",
        "overlap",
        "dayMatch"
    );
    private static readonly Fields MissedWords = new("one", "skip", "all");
    private static readonly Fields OverlapWords = new("allow", "skip");
    private static readonly Fields DayMatchWords = new("either", "both");

    private readonly RequestErrors _errors = scratch.Errors;
    private MissedChoice? _missed;
    private DayMatch? _dayMatch;
    private bool _skipsOverlap;
    private long? _everyMs;
    private int? _everyMonths;
    private long? _startAtMs;
    private long? _endAtMs;
    private string? _cron;
    private string? _zone;

    /// <summary>The queue into which the schedule enqueues its jobs.</summary>
    public byte[] Queue { get; private set; } = [];

    /// <summary>The parsed schedule. It is complete only if the body is valid.</summary>
    public ScheduleDefinition? Definition { get; private set; }

    /// <summary>
    /// A valid expression of another dialect, and its problem. It is acceptable only for a schedule that already has it.
    /// </summary>
    public (string Cron, Problem Problem)? Foreign { get; private set; }

    /// <summary>Parses the request and writes the command body to <see cref="RequestScratch.Command"/>.</summary>
    public override void Read(scoped ref ValueReader reader)
    {
        if (!Names.TryOpen(ref reader, _errors, null, out ObjectMembers members))
            return;
        ReadOnlySpan<byte> text = "{}"u8;
        var job = new JobSpec();
        while (members.Next(ref reader, out string name))
        {
            switch (name)
            {
                case "cron":
                    _cron = Text(ref reader, name);
                    // A leader of an earlier release cannot read a macro with blanks.
                    if (_cron?.Trim() is ['@', ..] macro)
                        _cron = macro;
                    break;
                case "timeZone":
                    _zone = Text(ref reader, name);
                    break;
                case "everyMs":
                    _everyMs = FieldReading.Duration(ref reader, _errors, name, ScheduleSpec.MinEveryMs);
                    break;
                case "everyMonths":
                    _everyMonths = (int?)FieldReading.Integer(ref reader, _errors, name, 1, ScheduleSpec.MaxEveryMonths);
                    break;
                case "startAt":
                    _startAtMs = Time(ref reader, name);
                    break;
                case "endAt":
                    _endAtMs = Time(ref reader, name);
                    break;
                case "queue":
                    Queue = FieldReading.String(ref reader, _errors, name, QueueName.MaxLength).ToArray();
                    break;
                case "missed":
                    _missed = (MissedChoice?)FieldReading.Choice(ref reader, _errors, name, MissedWords);
                    break;
                case "overlap":
                    _skipsOverlap = FieldReading.Choice(ref reader, _errors, name, OverlapWords) == 1;
                    break;
                case "dayMatch":
                    _dayMatch = (DayMatch?)FieldReading.Choice(ref reader, _errors, name, DayMatchWords);
                    break;
                default:
                    text = reader.Peek();
                    ReadJob(ref reader, ref job, name);
                    break;
            }
        }

        if (!_errors.Any && !members.Has("queue"u8))
            _errors.Add("queue", "This field is required. Specify the queue that receives the jobs.");
        else if (!_errors.Any && !QueueName.IsValid(Queue))
            _errors.Add("queue", $"{LeaseRequest.NameRule}.");
        if (!_errors.Any)
            CheckTimes();
        if (!_errors.Any)
            Write(text, job);
    }

    private string? Text(scoped ref ValueReader reader, string name)
    {
        ReadOnlySpan<byte> text = FieldReading.String(ref reader, _errors, name, JobLimits.MaxCronBytes);
        return text.IsEmpty ? null : Encoding.UTF8.GetString(text);
    }

    private void ReadJob(scoped ref ValueReader reader, ref JobSpec job, string name)
    {
        if (!JobParser.Names.TryOpen(ref reader, _errors, name, out ObjectMembers members))
            return;
        var parser = new JobParser(limits, scratch, default);
        parser.Begin();
        while (members.Next(ref reader, out string field))
        {
            if (field == "runAt")
                FieldReading.Reject(
                    ref reader,
                    _errors,
                    field,
                    "Is not allowed, because the schedule determines when its jobs run."
                );
            else
                parser.ReadField(ref reader, ref job, field);
        }

        _errors.Enter(name);
        parser.Finish(ref job);
        _errors.Leave();
    }

    /// <summary>Reads a time. Those before 1970 are parsed as 0, which would move a monthly schedule to another day.</summary>
    private long? Time(scoped ref ValueReader reader, string name)
    {
        long? timeMs = FieldReading.Time(ref reader, _errors, name);
        if (timeMs == 0)
            _errors.Add(name, "Must be after 1970-01-01T00:00:00Z.");
        return timeMs;
    }

    private void CheckTimes()
    {
        (string Field, string Error)? mistake = (_cron, _everyMs, _everyMonths) switch
        {
            (null, null, null) => ("cron", "A schedule requires cron, such as \"0 5 * * *\", everyMs or everyMonths."),
            (not null, not null, _) => ("everyMs", "cron and everyMs are mutually exclusive."),
            (not null, _, not null) or (_, not null, not null) => ("everyMonths", "Cannot be combined with cron or everyMs."),
            (_, not null, _) when _zone is not null => (
                "timeZone",
                "Is only allowed with cron or everyMonths; everyMs does not depend on a time zone."
            ),
            (null, _, _) when _dayMatch is not null => ("dayMatch", "Is only allowed with cron."),
            (_, _, not null) when _startAtMs is null => (
                "startAt",
                "Is required with everyMonths, which repeats its day and time."
            ),
            _ when _startAtMs >= MaxStartMs => ("startAt", "Must be before the year 2400."),
            _ when _endAtMs < _startAtMs => ("endAt", "Must not be before startAt. To allow no run, set it to startAt."),
            _ when _zone is not null && ZoneDatabase.IsMachineSpecific(_zone) => (
                "timeZone",
                $"{_zone} can differ between nodes. Use an IANA name, such as Europe/Berlin."
            ),
            _ => null,
        };
        if (mistake is var (field, error))
            _errors.Add(field, error);
        else if (!ZoneDatabase.System.TryFind(_zone, out ZoneRules? zone, out string zoneError))
            _errors.Add("timeZone", zoneError);
        else if (_cron is not null)
            CheckCron(_cron, zone);
    }

    private void CheckCron(string cron, ZoneRules zone)
    {
        if (!Recurrence.TryFromCron(cron, _dayMatch ?? default, zone, out Recurrence? recurrence, out string error))
        {
            string last = cron.TrimEnd().Split(' ', '\t')[^1];
            _errors.Add(
                "cron",
                ZoneDatabase.System.TryFind(last, out _, out _)
                    ? $"{last} is a time zone. Remove it, and set it as the schedule's time zone."
                    : CronDialect.ErrorOf(cron) ?? error
            );
        }
        else if (recurrence.Next(0, 1).Count == 0)
        {
            _errors.Add("cron", CronDialect.ErrorOf(cron) ?? "This expression never matches a date.");
        }
        else if (CronDialect.ErrorOf(cron) is { } foreign)
        {
            Foreign = (cron, Problem.At(ProblemCode.InvalidRequest, "/cron", foreign));
        }
    }

    private void Write(ReadOnlySpan<byte> text, scoped in JobSpec job)
    {
        var spec = new ScheduleSpec
        {
            Cron = Encoding.UTF8.GetBytes(_cron ?? ""),
            TimeZone = Encoding.UTF8.GetBytes(_zone is null ? "" : ZoneDatabase.System.SpellingOf(_zone)),
            EveryMs = _everyMs,
            EveryMonths = _everyMonths,
            StartAtMs = _startAtMs,
            EndAtMs = _endAtMs,
            Missed = _missed ?? (_everyMonths is null ? MissedChoice.One : MissedChoice.All),
            SkipsOverlap = _skipsOverlap,
            Job = text,
            DayMatch = _dayMatch ?? default,
        };
        Definition = new ScheduleDefinition(scratch.Command, write, Queue, spec, job);
        if (Definition.IsTooLarge)
            _errors.Add(ProblemCode.PayloadTooLarge, "job", "Is too large for a schedule.");
    }
}
