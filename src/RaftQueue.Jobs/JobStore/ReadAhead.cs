using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Prefetches pages that will be accessed soon in one batch, so that a hundred jobs wait for the disk about as long as one. It
/// never modifies pages, so it has no effect on the result of an entry.
/// </summary>
internal sealed class ReadAhead(ShardState state) : JobStorePart(state)
{
    private const int MaxTokens = 1_024; // The maximum number of lease tokens per entry whose jobs are prefetched.
    private const int MaxSearchDistance = 64;

    private readonly TreeEntry[] _upcoming = new TreeEntry[PageStore.MaxPrefetchedPages];
    private readonly List<PageNumber> _batch = []; // The pages to prefetch next.
    private bool _hasSlotMappings; // Whether the batch includes pages that map slots to record pages.
    private int _timersAhead; // How many of the next timers were prefetched.
    private DueTree? _promoting; // The tree of scheduled jobs from which the next jobs to become ready were prefetched.
    private int _promotionsAhead;
    private int _scanAhead; // How many of the jobs that a scan reaches next were prefetched.
    private int _selectedAhead; // How many of the jobs that an operation processes next were prefetched.

    public void BeginEntry()
    {
        _promoting = null;
        _timersAhead = 0;
    }

    public void BeginTurn() => (_scanAhead, _selectedAhead) = (0, 0);

    public void RestartScan() => _scanAhead = 0;

    /// <summary>Prefetches the jobs whose lease tokens appear in an entry.</summary>
    public void Tokens(ReadOnlySpan<byte> commands)
    {
        if (_pages.PrefetchDepth < 2)
            return;
        AddTokens(commands, mayBlock: false);
        if (FetchBatch())
        {
            AddTokens(commands, mayBlock: true);
            FetchBatch();
        }

        int remaining = _pages.PrefetchDepth;
        while (remaining > 0 && CommandFrame.TryTake(ref commands, out CommandFrame frame))
        {
            if (frame.Type == (ushort)CommandType.Reschedule)
                AddDueTimes(frame.Body, ref remaining);
        }

        FetchBatch();
    }

    private void AddTokens(ReadOnlySpan<byte> commands, bool mayBlock)
    {
        int remaining = MaxTokens;
        while (remaining > 0 && CommandFrame.TryTake(ref commands, out CommandFrame frame))
        {
            if (!HasTokens(frame) || !LeaseVerbCommand.TryReadStart(frame.Body, out LeaseVerbCommand command))
                continue;
            MessagePackReader items = command.Items;
            for (int i = 0; i < command.Count && remaining > 0; i++, remaining--)
            {
                if (!items.TryReadRecordHeader(1, out int rest) || !items.TryReadInt64(out long slot))
                    break;
                AddRecord(slot, mayBlock);
                if (!items.TryEndRecord(rest))
                    break;
            }
        }
    }

    /// <summary>
    /// Adds the page that holds a job's record to the prefetch batch. Locating that page requires index pages. Those that
    /// are not in memory are added instead, unless <c>mayBlock</c> allows reading them immediately.
    /// </summary>
    private void AddRecord(long slot, bool mayBlock)
    {
        if (!mayBlock && _jobs.AddColdLocationPages(slot, _batch))
            _hasSlotMappings = true;
        else
            _batch.Add(_jobs.PageOf(slot));
    }

    /// <summary>Prefetches the records of the first <paramref name="count"/> items in <see cref="_upcoming"/>.</summary>
    private void FetchRecords(int count)
    {
        for (int i = 0; i < count; i++)
            AddRecord(_upcoming[i].Value, mayBlock: false);
        if (!FetchBatch())
            return;
        for (int i = 0; i < count; i++)
            AddRecord(_upcoming[i].Value, mayBlock: true);
        FetchBatch();
    }

    /// <summary>
    /// Prefetches the collected pages. Returns true if some of them hold the locations of job records, in which case the caller
    /// can now prefetch the records themselves.
    /// </summary>
    private bool FetchBatch()
    {
        if (_batch.Count > 0)
            _pages.Prefetch(CollectionsMarshal.AsSpan(_batch));
        _batch.Clear();
        bool again = _hasSlotMappings;
        _hasSlotMappings = false;
        return again;
    }

    private static bool HasTokens(in CommandFrame frame) =>
        (CommandType)frame.Type
            is CommandType.Ack
                or CommandType.Nack
                or CommandType.Extend
                or CommandType.Release
                or CommandType.Reschedule
                or CommandType.Revoke;

    /// <summary>
    /// Adds to the prefetch batch the pages that a reschedule command touches: for each job, the page for its new due time in the
    /// queue's tree of scheduled jobs, and the pages from which and to which its stored data (blobs) is moved.
    /// </summary>
    private void AddDueTimes(ReadOnlySpan<byte> body, ref int remaining)
    {
        if (!LeaseVerbCommand.TryReadStart(body, out LeaseVerbCommand command))
            return;
        MessagePackReader items = command.Items;
        for (int i = 0; i < command.Count && remaining > 0; i++, remaining--)
        {
            if (!RescheduleItem.TryRead(ref items, out RescheduleItem item))
                return;
            bool live =
                _jobs.TryLoad(item.Lease.Slot, item.Lease.Sequence, out JobRecord job)
                && job.State == JobState.Leased
                && job.Fence == item.Lease.Fence;
            if (!live)
                continue;
            long runAt = _entry.DueTime(item.DelayMs, item.RunAtMs);
            AddBlobs(job, payload: _state.Settings.HorizonMs > 0);
            _batch.Add(_queues.At(job.Queue).Scheduled.Entries.PageOf(runAt));
            AddOpenPages(job, runAt);
        }
    }

    /// <summary>Adds the pages to which a leased job moves when it is rescheduled.</summary>
    private void AddOpenPages(JobRecord job, long runAt)
    {
        int district = _state.DistrictOf(runAt);
        (job.State, job.RunAt, job.Time, job.Attempt, job.Previous, job.Next) = (JobState.Scheduled, runAt, 0L, 0, 0L, 0L);
        job.Runs++;
        _batch.Add(_jobs.Blobs.OpenPageOf(district, PackedRecord.LengthOf(job)));
        _batch.Add(_jobs.Blobs.OpenPageOf(district, job.Payload.Length));
        _batch.Add(_jobs.Blobs.OpenPageOf(district, job.Rare.Length));
        // The run data is not in memory yet. It loses a few bytes, so it usually gets this size class or the previous one.
        _batch.Add(_jobs.Blobs.OpenPageOf(district, job.Run.Length));
        _batch.Add(_jobs.Blobs.OpenPageOf(district, job.Run.Length - sizeof(long)));
    }

    /// <summary>
    /// Prefetches the pages needed to lease the first jobs in <c>tree</c> that are due by <c>until</c>. Returns the number of
    /// jobs prefetched, or 1 if there were none.
    /// </summary>
    public int Grants(DueTree tree, long until, int maxJobs)
    {
        int count = PrefetchJobs(tree, until, maxJobs);
        for (int i = 0; i < count; i++)
            AddBlobs(_jobs.Load(_upcoming[i].Value), payload: _entry.NeedsResult);
        FetchBatch();
        return Math.Max(count, 1);
    }

    public void Promotions(DueTree tree)
    {
        if (_promoting == tree && _promotionsAhead-- > 0)
            return;
        _promoting = tree;
        _promotionsAhead = PrefetchJobs(tree, _entry.Now, _entry.TimersLeft + 1) - 1;
    }

    private int PrefetchJobs(DueTree tree, long until, int maxJobs)
    {
        int depth = Math.Min(_pages.PrefetchDepth, maxJobs);
        if (depth < 2)
            return 0;
        tree.Entries.PrefetchFirst();
        int count = tree.Entries.CopyThrough(until, _upcoming.AsSpan(0, depth));
        FetchRecords(count);
        return count;
    }

    public void DueTimers()
    {
        if (_timersAhead-- > 0)
            return;
        int depth = Math.Min(_pages.PrefetchDepth, _entry.TimersLeft);
        if (depth < 2)
            return;
        int due = _timers.CopyDue(_entry.Now, _upcoming.AsSpan(0, depth));
        _timersAhead = due - 1;
        int count = 0;
        for (int i = 0; i < due; i++)
        {
            if (IsForJob(_upcoming[i]))
                _upcoming[count++] = _upcoming[i];
        }

        FetchRecords(count);
        foreach (ref readonly TreeEntry timer in _upcoming.AsSpan(0, count))
        {
            AddBlobs(_jobs.Load(timer.Value), payload: Timers.KindOf(timer) == TimerKind.Retention);
        }

        FetchBatch();
    }

    /// <summary>
    /// Prefetches the records of the next jobs, at most <paramref name="maxJobs"/>, that a bulk operation will examine as it
    /// scans the queue. Also prefetches the blobs (separately stored job data) that the operation needs.
    /// </summary>
    public void Scan(QueueState queue, in OperationRecord operation, in JobFilter filter, int maxJobs)
    {
        if (_scanAhead-- > 0)
            return;
        int depth = Math.Min(_pages.PrefetchDepth, maxJobs);
        if (depth < 2)
            return;
        int count = 0;
        if (operation.Stage.IsInTree())
        {
            TreeEntry place = operation.Position;
            while (count < depth && queue.TryNext(operation.Stage, place, out TreeEntry next))
                _upcoming[count++] = place = next;
            FetchRecords(count);
        }
        else
        {
            for (long slot = operation.Cursor; slot != 0 && count < depth; slot = _jobs.Load(slot).Next)
                _upcoming[count++] = new TreeEntry(0, 0, slot);
        }

        _scanAhead = count - 1;
        bool deletes = operation.Type == CommandType.DeleteQueue;
        if (!deletes && !filter.NeedsContent)
            return;
        for (int i = 0; i < count; i++)
            AddBlobs(_jobs.Load(_upcoming[i].Value), payload: deletes || !filter.PayloadContains.IsEmpty);
        FetchBatch();
    }

    /// <summary>
    /// Prefetches up to <paramref name="maxJobs"/> jobs that a bulk operation will process next, along with the other pages that
    /// must be read in order to change those jobs.
    /// </summary>
    public void Selected(RunningOperation operation, int maxJobs)
    {
        if (_selectedAhead-- > 0)
            return;
        int depth = Math.Min(_pages.PrefetchDepth, maxJobs);
        if (depth < 2)
            return;
        int count = operation.Selection.CopyFirst(_upcoming.AsSpan(0, depth));
        FetchRecords(count);
        foreach (ref readonly TreeEntry selected in _upcoming.AsSpan(0, count))
        {
            if (!_jobs.TryLoad(selected.Value, (ulong)selected.Minor, out JobRecord job))
                continue;
            AddBlobs(job, payload: operation.Record.Action is BulkAction.Delete or BulkAction.Move or BulkAction.MoveBack);
            if (job.State != JobState.Scheduled)
                continue;
            QueueState queue = _queues.At(job.Queue);
            DueTree tree = job.Has(JobFlags.Retrying) ? queue.Retries : queue.Scheduled;
            _batch.Add(tree.Entries.PageOf(job.RunAt));
            _batch.Add(tree.Entries.MergedPageOf(job.RunAt));
        }

        FetchBatch();
        _selectedAhead = count - 1;
    }

    /// <summary>
    /// Follows a search in slot order from one job to the next. Prefetches the records that come within a fixed distance, and the
    /// blobs that come within half of it. The reads therefore overlap, but a step of the search makes no more of them.
    /// </summary>
    public void Search(long previousSlot, long slot, in JobFilter filter, QueueState? queue)
    {
        int distance = Math.Min(_pages.PrefetchDepth, MaxSearchDistance);
        if (distance < 2)
            return;
        (long from, long to) = (JobLocations.PositionOf(previousSlot), JobLocations.PositionOf(slot));
        for (long later = Math.Max(to, from + distance); (later = _jobs.Next(later, to + distance)) != 0; )
            _batch.Add(_jobs.PageOf(later));
        distance = filter.NeedsContent ? distance / 2 : 0;
        for (long later = Math.Max(to, from + distance); (later = _jobs.Next(later, to + distance)) != 0; )
        {
            JobRecord job = _jobs.Load(later);
            if ((queue is null || queue.Page.Value == job.Queue) && filter.Matches(job))
                AddBlobs(job, payload: !filter.PayloadContains.IsEmpty);
        }

        FetchBatch();
    }

    private static bool IsForJob(in TreeEntry timer) =>
        Timers.KindOf(timer) is TimerKind.LeaseEnd or TimerKind.Expiry or TimerKind.Retention;

    /// <summary>
    /// Adds to the read-ahead the first page of each of a job's blobs (variable-length data such as the payload), because these
    /// pages are read or freed with the job.
    /// </summary>
    private void AddBlobs(in JobRecord job, bool payload)
    {
        Add(job.Run);
        Add(job.Rare);
        if (payload)
            Add(job.Payload);
    }

    private void Add(BlobRef blob)
    {
        if (!blob.IsNone)
            _batch.Add(new PageNumber(blob.Page));
    }
}
