using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Tracks which jobs depend on which: a <see cref="DependencyRecord"/> holds the status of a job that others depend on, and a
/// <see cref="DependencyLink"/> connects it to each dependent. A change of status sets a timer that notifies one dependent at a
/// time, so that a large fan-out is spread over several log entries. Links remain until the status is final, even if the
/// dependent has ended, because it may be retried.
/// </summary>
internal sealed partial class Dependencies(PageStore pages, int header, BlobStore blobs, Timers timers, JobTable jobs)
{
    /// <summary>
    /// A flag in a timer's value. If set, the timer ends the temporary retention of a job's outcome (see <see cref="Hold"/>)
    /// instead of notifying the job's dependents. The rest of the value is a record's slot number, which never has this bit set.
    /// </summary>
    private const long HoldBit = 1L << 47;

    // Finds dependency records. Each entry is (lookup key, kind of key, record slot), where the key is either a job's sequence
    // number or the record's own number. The tree also marks the jobs with dependents in other shards (DependencyLink.MarkOf).
    private readonly OrderedTree _index = new(pages, PageNumber.Root, header);
    private readonly OrderedTree _links = new(pages, PageNumber.Root, header + OrderedTree.HeaderSize);
    private readonly RecordSlab _records = new(
        pages,
        PageNumber.Root,
        header + (3 * OrderedTree.HeaderSize),
        Marshal.SizeOf<DependencyRecord>()
    );

    // Finds the records that share an error, or the result of another shard's job. Each entry is (its hash, 0, record slot).
    private readonly OrderedTree _outcomes = new(
        pages,
        PageNumber.Root,
        header + (3 * OrderedTree.HeaderSize) + RecordSlab.HeaderSize
    );

    /// <summary>
    /// The records that the current entry has freed and that were indexed by number. <see cref="Subscriptions"/> ends their
    /// subscriptions and clears the list before the entry ends.
    /// </summary>
    public List<(JobId Job, ulong Number)> Freed { get; } = [];

    public UnmetDependencies Unmet { get; } = new(new OrderedTree(pages, PageNumber.Root, header + (2 * OrderedTree.HeaderSize)));

    /// <summary>Whether no job of the shard has dependencies or dependents.</summary>
    public bool IsEmpty => _records.Count == 0;

    public DependencyRecord this[long slot] => _records.Read<DependencyRecord>(slot);

    /// <summary>
    /// Returns the tree key for a job: the lower 48 bits of its sequence number. Keys collide only if two sequence numbers
    /// in use are exactly 2^48 apart, which takes a job that outlives dozens of restores or years of downtime.
    /// </summary>
    public static long Key(ulong sequence) => (long)(sequence & TreeEntry.MaxMajor);

    /// <summary>Whether any job, of this shard or another, depends on this job or is about to.</summary>
    public bool HasDependents(ulong sequence) => TryFirstIndexed(sequence, out _);

    /// <summary>
    /// Finds the dependency record that tracks the status of a job in this shard, and to which any new dependents of that job are
    /// linked. The record may outlive the job.
    /// </summary>
    public bool TryFindCurrent(ulong sequence, out long slot) => TryFind(sequence, DependencyIndexing.Current, out slot);

    /// <summary>
    /// Stores a new dependency record and returns its slot. Its reference count is 0, so the caller must add the first reference.
    /// </summary>
    public long Add(DependencyRecord record, ReadOnlySpan<byte> result)
    {
        long slot = _records.Allocate();
        if (!result.IsEmpty)
            record.Outcome = blobs.Write(result);
        _records.Write(slot, record);
        _index.Insert(IndexEntry(slot, record));
        return slot;
    }

    /// <summary>Records that a job of this shard has succeeded, died or been cancelled.</summary>
    public void JobFinished(ulong sequence, JobState state, ReadOnlySpan<byte> result, long now)
    {
        if (!TryFindCurrent(sequence, out long slot))
            return;
        DependencyStatus status = state != JobState.Succeeded ? DependencyStatus.Failed : DependencyStatus.Succeeded;
        if (state == JobState.Succeeded)
            SetFailure(slot, JobReason.None, default);
        Change(slot, status, state == JobState.Cancelled, result, now);
    }

    /// <summary>Records that a finished job of this shard has been retried.</summary>
    public void JobRetried(ulong sequence, long now)
    {
        if (!TryFindCurrent(sequence, out long slot))
            return;
        DependencyRecord record = this[slot];
        if (!record.HasSucceeded)
        {
            Change(slot, DependencyStatus.Pending, record.WasCancelled, default, now);
            return;
        }

        _index.Remove(IndexEntry(slot, record));
        record.Indexing = DependencyIndexing.Superseded;
        _index.Insert(IndexEntry(slot, record));
        _records.Write(slot, record);
    }

    /// <summary>Records that a job of this shard can never run again.</summary>
    public void JobLost(ulong sequence, long now)
    {
        if (!TryFindCurrent(sequence, out long slot) || this[slot] is not { IsFinal: false } record)
            return;
        if (record.Status == DependencyStatus.Pending)
            SetFailure(slot, JobReason.None, default);
        Change(slot, DependencyStatus.Lost, record is { Status: DependencyStatus.Failed, WasCancelled: true }, default, now);
    }

    /// <summary>
    /// Applies a status update from the shard that stores a dependency to the records with the given numbers. A record ignores
    /// the update if it already has its final status or a newer update. All records with the same result share one copy.
    /// </summary>
    public void Report(ReadOnlySpan<ulong> numbers, scoped in DependencyChangedCommand report, long now)
    {
        (BlobRef Blob, long Hash, bool IsShared)? result = null;
        foreach (ulong number in numbers)
        {
            if (!TryFindByNumber(number, out long slot))
                continue;
            DependencyRecord record = this[slot];
            if (record.IsFinal || report.Version <= record.Version)
                continue;
            SetFailure(slot, report.Reason, report.Error, report.DependsOnRejection);
            record = this[slot];
            (record.Version, record.Status) = (report.Version, report.Status);
            if (record.HasSucceeded && !report.Result.IsEmpty)
            {
                result = result is { IsShared: true } ? result : FindOrWriteOutcome(report.Result);
                (record.Outcome, record.ResultHash, bool isShared) = result.Value;
                if (isShared)
                    _outcomes.Insert(OutcomeEntry(slot, record.ResultHash));
            }

            _records.Write(slot, record);
            Change(slot, report.Status, report.WasCancelled, default, now);
        }
    }

    /// <summary>Finds the record of a job in another shard by its subscription number.</summary>
    public bool TryFindByNumber(ulong number, out long slot) => TryFind(number, DependencyIndexing.ByNumber, out slot);

    /// <summary>
    /// Subscribes a job of this shard to a dependency. The record is retained until <see cref="RemoveDependent"/> is called.
    /// </summary>
    public void AddDependent(long slot, in DependencyLink link)
    {
        Retain(slot);
        if (!this[slot].IsFinal)
            _links.Insert(link.Entry);
    }

    public void RemoveDependent(long slot, in DependencyLink link)
    {
        _links.Remove(link.Entry);
        Unmet.Remove(link.Dependent, slot, this[slot].Number);
        Release(slot);
    }

    /// <summary>
    /// Subscribes another shard to a dependency whose status is not final yet. The subscription ends when the status becomes
    /// final.
    /// </summary>
    public void AddShard(long slot, in DependencyLink link)
    {
        if (_links.Insert(link.Entry))
            Retain(slot);
    }

    /// <summary>Sets the timer that reports an unchanged status to the subscribers that have not received it.</summary>
    public void Notify(long slot, long now) => Change(slot, this[slot].Status, this[slot].WasCancelled, default, now);

    /// <summary>Records that a job has dependents in another shard, until <see cref="RemoveShard"/> is called.</summary>
    public void MarkAwaited(in JobId job, ShardId shard, ulong number) =>
        _index.Insert(DependencyLink.MarkOf(job, shard, number));

    /// <summary>Removes whatever remains of another shard's subscription to a job of this shard.</summary>
    public void RemoveShard(in JobId job, ShardId shard, ulong number)
    {
        _index.Remove(DependencyLink.MarkOf(job, shard, number));
        if (TryFindCurrent(job.Sequence, out long slot) && _links.Remove(DependencyLink.OfShard(slot, shard, number).Entry))
            Release(slot);
    }

    /// <summary>
    /// Retains a record for one enqueue in another shard, until <see cref="EndHold"/> is called or
    /// <see cref="JobLimits.DependencyHoldMs"/> have passed.
    /// </summary>
    public void BeginHold(long slot, long now)
    {
        DependencyRecord record = this[slot];
        record.Holds++;
        _records.Write(slot, record);
        Hold(slot, now + JobLimits.DependencyHoldMs);
    }

    /// <summary>Ends one hold that <see cref="BeginHold"/> began, unless its time has run out.</summary>
    public void EndHold(long slot, long now)
    {
        DependencyRecord record = this[slot];
        if (record.Holds == 0)
            return;
        if (--record.Holds == 0)
        {
            timers.Remove(TimerKind.Dependents, record.HeldUntil, record.Number, slot | HoldBit);
            record.HeldUntil = now;
            timers.Insert(TimerKind.Dependents, now, record.Number, slot | HoldBit);
        }

        _records.Write(slot, record);
    }

    /// <summary>
    /// Retains a dependency record, which stores a job's outcome, until <paramref name="untilMs"/>, because another job that
    /// depends on that outcome is about to be enqueued.
    /// </summary>
    public void Hold(long slot, long untilMs)
    {
        DependencyRecord record = this[slot];
        if (record.HeldUntil >= untilMs)
            return;
        if (record.HeldUntil == 0)
            record.References++;
        else
            timers.Remove(TimerKind.Dependents, record.HeldUntil, record.Number, slot | HoldBit);
        record.HeldUntil = untilMs;
        timers.Insert(TimerKind.Dependents, untilMs, record.Number, slot | HoldBit);
        _records.Write(slot, record);
    }

    /// <summary>
    /// Extends the temporary retention of job outcomes (see <c>Hold</c>) until <paramref name="untilMs"/>, even where it has
    /// already run out. This scans every timer of the shard.
    /// </summary>
    public void RenewHolds(long untilMs)
    {
        var held = new List<long>();
        for (TreeEntry timer = default; !IsEmpty && timers.TryNext(timer, out TreeEntry next); timer = next)
        {
            if (Timers.KindOf(next) == TimerKind.Dependents && (next.Value & HoldBit) != 0)
                held.Add(next.Value & ~HoldBit);
        }

        foreach (long slot in held)
            Hold(slot, untilMs);
    }

    /// <summary>
    /// Handles a due timer of a dependency record, and gets the next dependent job or shard to notify that the dependency's
    /// status has changed. Returns false, and removes the timer, if all have been notified or if the timer only marks the end of
    /// the record's temporary retention.
    /// </summary>
    public bool TryTakeNext(in TreeEntry timer, out long slot, out DependencyLink link)
    {
        slot = timer.Value & ~HoldBit;
        DependencyRecord record = this[slot];
        link = new DependencyLink(record.LastNotified);
        if (slot == timer.Value && TryNextLink(slot, ref link))
        {
            record.LastNotified = link.Entry;
            // The reference count cannot reach zero here, because the timer still holds a reference to the record.
            if (record.IsFinal && _links.Remove(link.Entry) && link.IsRemote)
                record.References--;
            _records.Write(slot, record);
            return true;
        }

        if (slot == timer.Value)
            record.IsNotifying = false;
        else
            (record.HeldUntil, record.Holds) = (0L, 0);
        _records.Write(slot, record);
        timers.Remove(timer);
        Release(slot);
        return false;
    }

    /// <summary>
    /// Advances <c>link</c> to the next subscriber of a dependency. Pass the default value to get the first. Jobs of this shard
    /// come before subscriptions by other shards.
    /// </summary>
    public bool TryNextLink(long slot, ref DependencyLink link)
    {
        bool isFound = _links.TryNext(link.Entry with { Major = slot }, out TreeEntry next) && next.Major == slot;
        link = new DependencyLink(next);
        return isFound;
    }

    private void Change(long slot, DependencyStatus status, bool wasCancelled, ReadOnlySpan<byte> result, long now)
    {
        DependencyRecord record = this[slot];
        record.Status = status;
        record.WasCancelled = wasCancelled;
        if (record.HasSucceeded && !result.IsEmpty)
            record.Outcome = blobs.Write(result);
        record.LastNotified = default;
        if (!record.IsNotifying)
        {
            record.IsNotifying = true;
            record.References++;
            timers.Insert(TimerKind.Dependents, now, record.Number, slot);
        }

        _records.Write(slot, record);
    }

    public void Retain(long slot)
    {
        DependencyRecord record = this[slot];
        record.References++;
        _records.Write(slot, record);
    }

    /// <summary>Gives up a reference to a record, and frees the record if that was the last.</summary>
    public void Release(long slot)
    {
        DependencyRecord record = this[slot];
        if (--record.References > 0)
        {
            _records.Write(slot, record);
            return;
        }

        if (record.Indexing == DependencyIndexing.ByNumber)
            Freed.Add((record.Job, record.Number));
        FreeOutcome(slot, record);
        _index.Remove(IndexEntry(slot, record));
        _records.Free(slot);
    }

    private bool TryFind(ulong sequence, DependencyIndexing indexing, out long slot)
    {
        bool isFound = TryFirstIndexed(sequence, out TreeEntry first) && first.Minor == (long)indexing;
        slot = first.Value;
        return isFound;
    }

    private bool TryFirstIndexed(ulong sequence, out TreeEntry first)
    {
        first = default;
        return _index.Count > 0 && _index.TryNext(new TreeEntry(Key(sequence), 0, 0), out first) && first.Major == Key(sequence);
    }

    private static TreeEntry IndexEntry(long slot, in DependencyRecord record) =>
        new(
            Key(record.Indexing == DependencyIndexing.ByNumber ? record.Number : record.Job.Sequence),
            (long)record.Indexing,
            slot
        );
}
