using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// The first phase of a bulk operation, which collects the matching jobs in its <see cref="JobSelection"/>. It visits only the
/// operation's queues and the filter's states, so other jobs cost nothing.
/// </summary>
internal sealed class OperationScan(ShardState state, ReadAhead readAhead) : JobStorePart(state)
{
    /// <summary>
    /// The cost, in points of the operation's work budget, of rejecting a job after reading its details. A job that is rejected
    /// by its record alone costs one point.
    /// </summary>
    private const int InspectionPoints = 4;

    /// <summary>
    /// The cost of adding a job to the set that a bulk operation will process, in points of the operation's work budget. The
    /// insert touches a random page, so it costs almost as much as processing the job.
    /// </summary>
    private const int SelectionPoints = 12;

    /// <summary>
    /// Advances a bulk operation's scan for matching jobs by one job or queue, and returns the cost in points of the work budget.
    /// Ends the scan phase after the last queue.
    /// </summary>
    /// <param name="operation">An operation that is scanning.</param>
    /// <param name="filter">The operation's filter.</param>
    /// <param name="pointsLeft">The work budget that remains, which limits how far pages are read ahead.</param>
    public int Step(RunningOperation operation, scoped in JobFilter filter, int pointsLeft)
    {
        ref OperationRecord record = ref operation.Record;
        int points = InspectionPoints;
        if (_queues.InDirectorySlot(record.ScannedQueue) is { } queue && !TryScanKey(operation, queue, filter, ref points))
        {
            if (record is { Stage: default(OperationStage), HasPosition: false })
                record.ScansGroup = _state.Gates.ScansKeysAndGroups && JobFinder.CanScanGroup(filter, queue);
            for (; record.Stage <= OperationStages.Last; record.Stage++, record.HasPosition = false)
            {
                if (!TryAdvance(queue, ref record, filter, pointsLeft, out long slot))
                    continue;
                if (!MatchesWholeTree(filter, record.Stage))
                    return Inspect(operation, filter, slot);
                return record.AfterSequence <= record.Through ? Select(operation, record.AfterSequence, slot) : 1;
            }
        }

        record.ScannedQueue = record.Queue == 0 ? _queues.NextDirectorySlot(record.ScannedQueue) : 0L;
        (record.Stage, record.HasPosition) = (default, false);
        if (record.ScannedQueue == 0)
            record.Phase = OperationPhase.Processing;
        return points;
    }

    /// <summary>
    /// Inspects the few jobs in the index of the filter's unique key, if no other job can match, and adds the cost. This replaces
    /// the scan of a queue that has not begun.
    /// </summary>
    private bool TryScanKey(RunningOperation operation, QueueState queue, scoped in JobFilter filter, ref int points)
    {
        if (filter.UniqueKey.IsEmpty || operation.Record.HasPosition || !_state.Gates.ScansKeysAndGroups)
            return false;
        List<long> slots = [];
        if (
            _keys.FindIndexed(queue.Page.Value, filter.UniqueKey, slots) is { } omitted
            && (omitted.MayBeCancellable || operation.Record.Action != BulkAction.Cancel)
        )
            return false;
        foreach (long slot in slots)
            points += _jobs.Load(slot).Has(JobFlags.Ghost) ? 1 : Inspect(operation, filter, slot);
        return true;
    }

    /// <summary>
    /// Returns whether the stage is a tree of scheduled jobs that all match the filter. The tree's entries then identify the
    /// jobs, and their records need not be read. The caller has checked that the stage can match.
    /// </summary>
    private static bool MatchesWholeTree(scoped in JobFilter filter, OperationStage stage) =>
        stage is OperationStage.Scheduled or OperationStage.Retries
        && filter is { NeedsContent: false, CreatedAfterMs: null, CreatedBeforeMs: null };

    private int Inspect(RunningOperation operation, scoped in JobFilter filter, long slot)
    {
        JobRecord job = _jobs.Load(slot);
        if (!operation.Record.Covers(job) || operation.Record.Ignores(job) || !filter.Matches(job))
            return 1;
        bool matches = !filter.NeedsContent || _state.MatchesDetails(filter, job);
        return matches ? Select(operation, job.Sequence, slot) : InspectionPoints;
    }

    private int Select(RunningOperation operation, ulong sequence, long slot)
    {
        if (!operation.Selection.TryFind(sequence, out _))
            operation.Selection.Add(new JobSelection.Entry(sequence, slot, IsSelected: true), _state.IsLarge);
        return SelectionPoints;
    }

    /// <summary>Advances the scan to the next job in the list or tree that is being scanned. Returns false at its end.</summary>
    private bool TryAdvance(
        QueueState queue,
        ref OperationRecord record,
        scoped in JobFilter filter,
        int pointsLeft,
        out long slot
    )
    {
        slot = 0;
        if (record.ScansGroup && JobFinder.IsInGroups(record.Stage))
            return TryAdvanceInGroup(queue, ref record, _state.NumberOf(filter.Group), out slot);
        if (!JobFinder.CanMatch(filter, record.Stage))
            return false;
        if (!record.HasPosition)
        {
            (record.HasPosition, record.AfterTime, record.AfterSequence) = (true, 0L, 0);
            record.Cursor = record.Stage.IsInTree() ? 0L : queue.ListOf(record.Stage).Head;
            readAhead.RestartScan();
        }

        // A queue deletion removes each job as soon as it is found, so it reads the records in any case.
        if (record.Type == CommandType.DeleteQueue || !MatchesWholeTree(filter, record.Stage))
            readAhead.Scan(queue, record, filter, pointsLeft);
        if (!record.Stage.IsInTree())
        {
            slot = record.Cursor;
            if (slot != 0)
                record.Cursor = _jobs.Load(slot).Next;
            return slot != 0;
        }

        bool hasNext = queue.TryNext(record.Stage, record.Position, out TreeEntry next);
        (slot, record.AfterTime, record.AfterSequence) = (next.Value, next.Major, (ulong)next.Minor);
        // The jobs of a group that retries have displaced share one turn.
        if (record.Stage == OperationStage.Blocked && _state.Gates.ReturnsRetriesToPlace)
            record.Cursor = slot;
        return hasNext;
    }

    /// <summary>The holders of the group's slots stand for the retries, and its wait list for all blocked jobs.</summary>
    private static bool TryAdvanceInGroup(QueueState queue, ref OperationRecord record, long group, out long slot)
    {
        slot = 0;
        TreeEntry at = record.HasPosition ? record.Position : default;
        if (
            record.Stage is not (OperationStage.Retries or OperationStage.Blocked)
            || !queue.Groups.TryNextOf(group, ref at, waits: record.Stage == OperationStage.Blocked)
        )
            return false;
        (record.HasPosition, record.AfterTime, record.AfterSequence, record.Cursor) = (true, at.Major, (ulong)at.Minor, at.Value);
        slot = at.Value;
        return true;
    }
}
