using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Runs purges, redrives and bulk changes. A command starts an operation, and that entry and each following tick do a bounded
/// part of the work. An operation first selects the jobs that matched when it was accepted (<see cref="OperationScan"/>), then
/// processes them in enqueue order. Running operations are served round-robin.
/// </summary>
internal sealed class BulkOperations(
    ShardState state,
    JobLifecycle lifecycle,
    CurrentJobs current,
    JobCommands commands,
    MovedJobs moved,
    ReadAhead readAhead
) : JobStorePart(state)
{
    /// <summary>
    /// The cost of processing one job, in the work units ("points") that limit how much bulk work one log entry does. A standard
    /// step's budget is <see cref="ReplicatedSettings.OperationJobsPerEntry"/> times this value.
    /// </summary>
    private const int JobPoints = 16;

    /// <summary>The number of bytes of a payload or error that can be searched for one point.</summary>
    private const int TextBytesPerPoint = 128;

    /// <summary>The units of the <see cref="WorkMeter"/> that cost one more point. An ordinary job needs fewer.</summary>
    private const int WorkPerPoint = 8_192;

    private const int MaxArrivalTextBytes = 512 * 1024;

    private readonly OperationScan _scan = new(state, readAhead);

    public ResultCode PurgeOrRedrive(CommandType type, ReadOnlySpan<byte> body)
    {
        if (!QueueCommand.TryRead(body, out QueueCommand command))
            return ResultCode.InvalidCommand;
        if (_queues.Find(command.Queue) is not { } queue)
            return ResultCode.QueueNotFound;
        if (_operations.IsFull)
            return ResultCode.OperationsFull;
        if (type == CommandType.Purge)
            return Accept(BeginPurge(type, queue));
        return Accept(Begin(type, BulkAction.Retry, queue, new JobFilter { States = BitOf(JobState.Dead) }));
    }

    /// <summary>
    /// Starts an operation that deletes all jobs in a queue that are not leased. <paramref name="type"/> is
    /// <see cref="CommandType.Purge"/> or <see cref="CommandType.DeleteQueue"/>.
    /// </summary>
    public OperationId BeginPurge(CommandType type, QueueState queue) =>
        Begin(type, BulkAction.Delete, queue, new JobFilter { States = JobFilter.AllStates & ~BitOf(JobState.Leased) });

    public ResultCode ApplyBulk(ReadOnlySpan<byte> body)
    {
        if (!BulkCommand.TryRead(body, out BulkCommand command))
            return ResultCode.InvalidCommand;
        QueueState? queue = null;
        if (!command.Filter.Queue.IsEmpty && (queue = _queues.Find(command.Filter.Queue)) is null)
            return ResultCode.QueueNotFound;
        if (_operations.IsFull)
            return ResultCode.OperationsFull;
        // The steps of a move cannot know whether a queue exists in another shard, so its creation is checked here.
        ResultCode code = command.To.IsEmpty ? ResultCode.Ok : _state.Admission.Check(command.To, 0, _state.IsOwn(command.To));
        if (code != ResultCode.Ok)
            return code;
        JobFilter filter = command.Filter.KnownTo(_state.Gates);
        filter.States = command.Action.SelectedStates(filter);
        return Accept(Begin(CommandType.Bulk, command.Action, queue, filter, command.To));
    }

    public ResultCode CancelTree(ReadOnlySpan<byte> body)
    {
        if (!CancelTreeCommand.TryRead(body, out CancelTreeCommand command))
            return ResultCode.InvalidCommand;
        if (_state.Caller.IsForbiddenJob(command.Slot, command.Sequence))
            return ResultCode.Forbidden;
        if (!current.TryTouch(command.Slot, command.Sequence, out _, out _))
            return ResultCode.JobNotFound;
        if (_operations.IsFull)
            return ResultCode.OperationsFull;
        OperationId id = Begin(CommandType.CancelTree, BulkAction.Cancel, queue: null, command.Filter.KnownTo(_state.Gates));
        RunningOperation operation = _operations.FindRunning(id.Number)!;
        // A tree needs no scan, and includes the children that are created after this entry.
        (operation.Record.Phase, operation.Record.Through) = (OperationPhase.Processing, ulong.MaxValue);
        operation.Selection.Add(new JobSelection.Entry(command.Sequence, command.Slot, IsSelected: true), _state.IsLarge);
        return Accept(id);
    }

    public ResultCode StopMove(ReadOnlySpan<byte> body)
    {
        if (!StopMoveCommand.TryRead(body, out StopMoveCommand command))
            return ResultCode.InvalidCommand;
        if (_operations.FindRunning(command.Operation) is not { } operation || !operation.Record.Action.IsMove())
            return ResultCode.WrongState;
        if (_state.Caller.IsForbidden(operation.ReadFilter().Queue))
            return ResultCode.Forbidden;
        operation.Record.Type = CommandType.StopMove;
        return ResultCode.Ok;
    }

    /// <summary>
    /// Advances the running purges, redrives and bulk changes if the entry has a tick or accepted an operation. Called after all
    /// other work of the entry.
    /// </summary>
    public void Advance()
    {
        long arrivalWork = WorkMeter.Budget / Math.Max(1, _operations.Running.Length);
        foreach (RunningOperation operation in _operations.Running)
            ScanArrivals(operation, workLimit: _entry.Work.Total + arrivalWork);
        if (_entry.StepPercent == 0)
            return;
        int standardPoints = _state.Settings.OperationJobsPerEntry * JobPoints;
        int points = Math.Max(JobPoints, standardPoints * _entry.StepPercent / TickCommand.StandardPercent);
        int share = Math.Max(JobPoints, points / Math.Max(1, _operations.Running.Length));
        while (points > 0 && _operations.AnyRunning)
            points -= RunTurn(_operations.NextTurn(), Math.Min(share, points));
    }

    private static int BitOf(JobState state) => 1 << (int)state;

    /// <summary>
    /// Starts an operation on the jobs that match <paramref name="filter"/>. The filter must list every matching state
    /// explicitly, because here an empty set of states matches no job.
    /// </summary>
    private OperationId Begin(
        CommandType type,
        BulkAction action,
        QueueState? queue,
        scoped in JobFilter filter,
        ReadOnlySpan<byte> target = default
    )
    {
        using var arguments = new PooledBuffer();
        var writer = new MessagePackWriter(arguments);
        RecordWriter fields = writer.WriteRecordHeader(RunningOperation.RequiredArguments);
        writer.WriteStringOrNil(target);
        filter.Write(writer);
        if (fields.BeginOptional((action == BulkAction.MoveBack || type == CommandType.CancelTree) && _state.Caller.IsRestricted))
            writer.WriteString(_state.Caller.Queues);
        var record = new OperationRecord
        {
            Type = type,
            Action = action,
            Queue = queue?.Page.Value ?? 0,
            ScannedQueue = queue?.DirectorySlot ?? 0,
            Through = filter.States == 0 ? 0 : _state.Root.LastSequence,
            Phase = filter.States == 0 ? OperationPhase.Processing : OperationPhase.Scanning,
            RoomBytes = target.IsEmpty || _state.IsOwn(target) ? null : _state.Admission.RoomIn(target),
        };
        // A small operation finishes in the entry that accepts it.
        _entry.RequestStep(TickCommand.StandardPercent);
        return _operations.Add(record, arguments.WrittenSpan);
    }

    private ResultCode Accept(in OperationId id)
    {
        _entry.MixOutcome(id.Number);
        if (_entry.NeedsResult)
        {
            var writer = new MessagePackWriter(_entry.Reply);
            writer.WriteRecordHeader(OperationRow.RequiredFields);
            writer.WriteUInt64(id.Number);
            writer.WriteInt64(id.Slot);
        }

        return ResultCode.Ok;
    }

    /// <summary>
    /// Scans one extra job, outside the work budget, for each job that was added or changed state since the last call, so that
    /// producers cannot outrun the scan. This work is proportional to the work that affected those jobs, except for searching
    /// text and tags, which is therefore limited. Later entries take the remaining steps.
    /// </summary>
    private void ScanArrivals(RunningOperation operation, long workLimit)
    {
        int arrivals = operation.Record.Arrivals;
        if (arrivals == 0)
            return;
        ref OperationRecord record = ref operation.Record;
        JobFilter filter = operation.ReadFilter();
        readAhead.BeginTurn();
        long searchLimit = _state.Text.SearchedBytes + MaxArrivalTextBytes;
        while (
            arrivals > 0
            && record.Phase == OperationPhase.Scanning
            && _state.Text.SearchedBytes < searchLimit
            && _entry.Work.Total < workLimit
        )
            _scan.Step(operation, filter, arrivals--);
        record.Arrivals = record.Phase == OperationPhase.Scanning ? arrivals : 0;
    }

    /// <summary>
    /// Works on one operation until it is done or has used its share of the entry's work budget (see <see cref="JobPoints"/>).
    /// Returns the points used.
    /// </summary>
    private int RunTurn(RunningOperation operation, int share)
    {
        ref OperationRecord record = ref operation.Record;
        JobFilter filter = operation.ReadFilter();
        readAhead.BeginTurn();
        int spent = 0;
        while (spent < share && record.Phase != OperationPhase.Done)
        {
            // When a queue is deleted, no client can observe the order in which its jobs are removed. They are therefore removed
            // as the scan finds them, which keeps the set of jobs awaiting processing small.
            bool mayProcess = record.Phase == OperationPhase.Processing || record.Type == CommandType.DeleteQueue;
            (long searchedBefore, long workBefore) = (_state.Text.SearchedBytes, _entry.Work.Total);
            if (record.Type == CommandType.DeleteQueue && TryDeleteLeased(record))
                spent += JobPoints;
            else if (mayProcess && operation.Selection.TryFirst(out JobSelection.Entry next))
                spent += Process(operation, next, share - spent);
            else if (record.Phase == OperationPhase.Scanning)
                spent += _scan.Step(operation, filter, share - spent);
            else
                spent += End(operation);
            spent += (int)((_state.Text.SearchedBytes - searchedBefore) / TextBytesPerPoint);
            spent += (int)((_entry.Work.Total - workBefore) / WorkPerPoint);
        }

        return spent;
    }

    private bool TryDeleteLeased(in OperationRecord deletion)
    {
        ulong sequence = lifecycle.DeleteOldestLeased(_queues.At(deletion.Queue));
        if (sequence != 0)
            _entry.Output.OperationSteps?.Add((deletion.Number, sequence));
        return sequence != 0;
    }

    private int End(RunningOperation operation)
    {
        _entry.Output.OperationSteps?.Add((operation.Record.Number, 0));
        if (operation.Record.Queue != 0)
            _queues.MarkDirty(_queues.At(operation.Record.Queue));
        _operations.End(operation);
        return 1;
    }

    /// <summary>
    /// Applies the bulk operation to the next job that it selected, or drops the job from the selection if it no longer
    /// qualifies. Returns the cost in points, the unit of each log entry's work budget (see <see cref="JobPoints"/>).
    /// </summary>
    private int Process(RunningOperation operation, in JobSelection.Entry next, int pointsLeft)
    {
        if (next.IsEventSearch)
            return JobPoints * current.Trees.CancelEvents(operation, (pointsLeft / JobPoints) + 1);
        readAhead.Selected(operation, (pointsLeft / JobPoints) + 1);
        if (!next.IsSelected || !_jobs.TryLoad(next.Slot, next.Sequence, out JobRecord job) || job.Has(JobFlags.Ghost))
        {
            operation.Selection.Remove(next);
            return 1;
        }

        _entry.Output.OperationSteps?.Add((operation.Record.Number, next.Sequence));
        QueueState queue = _queues.At(job.Queue);

        // A pending purge or bulk cancel takes precedence over other operations, so apply it to the job first. If the current
        // operation is itself a purge or cancel, that already completes its work on this job.
        bool exists = current.TrySettleClaims(queue, next.Slot, ref job);
        if (operation.Record.ClaimsJobs && exists)
            return JobPoints;
        if (operation.Selection.TryFind(next.Sequence, out JobSelection.Entry left))
            operation.Selection.Remove(left);
        if (exists)
            _operations.Count(operation, TryChange(operation, queue, next.Slot, ref job));
        lifecycle.TrimAfterFinish();
        return JobPoints;
    }

    /// <summary>
    /// Moves, retries or deletes a job that the bulk operation selected earlier. Returns null, or why it was skipped. For a move,
    /// the job only needs to be in a movable state, even if it has become due since it was selected. For a retry or deletion it
    /// must still match the operation's filter, because it may have run again.
    /// </summary>
    private SkipReason? TryChange(RunningOperation operation, QueueState queue, long slot, ref JobRecord job)
    {
        BulkAction action = operation.Record.Action;
        // A retry would reopen a rejected or superseded approval, and so would a move, whose copy waits again.
        if (job.State.IsFinished() && job.Reason == JobReason.External && action != BulkAction.Delete)
            return SkipReason.External;
        // The dependents of such an approval would only be blocked again, and would hold their unique keys meanwhile.
        if (action == BulkAction.Retry && _state.Dependencies.Unmet.AnyRejected(job.Sequence))
            return SkipReason.DependencyRejected;
        // The old version would overwrite the work of the latest one.
        if (action == BulkAction.Retry && job.IsOutdated)
            return SkipReason.Superseded;
        if (action.IsMove())
            return action.AppliesTo(job.State) ? TryMove(operation, queue, slot, ref job) : SkipReason.NoLongerMatches;
        if (!_operations.Matches(operation, job))
            return SkipReason.NoLongerMatches;
        if (action == BulkAction.Retry)
            return _operations.IsOverruled(operation, job) ? SkipReason.CancelledLater : TryRetry(queue, slot, job.Sequence);
        if (action == BulkAction.RetryNow)
            lifecycle.EndBackoff(queue, slot, ref job);
        else
            lifecycle.Delete(queue, slot, ref job);
        return null;
    }

    private SkipReason? TryRetry(QueueState queue, long slot, ulong sequence)
    {
        ResultCode code = commands.TryRetry(queue, slot, sequence);
        if (code == ResultCode.Ok)
            return null;
        // Looking for the holder of the job's key can evict the job.
        bool exists = _state.TryFind(new JobId(sequence, _state.Shard, slot), out JobRecord job);
        SkipReason? obstacle = exists ? commands.ObstacleToRetry(job, code) : null;
        return obstacle ?? (code == ResultCode.UniqueConflict ? SkipReason.UniqueConflict : SkipReason.NoLongerMatches);
    }

    private SkipReason? TryMove(RunningOperation operation, QueueState queue, long slot, ref JobRecord job)
    {
        if (operation.Record.Type == CommandType.StopMove)
            return SkipReason.Stopped;
        byte[] target =
            operation.Record.Action == BulkAction.MoveBack && _jobs.Rare(job) is { DiedIn.IsEmpty: false } letter
                ? letter.Origin.Queue.ToArray()
                : operation.Target;
        if (target.Length == 0)
            return SkipReason.NoTarget;
        if (!operation.MayMoveTo(target))
            return SkipReason.Forbidden;
        long? roomBytes = target.AsSpan().SequenceEqual(operation.Target) ? operation.Record.RoomBytes : null;
        if (moved.TryMove(queue, slot, ref job, target, ref roomBytes) is { } obstacle)
            return obstacle;
        if (roomBytes is not null)
            operation.Record.RoomBytes = roomBytes;
        // When jobs are moved to another shard, the last step is a message to that shard. Record the latest sequence number,
        // which that message took, because the operation is only reported as done once the message is delivered.
        if (!_state.IsOwn(target))
            operation.Record.LastMessage = _state.Root.LastSequence;
        return null;
    }
}
