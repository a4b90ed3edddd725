using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>Creates and replaces schedules, and decides which occurrences outlast a change.</summary>
public sealed partial class JobModel
{
    private const long FiveDaysMs = 5 * 86_400_000L;
    private const long ShortestMonthMs = 27 * 86_400_000L;

    public string PutSchedule(
        string name,
        PlainSchedule spec,
        NameClaim claim = default,
        (Int128 Key, Int128 Body)? key = null,
        WriteCondition condition = default
    )
    {
        if (BeginWrite(name, key, condition, mayCreate: true) is { } response)
            return response;
        bool created = !_schedules.TryGetValue(name, out ModelSchedule? schedule);
        // A schedule remembers one gap, so an end that has passed after that gap cannot be extended yet.
        if (schedule is { Gap: { } gap, Spec.EndAtMs: { } end } && end > gap.Through + 1 && end <= Now && !(spec.EndAtMs <= end))
            return Head(ResultCode.ScheduleIsBehind);
        if (!created && !claim.IsNone && !IsOwn(spec.Queue))
            return Accept(key, Rows([$"{false} {MoveSchedule(schedule!, spec, claim)}"]));
        bool createsQueue = Queue(spec.Queue) is null;
        if (createsQueue && !HasRoomForQueue)
            return Head(ResultCode.TooManyQueues);
        if (ExceededQuota([spec.Queue]) is var (exceeded, _))
            return Head(exceeded);
        if (createsQueue)
            AddQueue(spec.Queue);
        if (schedule is null)
        {
            _schedules.Add(name, schedule = NewSchedule(name, spec));
        }
        else
        {
            StopNaming(schedule.Spec.Queue);
            StopTimer(schedule);
            schedule.IsPostponed = false;
            if (Redefine(schedule, spec))
                schedule.Number = ++_sequence;
            UpdateTimer(schedule);
        }

        return Accept(key, Rows([$"{created} {TextOf(schedule)}"]));
    }

    /// <summary>A new schedule begins now, or at its start if that is at most a minute old.</summary>
    private ModelSchedule NewSchedule(string name, PlainSchedule spec)
    {
        bool hasJustStarted = Now - spec.StartAtMs is >= 0 and <= MissedAfterMs;
        if (hasJustStarted)
            Coverage.Add("schedules created just after their start");
        return new ModelSchedule
        {
            Name = name,
            Spec = spec,
            Number = ++_sequence,
            Tag = WriteCondition.TagOf(Shard, _sequence),
            KnownThrough = hasJustStarted ? spec.StartAtMs!.Value - 1 : Now,
        };
    }

    /// <summary>Replaces the definition. Returns whether the occurrences have changed, apart from where they end.</summary>
    private bool Redefine(ModelSchedule schedule, PlainSchedule spec)
    {
        PlainSchedule before = schedule.Spec;
        schedule.Spec = spec;
        if (Gates.HasScheduleConditions && (before.TimeZone ?? "UTC") == (spec.TimeZone ?? "UTC"))
            before = before with { TimeZone = spec.TimeZone };
        if (Gates.HasScheduleConditions && !spec.IsSameDefinition(before))
            schedule.Tag = WriteCondition.TagOf(Shard, ++_sequence);
        bool keepsPattern = spec.HasSamePattern(before);
        bool keepsZone = spec.TimeZone == before.TimeZone;
        if (keepsPattern && !keepsZone && Gates.KeepsMonthsAcrossZones && IsMonthly(schedule))
        {
            ChangeZone(schedule, spec.EndAtMs);
        }
        else if (!keepsPattern || !keepsZone)
        {
            schedule.Times.Clear();
            (schedule.KnownThrough, schedule.Gap) = (Now, null);
        }

        if (before.EndAtMs is { } end && (spec.EndAtMs ?? long.MaxValue) > end)
        {
            Coverage.Add($"ends extended {(end <= Now ? "after" : "before")} they had passed");
            if (end <= Now)
                OmitSince(schedule, end);
        }

        return !keepsPattern || !keepsZone;
    }

    /// <summary>
    /// An expression is monthly if it has fired and its known occurrences are all 27 days or more apart. It stays so while the
    /// leader has not replaced the occurrences that a change of zone removed.
    /// </summary>
    private bool IsMonthly(ModelSchedule schedule) =>
        schedule.Spec.EveryMonths is not null
        || (
            schedule.LastSequence != 0
            && schedule.Times switch
            {
                [] => schedule.KnownThrough > Now,
                [var kept] => schedule.KnownThrough == kept + FiveDaysMs,
                var times => times.Zip(times.Skip(1)).All(pair => pair.Second - pair.First >= ShortestMonthMs),
            }
        );

    /// <summary>
    /// An occurrence within five days of now or of the end keeps its time, and so do the earlier ones. The new zone
    /// continues with the next month. Its occurrence is less than five days from that in the old zone.
    /// </summary>
    private void ChangeZone(ModelSchedule schedule, long? end)
    {
        if (schedule.Times is not [var first, ..])
            return;
        long nearEnd = schedule.Times.LastOrDefault(time => end is { } at && Math.Abs(time - at) <= FiveDaysMs);
        schedule.Times.RemoveAll(time => time - Now > FiveDaysMs && time > nearEnd);
        schedule.KnownThrough = schedule.Times is [.., var kept] ? kept + FiveDaysMs : first - FiveDaysMs;
        string pattern = schedule.Spec.EveryMonths is null ? "an expression" : "an anchor";
        Coverage.Add($"new zones of {pattern} that {(schedule.Times.Count > 0 ? "kept" : "moved")} the next occurrence");
    }

    /// <summary>
    /// Omits the occurrences from a passed end until now. Those before the end are still owed, so if some of them are unknown,
    /// the gap is remembered.
    /// </summary>
    private void OmitSince(ModelSchedule schedule, long end)
    {
        schedule.Times.RemoveAll(time => time >= end && time <= Now);
        if (schedule.KnownThrough + 1 >= end)
            ContinueAfter(schedule, Now);
        else if (schedule.Gap is not { } earlier)
            schedule.Gap = (end, Now);
        else
            schedule.Gap = (Math.Min(end, earlier.From), Now);
    }

    /// <summary>An interval without a start counts from the last known time, so that time advances by whole intervals.</summary>
    private static void ContinueAfter(ModelSchedule schedule, long time)
    {
        if (time <= schedule.KnownThrough)
            return;
        long excess = schedule.Spec is { EveryMs: { } every, StartAtMs: null } ? (time - schedule.KnownThrough) % every : 0;
        schedule.KnownThrough = time - excess;
    }
}
