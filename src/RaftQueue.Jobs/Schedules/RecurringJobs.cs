using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Recurring schedules. The leader computes their run times in advance and replicates them through the log. A timer fires the
/// earliest time, atomically removing it and enqueuing its job, so that each time fires once regardless of node failures and
/// clock changes.
/// </summary>
internal sealed partial class RecurringJobs(ShardState state, Enqueues enqueues) : JobStorePart(state)
{
    /// <summary>
    /// Whether any schedule is running out of precomputed run times, so that the leader must add more
    /// (<see cref="CommandType.ScheduleTimes"/>).
    /// </summary>
    public bool AwaitsTimes => _schedules.NeedingTimes.Count > 0;

    /// <inheritdoc cref="Schedules.OverdueSinceMs"/>
    public long OverdueSinceMs => _schedules.OverdueSinceMs;

    /// <inheritdoc cref="Schedules.CountOf"/>
    public int CountOf(byte[] prefix, byte[] allowedQueues) => _schedules.CountOf(prefix, allowedQueues);

    /// <summary>
    /// Writes a schedule as a <see cref="ScheduleView"/>. Returns false, and writes nothing, if there is none with this name.
    /// </summary>
    public bool TryWrite(ReadOnlySpan<byte> name, in MessagePackWriter writer)
    {
        _pages.BeginStep();
        if (_schedules.Find(name) is not (not 0 and var slot))
            return false;
        WriteView(writer, slot);
        return true;
    }

    /// <summary>
    /// Writes a page of schedules as consecutive <see cref="ScheduleView"/> values. The parameters work as in
    /// <see cref="JobStore.WriteQueues"/> and <see cref="Schedules.After"/>.
    /// </summary>
    public int Write(
        ReadOnlySpan<byte> afterName,
        int limit,
        int maxBytes,
        PooledBuffer into,
        ReadOnlySpan<byte> prefix,
        ReadOnlySpan<byte> queue
    )
    {
        _pages.BeginStep();
        int written = 0;
        int begin = into.Length;
        foreach (long slot in _schedules.After(afterName, prefix, queue).Take(limit))
        {
            if (into.Length - begin >= maxBytes)
                break;
            WriteView(new MessagePackWriter(into), slot);
            written++;
        }

        return written;
    }

    /// <summary>
    /// Returns the schedules that are running out of precomputed run times. Must be enumerated before the next entry is applied.
    /// </summary>
    public IEnumerable<ScheduleTiming> AwaitingTimes()
    {
        _pages.BeginStep();
        return _schedules.NeedingTimes.Select(TimingOf);
    }

    public ResultCode Apply(CommandType type, ReadOnlySpan<byte> body)
    {
        if (!ScheduleCommand.TryRead(body, out ScheduleCommand command))
            return ResultCode.InvalidCommand;
        if (_schedules.Find(command.Name) is not (not 0 and var slot))
            return ResultCode.ScheduleNotFound;
        if (CheckWrite(slot, command.Condition) is not ResultCode.Ok and var refused)
            return refused;
        ScheduleRecord schedule = _schedules.Load(slot);
        switch (type)
        {
            case CommandType.DeleteSchedule:
                Remove(slot);
                return ResultCode.Ok;
            case CommandType.RunSchedule:
                return EnqueueFor(slot, SpecOf(schedule), Occurrence.Manual(_entry.Now, schedule));
            default:
                schedule.Paused = type == CommandType.PauseSchedule;
                if (schedule.Paused)
                    _schedules.SetPostponed(slot, ref schedule, false);
                _schedules.Save(slot, ref schedule);
                if (_entry.NeedsResult)
                    WriteView(new MessagePackWriter(_entry.Reply), slot);
                return ResultCode.Ok;
        }
    }

    /// <summary>
    /// Stores the upcoming run times that the leader computed for recurring schedules. The times of a schedule that has changed
    /// in the meantime are ignored.
    /// </summary>
    public ResultCode ApplyTimes(ReadOnlySpan<byte> body)
    {
        if (!ScheduleTimesCommand.TryRead(body, out ScheduleTimesCommand command))
            return ResultCode.InvalidCommand;
        MessagePackReader items = command.Items;
        for (int i = 0; i < command.Count; i++)
        {
            Invariant.That(ScheduleTimesItem.TryRead(ref items, out ScheduleTimesItem item), "the times were already validated");
            if (_schedules.Find(item.Name) is not (not 0 and var slot))
                continue;
            ScheduleRecord schedule = _schedules.Load(slot);
            if (schedule.Number != item.Number || schedule.KnownThroughMs != item.AfterMs)
                continue;
            for (int known = 0; known < item.Count && schedule.Count < JobLimits.KnownScheduleTimes; known++)
            {
                item.Times.TryReadInt64(out long time);
                if (schedule.SkipFromMs != 0 && time >= schedule.SkipFromMs)
                {
                    schedule.EndSkip(SpecOf(schedule).StepMs);
                    break;
                }

                schedule.Add(time);
            }

            _schedules.Save(slot, ref schedule);
        }

        return ResultCode.Ok;
    }

    /// <summary>
    /// Removes a schedule's earliest run time, which is now due, and enqueues its job, unless the schedule is paused or its
    /// missed-run or overlap policy skips this run. A run that is refused for lack of capacity keeps its time and is postponed.
    /// </summary>
    public void Fire(long slot)
    {
        ScheduleRecord schedule = _schedules.Load(slot);
        long time = schedule.Times[0];
        schedule.DropFirst();
        _schedules.Save(slot, ref schedule);
        ScheduleSpec spec = SpecOf(schedule);
        _entry.Work.AddCopied(schedule.Spec.Length);
        bool isLastMissed = schedule.HasEnded || schedule.Times[0] >= _entry.Now - JobLimits.MissedScheduleMs;
        bool isDropped =
            time < _entry.Now - JobLimits.MissedScheduleMs
            && (spec.Missed == MissedChoice.Skip || (spec.Missed == MissedChoice.One && !isLastMissed));
        if (schedule.Paused || isDropped)
            return;
        if (spec.SkipsOverlap && schedule.Unfinished > 0)
        {
            if (!schedule.HasEnded)
                _schedules.RunSkipped(slot, _entry.Now);
            return;
        }

        _entry.NeedsResult = false;
        ResultCode code = EnqueueFor(slot, spec, Occurrence.At(time, schedule));
        _entry.MixOutcome((ulong)code);
        _entry.Output.FireCodes.Add(code);
        if (code == ResultCode.Ok && enqueues.WasLastDropped && _state.Gates.ShowsScheduleDuplicates)
            code = ResultCode.UniqueConflict;
        if (code == ResultCode.Ok)
            return;
        if (code == ResultCode.UniqueConflict && _state.Gates.ShowsScheduleDuplicates)
            _schedules.JobCreated(slot); // The holder of the key does the run's work.
        else
            _schedules.RunSkipped(slot, _entry.Now);
        schedule = _schedules.Load(slot);
        (schedule.ErrorAtMs, schedule.Error) = (_entry.Now, code);
        if (code.DefersItem() || (code == ResultCode.QueueFull && _state.Gates.PostponesRunsAtFullQueues))
        {
            schedule.AddFirst(time);
            _schedules.SetPostponed(slot, ref schedule, true);
        }

        _schedules.Save(slot, ref schedule);
    }

    /// <summary>
    /// Sets the timers of postponed schedules that have capacity again. Called at the end of each entry, so waiting needs
    /// no entries of its own. If more schedules can resume than one entry fires, the entry that fires these resumes the next.
    /// </summary>
    public void ResumePostponed()
    {
        PostponedSchedules postponed = _schedules.Postponed;
        if (postponed.IsEmpty || _state.IsFull)
            return;
        for (int i = 0; i < JobLimits.TimersPerEntry; i++)
        {
            long slot = _state.HasRoomForQueue ? postponed.First : postponed.FirstWithQueue(HasQueue);
            if (slot == 0)
                break;
            ScheduleRecord schedule = _schedules.Load(slot);
            _schedules.SetPostponed(slot, ref schedule, false);
            _schedules.Save(
                slot,
                ref schedule,
                notBeforeMs: schedule.ErrorAtMs + PostponedRuns.RetryDelayMs(schedule, _state.Gates)
            );
        }

        _timers.Flush();
    }

    private void Remove(long slot)
    {
        _state.NamedQueues.Release(_schedules.QueueOf(_schedules.Load(slot)));
        _schedules.Remove(slot);
    }

    private bool HasQueue(long slot) => _queues.Find(_schedules.QueueOf(_schedules.Load(slot))) is not null;

    /// <summary>Enqueues the schedule's job. This modifies the schedule record, so callers must reload it.</summary>
    private ResultCode EnqueueFor(long slot, scoped in ScheduleSpec spec, Occurrence occurrence)
    {
        ResultCode code = enqueues.Apply(spec.Enqueue, occurrence);
        if (code == ResultCode.Ok)
        {
            _schedules.JobCreated(slot);
            RecordLastJob(slot);
        }

        return code;
    }

    private void RecordLastJob(long slot)
    {
        ScheduleRecord schedule = _schedules.Load(slot);
        (schedule.LastSequence, schedule.LastSlot) = (_jobs.Load(enqueues.LastSlot).Sequence, enqueues.LastSlot);
        schedule.LastShardPlusOne = 0;
        _schedules.Save(slot, ref schedule);
    }

    /// <summary>Checks the caller and the condition of a write. The slot is 0 if the schedule does not exist.</summary>
    private ResultCode CheckWrite(long slot, WriteCondition condition) =>
        slot != 0 && IsForbidden(slot) ? ResultCode.Forbidden
        : !_state.Gates.HasScheduleConditions || condition.HoldsFor(slot == 0 ? null : TagOf(_schedules.Load(slot)))
            ? ResultCode.Ok
        : ResultCode.VersionMismatch;

    /// <summary>Returns whether the schedule belongs to a queue that the caller may not use.</summary>
    private bool IsForbidden(long slot) =>
        _state.Caller.IsRestricted
        && (
            !EnqueueCommand.TryRead(SpecOf(_schedules.Load(slot)).Enqueue, out EnqueueCommand enqueue)
            || _state.Caller.IsForbidden(enqueue.Queue)
        );

    private ScheduleTiming TimingOf(long slot)
    {
        ScheduleRecord schedule = _schedules.Load(slot);
        return ScheduleTiming.Of(schedule.NameText(), schedule.Number, SpecOf(schedule), schedule.KnownThroughMs, schedule.Count);
    }

    private ScheduleSpec SpecOf(in ScheduleRecord schedule) => Schedules.Decode(_schedules.ReadSpec(schedule));

    private long TagOf(in ScheduleRecord schedule) =>
        schedule.Tag != 0 ? schedule.Tag : WriteCondition.TagOf(_state.Shard, schedule.FirstNumber);

    private void WriteView(in MessagePackWriter writer, long slot)
    {
        ScheduleRecord schedule = _schedules.Load(slot);
        WriteView(writer, schedule, _schedules.ReadSpec(schedule));
    }

    private void WriteView(in MessagePackWriter writer, in ScheduleRecord schedule, ReadOnlySpan<byte> spec)
    {
        RecordWriter record = writer.WriteRecordHeader(ScheduleView.RequiredFields);
        writer.WriteString(schedule.NameText());
        writer.WriteUInt64(schedule.Number);
        writer.WriteRaw(spec);
        writer.WriteBool(schedule.Paused);
        writer.WriteInt64(schedule.KnownThroughMs);
        writer.WriteArrayHeader(schedule.Count);
        foreach (long time in ((ReadOnlySpan<long>)schedule.Times)[..schedule.Count])
            writer.WriteInt64(time);
        writer.WriteUInt64(schedule.LastSequence);
        writer.WriteInt64(schedule.LastSlot);
        writer.WriteInt64OrNil(schedule.ErrorAtMs == 0 ? null : schedule.ErrorAtMs);
        writer.WriteInt64((byte)schedule.Error);
        if (record.BeginOptional(schedule.LastShardPlusOne != 0))
            writer.WriteInt64(schedule.LastShardPlusOne - 1);
        if (record.BeginOptional(_state.Gates.HasScheduleConditions))
            writer.WriteInt64(TagOf(schedule));
        if (record.BeginOptional(schedule.SkipFromMs != 0))
            writer.WriteInt64(schedule.SkipFromMs);
        if (record.BeginOptional(schedule.SkipFromMs != 0))
            writer.WriteInt64(schedule.SkipThroughMs);
    }
}
