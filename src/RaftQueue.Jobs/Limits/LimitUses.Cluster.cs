using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Implements limits with <c>scope: cluster</c>. The shard that a limit's name hashes to is its home shard, which lends permits
/// to the others. A lent permit counts against the concurrency until it is returned, and against the rate until one interval
/// after its use is reported, so neither is exceeded however late a message is. Messages carry increments, so their order does
/// not matter. <para>To prevent deadlock, jobs that need several limits acquire them in the order of their names: a permit that
/// is reserved for a job can still be lent to another shard while that job lacks a permit of an earlier limit. A permit of the
/// job's first limit is kept longer than the others, so that two shards that each hold some of the permits do not swap them
/// forever.</para>
/// </summary>
internal sealed partial class LimitUses
{
    // Added to a shard id in the index of waiters, to distinguish it from a queue's page number, which is always smaller.
    private const long FirstShard = 1L << 40;

    /// <summary>
    /// How long a shard keeps unused permits of a cluster-wide limit, which it borrowed from the shard that manages the limit
    /// (the home shard). It is also the maximum time that a lease request waits for the home shard to respond.
    /// </summary>
    private const long UnusedMs = 1_000;

    /// <summary>
    /// How long a shard keeps permits of a cluster-wide limit that it borrowed from another shard for a lease request, if they
    /// arrived after the request had ended. The worker's next request can then use them.
    /// </summary>
    private const long NextPollMs = 5 * UnusedMs;

    /// <summary>A request for permits that has had no response for this long is repeated.</summary>
    private const long RequestRetryMs = 60_000;

    /// <summary>
    /// How long the shard that manages a cluster-wide limit offers a free permit to its own workers before lending it to another
    /// shard.
    /// </summary>
    private const long OwnTurnMs = 20;

    /// <summary>
    /// A shard borrows extra rate permits in advance, about as many as it used within this time, so that jobs need not wait for
    /// the round trip to the shard that manages the limit.
    /// </summary>
    private const long PrefetchMs = 100;

    /// <summary>
    /// Returns whether the limit is cluster-wide and is managed by another shard (its home), from which this shard must borrow
    /// permits.
    /// </summary>
    public bool HasRemoteHome(ReadOnlySpan<byte> name) =>
        state.Limits.For(name) is { IsClusterWide: true } && state.Settings.Shards > 1 && !state.IsOwn(name);

    /// <summary>
    /// Requests permits from the shard that manages a cluster-wide limit, because a worker could start <c>permits</c> jobs. Does
    /// nothing unless another shard manages the limit.
    /// </summary>
    public void Request(ReadOnlySpan<byte> name, long permits, long now)
    {
        if (!HasRemoteHome(name))
            return;
        Limit allowed = state.Limits.For(name)!;
        long limit = state.NumberOf(name);
        long slot = FindOrCreate(limit, name);
        LimitUse use = _slab.Read<LimitUse>(slot);
        long usable = Math.Min(allowed.Concurrency - use.Running ?? permits, allowed.Rate?.Burst ?? permits);
        use.AwaitsWorker = use.Borrowed == 0;
        _slab.Write(slot, use with { Wanted = Math.Max(use.Wanted, Math.Min(permits, usable)) });
        ScheduleCheck(limit, slot, now);
    }

    /// <summary>
    /// Returns whether this shard requested permits less than <see cref="UnusedMs"/> ago and the limit's home shard has not
    /// responded yet.
    /// </summary>
    public bool AwaitsResponse(long limit, long now) =>
        TryFind(limit, out long slot)
        && _slab.Read<LimitUse>(slot) is { AwaitsResponse: true } use
        && now < use.RequestedAt + UnusedMs;

    /// <summary>
    /// Applies another shard's message about a cluster-wide limit. Either the shard that owns the limit lends permits to this
    /// shard, or a shard that borrows from this one reports its usage and may request more permits.
    /// </summary>
    public void Receive(scoped in LimitPermitCommand message, long now)
    {
        long limit = state.NumberOf(message.Name);
        long slot = FindOrCreate(limit, message.Name);
        if (message.Lent is { } lent)
            Borrow(slot, lent, now);
        else
            ApplyReport(limit, slot, message, now);
        ScheduleCheck(limit, slot, now);
    }

    private void Borrow(long slot, long permits, long now)
    {
        LimitUse use = _slab.Read<LimitUse>(slot);
        use.Borrowed += permits;
        use.Spare += permits;
        if (permits > 0)
            use.BorrowedAt = now;
        if (permits > 0 && use.AwaitsResponse)
            use.AwaitsWorker = false;
        use.Requested = Math.Max(0, use.Requested - permits);
        use.RequestedAt = now;
        use.AwaitsResponse = false;
        UseSpares(ref use);
        _slab.Write(slot, use);
    }

    private void ApplyReport(long limit, long slot, scoped in LimitPermitCommand report, long now)
    {
        // The counts are clamped, because a report can be applied twice if the cluster was down for longer than duplicates are
        // remembered.
        LimitUse use = _slab.Read<LimitUse>(slot);
        use.Lent = Math.Max(0, use.Lent - report.Unused - report.Released);
        use.Unreported = Math.Max(0, use.Unreported - report.Unused - report.Started);
        if (state.Limits.For(report.Name) is { Rate: { } rate } allowed)
        {
            if (report.Started > 0)
                AddStarts(ref use, allowed, report.Started, now);
            AddDebt(ref use, rate, -report.Unused, now);
        }

        _slab.Write(slot, use);
        if (report.Requested == 0)
            return;
        var request = new TreeEntry(limit, FirstShard + report.From.Value, report.Requested);
        if (TryFindWaiting(limit, request.Minor - 1, out TreeEntry earlier) && earlier.Minor == request.Minor)
        {
            _index.Remove(earlier);
            _index.Insert(request with { Value = Math.Min(int.MaxValue, earlier.Value + request.Value) });
            return;
        }

        // Respond immediately to another shard's new request for permits, even if none are free, because a lease request with
        // waitMs 0 may be waiting for the response.
        Lend(slot, report.Name, request, Holds(limit) ? 0 : Math.Max(0, FreePermits(report.Name, now)), now);
    }

    /// <summary>
    /// Lends up to <paramref name="free"/> permits of a cluster-wide limit to the shard that requested them. If it requested
    /// more, the remainder is queued. The request must not be queued already.
    /// </summary>
    private void Lend(long slot, ReadOnlySpan<byte> name, in TreeEntry request, long free, long now)
    {
        long permits = Math.Min(request.Value, free);
        if (permits < request.Value)
            _index.Insert(request with { Value = request.Value - permits });
        LimitUse use = _slab.Read<LimitUse>(slot);
        use.Lent += permits;
        use.Unreported += permits;
        if (state.Limits.For(name)?.Rate is { } rate)
            AddDebt(ref use, rate, permits, now);
        _slab.Write(slot, use);
        Send(new ShardId((ushort)(request.Minor - FirstShard)), new LimitPermitCommand { Name = name, Lent = permits });
        ScheduleCheck(request.Major, slot, now);
    }

    /// <summary>
    /// Sends one message to the shard that manages a cluster-wide limit, with the numbers of permits that this shard has used, is
    /// returning and is requesting. Sends nothing if all are zero.
    /// </summary>
    private void ReportToHome(ref LimitUse use, ReadOnlySpan<byte> name, bool holdsJobs, long now)
    {
        var report = new LimitPermitCommand
        {
            Name = name,
            Started = use.Started,
            Released = Math.Max(0, use.Borrowed - use.Running) - use.Spare,
            Unused = use.Spare > 0 && now >= use.BorrowedAt + KeepSparesMs(use, name) + state.LeaseDelayMs ? use.Spare : 0,
        };
        use.Borrowed -= report.Released + report.Unused;
        use.Spare -= report.Unused;
        if (now >= use.RequestedAt + RequestRetryMs)
            use.Requested = 0;
        long wanted = Math.Max(use.Wanted, holdsJobs ? 1 : 0);
        (use.Started, use.Wanted) = (0, 0);
        if (wanted > 0 && HasRemoteHome(name))
        {
            // Request extra permits for running jobs that have none, because they were leased before the limit was set. Those
            // jobs use up the first permits that arrive.
            wanted += Math.Max(0, use.Running - use.Borrowed) + (holdsJobs && use.Claim.ReservesSlot ? 1 : 0);
            report.Requested = Math.Max(0, wanted - use.Spare - use.Requested);
            if (report.Requested > 0 && use.Requested == 0)
                (use.RequestedAt, use.AwaitsResponse) = (now, true);
            use.Requested += report.Requested;
        }

        if (report is not { Requested: 0, Started: 0, Unused: 0, Released: 0 })
            Send(state.ShardOf(name), report);
    }

    /// <summary>
    /// Returns how long this shard keeps unused permits that it borrowed for a cluster-wide limit, before returning them to the
    /// shard that manages the limit. The result is a multiple of <see cref="UnusedMs"/>, the interval at which a timer checks for
    /// unused permits.
    /// </summary>
    private long KeepSparesMs(in LimitUse use, ReadOnlySpan<byte> name)
    {
        if (use.AwaitsWorker)
            return NextPollMs;
        return use.Claim != default && IsFirstOfSeveral(use.Claim, name) ? 2 * UnusedMs : UnusedMs;
    }

    /// <summary>
    /// Records that a worker has requested jobs since this shard borrowed permits of a cluster-wide limit from another shard. The
    /// permits no longer need to be kept for that worker, so any that remain unused are returned after <c>UnusedMs</c>.
    /// </summary>
    private static void NoteWorker(ref LimitUse use, long now)
    {
        if (use is { AwaitsWorker: true, Spare: > 0 })
            (use.BorrowedAt, use.AwaitsWorker) = (now, false);
    }

    /// <summary>
    /// Returns whether the job in <c>claim</c>, which is waiting for permits, needs several cluster-wide limits and <c>name</c>
    /// sorts first among them. Jobs acquire such limits in name order to prevent deadlock.
    /// </summary>
    private bool IsFirstOfSeveral(in PermitClaim claim, ReadOnlySpan<byte> name)
    {
        bool hasLater = false;
        for (var names = new LimitNames(state.AllLimitsOf(state.Jobs.Load(claim.Slot))); names.MoveNext(); )
        {
            if (state.Limits.For(names.Current) is not { IsClusterWide: true })
                continue;
            int order = names.Current.SequenceCompareTo(name);
            if (order < 0)
                return false;
            hasLater |= order > 0;
        }

        return hasLater;
    }

    /// <summary>
    /// Returns whether the job in <c>claim</c> still needs a permit from another shard for a limit whose name sorts before
    /// <paramref name="name"/>. Limits are acquired in name order to prevent deadlock.
    /// </summary>
    private bool LacksEarlierPermit(in PermitClaim claim, ReadOnlySpan<byte> name, long now)
    {
        for (var names = new LimitNames(state.AllLimitsOf(state.Jobs.Load(claim.Slot))); names.MoveNext(); )
        {
            if (names.Current.SequenceCompareTo(name) >= 0 || !HasRemoteHome(names.Current))
                continue;
            if (FreePermits(names.Current, now, claim.Sequence) <= 0)
                return true;
        }

        return false;
    }

    /// <summary>
    /// Assigns unused borrowed permits to running jobs that have no permit, such as jobs that were leased before the limit was
    /// set.
    /// </summary>
    private static void UseSpares(ref LimitUse use)
    {
        long used = Math.Max(0, use.Spare - Math.Max(0, use.Borrowed - use.Running));
        use.Spare -= used;
        use.Started += used;
    }

    /// <summary>
    /// Returns how many permits to borrow in advance, based on recent job starts. The result is 0 if only one job started
    /// recently, so that a slow worker does not withhold permits from other shards.
    /// </summary>
    private long PermitsToPrefetch(in LimitUse use, Limit allowed, long now) =>
        Math.Min(StartsSince(use, now - PrefetchMs) - 1, allowed.Concurrency / 2 ?? long.MaxValue);

    private void Send(ShardId to, scoped LimitPermitCommand message)
    {
        message.From = state.Shard;
        using var body = new PooledBuffer();
        message.WriteContent(new MessagePackWriter(body));
        state.Send(to, CommandType.LimitPermits, body.WrittenSpan);
    }
}
