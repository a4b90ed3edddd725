using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// Schedules ready jobs that have named limits. A job starts when each of its limits has a free permit; until then it stays ready
/// while other jobs overtake it.
/// </summary>
/// <remarks>
/// Jobs with the same set of limits share a wait list and keep their relative order. A wait list is either open, so that lease
/// requests try it, or held by an exhausted limit. When that limit has capacity again, one of its held lists is opened, and
/// trying that list opens the next.
/// </remarks>
internal sealed class LimitedJobs(ShardState state) : JobStorePart(state)
{
    // Layout of a sort key: 4 bits of priority (highest first), 1 bit that is clear for jobs that a worker has released, and 51
    // bits for the order in which the job became ready (its turn) or, for a released job, its sequence.
    private const int TurnBits = 51;

    private const int MaxHeldBy = 10;

    /// <summary>
    /// The maximum number of named limits that are examined to find out which ones hold back a queue's jobs. This bounds the cost
    /// of that check.
    /// </summary>
    public const int MaxLimitsExamined = 100;

    private readonly LimitUses _uses = state.LimitUses;

    public QueueWideLimits QueueWide { get; } = new(state);

    public PermitReservations Reservations => field ??= new PermitReservations(_state, Fetches);

    public PermitFetches Fetches => field ??= new PermitFetches(_state, this);

    /// <summary>Adds a ready job to the wait list that it shares with the jobs that need the same set of named limits.</summary>
    public void Enter(QueueState queue, long slot, ref JobRecord job)
    {
        if (!job.Has(JobFlags.Returned))
            job.Previous = ++queue.Record.LastTurn;
        EnterWaitList(queue, slot, job, isCounted: false);
    }

    /// <summary>Adds a ready job to its wait list, at the turn in <see cref="JobRecord.Previous"/>.</summary>
    /// <param name="isCounted">Whether the job has already been passed to <see cref="Count"/>.</param>
    public void EnterWaitList(QueueState queue, long slot, in JobRecord job, bool isCounted)
    {
        TreeEntry entry = EntryOf(job, slot);
        bool hasFirst = queue.Limited.TryFirst(entry.Major, out TreeEntry first);
        queue.Limited.Add(entry);
        if (!isCounted)
            Count(queue, job, 1);
        if (hasFirst && first.IsBefore(entry))
            return;
        if (hasFirst)
            queue.Limited.RemoveHead(first);
        bool wasOpen = hasFirst && Close(queue, first, job);
        OpenOrHold(queue, entry, job);
        if (wasOpen)
            OpenSuccessors(queue, job);
    }

    /// <summary>
    /// Adjusts the numbers of ready jobs that need the job's limits. They include the jobs in the backlogs of subqueues, which
    /// are in no wait list.
    /// </summary>
    public void Count(QueueState queue, in JobRecord job, int jobs)
    {
        queue.Record.ReadyLimited += jobs;
        for (var names = new LimitNames(_jobs.LimitsOf(job)); names.MoveNext(); )
            queue.Limited.Counts.AddReady(_state.NumberOf(names.Current), names.Current, jobs, _jobs.Blobs);
    }

    /// <summary>Removes a job that is no longer ready from its wait list.</summary>
    public void Leave(QueueState queue, long slot, ref JobRecord job)
    {
        TreeEntry entry = EntryOf(job, slot);
        bool wasFirst = queue.Limited.TryFirst(entry.Major, out TreeEntry first) && first == entry;
        bool wasOpen = wasFirst && Close(queue, entry, job);
        queue.Limited.Remove(entry);
        if (wasFirst)
            queue.Limited.RemoveHead(entry);
        Count(queue, job, -1);
        job.Previous = 0L;
        job.Clear(JobFlags.Returned);
        if (wasFirst && queue.Limited.TryFirst(entry.Major, out TreeEntry next))
            OpenOrHold(queue, next, _jobs.Load(next.Value));
        if (wasOpen)
            OpenSuccessors(queue, job);
    }

    /// <summary>
    /// Returns the slot of the first ready job whose own limits are not exhausted, or 0 if there is none. Jobs with the same
    /// limits share a wait list; a list with an exhausted limit is skipped until that limit has a free permit.
    /// </summary>
    /// <param name="steps">How many more wait lists may be examined.</param>
    /// <param name="wantedJobs">How many more jobs the lease request accepts.</param>
    public long Next(QueueState queue, ref int steps, int wantedJobs)
    {
        if (queue.Record.ReadyLimited == 0)
            return 0;
        foreach (byte[] name in Reservations.Released)
        {
            if (HasPermitForHeld(queue, name))
                OpenNext(queue, _state.NumberOf(name));
        }

        for (; steps > 0 && queue.Limited.TryFirstOpen(out TreeEntry open); steps--)
        {
            JobRecord job = _jobs.Load(open.Value);
            byte[] full = Fetches.FirstExhausted(queue, _jobs.LimitsOf(job).ToArray(), PermitRequester.Like(job)).ToArray();
            if (full.Length == 0)
                return open.Value;
            TreeEntry first = EntryOf(job, open.Value);
            Close(queue, first, job);
            Hold(queue, first, full);
            _uses.Loans.Request(full, Math.Min(wantedJobs, queue.Limited.Counts.Ready(_state.NumberOf(full))), _entry.Now);
            OpenSuccessors(queue, job);
        }

        return 0;
    }

    /// <summary>
    /// Returns whether none of the queue's <c>defaults.limits</c> is exhausted. Otherwise, the whole queue waits for that limit.
    /// </summary>
    public bool CheckOrHoldQueue(QueueState queue, int wantedJobs)
    {
        if (!queue.HasLimits)
            return true;
        var next = new PermitRequester(Priority: NextPriority(_state, queue));
        ReadOnlySpan<byte> full = Fetches.FirstExhausted(queue, queue.Settings.Defaults.Limits, next);
        if (full.IsEmpty)
            return true;
        QueueWide.Hold(queue, full);
        _uses.Loans.Request(full, Math.Min(wantedJobs, queue.Count(JobState.Ready)), _entry.Now);
        return false;
    }

    /// <summary>Makes lease requests skip the next job and those like it, until this limit of the job has a permit.</summary>
    public void Hold(QueueState queue, long slot, in JobRecord job, byte[] name)
    {
        if (LimitNames.Contains(queue.Settings.Defaults.Limits, name))
        {
            QueueWide.Hold(queue, name);
        }
        else if (queue.Limited.Close(EntryOf(job, slot)))
        {
            Hold(queue, EntryOf(job, slot), name);
            OpenSuccessors(queue, job);
        }
    }

    /// <summary>
    /// Returns the record slot of the job for which the queue is reserving limit permits to prevent starvation, if none of
    /// its limits is exhausted. Otherwise returns 0. This finds the job even if lease requests currently skip the
    /// other jobs that wait for the same limits.
    /// </summary>
    public long NextReserved(QueueState queue) =>
        PermitReservations.OvertakenJob(queue) is not 0 and long slot
        && _jobs.Load(slot) is var job
        && Fetches.FirstExhausted(queue, _state.AllLimitsOf(job), PermitRequester.Of(job)).IsEmpty
            ? slot
            : 0;

    /// <summary>
    /// Returns the highest priority among the ready jobs that their own limits do not hold, or 0 if there are none.
    /// </summary>
    public static int NextPriority(ShardState state, QueueState queue) =>
        Math.Max(
            queue.NextReady() is not 0 and long slot ? state.Jobs.Load(slot).Priority : 0,
            queue.Limited.TryFirstOpen(out TreeEntry open) ? PriorityOf(open) : 0
        );

    /// <summary>Returns the highest priority among the wait lists that a limit holds, or 0 if there are none.</summary>
    public static int HeldPriority(QueueState queue, long limit) =>
        queue.Limited.TryFirstHeld(limit, out TreeEntry held) ? PriorityOf(held) : 0;

    /// <summary>Estimates how many ready jobs the limits allow to start. The estimate may be too high, but not too low.</summary>
    public long Deliverable(QueueState queue) =>
        Math.Max(NextReserved(queue) == 0 ? 0 : 1, Math.Min(queue.Deliverable, QueueWide.ExpectedPermits(queue)));

    /// <summary>
    /// Returns whether every limit that applies to the job, including those of its queue, has a free permit. If <c>starts</c> is
    /// false, only concurrency limits are checked, not rate limits.
    /// </summary>
    public bool HasCapacity(in JobRecord job, bool starts = true)
    {
        for (var names = new LimitNames(_state.AllLimitsOf(job)); names.MoveNext(); )
        {
            long free = starts
                ? _uses.FreePermits(names.Current, _state.Now, PermitRequester.Of(job), _queues.At(job.Queue).Name)
                : _uses.FreeSlots(names.Current, _state.Now, PermitRequester.Of(job));
            if (free <= 0)
                return false;
        }

        return true;
    }

    /// <summary>
    /// Returns the first limit of a ready job or its queue that holds the job back, or an empty span if there is none.
    /// </summary>
    public ReadOnlySpan<byte> HeldBackBy(in JobRecord job)
    {
        for (var names = new LimitNames(_state.AllLimitsOf(job)); names.MoveNext(); )
        {
            if (_uses.IsShownAsFull(names.Current, _state.Now, _queues.At(job.Queue).Name, PermitRequester.Of(job)))
                return names.Current;
        }

        return default;
    }

    /// <summary>
    /// Returns the exhausted rate and concurrency limits that hold back the queue's ready jobs. Limits that apply to the whole
    /// queue come first, followed by the others in descending order of their ready jobs.
    /// </summary>
    public List<(byte[] Name, long Jobs)> HeldBy(QueueState queue)
    {
        long ready = queue.Count(JobState.Ready);
        byte[] ofQueue = queue.Settings.Defaults.Limits;
        if (ready == 0 || (ofQueue.Length == 0 && queue.Record.ReadyLimited == 0))
            return [];
        var needed = new List<(byte[] Name, long Jobs)>();
        for (var names = new LimitNames(ofQueue); names.MoveNext(); )
            needed.Add((names.Current.ToArray(), ready));
        needed.AddRange(
            queue
                .Limited.Counts.ByReadyJobs(_jobs.Blobs)
                .Take(MaxLimitsExamined)
                .Where(own => !LimitNames.Contains(ofQueue, own.Name))
        );
        return [.. needed.Where(limit => _uses.IsShownAsFull(limit.Name, _state.Now, queue.Name)).Take(MaxHeldBy)];
    }

    /// <summary>When the longest-waiting ready job with limits became due; null if there is none.</summary>
    public long? OldestRunAt(QueueState queue)
    {
        long? oldest = null;
        // The ready jobs are sorted into ranges by priority, with separate ranges for jobs that a worker released. Jobs are
        // ordered by age only within a range, so check the first job of every range.
        for (long from = 0; queue.Record.ReadyLimited > 0 && queue.Limited.TryFirstFrom(from, out TreeEntry first); )
        {
            oldest = Math.Min(oldest ?? long.MaxValue, _jobs.Load(first.Value).RunAt);
            from = ((first.Minor >> TurnBits) + 1) << TurnBits;
        }

        return oldest;
    }

    /// <summary>Returns a limit that holds back jobs of the queue and whose home shard is about to respond, or 0.</summary>
    public long AwaitedLimit(QueueState queue, long now) =>
        queue.HasLimits || queue.Record.ReadyLimited > 0
            ? queue
                .Limited.HoldingLimits()
                .Take(MaxLimitsExamined)
                .Prepend(queue.Limited.QueueHeldBy)
                .FirstOrDefault(limit => _uses.Loans.AwaitsResponse(limit, now))
            : 0;

    /// <summary>
    /// Acquires a permit from each of the job's limits. <c>starts</c> is true for a new lease. It is false when an expired lease
    /// is restored, which counts against concurrency limits but not rate limits.
    /// </summary>
    public void AcquirePermits(in JobRecord job, bool starts)
    {
        byte[] limits = _state.AllLimitsOf(job);
        if (limits.Length == 0)
            return;
        QueueState queue = _queues.At(job.Queue);
        CountLeased(queue, job, 1);
        for (var names = new LimitNames(limits); names.MoveNext(); )
        {
            if (starts)
                _uses.Start(names.Current, queue, _entry.Now, backlog: queue.Count(JobState.Ready) - 1);
            else
                _uses.AddRunning(names.Current, 1, _entry.Now);
        }

        if (starts)
            Reservations.NoteStart(job, limits);
    }

    /// <summary>Releases the job's permits when its lease ends.</summary>
    public void ReleasePermits(in JobRecord job)
    {
        if (job.IsLimited)
            CountLeased(_queues.At(job.Queue), job, -1);
        for (var names = new LimitNames(_state.AllLimitsOf(job)); names.MoveNext(); )
        {
            long limit = _state.NumberOf(names.Current);
            if (_uses.Holds(limit))
                NoteRelease(_queues.At(job.Queue), limit, names.Current);
            _uses.AddRunning(names.Current, -1, _entry.Now);
        }
    }

    /// <summary>A borrowed permit goes back to its home shard, so the queue's next lease request must try to fetch it.</summary>
    private void NoteRelease(QueueState queue, long limit, ReadOnlySpan<byte> name)
    {
        _entry.Output.Permits.Add(new PermitEvent(PermitEventKind.Released, limit, queue.Page.Value));
        if (!_uses.Loans.HasRemoteHome(name) || _state.Limits.For(name)!.Concurrency is null)
            return;
        if (queue.Limited.QueueHeldBy == limit)
            QueueWide.StopHolding(queue);
        OpenNext(queue, limit);
        _entry.Wake(queue);
    }

    /// <summary>
    /// Handles the timer of a named limit that may have free permits again, by letting lease requests reconsider the jobs that it
    /// held back. Each call handles one queue.
    /// </summary>
    public void Reevaluate(in TreeEntry timer)
    {
        LimitUses.Offer offer = _uses.OnTimer(timer, _entry.Now);
        if (offer.ReservedFor != 0)
            _entry.Wake(_queues.At(_jobs.Load(offer.ReservedFor).Queue));
        if (offer.Queue.Value == 0)
            return;
        QueueState queue = _queues.At(offer.Queue.Value);
        _entry.Output.Permits.Add(new PermitEvent(PermitEventKind.Offered, offer.Limit, queue.Page.Value, queue.Name));
        if (offer.IsWholeQueue)
            queue.Limited.QueueHeldBy = 0;
        else
            OpenNext(queue, offer.Limit);
        _entry.Wake(queue);
    }

    /// <summary>Applies another shard's message about permits of a cluster-wide limit.</summary>
    public ResultCode ApplyPermitMessage(ReadOnlySpan<byte> body)
    {
        if (!LimitPermitCommand.TryRead(body, out LimitPermitCommand message))
            return ResultCode.InvalidCommand;
        _uses.Loans.Receive(message, _entry.Now);
        return ResultCode.Ok;
    }

    /// <summary>
    /// Returns the name of the first limit set on the job itself, rather than on its queue, that has no free permit. Returns an
    /// empty span if all have one.
    /// </summary>
    private ReadOnlySpan<byte> FirstWithoutPermit(QueueState queue, in JobRecord job)
    {
        for (var names = new LimitNames(_jobs.LimitsOf(job)); names.MoveNext(); )
        {
            if (_uses.FreePermits(names.Current, _entry.Now, PermitRequester.Like(job), queue.Name) <= 0)
                return names.Current;
        }

        return default;
    }

    private void CountLeased(QueueState queue, in JobRecord job, int jobs)
    {
        for (var names = new LimitNames(_jobs.LimitsOf(job)); names.MoveNext(); )
            queue.Limited.Counts.AddLeased(_state.NumberOf(names.Current), jobs);
    }

    private TreeEntry EntryOf(in JobRecord job, long slot)
    {
        bool isReturned = job.Has(JobFlags.Returned);
        long turn = isReturned ? (long)job.Sequence & ((1L << TurnBits) - 1) : (1L << TurnBits) | (long)job.Previous;
        return new TreeEntry(
            _state.NumberOf(_jobs.LimitsOf(job)),
            ((long)(JobLimits.MaxPriority - job.Priority) << (TurnBits + 1)) | turn,
            slot
        );
    }

    private void OpenOrHold(QueueState queue, in TreeEntry first, in JobRecord job)
    {
        queue.Limited.AddHead(first, LimitNames.Count(_jobs.LimitsOf(job)) > 1);
        ReadOnlySpan<byte> full = FirstWithoutPermit(queue, job);
        // If the exhausted limit is managed by another shard, let lease requests keep trying the jobs that wait for it, because
        // only such an attempt requests a permit from that shard.
        if (full.IsEmpty || _uses.Loans.HasRemoteHome(full))
            queue.Limited.Open(first);
        else
            Hold(queue, first, full);
    }

    private void Hold(QueueState queue, in TreeEntry first, ReadOnlySpan<byte> full)
    {
        long limit = _state.NumberOf(full);
        queue.Limited.Hold(limit, first);
        _uses.Hold(full, queue.Page, _entry.Now);
    }

    /// <summary>
    /// Unregisters a wait list (the ready jobs that need the same limits) when its first job changes or it is re-evaluated.
    /// Returns true if the list was open, meaning that lease requests could try it, and false if it was waiting for an exhausted
    /// limit.
    /// </summary>
    /// <param name="first">The head of the wait list.</param>
    /// <param name="job">Any job with the same limits. The head itself may have unsaved changes.</param>
    private bool Close(QueueState queue, in TreeEntry first, in JobRecord job)
    {
        if (queue.Limited.Close(first))
            return true;
        for (var names = new LimitNames(_jobs.LimitsOf(job)); names.MoveNext(); )
        {
            long limit = _state.NumberOf(names.Current);
            if (!queue.Limited.RemoveHold(limit, first))
                continue;
            if (!queue.Limited.TryFirstHeld(limit, out _))
                _uses.RemoveHold(limit, queue.Page, _entry.Now);
            return false;
        }

        Primitives.Invariant.Broken("every wait list is either open or held");
        return false;
    }

    /// <summary>
    /// For each of the job's limits, wakes the next list of ready jobs that the limit is blocking, so that lease requests
    /// consider that list again. If the limit has no free permit, this is deferred until it has one. Called after a lease request
    /// has tried the job's own list, so that the lists are woken one at a time.
    /// </summary>
    private void OpenSuccessors(QueueState queue, in JobRecord job)
    {
        for (var names = new LimitNames(_jobs.LimitsOf(job)); names.MoveNext(); )
        {
            long limit = _state.NumberOf(names.Current);
            if (!queue.Limited.TryFirstHeld(limit, out _))
                continue;
            if (HasPermitForHeld(queue, names.Current) || IsWorthFetching(queue, names.Current))
                OpenNext(queue, limit);
            else
                _uses.Hold(names.Current, queue.Page, _entry.Now);
        }
    }

    private bool HasPermitForHeld(QueueState queue, ReadOnlySpan<byte> name) =>
        _uses.FreePermits(name, _entry.Now, new(Priority: HeldPriority(queue, _state.NumberOf(name))), queue.Name) > 0;

    private static int PriorityOf(in TreeEntry job) => JobLimits.MaxPriority - (int)(job.Minor >> (TurnBits + 1));

    /// <summary>Returns whether the limit's home shard may have a permit, and has not been asked for it yet.</summary>
    private bool IsWorthFetching(QueueState queue, ReadOnlySpan<byte> name) =>
        _uses.Loans.HasRemoteHome(name) && _uses.Read(name, _entry.Now).Requested == 0 && !Fetches.IsExhausted(queue, name);

    private void OpenNext(QueueState queue, long limit)
    {
        if (!queue.Limited.TryFirstHeld(limit, out TreeEntry held))
            return;
        queue.Limited.RemoveHold(limit, held);
        if (!queue.Limited.TryFirstHeld(limit, out _))
            _uses.RemoveHold(limit, queue.Page, _entry.Now);
        queue.Limited.Open(held);
    }
}
