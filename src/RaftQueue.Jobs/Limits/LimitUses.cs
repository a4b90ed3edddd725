using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;

namespace RaftQueue.Jobs;

/// <summary>Tracks the usage of each named limit, and the queues in which it holds jobs back.</summary>
internal sealed partial class LimitUses(ShardState state, int header, BlobStore blobs)
{
    private static readonly byte[] NoStarts = new byte[Unsafe.SizeOf<StartHistory>()];

    private readonly RecordSlab _slab = new(state.Pages, PageNumber.Root, header, LimitUse.StoredBytes);

    // The index has three kinds of entries. (limit, 0, slot) locates the limit's usage record. (limit, queue page, flag) marks a
    // queue whose jobs are waiting for the limit; the flag is 1 if the whole queue waits and 0 if only some of its wait lists do.
    // (limit, shard, count) records how many permits another shard has requested.
    private readonly OrderedTree _index = new(state.Pages, PageNumber.Root, header + RecordSlab.HeaderSize);

    public PermitLoans Loans => field ??= new PermitLoans(state, this, _slab, _index);

    /// <summary>What the other shards may read, or null if there are none.</summary>
    public FullLimits? Full { get; private set; }

    /// <summary>Returns how many more jobs may start now; zero or less means none.</summary>
    /// <param name="now">The current time in Unix milliseconds.</param>
    /// <param name="queue">The requesting queue's name, empty for another shard, or null to ignore whose turn it is.</param>
    public long FreePermits(ReadOnlySpan<byte> name, long now, PermitRequester requester = default, byte[]? queue = null) =>
        state.Limits.For(name) is null ? long.MaxValue : FreeIn(Read(name, now, requester, queue), name, now);

    /// <summary>Returns how many more jobs a configured limit allows to start with this usage.</summary>
    public long FreeIn(in LimitUse use, ReadOnlySpan<byte> name, long now)
    {
        Limit allowed = state.Limits.For(name)!;
        return Math.Min(FreeSlots(use, allowed, name), FreeStarts(use, allowed, name, now));
    }

    /// <summary>
    /// Returns how many more jobs the named limit's concurrency allows to start. Unlike <see cref="FreePermits"/>, it ignores the
    /// rate.
    /// </summary>
    public long FreeSlots(ReadOnlySpan<byte> name, long now, PermitRequester requester) =>
        state.Limits.For(name) is { } allowed ? FreeSlots(Read(name, now, requester), allowed, name) : long.MaxValue;

    /// <summary>
    /// Returns whether the API should report the limit as holding jobs back. If another shard manages the limit, having no
    /// permits from that shard does not count until this shard has requested some, or a read sees that none is free.
    /// </summary>
    public bool IsShownAsFull(ReadOnlySpan<byte> name, long now, byte[] queue, PermitRequester requester = default)
    {
        if (FreePermits(name, now, requester, queue) > 0)
            return false;
        if (!Loans.HasRemoteHome(name))
            return true;
        LimitUse use = Read(name, now, requester);
        return use.Requested > 0
            || use.Spare > 0
            || use.Running >= state.Limits.For(name)!.Concurrency
            || state.FullLimitsOf?.Invoke(state.ShardOf(name))?.Contains(name, now) == true;
    }

    /// <summary>Returns when a configured limit will have a free permit if its usage does not change.</summary>
    public long FullUntilMs(ReadOnlySpan<byte> name, long now)
    {
        LimitUse use = Read(name, now);
        Limit allowed = state.Limits.For(name)!;
        return FreeIn(use, name, now) > 0 ? now
            : FreeSlots(use, allowed, name) <= 0 ? long.MaxValue
            : PermitsAt(use, allowed.Rate!, use.Claim.ReservesStart ? 2 : 1, now) ?? long.MaxValue;
    }

    public void BeginPublishing()
    {
        Full = new FullLimits(state);
        TreeEntry last = default;
        for (int count = 0; count < FullLimits.MaxCount && _index.TryNext(last, out TreeEntry next); count++, last = next)
            Full.MarkUsed(next.Major);
        Full.Publish();
    }

    /// <summary>
    /// Returns whether the rate limit will have no free permit within <paramref name="durationMs"/>. For a cluster-wide limit,
    /// only the shard that manages the limit knows all job starts. Any other shard therefore also returns true if the rate's
    /// interval exceeds that duration and the shard's request for permits has been pending for that long.
    /// </summary>
    public bool IsRateExhaustedFor(ReadOnlySpan<byte> name, long durationMs, long now)
    {
        if (state.Limits.For(name)?.Rate is not { } rate)
            return false;
        LimitUse use = Read(name, now);
        return PermitsLeft(use with { Unreported = 0 }, rate, now + durationMs) <= 0
            || (rate.PerMs > durationMs && use is { Spare: 0, Requested: > 0 } && now >= use.RequestedAt + durationMs);
    }

    public bool IsEmpty => !_index.TryNext(default, out _);

    /// <summary>Returns whether another queue or shard may be waiting for a job under this limit to end.</summary>
    public bool IsContended(ReadOnlySpan<byte> name, uint queuePage)
    {
        if (FreeSlots(name, state.Now, requester: default) > 0)
            return false;
        long limit = state.NumberOf(name);
        return Loans.HasRemoteHome(name)
            || (TryFindWaiting(limit, 0, out TreeEntry first) && first.Minor != queuePage)
            || TryFindWaiting(limit, queuePage, out _);
    }

    /// <summary>Returns the number of leased jobs of this shard that need the limit.</summary>
    public long Running(long limit) => TryFind(limit, out long slot) ? _slab.Read<LimitUse>(slot).Running : 0;

    /// <summary>Acquires a permit of a named limit for a job that starts.</summary>
    /// <param name="now">The current time in Unix milliseconds.</param>
    /// <param name="backlog">
    /// The number of ready jobs that may start next. If another shard owns the limit, this bounds how many permits are requested
    /// in advance.
    /// </param>
    public void Start(ReadOnlySpan<byte> name, QueueState queue, long now, long backlog)
    {
        long limit = state.NumberOf(name);
        long slot = FindOrCreate(limit, name);
        LimitUse use = _slab.Read<LimitUse>(slot);
        bool endsTurn = use.TurnUntilMs != 0 && use.TurnQueue == state.NumberOf(queue.Name);
        if (endsTurn)
            (use.TurnQueue, use.TurnUntilMs) = (0, 0);
        if (state.Limits.For(name) is { Rate: { } rate } allowed)
        {
            AddDebt(ref use, rate, 1, now);
            AddStarts(ref use, allowed, 1, now);
            if (Loans.HasRemoteHome(name))
                use.Wanted = Math.Max(use.Wanted, Math.Min(backlog, Loans.PermitsToPrefetch(use, allowed, now)));
        }

        _slab.Write(slot, use);
        state.Entry.Output.Permits.Add(new PermitEvent(PermitEventKind.Taken, limit, queue.Page.Value));
        AddRunning(name, 1, now);
        if (endsTurn)
            ScheduleCheck(limit, slot, now);
    }

    /// <summary>Applies a <see cref="ReserveTurnCommand"/>.</summary>
    public ResultCode ReserveTurn(ReadOnlySpan<byte> body, long now)
    {
        if (ReserveTurnCommand.Read(body) is not { } turn)
            return ResultCode.InvalidCommand;
        long limit = state.NumberOf(turn.Limit);
        long slot = FindOrCreate(limit, turn.Limit);
        LimitUse use = _slab.Read<LimitUse>(slot);
        (use.TurnQueue, use.TurnUntilMs) = (state.NumberOf(turn.Queue), Math.Min(now + turn.DurationMs, JobLimits.MaxTimeMs));
        _slab.Write(slot, use);
        ScheduleCheck(limit, slot, now);
        return ResultCode.Ok;
    }

    /// <summary>
    /// Adjusts the number of leased jobs that count against a named limit's concurrency, without counting a job start against its
    /// rate.
    /// </summary>
    public void AddRunning(ReadOnlySpan<byte> name, long jobs, long now)
    {
        if (jobs == 0)
            return;
        long limit = state.NumberOf(name);
        long slot = FindOrCreate(limit, name);
        LimitUse use = _slab.Read<LimitUse>(slot);
        use.Running += jobs;
        Primitives.Invariant.That(use.Running >= 0, "a permit is released only once");
        PermitLoans.UseSpares(ref use, jobs);
        _slab.Write(slot, use);
        if (use.Borrowed > 0 || use.Claim.ReservesSlot || (jobs < 0 ? Holds(limit) : Loans.MissingPermits(use, name) > 0))
            ScheduleCheck(limit, slot, now);
        else if (jobs < 0)
            SetTimerOrFree(limit, slot, now);
    }

    /// <summary>
    /// Registers the queue as waiting for the limit, so that the limit's timer wakes the queue when a permit becomes free.
    /// </summary>
    public void Hold(ReadOnlySpan<byte> name, PageNumber queue, long now, bool isWholeQueue = false)
    {
        long limit = state.NumberOf(name);
        long slot = FindOrCreate(limit, name);
        _index.Insert(new TreeEntry(limit, queue.Value, isWholeQueue ? 1 : 0));
        if (Loans.HasRemoteHome(name))
            ScheduleCheck(limit, slot, now);
        else
            SetTimerOrFree(limit, slot, now);
    }

    /// <summary>Stops the queue from waiting for a free permit of the limit, undoing <see cref="Hold"/>.</summary>
    public void RemoveHold(long limit, PageNumber queue, long now, bool isWholeQueue = false)
    {
        _index.Remove(new TreeEntry(limit, queue.Value, isWholeQueue ? 1 : 0));
        if (!Holds(limit) && TryFind(limit, out long slot))
            SetTimerOrFree(limit, slot, now);
    }

    /// <summary>
    /// Returns the claim on this limit. A claim lets a job that needs permits from several limits reserve one from this limit, so
    /// that the job is not starved. Returns the default value if there is no claim or it has expired.
    /// </summary>
    public PermitClaim ClaimOn(ReadOnlySpan<byte> name, long now) => Read(name, now).Claim;

    public void SetClaim(ReadOnlySpan<byte> name, PermitClaim claim, long now)
    {
        long limit = state.NumberOf(name);
        long slot = FindOrCreate(limit, name);
        LimitUse use = _slab.Read<LimitUse>(slot);
        bool changesCapacity = (use.Claim.ReservesSlot, use.Claim.ReservesStart) != (claim.ReservesSlot, claim.ReservesStart);
        use.Claim = claim;
        _slab.Write(slot, use);
        if (changesCapacity)
            ScheduleCheck(limit, slot, now);
        else
            SetTimerOrFree(limit, slot, now);
    }

    /// <summary>
    /// After a limit setting has changed, schedules a new check of all jobs that are waiting for a limit. Also drops all permit
    /// reservations until lease requests renew them.
    /// </summary>
    public void ReevaluateAll(long now)
    {
        for (TreeEntry last = default; _index.TryNext(last, out TreeEntry next); last = next)
        {
            if (next.Minor != 0)
                continue;
            Full?.MarkUsed(next.Major);
            LimitUse use = _slab.Read<LimitUse>(next.Value);
            if (use.Claim != default)
                _slab.Write(next.Value, use with { Claim = default });
            if (Holds(next.Major) || (use.Running > use.Borrowed && Loans.MissingPermits(use, NameOf(use)) > 0))
                ScheduleCheck(next.Major, next.Value, now);
        }
    }

    /// <summary>
    /// Handles the timer of a named limit. For a cluster-wide limit, reports usage to the shard that owns the limit if necessary.
    /// Then offers a free permit to the next waiting queue or shard, and sets the timer again if there is more to do.
    /// </summary>
    public Offer OnTimer(in TreeEntry timer, long now)
    {
        long slot = timer.Value;
        long limit = timer.Minor & TreeEntry.MaxMajor;
        Full?.MarkUsed(limit);
        LimitUse use = _slab.Read<LimitUse>(slot);
        byte[] name = NameOf(use);
        state.Timers.Remove(timer);
        use.TimerAt = 0;
        if (use.Claim.UntilMs <= now)
            use.Claim = default;
        if (use.TurnUntilMs <= now)
            (use.TurnQueue, use.TurnUntilMs) = (0, 0);
        bool waits = TryFindWaiting(limit, use.LastOffered, out TreeEntry waiting) || TryFindWaiting(limit, 0, out waiting);
        Loans.ReportToHome(ref use, name, waits, now);
        _slab.Write(slot, use);
        var offer = new Offer(limit, use.Claim.ReservesSlot ? use.Claim.Slot : 0);
        long free = waits ? FreePermits(name, now, queue: []) : 0;
        if (free <= 0 && use.TurnUntilMs != 0 && TryFindQueue(limit, use.TurnQueue, out TreeEntry holder))
            (waiting, free) = (holder, FreePermits(name, now));
        if (free <= 0 && use.Claim.ReservesSlot && TryFindOutranking(name, use.Claim, now, out TreeEntry urgent))
            (waiting, free) = (urgent, 1);
        if (
            waits
            && free <= 0
            && use.Claim.ReservesSlot
            && (waiting.Minor >= PermitLoans.FirstShard || TryFindWaiting(limit, PermitLoans.FirstShard - 1, out waiting))
            && Loans.Claims.LacksEarlierPermit(use.Claim, name, now)
        )
        {
            free = FreePermits(name, now, new(use.Claim.Sequence));
        }

        if (free <= 0)
        {
            SetTimerOrFree(limit, slot, now);
            return offer;
        }

        _slab.Write(slot, use with { LastOffered = waiting.Minor });
        _index.Remove(waiting);
        if (waiting.Minor >= PermitLoans.FirstShard)
        {
            Loans.Lend(slot, name, waiting, free, now);
            return offer;
        }

        ScheduleCheck(
            limit,
            slot,
            TryFindWaiting(limit, PermitLoans.FirstShard - 1, out _) ? now + PermitLoans.OwnTurnMs + state.LeaseDelayMs : now
        );
        return offer with { Queue = new PageNumber((uint)waiting.Minor), IsWholeQueue = waiting.Value == 1 };
    }

    /// <summary>
    /// Returns the limit's usage as a job sees it. A permit reservation is omitted if it has expired, or if that job may use the
    /// reserved permit. Another queue's turn appears as a reservation, but yields to a job's reservation, because they would
    /// otherwise withhold the last permit from each other.
    /// </summary>
    public LimitUse Read(ReadOnlySpan<byte> name, long now, PermitRequester requester = default, byte[]? queue = null)
    {
        if (!TryFind(state.NumberOf(name), out long slot))
            return default;
        LimitUse use = _slab.Read<LimitUse>(slot);
        PermitClaim claim = use.Claim.UntilMs > now && !Outranks(requester.Priority, use.Claim) ? use.Claim : default;
        bool isOwn = claim.Sequence == requester.Sequence;
        bool isWithheld = use.TurnUntilMs > now && queue is not null && use.TurnQueue != state.NumberOf(queue);
        use.Claim = (isOwn ? default : claim) with
        {
            ReservesSlot = claim.ReservesSlot ? !isOwn : isWithheld,
            ReservesStart = claim.ReservesStart ? !isOwn : isWithheld,
        };
        return use;
    }

    /// <summary>Returns whether jobs of this priority may use the permit that an unexpired claim reserves.</summary>
    public bool Outranks(int priority, in PermitClaim claim) =>
        priority > 0
        && claim.ReservesSlot
        && !ReservationReplay.IgnoresPriority(state)
        && priority > state.Jobs.Load(claim.Slot).Priority;

    /// <summary>Finds a waiting queue that can use the reserved permit now.</summary>
    private bool TryFindOutranking(byte[] name, in PermitClaim claim, long now, out TreeEntry waiting)
    {
        long limit = state.NumberOf(name);
        waiting = new TreeEntry(limit, 0, TreeEntry.MaxValue);
        if (!Outranks(JobLimits.MaxPriority, claim) || FreePermits(name, now, new(claim.Sequence)) <= 0)
            return false;
        for (
            TreeEntry last = waiting;
            _index.TryNext(last, out waiting) && waiting.Major == limit && waiting.Minor < PermitLoans.FirstShard;
            last = waiting
        )
        {
            QueueState queue = state.Queues.At((uint)waiting.Minor);
            int priority = waiting.Value == 1 ? LimitedJobs.NextPriority(state, queue) : LimitedJobs.HeldPriority(queue, limit);
            if (Outranks(priority, claim) && FreePermits(name, now, new(Priority: priority), queue.Name) > 0)
                return true;
        }

        return false;
    }

    /// <summary>Finds the waiting queue whose name has this number.</summary>
    private bool TryFindQueue(long limit, long queue, out TreeEntry waiting)
    {
        waiting = default;
        while (TryFindWaiting(limit, waiting.Minor, out waiting) && waiting.Minor < PermitLoans.FirstShard)
        {
            if (state.NumberOf(state.Queues.At((uint)waiting.Minor).Name) == queue)
                return true;
        }

        return false;
    }

    private long FreeSlots(in LimitUse use, Limit allowed, ReadOnlySpan<byte> name)
    {
        if (allowed.Concurrency is not { } concurrency)
            return long.MaxValue;
        long free = concurrency - use.Running - use.Lent;
        return (Loans.HasRemoteHome(name) ? Math.Min(free, use.Spare) : free) - (use.Claim.ReservesSlot ? 1 : 0);
    }

    private long FreeStarts(in LimitUse use, Limit allowed, ReadOnlySpan<byte> name, long now)
    {
        if (allowed.Rate is not { } rate)
            return long.MaxValue;
        long free = PermitsLeft(use, rate, now);
        return (Loans.HasRemoteHome(name) ? Math.Min(free, use.Spare) : free) - (use.Claim.ReservesStart ? 1 : 0);
    }

    public bool Holds(long limit) => TryFindWaiting(limit, 0, out _);

    /// <summary>Finds the next queue or shard that is waiting for a permit.</summary>
    public bool TryFindWaiting(long limit, long after, out TreeEntry waiting) =>
        _index.TryNext(new TreeEntry(limit, after, TreeEntry.MaxValue), out waiting) && waiting.Major == limit;

    public bool TryFind(long limit, out long slot)
    {
        bool isFound =
            _index.TryNext(new TreeEntry(limit, 0, 0), out TreeEntry entry) && entry.Major == limit && entry.Minor == 0;
        slot = isFound ? entry.Value : 0;
        Full?.MarkUsed(limit);
        return isFound;
    }

    public long FindOrCreate(long limit, ReadOnlySpan<byte> name)
    {
        if (TryFind(limit, out long slot))
            return slot;
        slot = _slab.Allocate();
        _slab.Write(slot, new LimitUse { Name = blobs.Write(name) });
        _index.Insert(new TreeEntry(limit, 0, slot));
        return slot;
    }

    private void Free(long limit, long slot, in LimitUse use)
    {
        blobs.Free(use.Name);
        if (!use.Starts.IsNone)
            blobs.Free(use.Starts);
        _index.Remove(new TreeEntry(limit, 0, slot));
        _slab.Free(slot);
    }

    /// <summary>
    /// Sets the limit's timer for the next time at which its usage must be checked, or frees its usage record if that no longer
    /// affects any job.
    /// </summary>
    private void SetTimerOrFree(long limit, long slot, long now)
    {
        LimitUse use = _slab.Read<LimitUse>(slot);
        RateLimit? rate = state.Limits.For(NameOf(use))?.Rate;
        bool holds = Holds(limit);
        if (use.Claim != default)
            ScheduleCheck(limit, slot, Math.Max(now, use.Claim.UntilMs));
        if (use.TurnUntilMs != 0)
            ScheduleCheck(limit, slot, Math.Max(now, use.TurnUntilMs));
        if (use.Spare > 0)
            ScheduleCheck(limit, slot, now + PermitLoans.UnusedMs - ((now - use.BorrowedAt) % PermitLoans.UnusedMs));
        if (use.AwaitsResponse)
            ScheduleCheck(limit, slot, Math.Max(now, use.RequestedAt + PermitLoans.ResponseTimeoutMs));
        if (rate is not null && (use.Claim.ReservesSlot || use.TurnUntilMs != 0))
            AwaitPermits(limit, slot, rate, 1, now);
        if (rate is not null && holds)
            AwaitPermits(limit, slot, rate, use.Claim.ReservesStart || use.TurnUntilMs != 0 ? 2 : 1, now);
        if (holds || use is not { Running: 0, Lent: 0, Unreported: 0, Borrowed: 0, Requested: 0 })
            return;

        // Keep the record until the last job start has left the rate's interval, because it counts against the rate until then.
        long until = rate is not null && !use.Starts.IsNone ? FewerFrom(use, 1, rate.PerMs) : 0;
        if (until > now)
            ScheduleCheck(limit, slot, until);
        else if (_slab.Read<LimitUse>(slot).TimerAt == 0)
            Free(limit, slot, use);
    }

    /// <summary>
    /// Sets the limit's timer for when its rate limit will allow <c>permits</c> jobs to start. Does nothing if it already allows
    /// them, or if the passage of time alone cannot make it allow them.
    /// </summary>
    private void AwaitPermits(long limit, long slot, RateLimit rate, long permits, long now)
    {
        if (PermitsAt(_slab.Read<LimitUse>(slot), rate, permits, now) is { } at)
            ScheduleCheck(limit, slot, at);
    }

    private long? PermitsAt(in LimitUse use, RateLimit rate, long permits, long now)
    {
        long fewerThan = rate.Permits - use.Unreported - (permits - 1);
        if (PermitsLeft(use, rate, now) >= permits || fewerThan <= 0 || permits > rate.Burst)
            return null;
        long inBucket = now + rate.MsUntilNext(DebtOf(use, rate, now) + ((permits - 1) * rate.PerMs));
        long inSpan = use.Starts.IsNone ? 0 : FewerFrom(use, fewerThan, rate.PerMs);
        return Math.Max(now + 1, Math.Max(inBucket, inSpan));
    }

    /// <summary>Sets the limit's timer to fire at <c>at</c>, unless it is already set to fire by then.</summary>
    public void ScheduleCheck(long limit, long slot, long at)
    {
        Full?.MarkUsed(limit);
        LimitUse use = _slab.Read<LimitUse>(slot);
        if (use.TimerAt != 0 && use.TimerAt <= at)
            return;
        if (use.TimerAt != 0)
            state.Timers.Remove(TimerKind.Limit, use.TimerAt, (ulong)limit, slot);
        use.TimerAt = at;
        state.Timers.Insert(TimerKind.Limit, at, (ulong)limit, slot);
        _slab.Write(slot, use);
    }

    /// <summary>Returns the name of a limit, or null if it has no usage record.</summary>
    public byte[]? NameOf(long limit) => TryFind(limit, out long slot) ? NameOf(_slab.Read<LimitUse>(slot)) : null;

    private byte[] NameOf(in LimitUse use)
    {
        byte[] name = new byte[blobs.Length(use.Name)];
        blobs.Read(use.Name, name);
        return name;
    }

    private long PermitsLeft(in LimitUse use, RateLimit rate, long now) =>
        Math.Min(rate.Permits - use.Unreported - StartsSince(use, now - rate.PerMs), rate.Available(DebtOf(use, rate, now)));

    /// <summary>
    /// Returns how much of the rate's token bucket is currently consumed. An amount left over from an earlier rate setting is
    /// capped at the size of the current bucket.
    /// </summary>
    private static long DebtOf(in LimitUse use, RateLimit rate, long now) =>
        rate.DebtAfter(Math.Min(use.Debt, rate.Burst * rate.PerMs), now - use.DebtAt);

    public static void AddDebt(ref LimitUse use, RateLimit rate, long permits, long now)
    {
        use.Debt = Math.Max(0, DebtOf(use, rate, now) + (Math.Clamp(permits, -rate.Burst, rate.Burst) * rate.PerMs));
        use.DebtAt = now;
    }

    public void AddStarts(ref LimitUse use, Limit allowed, long starts, long now)
    {
        if (use.Starts.IsNone)
            use.Starts = blobs.Write(NoStarts);
        using RecordHandle history = blobs.Pin(use.Starts, PageIntent.Write);
        // A cluster-wide rate limit already loses some throughput in every interval to a round trip between shards. Its histogram
        // of job start times therefore uses twice as many buckets, which reduces the additional loss from rounding those times.
        int groups = allowed.IsClusterWide ? 2 * StartHistory.BucketsPerSpan : StartHistory.BucketsPerSpan;
        MemoryMarshal.AsRef<StartHistory>(history.Bytes).Add(now, allowed.Rate!.PerMs, starts, groups);
    }

    public long StartsSince(in LimitUse use, long fromMs)
    {
        if (use.Starts.IsNone)
            return 0;
        using RecordHandle history = blobs.Pin(use.Starts, PageIntent.Read);
        return MemoryMarshal.AsRef<StartHistory>(history.Bytes).Since(fromMs);
    }

    private long FewerFrom(in LimitUse use, long starts, long spanMs)
    {
        using RecordHandle history = blobs.Pin(use.Starts, PageIntent.Read);
        return MemoryMarshal.AsRef<StartHistory>(history.Bytes).FewerFrom(starts, spanMs);
    }

    /// <summary>Identifies the jobs that may be able to start now that a rate or concurrency limit has been rechecked.</summary>
    /// <param name="Limit">The limit's number.</param>
    /// <param name="ReservedFor">The slot of the job for which a permit is reserved, or 0.</param>
    /// <param name="Queue">The queue that is offered a free permit, or the default value.</param>
    /// <param name="IsWholeQueue">Whether the limit held back the whole queue rather than only some of its jobs.</param>
    public readonly record struct Offer(long Limit, long ReservedFor, PageNumber Queue = default, bool IsWholeQueue = false);
}
