using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Configures, pauses and deletes queues. A deleted queue and its jobs disappear immediately for all clients, and its name can be
/// reused. A purge then frees their pages. Leased jobs go first, because they hold permits.
/// </summary>
internal sealed class QueueCommands(
    ShardState state,
    StateChanges states,
    QueueLimits limits,
    JobLifecycle lifecycle,
    BulkOperations bulk,
    ViewWriter views
) : JobStorePart(state)
{
    public ResultCode Put(ReadOnlySpan<byte> body)
    {
        if (!PutQueueCommand.TryRead(body, out PutQueueCommand command))
            return ResultCode.InvalidCommand;
        QueueState? queue = _queues.Find(command.Queue);
        bool created = queue is null;
        if (created && _queues.Count >= _state.Settings.MaxQueues)
            return ResultCode.TooManyQueues;
        ReadOnlySpan<byte> before = queue is null || command.ReplaceAll ? default : _queues.ReadSettings(queue);
        using var merged = new PooledBuffer();
        if (!MapMerge.TryMerge(before, command.Settings, new MessagePackWriter(merged)))
            return ResultCode.InvalidCommand;
        if (!QueueSettings.TryParse(merged.WrittenSpan, out QueueSettings parsed))
            return ResultCode.InvalidCommand;
        if (parsed.HasOnDead && !_state.Gates.HoldsGroupsAtDeadJobs)
            return ResultCode.InvalidCommand;
        if (queue is not null && _state.Caller.KeepsHeaders && DefaultHeaders.Find(command.Settings).IsEmpty)
            KeepHeaders(queue, merged);
        if (merged.Length > JobLimits.MaxSettingsBytes)
            return ResultCode.InvalidCommand;
        if (_state.Caller.AddsForbiddenLimit(queue?.Settings.Defaults.Limits, parsed.Defaults.Limits))
            return ResultCode.Forbidden;
        byte[]? missing = MissingDeadLetterQueue(command);
        if (missing is not null && _queues.Count + (created ? 1 : 0) >= _state.Settings.MaxQueues)
            return ResultCode.TooManyQueues;
        // The settings of an existing queue are never refused, because an operator needs them to get back under a quota.
        ResultCode code = _state.Admission.Check(command.Queue, created ? merged.Length : 0);
        if (code == ResultCode.Ok && missing is not null)
            code = _state.Admission.Add(missing, bytes: 0);
        if (code != ResultCode.Ok)
            return code;

        queue ??= _queues.Create(command.Queue);
        if (missing is not null)
            _queues.Create(missing);
        PutSettings(queue, merged.WrittenSpan, parsed.Defaults.Limits);
        lifecycle.ScheduleTrim(queue);
        _entry.Wake(queue); // The new settings may allow more leases.
        return views.WriteQueueResult(queue, created);
    }

    public ResultCode PauseOrResume(CommandType type, ReadOnlySpan<byte> body)
    {
        if (!QueueCommand.TryRead(body, out QueueCommand command))
            return ResultCode.InvalidCommand;
        QueueState? queue = _queues.Find(command.Queue);
        bool created = queue is null;
        if (created && type == CommandType.Resume)
            return ResultCode.QueueNotFound;
        if (created && _queues.Count >= _state.Settings.MaxQueues)
            return ResultCode.TooManyQueues;
        if (_state.Admission.Check(command.Queue, bytes: 0) is not ResultCode.Ok and var exceeded)
            return exceeded;
        queue ??= _queues.Create(command.Queue);
        queue.Record.Paused = type == CommandType.Pause;
        if (queue.Record.Paused)
            states.Limited.Reservations.Withdraw(queue);
        _queues.MarkDirty(queue);
        _entry.Wake(queue);
        return views.WriteQueueResult(queue, created);
    }

    public ResultCode Delete(ReadOnlySpan<byte> body)
    {
        if (!DeleteQueueCommand.TryRead(body, out DeleteQueueCommand command))
            return ResultCode.InvalidCommand;
        if (_queues.Find(command.Queue) is not { } queue)
            return ResultCode.QueueNotFound;
        if (!command.Force && queue.Unfinished > 0)
            return ResultCode.WrongState;
        if (_operations.IsFull)
            return ResultCode.OperationsFull;
        (queue.Record.Paused, queue.Record.IsPermanent) = (false, false);
        PutSettings(queue, default, default);
        bulk.BeginPurge(CommandType.DeleteQueue, queue);
        _entry.ReportBacklog(queue, 0);
        _queues.MarkDeleted(queue);
        int ended = 0;
        while (ended < JobLimits.LeasesEndedByDeletion && !_entry.Work.IsCommandSpent && lifecycle.DeleteOldestLeased(queue) != 0)
            ended++;
        _entry.MixOutcome(queue.Page.Value);
        return ResultCode.Ok;
    }

    /// <summary>
    /// Returns the dead letter queue that the command names, if it belongs to this shard and does not exist. A command that
    /// changes only other settings needs no room, even if the dead letter queue has been deleted.
    /// </summary>
    private byte[]? MissingDeadLetterQueue(scoped in PutQueueCommand command) =>
        PutQueueCommand.DeadLetterQueueOf(command.Settings) is { } name
        && _state.IsOwn(name)
        && _queues.Find(name) is null
        && !command.Queue.SequenceEqual(name)
            ? name
            : null;

    /// <summary>Adds the queue's current default headers to its new settings.</summary>
    private void KeepHeaders(QueueState queue, PooledBuffer settings)
    {
        ReadOnlySpan<byte> headers = DefaultHeaders.Find(_queues.ReadSettings(queue));
        if (headers.IsEmpty)
            return;
        byte[] complete = DefaultHeaders.With(settings.WrittenSpan, headers);
        settings.Clear();
        settings.Write(complete);
    }

    /// <summary>Replaces a queue's settings.</summary>
    /// <param name="map">The new settings as a valid encoded map, or empty for none.</param>
    /// <param name="newLimits">The <c>defaults.limits</c> value of the new settings.</param>
    private void PutSettings(QueueState queue, ReadOnlySpan<byte> map, ReadOnlySpan<byte> newLimits)
    {
        RateLimit? rateBefore = queue.Settings.Rate;
        int slotsBefore = queue.Settings.GroupConcurrency;
        byte[] limitsBefore = queue.Settings.Defaults.Limits;
        bool changesLimits = !newLimits.SequenceEqual(limitsBefore);
        if (changesLimits)
            states.Limited.Reservations.Withdraw(queue);
        byte[]? deadLetterQueueBefore = queue.Settings.DeadLetterQueue;
        _queues.SetSettings(queue, map);
        _state.NamedQueues.ChangeDeadLetterQueue(queue.Name, deadLetterQueueBefore, queue.Settings.DeadLetterQueue);
        if (changesLimits)
            states.Limited.QueueWide.Change(queue, limitsBefore);
        limits.ChangeRate(queue, rateBefore);
        states.Groups.ScheduleAdmission(queue, slotsBefore);
    }
}
