namespace RaftQueue.Jobs;

/// <summary>Keeps a job that needs permits from several limits from being starved by later jobs.</summary>
/// <remarks>
/// A lease request picks the first such job of its queue, called the nominee, and registers it as waiting at each of its limits.
/// This registration is called a claim. The nominee claims all of its limits or none, so the claims of one shard cannot deadlock
/// (across shards, see <see cref="BorrowedClaims"/>). A claim has no effect until later jobs overtake the nominee
/// (<see cref="Overtaking"/>). Each limit then reserves a permit for the nominee, which is leased as soon as it has them all.
/// Claims expire unless lease requests renew them.
/// </remarks>
internal sealed class PermitReservations(ShardState state, PermitFetches fetches) : JobStorePart(state)
{
    private const long ClaimMs = 6_000;
    private const long RenewAfterMs = 1_000;

    /// <summary>
    /// No permits are reserved for a job if one of its rate limits will stay exhausted for longer than this, because they would
    /// sit unused in the meantime.
    /// </summary>
    private const long MaxRateWaitMs = 5_000;

    /// <summary>
    /// The maximum number of wait lists that a lease request examines to find the job for which permits may be reserved.
    /// </summary>
    private const int MaxWaitListsExamined = 32;

    private readonly LimitUses _uses = state.LimitUses;

    /// <summary>
    /// The names of the limits on which the current lease request has cancelled a permit reservation. The request itself rechecks
    /// the jobs that wait for these limits, because the timers that normally do so would fire only after the request has been
    /// applied.
    /// </summary>
    public List<byte[]> Released { get; } = [];

    /// <summary>
    /// Returns whether the queue may have a ready job that needs permits from several limits. The check is cheap and may return
    /// false positives.
    /// </summary>
    public static bool MayHaveNominee(QueueState queue) =>
        queue.HasLimits ? queue.Count(JobState.Ready) > 0 : queue.Record.ReadyLimited > 0 && queue.Limited.AnyWithSeveralLimits;

    /// <summary>
    /// Returns whether a lease command should be proposed even if no job can be leased. A job that needs several limits may
    /// reserve their permits so that it does not starve, but only a lease command grants or renews that right.
    /// </summary>
    public bool IsRenewalDue(QueueState queue, long now) =>
        MayHaveNominee(queue) && now >= queue.Limited.NominatedAt + RenewAfterMs && FindNominee(queue) != 0;

    /// <summary>
    /// Lets the queue's first ready job that needs permits from several limits reserve those permits, unless an earlier job is
    /// already reserving permits of one of these limits. Called for a lease request if <see cref="MayHaveNominee"/> is true.
    /// </summary>
    public void Nominate(QueueState queue)
    {
        long slot = FindNominee(queue);
        // An urgent job that is about to start needs no claims, and a series of them would make the nominee start over forever.
        if (slot != 0 && queue.Limited.Nominee is not 0 and long current && Outranks(slot, current) && CanStart(queue, slot))
        {
            queue.Limited.NominatedAt = _entry.Now;
            return;
        }

        if (slot != queue.Limited.Nominee)
            Withdraw(queue);
        if (slot == 0)
            return;
        queue.Limited.Nominee = slot;
        queue.Limited.NominatedAt = _entry.Now;
        JobRecord job = _jobs.Load(slot);
        List<byte[]> needed = PermitsOf(job);
        if (queue.Limited.IsOvertaken && IsBehindUrgentJob(queue, slot))
            return;
        if (!queue.Limited.IsOvertaken && (IsBehindSimplerJob(queue, job) || needed.Exists(name => IsOthersTurn(queue, name))))
            return;
        if (needed.Exists(name => RivalOn(name, job) is { } rival && Precedes(rival, job)))
            return;
        foreach (byte[] name in needed)
        {
            if (RivalOn(name, job) is { } rival)
                DropClaims(rival);
        }

        if (queue.Limited.IsOvertaken)
            Overtaking.Update(_state, job);
        Claim(slot, job, _entry.Now + ClaimMs + _state.LeaseDelayMs);
    }

    /// <summary>
    /// Returns the storage slot of the job for which the queue is reserving rate or concurrency permits, or 0 if there is none.
    /// Permits are reserved for a job that needs several limits once a later job has overtaken it.
    /// </summary>
    public static long OvertakenJob(QueueState queue) =>
        NomineeOf(queue) is not 0 and long slot && queue.Limited.IsOvertaken ? slot : 0;

    /// <summary>
    /// Called when a starting job has acquired a permit of each of these limits. Reserves permits for each nominee that it has
    /// overtaken.
    /// </summary>
    public void NoteStart(in JobRecord job, ReadOnlySpan<byte> limits)
    {
        for (var names = new LimitNames(limits); names.MoveNext(); )
        {
            PermitClaim claim = _uses.ClaimOn(names.Current, _entry.Now);
            if (claim == default || claim.ReservesSlot || claim.Sequence == job.Sequence)
                continue;
            if (_uses.FreePermits(names.Current, _entry.Now) > 0)
                continue;
            JobRecord nominee = _jobs.Load(claim.Slot);
            if (RecordLastPermit(job, nominee, names.Current))
                Claim(claim.Slot, nominee, claim.UntilMs);
        }
    }

    /// <summary>
    /// Called when a job leaves the ready state. A queue may reserve permits of rate and concurrency limits for one of its jobs;
    /// if this is that job, the reservations are cancelled.
    /// </summary>
    public void Leave(QueueState queue, long slot, in JobRecord job)
    {
        if (NomineeOf(queue) == slot)
            Withdraw(queue, job);
    }

    /// <summary>
    /// Cancels the limit permits that the queue has reserved to keep one of its jobs from starving, and clears the choice of that
    /// job. Must be called before the queue's limits change.
    /// </summary>
    public void Withdraw(QueueState queue)
    {
        if (NomineeOf(queue) is not 0 and long slot)
            Withdraw(queue, _jobs.Load(slot));
    }

    /// <summary>
    /// Returns whether the limit's permits are so rare that a job must reserve one before those of its concurrency limits, which
    /// would otherwise have to be free at just the right moment.
    /// </summary>
    public static bool HasSlowRate(Limit? limit) => limit?.Rate is { } rate && rate.PerMs > rate.Permits * MaxRateWaitMs;

    private static long NomineeOf(QueueState queue) =>
        queue.Record.ReadyLimited > 0 || queue.HasLimits ? queue.Limited.Nominee : 0;

    /// <summary>Records that a job has exhausted one of a nominee's limits, and returns whether it has overtaken it.</summary>
    private bool RecordLastPermit(in JobRecord job, in JobRecord nominee, ReadOnlySpan<byte> name)
    {
        bool isLater = Precedes(nominee, job);
        if (ReservationReplay.RecordLastPermit(_state, job, nominee, isLater) is { } isOvertaken)
            return isOvertaken;
        Overtaking.RecordLastPermit(_state, nominee, name, isLater);
        return isLater && Overtaking.Update(_state, nominee);
    }

    private void Withdraw(QueueState queue, in JobRecord nominee)
    {
        DropClaims(nominee);
        queue.Limited.Nominee = 0;
        queue.Limited.IsOvertaken = false;
        queue.Limited.LostLimits = 0;
    }

    private void DropClaims(in JobRecord job)
    {
        foreach (byte[] name in PermitsOf(job))
        {
            if (_uses.ClaimOn(name, _entry.Now).Sequence == job.Sequence)
                SetClaim(name, default);
        }
    }

    /// <summary>
    /// Registers the job as waiting for each of its rate and concurrency limits. If a later job has overtaken it, also reserves
    /// permits for it, so that it is not starved. A reserved rate permit is wasted while the job cannot start, so it is reserved
    /// only once the job's rate limits with longer intervals and, unless the rate is slow, its concurrency limits have capacity.
    /// </summary>
    private void Claim(long slot, JobRecord job, long untilMs)
    {
        List<byte[]> needed = PermitsOf(job);
        bool isOvertaken = _queues.At(job.Queue).Limited.IsOvertaken;
        bool reserves = isOvertaken && !needed.Exists(name => _uses.IsRateExhaustedFor(name, MaxRateWaitMs, _entry.Now));
        bool reservesStarts =
            reserves && needed.TrueForAll(name => _uses.FreeSlots(name, _entry.Now, PermitRequester.Of(job)) > 0);
        List<byte[]> lacking = isOvertaken
            ? needed.FindAll(name => _uses.FreePermits(name, _entry.Now, PermitRequester.Of(job)) <= 0)
            : [];
        bool awaitsPattern = Overtaking.AwaitsPatternLimit(_state, job, needed);
        bool IsDeferred(byte[] name) =>
            awaitsPattern && _state.Limits.PatternFor(name) is null && !HasSlowRate(_state.Limits.For(name));
        long longestLackingMs = lacking.Select(SpanMsOf).DefaultIfEmpty().Max();
        foreach (byte[] name in needed)
        {
            bool isDue = reservesStarts || (isOvertaken && HasSlowRate(_state.Limits.For(name)));
            bool reservesStart = isDue && SpanMsOf(name) >= longestLackingMs;
            SetClaim(
                name,
                new PermitClaim(slot, job.Sequence, untilMs, (reserves && !IsDeferred(name)) || reservesStart, reservesStart)
            );
        }

        foreach (byte[] name in lacking.Where(name => !IsDeferred(name)))
            _uses.Loans.Request(name, 1, _entry.Now);
    }

    private void SetClaim(byte[] name, PermitClaim claim)
    {
        PermitClaim before = _uses.ClaimOn(name, _entry.Now);
        bool releases = (before.ReservesSlot && !claim.ReservesSlot) || (before.ReservesStart && !claim.ReservesStart);
        if (releases && !Released.Exists(other => other.AsSpan().SequenceEqual(name)))
            Released.Add(name);
        _uses.SetClaim(name, claim, _entry.Now);
    }

    private long SpanMsOf(byte[] name) => _state.Limits.For(name)!.Rate?.PerMs ?? 0;

    /// <summary>
    /// Returns the job that has the right to reserve a permit of this limit, or null if there is none or it is
    /// <paramref name="job"/> itself.
    /// </summary>
    private JobRecord? RivalOn(byte[] name, in JobRecord job) =>
        _uses.ClaimOn(name, _entry.Now) is { Slot: not 0 } claim && claim.Sequence != job.Sequence
            ? _jobs.Load(claim.Slot)
            : null;

    /// <summary>
    /// Returns whether an earlier job of the queue can start whenever this one can. A reservation would reverse their order.
    /// </summary>
    private bool IsBehindSimplerJob(QueueState queue, JobRecord job) =>
        JobsAhead(queue).Any(other => Precedes(_jobs.Load(other), job) && IsSimpler(other, job));

    /// <summary>
    /// Returns whether a job of a higher priority would be leased instead of the nominee. The claims are then not renewed, so
    /// they outlast a few such jobs, but keep no permit idle during a backlog of them.
    /// </summary>
    private bool IsBehindUrgentJob(QueueState queue, long nominee) =>
        JobsAhead(queue)
            .Any(other => Outranks(other, nominee) && (IsSimpler(other, _jobs.Load(nominee)) || CanStart(queue, other)));

    private static IEnumerable<long> JobsAhead(QueueState queue) =>
        queue
            .Limited.Heads(withSeveralLimits: false)
            .Take(MaxWaitListsExamined)
            .TakeWhile(slot => slot != queue.Limited.Nominee)
            .Prepend(queue.NextReady())
            .Where(slot => slot != 0);

    private bool IsSimpler(long slot, in JobRecord than)
    {
        byte[] limits = _state.AllLimitsOf(than);
        return PermitsOf(_jobs.Load(slot)).TrueForAll(name => LimitNames.Contains(limits, name));
    }

    private bool Outranks(long slot, long other) =>
        !ReservationReplay.IgnoresPriority(_state) && _jobs.Load(slot).Priority > _jobs.Load(other).Priority;

    private bool CanStart(QueueState queue, long slot) =>
        _jobs.Load(slot) is var job && fetches.FirstExhausted(queue, _state.AllLimitsOf(job), PermitRequester.Of(job)).IsEmpty;

    /// <summary>A job's reservation overrides a turn, so a series of them would starve the queue whose turn it is.</summary>
    private bool IsOthersTurn(QueueState queue, byte[] name) =>
        _uses.Read(name, _entry.Now) is var use && use.TurnUntilMs > _entry.Now && use.TurnQueue != _state.NumberOf(queue.Name);

    private long FindNominee(QueueState queue)
    {
        long found = queue
            .Limited.Heads(withSeveralLimits: !queue.HasLimits)
            .Take(MaxWaitListsExamined)
            .FirstOrDefault(IsEligible);
        long plain = queue.HasLimits ? queue.NextReady() : 0;
        if (plain == 0 || !IsEligible(plain))
            return found;
        return found != 0 && Precedes(_jobs.Load(found), _jobs.Load(plain)) ? found : plain;
    }

    /// <summary>
    /// Returns whether permits may be reserved for the job: it must need several limits, and none of them may have a concurrency
    /// of zero, because the job could then never start.
    /// </summary>
    private bool IsEligible(long slot) =>
        PermitsOf(_jobs.Load(slot)) is { Count: > 1 } needed
        && needed.TrueForAll(name => _state.Limits.For(name)!.Concurrency != 0);

    /// <summary>
    /// Returns the names of the limits from which the job needs a permit: those that the job or its queue lists, except names for
    /// which no limit is configured.
    /// </summary>
    private List<byte[]> PermitsOf(in JobRecord job)
    {
        var needed = new List<byte[]>();
        for (var names = new LimitNames(_state.AllLimitsOf(job)); names.MoveNext(); )
        {
            if (_state.Limits.For(names.Current) is not null)
                needed.Add(names.Current.ToArray());
        }

        return needed;
    }

    private static bool Precedes(in JobRecord job, in JobRecord other) =>
        job.Priority != other.Priority ? job.Priority > other.Priority : job.Sequence < other.Sequence;
}
