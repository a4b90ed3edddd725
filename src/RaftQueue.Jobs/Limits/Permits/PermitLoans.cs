using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Implements limits with <c>scope: cluster</c>. The shard that a limit's name hashes to is its home shard, which lends permits
/// to the others. A lent permit counts against the concurrency until it is returned, and against the rate until one interval
/// after its use is reported, so neither is exceeded however late a message is. Messages carry increments, so their order does
/// not matter.
/// </summary>
/// <example>
/// A limit has a concurrency of 3, and its home is shard 0. A queue in shard 1 has 20 jobs with that limit. The counters below
/// are fields of each shard's <see cref="LimitUse"/>.
/// <list type="number">
/// <item>A worker asks shard 1 for 5 jobs. The shard has no permit and could use only 3, so <see cref="Fetch"/> requests 3 from
/// shard 0 (<c>Requested</c> = 3). The lease request waits for the response.</item>
/// <item>Shard 0 has 3 free permits, and <see cref="Lend"/> sends them all (<c>Lent</c> = 3). Its own jobs with this limit must
/// now wait. With only 1 free, it would send 1 and queue the request for the other 2.</item>
/// <item>Shard 1 receives them in <see cref="Borrow"/> (<c>Borrowed</c> = 3, <c>Spare</c> = 3, <c>Requested</c> = 0).</item>
/// <item>The lease request gets 3 jobs, and <see cref="UseSpares"/> assigns a permit to each (<c>Running</c> = 3, <c>Spare</c>
/// = 0).</item>
/// <item>The worker acks a job. A loan covers only one job, so <see cref="ReportToHome"/> returns its permit (<c>Borrowed</c> =
/// 2). The permit is free only after shard 0 has applied that message in <see cref="ApplyReport"/>, and shard 1 must borrow it
/// again for another job.</item>
/// </list>
/// <c>NamedLimitClusterTests.AWorkerThatPollsAnotherShardGetsJobsOnEveryPoll</c> runs this example.
/// </example>
/// <param name="slab">The usage records of <paramref name="uses"/>.</param>
/// <param name="index">The index of <paramref name="uses"/>, in which the requests of other shards wait.</param>
internal sealed class PermitLoans(ShardState state, LimitUses uses, RecordSlab slab, OrderedTree index)
{
    // Added to a shard id in the index of waiters, to distinguish it from a queue's page number, which is always smaller.
    public const long FirstShard = 1L << 40;

    /// <summary>
    /// How long a shard keeps unused permits of a cluster-wide limit, which it borrowed from the shard that manages the limit
    /// (the home shard).
    /// </summary>
    public const long UnusedMs = 1_000;

    /// <summary>
    /// A request for permits that has had no response for this long counts as queued. It is never repeated, because messages are
    /// not lost and the home shard adds up a shard's requests.
    /// </summary>
    public const long ResponseTimeoutMs = 60_000;

    /// <summary>
    /// How long the shard that manages a cluster-wide limit offers a free permit to its own workers before lending it to another
    /// shard.
    /// </summary>
    public const long OwnTurnMs = 20;

    /// <summary>
    /// A shard borrows extra rate permits in advance, about as many as it used within this time, so that jobs need not wait for
    /// the round trip to the shard that manages the limit.
    /// </summary>
    private const long PrefetchMs = 100;

    public BorrowedClaims Claims { get; } = new(state, uses);

    /// <summary>How long lease requests wait for the response of a home shard, which takes several commits.</summary>
    public long MaxResponseMs => 1_000 + Math.Min(3 * state.LeaseDelayMs, 2_000);

    /// <summary>
    /// Returns whether the limit is cluster-wide and is managed by another shard (its home), from which this shard must borrow
    /// permits.
    /// </summary>
    public bool HasRemoteHome(ReadOnlySpan<byte> name) =>
        state.Settings.Shards > 1 && state.Limits.For(name) is { IsClusterWide: true } && !state.IsOwn(name);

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
        long slot = uses.FindOrCreate(limit, name);
        LimitUse use = slab.Read<LimitUse>(slot);
        long usable = Math.Min(allowed.Concurrency - use.Running ?? permits, allowed.Rate?.Burst ?? permits);
        slab.Write(slot, use with { Wanted = Math.Max(use.Wanted, Math.Min(permits, usable)) });
        uses.ScheduleCheck(limit, slot, now);
    }

    /// <summary>
    /// Returns how many permits the home shard might lend at once. Returns zero or less if this is the home shard, if this
    /// shard's own jobs exhaust the limit, or if an earlier request is queued or overdue.
    /// </summary>
    public long MaxToBorrow(ReadOnlySpan<byte> name, long now, PermitRequester requester, byte[]? queue)
    {
        if (!HasRemoteHome(name))
            return 0;
        LimitUse use = uses.Read(name, now, requester, queue);
        return use.Requested > 0 && !AwaitsResponse(use, now) ? 0 : uses.FreeIn(use with { Spare = long.MaxValue }, name, now);
    }

    /// <summary>
    /// Immediately requests further permits, so that at most <paramref name="maxRequested"/> are outstanding. Returns whether
    /// fewer are outstanding.
    /// </summary>
    public bool Fetch(ReadOnlySpan<byte> name, long permits, long maxRequested, long now)
    {
        long limit = state.NumberOf(name);
        long slot = uses.FindOrCreate(limit, name);
        LimitUse use = slab.Read<LimitUse>(slot);
        use.Wanted = Math.Max(use.Wanted, use.Spare + Math.Min(use.Requested + permits, maxRequested));
        ReportToHome(ref use, name, holdsJobs: false, now);
        slab.Write(slot, use);
        uses.ScheduleCheck(limit, slot, now);
        return use.Requested < maxRequested;
    }

    /// <summary>Returns whether the home shard is about to respond to a request for permits.</summary>
    public bool AwaitsResponse(long limit, long now) =>
        uses.TryFind(limit, out long slot) && AwaitsResponse(slab.Read<LimitUse>(slot), now);

    public bool IsOverdue(long limit, long now) =>
        uses.TryFind(limit, out long slot)
        && slab.Read<LimitUse>(slot) is { AwaitsResponse: true } use
        && !AwaitsResponse(use, now);

    private bool AwaitsResponse(in LimitUse use, long now) => use.AwaitsResponse && now < use.RequestedAt + MaxResponseMs;

    /// <summary>
    /// Applies another shard's message about a cluster-wide limit. Either the shard that owns the limit lends permits to this
    /// shard, or a shard that borrows from this one reports its usage and may request more permits.
    /// </summary>
    public void Receive(scoped in LimitPermitCommand message, long now)
    {
        long limit = state.NumberOf(message.Name);
        long slot = uses.FindOrCreate(limit, message.Name);
        if (message.Lent is { } lent)
            Borrow(limit, slot, lent, isQueued: message.Requested > 0, now);
        else
            ApplyReport(limit, slot, message, now);
        uses.ScheduleCheck(limit, slot, now);
    }

    private void Borrow(long limit, long slot, long permits, bool isQueued, long now)
    {
        LimitUse use = slab.Read<LimitUse>(slot);
        use.Borrowed += permits;
        use.Spare += permits;
        if (permits > 0)
            use.BorrowedAt = now;
        use.Requested = Math.Max(0, use.Requested - permits);
        use.RequestedAt = now;
        use.AwaitsResponse = use.Requested > 0 && !isQueued;
        state.Entry.Output.Permits.Add(new PermitEvent(PermitEventKind.Responded, limit));
        UseSpares(ref use);
        slab.Write(slot, use);
        if (use.Spare == 0)
            Claims.NoteDenied(use.Claim, now);
    }

    private void ApplyReport(long limit, long slot, scoped in LimitPermitCommand report, long now)
    {
        // The counts are clamped, because a report can be applied twice if the cluster was down for longer than duplicates are
        // remembered.
        LimitUse use = slab.Read<LimitUse>(slot);
        use.Lent = Math.Max(0, use.Lent - report.Unused - report.Released);
        use.Unreported = Math.Max(0, use.Unreported - report.Unused - report.Started);
        if (state.Limits.For(report.Name) is { Rate: { } rate } allowed)
        {
            if (report.Started > 0)
                uses.AddStarts(ref use, allowed, report.Started, now);
            LimitUses.AddDebt(ref use, rate, -report.Unused, now);
        }

        slab.Write(slot, use);
        if (!NeedsResponse(report))
            return;
        var request = new TreeEntry(limit, FirstShard + report.From.Value, report.Requested);
        if (uses.TryFindWaiting(limit, request.Minor - 1, out TreeEntry earlier) && earlier.Minor == request.Minor)
        {
            index.Remove(earlier);
            request = request with { Value = Math.Min(int.MaxValue, earlier.Value + request.Value) };
        }

        // Respond even if no permit is free, because a lease request may be waiting for the response.
        long free = uses.Holds(limit) ? 0 : Math.Max(0, uses.FreePermits(report.Name, now, queue: []));
        if (request.Value > 0)
            Lend(slot, report.Name, request, free, now);
    }

    /// <summary>A released permit may satisfy the sender's own queued request, so the sender needs a new response.</summary>
    private bool NeedsResponse(scoped in LimitPermitCommand report) =>
        report.Requested > 0 || (report.Released > 0 && state.Limits.For(report.Name)?.Concurrency is not null);

    /// <summary>
    /// Lends up to <paramref name="free"/> permits of a cluster-wide limit to the shard that requested them. If it requested
    /// more, the remainder is queued. The request must not be queued already.
    /// </summary>
    public void Lend(long slot, ReadOnlySpan<byte> name, in TreeEntry request, long free, long now)
    {
        long permits = Math.Min(request.Value, free);
        if (permits < request.Value)
            index.Insert(request with { Value = request.Value - permits });
        LimitUse use = slab.Read<LimitUse>(slot);
        use.Lent += permits;
        use.Unreported += permits;
        if (state.Limits.For(name)?.Rate is { } rate)
            LimitUses.AddDebt(ref use, rate, permits, now);
        slab.Write(slot, use);
        if (permits > 0)
            state.Entry.Output.Permits.Add(new PermitEvent(PermitEventKind.Taken, request.Major, request.Minor));
        if (permits > 0 && permits == free)
            Claims.NotePermitLeft(use.Claim, name, now);
        var response = new LimitPermitCommand
        {
            Name = name,
            Lent = permits,
            Requested = request.Value - permits,
        };
        Send(new ShardId((ushort)(request.Minor - FirstShard)), response);
        uses.ScheduleCheck(request.Major, slot, now);
    }

    /// <summary>
    /// Sends one message to the shard that manages a cluster-wide limit, with the numbers of permits that this shard has used, is
    /// returning and is requesting. Sends nothing if all are zero.
    /// </summary>
    public void ReportToHome(ref LimitUse use, ReadOnlySpan<byte> name, bool holdsJobs, long now)
    {
        var report = new LimitPermitCommand
        {
            Name = name,
            Started = use.Started,
            Released = Math.Max(0, use.Borrowed - use.Running) - use.Spare,
            Unused = ExpiredSpares(use, name, now),
        };
        if (report.Unused > 0)
        {
            state.Entry.Output.Permits.Add(new PermitEvent(PermitEventKind.Returned, state.NumberOf(name)));
            Claims.NotePermitLeft(use.Claim, name, now);
        }

        use.Borrowed -= report.Released + report.Unused;
        use.Spare -= report.Unused;
        if (now >= use.RequestedAt + ResponseTimeoutMs)
            use.AwaitsResponse = false;
        long wanted = Math.Max(use.Wanted, holdsJobs ? 1 : 0);
        (use.Started, use.Wanted) = (0, 0);
        if (wanted > 0 && HasRemoteHome(name))
        {
            // Request extra permits for running jobs that have none, because they were leased before the limit was set. Those
            // jobs use up the first permits that arrive.
            wanted += Math.Max(0, use.Running - use.Borrowed) + (holdsJobs && use.Claim.ReservesSlot ? 1 : 0);
        }
        else
        {
            wanted = MissingPermits(use, name);
        }

        report.Requested = Math.Max(0, wanted - use.Spare - use.Requested);
        use.Requested += report.Requested;
        if (use is { Requested: > 0, AwaitsResponse: false } && NeedsResponse(report))
            (use.RequestedAt, use.AwaitsResponse) = (now, true);
        if (report is not { Requested: 0, Started: 0, Unused: 0, Released: 0 })
            Send(state.ShardOf(name), report);
    }

    /// <summary>
    /// Returns how many permits to borrow for jobs that were leased before the limit applied to them, so that they count against
    /// its concurrency in the other shards too.
    /// </summary>
    public long MissingPermits(in LimitUse use, ReadOnlySpan<byte> name) =>
        use.Running > use.Borrowed && HasRemoteHome(name)
            ? Math.Max(0, Math.Min(use.Running, state.Limits.For(name)!.Concurrency ?? 0) - use.Borrowed)
            : 0;

    /// <summary>
    /// Returns how many unused permits are due to be returned. One stays while it is reserved. A permit of a job's first limit is
    /// kept longer than the others, so that two shards that each hold some of the permits do not swap them forever.
    /// </summary>
    private long ExpiredSpares(in LimitUse use, ReadOnlySpan<byte> name, long now)
    {
        if (use.Spare == 0)
            return 0;
        bool isClaimed = use.Claim.UntilMs > now;
        long keepMs = isClaimed && Claims.IsFirstOfSeveral(use.Claim, name) ? 2 * UnusedMs : UnusedMs;
        if (now < use.BorrowedAt + keepMs + state.LeaseDelayMs)
            return 0;
        bool reserves = state.Limits.For(name)?.Concurrency is null ? use.Claim.ReservesStart : use.Claim.ReservesSlot;
        bool isKept = isClaimed && reserves ? !Claims.LacksEarlierPermit(use.Claim, name, now) : use.TurnUntilMs > now;
        return use.Spare - (isKept ? 1 : 0);
    }

    /// <summary>
    /// Assigns unused borrowed permits to running jobs that have no permit, such as jobs that were leased before the limit was
    /// set.
    /// </summary>
    /// <param name="newJobs">
    /// How many jobs have just begun to run. They must not inherit the permits of ended jobs that have yet to be returned,
    /// because the home shard would not count their starts.
    /// </param>
    public static void UseSpares(ref LimitUse use, long newJobs = 0)
    {
        long used = Math.Max(Math.Clamp(newJobs, 0, use.Spare), use.Spare - Math.Max(0, use.Borrowed - use.Running));
        use.Spare -= used;
        use.Started += used;
    }

    /// <summary>
    /// Returns how many permits to borrow in advance, based on recent job starts. The result is 0 if only one job started
    /// recently, so that a slow worker does not withhold permits from other shards.
    /// </summary>
    public long PermitsToPrefetch(in LimitUse use, Limit allowed, long now) =>
        Math.Min(uses.StartsSince(use, now - PrefetchMs) - 1, allowed.Concurrency / 2 ?? long.MaxValue);

    private void Send(ShardId to, scoped LimitPermitCommand message)
    {
        message.From = state.Shard;
        using var body = new PooledBuffer();
        message.WriteContent(new MessagePackWriter(body));
        state.Send(to, CommandType.LimitPermits, body.WrittenSpan);
    }
}
