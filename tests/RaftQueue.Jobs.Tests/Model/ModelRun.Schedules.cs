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
    private const long LongOutageMs = 65_000;

    private static readonly string[] ScheduleNames = ["s", "t"];

    private void Schedule(Choices choices)
    {
        string name = choices.Of(ScheduleNames);
        switch (choices.Below(12))
        {
            case 0 or 1 or 2:
                PlainSchedule schedule = ScheduleOf(choices);
                schedule = schedule with { Job = schedule.Job with { IsExternal = choices.OneIn(6) } };
                Add(CommandType.PutSchedule, Bodies.PutSchedule(name, schedule), () => _model.PutSchedule(name, schedule));
                break;
            case 3:
                bool pauses = choices.OneIn(2);
                (int, int)? pauseKey = Key(choices, pauses ? 23 : 25);
                Add(pauses ? CommandType.PauseSchedule : CommandType.ResumeSchedule, Bodies.Schedule(name, pauseKey), () =>
                    _model.Pause(name, pauses, pauseKey)
                );
                break;
            case 4:
                (int, int)? key = Key(choices, 27);
                Add(CommandType.RunSchedule, Bodies.Schedule(name, key), () => _model.RunSchedule(name, key));
                break;
            case 5 when choices.OneIn(3):
                Add(CommandType.DeleteSchedule, Bodies.Schedule(name), () => _model.DeleteSchedule(name));
                break;
            case 6 or 7:
                ChangeName(name, choices);
                break;
            default:
                ProposeTimes(name, choices);
                break;
        }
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
        if (_model.Schedules.FirstOrDefault(schedule => schedule.Name == name) is not { } known)
            return;
        ulong number = known.Number - (choices.OneIn(8) ? 1u : 0u);
        long after = known.KnownThrough - (choices.OneIn(8) ? 1 : 0);
        long step = choices.Of(1, 300, 2000, 15_000);
        long[] times = [.. Enumerable.Range(1, choices.Below(17)).Select(i => after + (i * step))];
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
