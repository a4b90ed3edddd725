using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Moves a schedule to the shard of its new queue. The schedule leaves its shard in the same step in which it enters the outbox,
/// and it takes its run times along, so that each of them fires once.
/// </summary>
internal sealed partial class RecurringJobs
{
    /// <summary>
    /// Returns whether the shard could store another schedule and its queue. A schedule that is about to move here is checked in
    /// advance, because it cannot be rejected when it arrives.
    /// </summary>
    public ResultCode CheckRoom(ReadOnlySpan<byte> queue, ReadOnlySpan<byte> callerQueues) =>
        !HasRoom(callerQueues) ? ResultCode.SchedulesFull
        : _queues.Find(queue) is null && !_state.HasRoomForQueue ? ResultCode.TooManyQueues
        : ResultCode.Ok;

    /// <summary>
    /// Writes the result that a command would get from its idempotency key, in the format of
    /// <see cref="Views.CommandResultReader"/>. Returns false if this shard does not have the key.
    /// </summary>
    public bool TryWriteStoredResult(scoped in CommandEnvelope envelope, in MessagePackWriter writer)
    {
        _pages.BeginStep();
        if (
            !_idempotency.TryFind(envelope, out _, out IdempotencyRecord record)
            || record.ExpiresAt <= _state.Root.LastTimestampMs
        )
            return false;
        bool isRepeated = IdempotencyKeys.HasSameBody(envelope, record);
        writer.WriteRecordHeader(Views.CommandResultReader.RequiredFields);
        writer.WriteInt64((byte)(isRepeated ? ResultCode.Ok : ResultCode.IdempotencyConflict));
        writer.WriteBool(isRepeated);
        writer.WriteInt64(record.Index);
        writer.WriteRawOrNil(isRepeated ? _idempotency.ReadResult(record) : []);
        return true;
    }

    /// <summary>Returns whether another schedule fits, and is within the share of a caller with these patterns.</summary>
    private bool HasRoom(ReadOnlySpan<byte> callerQueues)
    {
        int free = JobLimits.MaxSchedules - _schedules.Count;
        if (free <= 0 || QueuePatterns.IsAll(callerQueues) || TokenShares.IsWithinShare(_schedules.Count, 1, free))
            return free > 0;
        long held = 0;
        foreach ((byte[] queue, int count, _) in _schedules.ByQueue)
        {
            if (QueuePatterns.Match(callerQueues, queue))
                held += count;
        }

        return TokenShares.IsWithinShare(held, 1, free);
    }

    public ResultCode ApplyMoved(ReadOnlySpan<byte> body)
    {
        if (!NameMessage.TryRead(body, out ReadOnlySpan<byte> content))
            return ResultCode.InvalidCommand;
        var reader = new MessagePackReader(content);
        if (!ScheduleView.TryRead(ref reader, out ScheduleView moved) || !IsValid(moved))
            return ResultCode.InvalidCommand;
        if (_schedules.Find(moved.Name) is not 0 and var outdated)
            Remove(outdated);
        long slot = _schedules.Create(moved.Name);
        ScheduleRecord schedule = _schedules.Load(slot);
        _schedules.Renumber(slot, ref schedule, ++_state.Root.LastSequence);
        schedule.ClearTimes(moved.KnownThroughMs);
        foreach (long time in moved.Times)
            schedule.Add(time);
        if (_state.Gates.HasScheduleConditions)
            schedule.Tag = moved.Tag ?? 0;
        if (_state.Gates.HasScheduleBounds)
        {
            schedule.KnownThroughMs = Math.Max(schedule.KnownThroughMs, moved.KnownThroughMs);
            schedule.EndAtMs = moved.Spec.EndAtMs ?? 0;
            (schedule.SkipFromMs, schedule.SkipThroughMs) = (moved.SkipFromMs ?? 0, moved.SkipThroughMs ?? 0);
        }

        (schedule.Paused, schedule.ErrorAtMs, schedule.Error) = (moved.Paused, moved.ErrorAtMs ?? 0, moved.Error);
        (schedule.LastSequence, schedule.LastSlot) = (moved.LastSequence, moved.LastSlot);
        schedule.LastShardPlusOne = (ushort)(moved.LastShard?.Value + 1 ?? 0);
        using var spec = new PooledBuffer();
        moved.Spec.Write(new MessagePackWriter(spec));
        ReadOnlySpan<byte> queue = Schedules.QueueOf(moved.Spec);
        _state.NamedQueues.Create(queue);
        _schedules.SetSpec(slot, ref schedule, spec.WrittenSpan, NamedQueues.HashOf(queue));
        _schedules.Save(slot, ref schedule);
        return ResultCode.Ok;
    }

    private bool IsValid(scoped in ScheduleView moved) =>
        QueueName.IsValid(moved.Name)
        && moved.Spec.ExistsIn(_state.Gates)
        && (moved.Tag is not { } tag || WriteCondition.IsTag(tag))
        && moved.KnownThroughMs is >= 0 and <= JobLimits.MaxTimeMs
        && (moved.SkipFromMs, moved.SkipThroughMs) is (null, null) or (> 0, > 0)
        && Array.TrueForAll(moved.Times, static time => time is > 0 and <= JobLimits.MaxTimeMs);

    /// <summary>Applies a put that gives the schedule a queue of another shard. Returns false for any other put.</summary>
    private bool TryMove(long slot, scoped in PutScheduleCommand command)
    {
        ReadOnlySpan<byte> queue = Schedules.QueueOf(command.Spec);
        if (_state.Settings.Shards == 0 || _state.IsOwn(queue))
            return false;
        ScheduleRecord schedule = _schedules.Load(slot);
        Redefine(ref schedule, command);
        if (schedule is { LastSequence: not 0, LastShardPlusOne: 0 })
            schedule.LastShardPlusOne = (ushort)(_state.Shard.Value + 1);
        using var view = new PooledBuffer();
        WriteView(new MessagePackWriter(view), schedule, command.EncodedSpec);
        Remove(slot);
        _state.Claims.Send(command.Envelope.Claim, _state.ShardOf(queue), CommandType.MovedSchedule, view.WrittenSpan);
        if (_entry.NeedsResult)
        {
            var writer = new MessagePackWriter(_entry.Reply);
            writer.WriteRecordHeader(2);
            writer.WriteBool(false);
            writer.WriteRaw(view.WrittenSpan);
        }

        return true;
    }
}
