using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Purges, redrives and bulk changes. The running ones, at most <see cref="JobLimits.MaxRunningOperations"/>, are held in memory
/// and written to their pages at the end of each entry (<see cref="Flush"/>). Finished ones are kept until a timer removes them
/// or a new operation needs their place.
/// </summary>
/// <remarks>
/// An operation applies to the jobs that matched when it was accepted. Its scan spans many entries, during which jobs change and
/// move past the cursor, so every job is evaluated before its first change (<see cref="BeforeChange"/>). A job without an entry
/// in the selection is therefore unchanged since the operation was accepted.
/// </remarks>
internal sealed class Operations
{
    // The offsets of two header fields, which follow the `RecordSlab` header: the slot of the first running operation, and the
    // most recently assigned operation number.
    private const int FirstField = RecordSlab.HeaderSize;
    private const int NumberField = FirstField + sizeof(long);

    private readonly ShardState _state;
    private readonly int _header;
    private readonly RecordSlab _slab;
    private readonly RecordSlab _skipCounts;
    private readonly List<RunningOperation> _running = [];
    private readonly SortedSet<(long RetainUntil, ulong Number, long Slot)> _finished = [];
    private ulong _number;
    private bool _dirty;

    public Operations(ShardState state, int header)
    {
        Invariant.That(Unsafe.SizeOf<OperationRecord>() == OperationRecord.RecordSize, "OperationRecord has its declared size");
        _state = state;
        _header = header;
        _slab = new RecordSlab(state.Pages, PageNumber.Root, header, OperationRecord.StoredBytes);
        _skipCounts = new RecordSlab(state.Pages, PageNumber.Root, RootPage.SkipCountsHeader, Unsafe.SizeOf<SkipCounts>());
        long slot;
        using (PageHandle root = state.Pages.Pin(PageNumber.Root, PageIntent.Read))
        {
            slot = root.Read.GetInt64(header + FirstField);
            _number = root.Read.GetUInt64(header + NumberField);
        }

        while (slot != 0)
        {
            var record = _slab.Read<OperationRecord>(slot);
            byte[] arguments = new byte[state.Jobs.Blobs.Length(record.Arguments)];
            state.Jobs.Blobs.Read(record.Arguments, arguments);
            _running.Add(new RunningOperation(state.Pages, slot, record, arguments));
            slot = record.Next;
        }

        for (slot = _slab.NextAllocated(0); slot != 0; slot = _slab.NextAllocated(slot))
        {
            if (_slab.Read<OperationRecord>(slot) is { Arguments.IsNone: true } finished)
                _finished.Add((finished.RetainUntil, finished.Number, slot));
        }
    }

    public bool AnyRunning => _running.Count > 0;

    /// <summary>The running operations in round-robin order. Valid until one is added, takes a turn or ends.</summary>
    public ReadOnlySpan<RunningOperation> Running => CollectionsMarshal.AsSpan(_running);

    /// <summary>
    /// Whether too many operations are running to accept another from the current caller.
    /// </summary>
    public bool IsFull =>
        _running.Count >= JobLimits.MaxRunningOperations
        || _running.Count >= _state.Settings.MaxOperations
        || !IsWithinShare(_state.Caller.QueuesHash);

    /// <summary>
    /// Advances the counter that numbers bulk operations. It skips as many numbers as the job sequence does, so that
    /// clusters do not share operation ids either.
    /// </summary>
    public void SkipNumbers(ulong count)
    {
        _number += count;
        _dirty = true;
    }

    /// <summary>
    /// Registers a new purge, redrive or bulk change as running, and returns its id. <paramref name="arguments"/> holds its
    /// target queue and job filter; see <see cref="OperationRecord.Arguments"/>.
    /// </summary>
    public OperationId Add(OperationRecord record, ReadOnlySpan<byte> arguments)
    {
        if (_slab.Count >= _state.Settings.MaxOperations)
            Remove(_finished.Min.Slot);
        record.Number = ++_number;
        record.CallerHash = _state.Caller.QueuesHash;
        record.Arguments = _state.Jobs.Blobs.Write(arguments);
        record.SelectionPage = _state.Pages.Allocate().Value;
        long slot = _slab.Allocate();
        _running.Add(new RunningOperation(_state.Pages, slot, record, arguments));
        return new OperationId(record.Number, _state.Shard, slot);
    }

    /// <summary>Looks up an operation by an untrusted id. A running one is current only between entries.</summary>
    public bool TryFind(in OperationId id, out OperationRecord operation)
    {
        operation = default;
        if (!_slab.TryPin(id.Slot, PageIntent.Read, out RecordHandle record))
            return false;
        record.Dispose();
        operation = _slab.Read<OperationRecord>(id.Slot);
        return operation.Number == id.Number;
    }

    public RunningOperation? FindRunning(ulong number) => _running.Find(operation => operation.Record.Number == number);

    /// <summary>Counts a processed job, which was changed unless there is a reason why it was skipped.</summary>
    public void Count(RunningOperation operation, SkipReason? skipped)
    {
        if (skipped is { } reason)
            CountSkipped(ref operation.Record, reason, 1);
        else
            CountChanged(ref operation.Record, 1);
    }

    public SkipCounts SkipCountsOf(in OperationRecord operation) =>
        operation.SkipCountsSlot == 0 ? default : _skipCounts.Read<SkipCounts>(operation.SkipCountsSlot);

    /// <summary>Counts the work that another shard has done for an operation, unless its record has been removed.</summary>
    public void CountRemote(in OperationId id, int changed, int skipped, bool endsMessage)
    {
        RunningOperation? running = FindRunning(id.Number);
        OperationRecord finished = default;
        if (running is null && !TryFind(id, out finished))
            return;
        ref OperationRecord record = ref running is null ? ref finished : ref running.Record;
        CountChanged(ref record, changed);
        // Other shards only cancel events. An event is never leased, so only the caller's queues can prevent that.
        CountSkipped(ref record, SkipReason.Forbidden, skipped);
        record.PendingMessages -= endsMessage ? 1 : 0;
        _slab.Write(id.Slot, record);
    }

    /// <summary>Returns whether an unfinished purge, redrive or bulk change targets this specific queue.</summary>
    public bool AnyFor(PageNumber queue)
    {
        foreach (RunningOperation operation in _running)
        {
            if (operation.Record.Queue == queue.Value && operation.Record.Phase != OperationPhase.Done)
                return true;
        }

        return false;
    }

    /// <summary>Returns the next bulk operation to work on, and moves it to the back of the round-robin order.</summary>
    public RunningOperation NextTurn()
    {
        RunningOperation next = _running[0];
        _running.RemoveAt(0);
        _running.Add(next);
        return next;
    }

    /// <summary>
    /// Records, for each operation that is still scanning, whether the job matches its filter now. Must be called before a job
    /// leaves its state or changes in any field that a filter can test.
    /// </summary>
    public void BeforeChange(long slot, in JobRecord job)
    {
        foreach (RunningOperation operation in _running)
        {
            if (operation.Record.Phase != OperationPhase.Scanning || !operation.Record.Covers(job))
                continue;
            if (operation.Selection.TryFind(job.Sequence, out _))
                continue;
            operation.Selection.Add(new JobSelection.Entry(job.Sequence, slot, Matches(operation, job)), _state.IsLarge);
        }
    }

    /// <summary>
    /// Counts a job that was added or changed state, for each operation that is scanning its queue. The scan does one extra step
    /// per such job, because the job may lie ahead of its cursor.
    /// </summary>
    public void CountArrival(uint queue)
    {
        foreach (RunningOperation operation in _running)
        {
            if (operation.Record.Phase == OperationPhase.Scanning && operation.Record.IncludesQueue(queue))
                operation.Record.Arrivals++;
        }
    }

    /// <summary>
    /// Must be called before a job leaves a list, so that a scan whose cursor points to the job continues with its successor.
    /// </summary>
    public void BeforeUnlink(long slot, long next)
    {
        foreach (RunningOperation operation in _running)
        {
            if (operation.Record.Cursor == slot && !operation.Record.Stage.IsInTree())
                operation.Record.Cursor = next;
        }
    }

    public bool Matches(RunningOperation operation, in JobRecord job)
    {
        JobFilter filter = operation.ReadFilter();
        return !operation.Record.Ignores(job)
            && filter.Matches(job)
            && (!filter.NeedsContent || _state.MatchesDetails(filter, job));
    }

    /// <summary>
    /// Returns the oldest running purge or bulk cancel that has selected the job but not processed it yet, or null if there is
    /// none.
    /// </summary>
    public RunningOperation? ClaimOn(long slot, in JobRecord job)
    {
        BeforeChange(slot, job);
        RunningOperation? oldest = null;
        foreach (RunningOperation operation in _running)
        {
            if (!operation.Record.ClaimsJobs || !operation.Record.Covers(job) || oldest?.Record.Number < operation.Record.Number)
                continue;
            if (operation.Selection.TryFind(job.Sequence, out JobSelection.Entry entry) && entry.IsSelected)
                oldest = operation;
        }

        return oldest;
    }

    /// <summary>
    /// Removes a job from the set that a bulk operation has selected for processing. The operation's scan will not select the job
    /// again.
    /// </summary>
    public void Deselect(RunningOperation operation, long slot, ulong sequence)
    {
        var entry = new JobSelection.Entry(sequence, slot, IsSelected: true);
        operation.Selection.Remove(entry);
        if (operation.Record.Phase == OperationPhase.Scanning)
            operation.Selection.Add(entry with { IsSelected = false }, _state.IsLarge);
    }

    /// <summary>
    /// Returns whether a bulk cancel that was accepted after the bulk retry or redrive <c>retry</c> would match the job once it
    /// is ready again.
    /// </summary>
    public bool IsOverruled(RunningOperation retry, JobRecord job)
    {
        job.State = JobState.Ready;
        foreach (RunningOperation cancel in _running)
        {
            if (Overrules(cancel.Record, retry.Record) && cancel.Record.Covers(job) && Matches(cancel, job))
                return true;
        }

        return false;
    }

    /// <summary>
    /// Marks the operation as done. A finished bulk cancel stays in the list of running operations while an earlier bulk retry or
    /// redrive still checks jobs against the cancel's filter (see <see cref="IsOverruled"/>).
    /// </summary>
    public void End(RunningOperation operation)
    {
        operation.Record.Phase = OperationPhase.Done;
        foreach (RunningOperation done in _running.FindAll(IsUnneeded))
            Retire(done);
    }

    /// <summary>Removes the record of a finished purge, redrive or bulk change, and its timer.</summary>
    public void Remove(long slot)
    {
        OperationRecord operation = _slab.Read<OperationRecord>(slot);
        _state.Timers.Remove(TimerKind.Operation, operation.RetainUntil, operation.Number, slot);
        _finished.Remove((operation.RetainUntil, operation.Number, slot));
        if (operation.SkipCountsSlot != 0)
            _skipCounts.Free(operation.SkipCountsSlot);
        _slab.Free(slot);
    }

    public void Flush()
    {
        if (!_dirty && !AnyRunning)
            return;
        _dirty = false;
        long next = 0;
        for (int i = _running.Count - 1; i >= 0; i--)
        {
            _running[i].Record.Next = next;
            next = _running[i].Slot;
            _slab.Write(next, _running[i].Record);
        }

        using PageHandle root = _state.Pages.Pin(PageNumber.Root, PageIntent.Write);
        root.Write.SetInt64(_header + FirstField, next);
        root.Write.SetUInt64(_header + NumberField, _number);
    }

    private static bool Overrules(in OperationRecord cancel, in OperationRecord retry) =>
        cancel is { Action: BulkAction.Cancel, Type: not CommandType.CancelTree }
        && retry.Action == BulkAction.Retry
        && retry.Phase != OperationPhase.Done
        && retry.Number < cancel.Number
        && (retry.Queue == 0 || cancel.IncludesQueue(retry.Queue));

    private static void CountChanged(ref OperationRecord record, int jobs)
    {
        record.Matched += jobs;
        record.Changed += jobs;
    }

    private void CountSkipped(ref OperationRecord record, SkipReason reason, int jobs)
    {
        record.Matched += jobs;
        record.Skipped += jobs;
        if (jobs == 0 || !_state.Gates.CountsSkipReasons)
            return;
        SkipCounts counts = SkipCountsOf(record);
        counts[(int)reason] += jobs;
        if (record.SkipCountsSlot == 0)
            record.SkipCountsSlot = checked((uint)_skipCounts.Allocate());
        _skipCounts.Write(record.SkipCountsSlot, counts);
    }

    private bool IsWithinShare(ulong callerHash) =>
        callerHash == 0
        || TokenShares.IsWithinShare(
            _running.Count(operation => operation.Record.CallerHash == callerHash),
            amount: 1,
            Math.Min(JobLimits.MaxRunningOperations, _state.Settings.MaxOperations) - _running.Count
        );

    private bool IsUnneeded(RunningOperation operation) =>
        operation.Record.Phase == OperationPhase.Done && !_running.Exists(other => Overrules(operation.Record, other.Record));

    private void Retire(RunningOperation operation)
    {
        ref OperationRecord record = ref operation.Record;
        _state.Jobs.Blobs.Free(record.Arguments);
        _state.Pages.Free(new PageNumber(record.SelectionPage));
        (record.Arguments, record.SelectionPage, record.Next) = (BlobRef.None, 0, 0L);
        record.RetainUntil = _state.Entry.Now + _state.Settings.DefaultKeepMs;
        _state.Timers.Insert(TimerKind.Operation, record.RetainUntil, record.Number, operation.Slot);
        _slab.Write(operation.Slot, record);
        _running.Remove(operation);
        _finished.Add((record.RetainUntil, record.Number, operation.Slot));
        _dirty = true;
    }
}
