using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Creates and replaces schedules, and decides which of their stored times outlast a change.</summary>
internal sealed partial class RecurringJobs
{
    private const long DayMs = 86_400_000;

    /// <summary>
    /// No change of zone moves a monthly occurrence this far. The worst case is an anchor on 28 February that becomes 1 March.
    /// </summary>
    private const long ZoneShiftMs = 5 * DayMs;

    private const long MinMonthMs = 27 * DayMs;

    public ResultCode Put(ReadOnlySpan<byte> body)
    {
        if (!PutScheduleCommand.TryRead(body, out PutScheduleCommand command) || !command.Spec.ExistsIn(_state.Gates))
            return ResultCode.InvalidCommand;
        long slot = _schedules.Find(command.Name);
        bool created = slot == 0;
        if (CheckWrite(slot, command.Condition) is not ResultCode.Ok and var refused)
            return refused;
        if (!created && _schedules.Load(slot) is var old && Revives(old, command.Spec) && !old.CanSkipFrom(old.EndAtMs))
            return ResultCode.ScheduleIsBehind;
        if (!created && !command.Envelope.Claim.IsNone && TryMove(slot, command))
            return ResultCode.Ok;
        if (created && !HasRoom(_state.Caller.IsRestricted ? _state.Caller.Queues : QueuePatterns.All))
            return ResultCode.SchedulesFull;
        ReadOnlySpan<byte> queue = Schedules.QueueOf(command.Spec);
        if (_queues.Find(queue) is null && !_state.HasRoomForQueue)
            return ResultCode.TooManyQueues;
        if (_state.Admission.Check(queue, GrowthOf(slot, command)) is not ResultCode.Ok and var exceeded)
            return exceeded;
        _state.NamedQueues.Create(queue);
        if (created)
            slot = _schedules.Create(command.Name);
        ScheduleRecord schedule = _schedules.Load(slot);
        if (!created)
            _state.NamedQueues.Release(_schedules.QueueOf(schedule));
        _schedules.SetPostponed(slot, ref schedule, false);
        if (created)
            Begin(ref schedule, command.Spec);
        if (created || Redefine(ref schedule, command))
            _schedules.Renumber(slot, ref schedule, ++_state.Root.LastSequence);
        _schedules.SetSpec(slot, ref schedule, command.EncodedSpec, NamedQueues.HashOf(queue));
        _schedules.Save(slot, ref schedule);
        _entry.MixOutcome(schedule.Number);
        if (_entry.NeedsResult)
        {
            var writer = new MessagePackWriter(_entry.Reply);
            writer.WriteRecordHeader(2);
            writer.WriteBool(created);
            WriteView(writer, slot);
        }

        return ResultCode.Ok;
    }

    /// <summary>A caller's "now" is already past when its request arrives, so a recent start still fires.</summary>
    private void Begin(ref ScheduleRecord schedule, scoped in ScheduleSpec spec)
    {
        bool hasJustStarted = spec.StartAtMs <= _entry.Now && spec.StartAtMs >= _entry.Now - JobLimits.MissedScheduleMs;
        schedule.ClearTimes(hasJustStarted ? spec.StartAtMs!.Value - 1 : _entry.Now);
        schedule.EndAtMs = spec.EndAtMs ?? 0;
    }

    /// <summary>
    /// Adapts the tag, the times and the end of a record to a new definition. Returns whether the timing has changed.
    /// Applications often register their schedules again at every startup, which must change nothing.
    /// </summary>
    private bool Redefine(ref ScheduleRecord schedule, scoped in PutScheduleCommand command)
    {
        scoped ScheduleSpec before = SpecOf(schedule);
        // A read shows a missing zone as UTC, and writing back what was read is no change.
        if (_state.Gates.HasScheduleConditions && before.IsInUtc && command.Spec.IsInUtc)
            before.TimeZone = command.Spec.TimeZone;
        if (_state.Gates.HasScheduleConditions && !before.IsSameAs(command.Spec))
            schedule.Tag = WriteCondition.TagOf(_state.Shard, ++_state.Root.LastSequence);
        bool isRetimed = !before.HasSameTiming(command.Spec);
        bool changesOnlyZone = isRetimed && (before with { TimeZone = command.Spec.TimeZone }).HasSameTiming(command.Spec);
        if (changesOnlyZone && _state.Gates.KeepsMonthsAcrossZones && IsMonthly(schedule, before))
            KeepMonth(ref schedule, command.Spec.EndAtMs);
        else if (isRetimed)
            schedule.ClearTimes(_entry.Now);

        // The occurrences since an end that has passed were never due, so a later end does not bring them back.
        if (Revives(schedule, command.Spec))
            schedule.Skip(schedule.EndAtMs, _entry.Now, command.Spec.StepMs);
        schedule.EndAtMs = command.Spec.EndAtMs ?? 0;
        return isRetimed;
    }

    /// <summary>Returns whether a new definition extends an end that has passed.</summary>
    private bool Revives(in ScheduleRecord schedule, scoped in ScheduleSpec spec) =>
        schedule.EndAtMs != 0 && schedule.EndAtMs <= _entry.Now && (spec.EndAtMs ?? long.MaxValue) > schedule.EndAtMs;

    /// <summary>A cron expression counts once it has fired, if its stored times are all a month or more apart.</summary>
    private bool IsMonthly(in ScheduleRecord schedule, scoped in ScheduleSpec spec)
    {
        if (spec.EveryMonths is not null)
            return true;
        if (schedule.LastSequence == 0)
            return false;
        // The leader has not replaced the times that KeepMonth removed.
        if (schedule.Count < 2)
            return schedule.Count == 0
                ? schedule.KnownThroughMs > _entry.Now
                : schedule.KnownThroughMs == schedule.Times[0] + ZoneShiftMs;
        for (int i = 1; i < schedule.Count; i++)
        {
            if (schedule.Times[i] - schedule.Times[i - 1] < MinMonthMs)
                return false;
        }

        return true;
    }

    /// <summary>
    /// Lets a new zone continue with the first month that has not fired. An occurrence keeps its time if the new zone could move
    /// it into the past or across the end, and so do those before it.
    /// </summary>
    private void KeepMonth(ref ScheduleRecord schedule, long? endMs)
    {
        if (schedule.Count == 0)
            return;
        long firstMs = schedule.Times[0];
        long keptThroughMs = _entry.Now + ZoneShiftMs;
        foreach (long time in ((ReadOnlySpan<long>)schedule.Times)[..schedule.Count])
        {
            if (time - endMs is >= -ZoneShiftMs and <= ZoneShiftMs)
                keptThroughMs = Math.Max(keptThroughMs, time);
        }

        schedule.RemoveTimes(keptThroughMs + 1, long.MaxValue);
        schedule.KnownThroughMs =
            schedule.Count == 0
                ? firstMs - ZoneShiftMs
                : Math.Min(schedule.Times[schedule.Count - 1] + ZoneShiftMs, JobLimits.MaxTimeMs);
    }

    /// <summary>Returns by how many bytes a put makes its queue grow. The slot is 0 for a new schedule.</summary>
    private long GrowthOf(long slot, scoped in PutScheduleCommand command)
    {
        long bytes = Schedules.BytesOf(command.EncodedSpec.Length);
        if (slot == 0 || !_state.Admission.HasQuotas)
            return bytes;
        ScheduleRecord before = _schedules.Load(slot);
        bool keepsQueue = _schedules.QueueOf(before).SequenceEqual(Schedules.QueueOf(command.Spec));
        return keepsQueue ? bytes - Schedules.BytesOf(before.Spec.Length) : bytes;
    }
}
