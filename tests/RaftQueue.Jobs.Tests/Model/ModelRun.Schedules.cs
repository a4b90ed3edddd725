using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>
/// Generates commands on recurring schedules. The simulated leader proposes fire times late, early, twice, and after the schedule
/// has changed.
/// </summary>
public sealed partial class ModelRun
{
    /// <summary>A verb that selects the steps of this file.</summary>
    public const int ScheduleVerb = 20;

    private const long LongOutageMs = 65_000;

    private static readonly string[] ScheduleNames = ["s", "t"];

    /// <summary>Every entity tag that a step has seen, most of which are outdated.</summary>
    private readonly List<long> _scheduleTags = [];

    private void Schedule(Choices choices)
    {
        string name = choices.Of(ScheduleNames);
        WriteCondition condition = ConditionOn(name, choices);
        switch (choices.Below(16))
        {
            case 0 or 1 or 2 or 3:
                PlainSchedule schedule = NextDefinition(name, choices);
                (int, int)? putKey = Key(choices, 71);
                Add(CommandType.PutSchedule, Bodies.PutSchedule(name, schedule, putKey, condition), () =>
                    _model.PutSchedule(name, schedule, key: putKey, condition: condition)
                );
                break;
            case 4:
                bool pauses = choices.OneIn(2);
                (int, int)? pauseKey = Key(choices, pauses ? 23 : 25);
                CommandType type = pauses ? CommandType.PauseSchedule : CommandType.ResumeSchedule;
                Add(type, Bodies.Schedule(name, pauseKey, condition), () => _model.Pause(name, pauses, pauseKey, condition));
                break;
            case 5:
                (int, int)? key = Key(choices, 27);
                Add(CommandType.RunSchedule, Bodies.Schedule(name, key, condition), () =>
                    _model.RunSchedule(name, key, condition)
                );
                break;
            case 6 when choices.OneIn(3):
                (int, int)? deleteKey = Key(choices, 73);
                Add(CommandType.DeleteSchedule, Bodies.Schedule(name, deleteKey, condition), () =>
                    _model.DeleteSchedule(name, deleteKey, condition)
                );
                break;
            case 7 or 8:
                ChangeName(name, choices);
                break;
            case 9 or 10 when _model.Gates.HasBackfill:
                Backfill(name, choices);
                break;
            default:
                ProposeTimes(name, choices);
                break;
        }
    }

    private ModelSchedule? Known(string name) => _model.Schedules.FirstOrDefault(schedule => schedule.Name == name);

    private long SomeTag(string name, Choices choices)
    {
        _scheduleTags.Add(Known(name)?.Tag ?? WriteCondition.Never.Value);
        return _scheduleTags[choices.OneIn(4) ? choices.Below(_scheduleTags.Count) : ^1];
    }

    private WriteCondition ConditionOn(string name, Choices choices)
    {
        var tag = new WriteCondition(SomeTag(name, choices));
        return choices.OneIn(4) ? choices.Of(tag, tag, WriteCondition.Absent, WriteCondition.Exists) : default;
    }

    /// <summary>Returns a new definition, or the present one with at most one change.</summary>
    private PlainSchedule NextDefinition(string name, Choices choices)
    {
        long? SomeEnd() => _model.Gates.HasScheduleBounds ? _now + choices.Of<long?>(null, -9_000, 0, 300, 2_000, 50_000) : null;
        if (Known(name)?.Spec is { } known && !choices.OneIn(4))
            return choices.Below(6) switch
            {
                0 => known,
                1 or 2 => known with { TimeZone = known.TimeZone is null ? "Asia/Tokyo" : null },
                _ => known with { EndAtMs = SomeEnd() },
            };
        PlainSchedule schedule = ScheduleOf(choices);
        schedule = schedule with { Job = schedule.Job with { IsExternal = choices.OneIn(6) } };
        if (choices.OneIn(8))
            schedule = schedule with { Job = schedule.Job with { Payload = $"\"{new string('x', 17_000)}\"" } };
        if (!_model.Gates.HasScheduleBounds || choices.OneIn(3))
            return schedule;
        schedule = schedule with { StartAtMs = _now + choices.Of(-60_001, -60_000, 0, 1), EndAtMs = SomeEnd() };
        return choices.OneIn(3) ? schedule with { Cron = null, EveryMs = null, EveryMonths = 1 } : schedule;
    }

    private void Backfill(string name, Choices choices)
    {
        Flush();
        // Only a backfill that is too large has many jobs, because they are slow to compare.
        bool isTooLarge = Known(name)?.Spec.Job.Payload?.Length > 1_000 && choices.OneIn(2);
        int count = isTooLarge ? JobLimits.MaxBackfillJobs : choices.Of(1, 2, 3, 7);
        long stepMs = isTooLarge ? 1 : choices.Of(300, 2_000, 15_000);
        long lastMs = _now - choices.Of(1, 200, 20_000);
        long[] times = [.. Enumerable.Range(1 - count, count).Select(i => lastMs + (i * stepMs))];
        long tag = SomeTag(name, choices);
        (int, int)? key = Key(choices, 75);
        Add(CommandType.BackfillSchedule, Bodies.Backfill(name, tag, times, key), () => _model.Backfill(name, tag, times, key));
    }

    private static PlainSchedule ScheduleOf(Choices choices) => ScheduleOf(choices, choices.OneIn(3) ? "0 5 * * *" : null);

    private static PlainSchedule ScheduleOf(Choices choices, string? cron) =>
        new()
        {
            Cron = cron,
            EveryMs = cron is null ? 1000 + choices.Below(2) : null,
            TimeZone = choices.OneIn(3) ? "Europe/Berlin" : null,
            Missed = choices.Of(MissedChoice.One, MissedChoice.Skip, MissedChoice.All),
            SkipsOverlap = choices.OneIn(2),
            Queue = choices.Of("a", "b", "d"),
            Job = NormalizeUniqueOptions(
                new PlainJob
                {
                    Payload = choices.Of("1", null),
                    DelayMs = choices.OneIn(3) ? 200 : null,
                    Key = choices.OneIn(3) ? "x" : null,
                    Until = choices.Of(UniqueUntil.Finished, UniqueUntil.Window),
                    WindowMs = choices.Of(300, 310, 2_000, 4_000, 15_000),
                    OnConflict = choices.Of(ConflictChoice.Return, ConflictChoice.Reject, ConflictChoice.Replace),
                }
            ),
        };

    private void ProposeTimes(string name, Choices choices)
    {
        if (Known(name) is not { } known)
            return;
        ulong number = known.Number - (choices.OneIn(8) ? 1u : 0u);
        long after = known.KnownThrough - (choices.OneIn(8) ? 1 : 0);
        bool isMonthly = known.Spec.EveryMs is null && !choices.OneIn(3);
        long step = isMonthly ? choices.Of(26, 27, 31, 31) * DayMs : choices.Of(1, 300, 2000, 15_000);
        long first = after + (isMonthly && known.Times.Count == 0 ? choices.Of(300, 5 * DayMs, 6 * DayMs) : step);
        long[] times = [.. Enumerable.Range(0, choices.Below(17)).Select(i => first + (i * step))];
        Add(CommandType.ScheduleTimes, Bodies.ScheduleTimes(name, number, after, times), () =>
        {
            _model.AddOccurrences(name, number, after, times);
            return ResultText.Head(ResultCode.Ok, false, _index);
        });
        if (!choices.OneIn(6))
            return;
        Flush();
        _now += LongOutageMs;
    }

    private void DeleteSchedules()
    {
        foreach (string name in ScheduleNames)
            Add(CommandType.DeleteSchedule, Bodies.Schedule(name), () => _model.DeleteSchedule(name));
        if (_model.HasNameClaims)
            RemoveClaimedLimit();
        Flush();
    }
}
