using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>
/// Makes the queues that wait for one named limit take turns, starting with the least recently served. Usually it is enough to
/// propose their waiting requests in that order. A queue can still be passed over, because its worker is between two polls or
/// another request is already in flight. The next permit is then reserved for that queue.
/// </summary>
/// <remarks>Only the leader knows the order. See docs/decisions/0041-order-does-not-depend-on-timing.md.</remarks>
/// <example>
/// Queues A, B and C share a limit with a concurrency of 1. A has four workers, and B and C have one each. C's worker uses
/// short polls, so its request is never the oldest. A queue's rank is the sequence number of its latest service, or 0 if it has
/// had none.
/// <list type="number">
/// <item>A job of A ends, which gives A rank 1. The job store offers the free permit to all three queues, which wakes their
/// waiting requests but reserves nothing.</item>
/// <item><see cref="RankOf"/> puts B and C before A. B's request is older than C's, so B takes the permit and gets rank
/// 2.</item>
/// <item>B's job ends. C has the lowest rank, so it takes the permit, although A's requests are older. A is next.</item>
/// <item>Suppose that C's worker is between two polls in step 3. A takes the permit instead, and its previous rank, 1, becomes
/// <see cref="LimitRotation.PassedBelow"/>. C's rank is lower, so C has been passed over.</item>
/// <item>When C polls again, and has been polling for at least a second, <see cref="ReservedTurns"/> proposes a
/// <see cref="ReserveTurnCommand"/>. The job store then keeps the next free permit for C, until C takes it or stops polling for
/// a few seconds.</item>
/// </list>
/// <c>NamedLimitClusterTests.QueuesTakeTurnsHoweverManyWorkersTheyHaveAndHoweverLongThosePoll</c> runs steps 1 to 3.
/// </example>
internal sealed class LimitTurns(ShardApply apply, Dictionary<byte[], WaitingQueue> waiting)
{
    /// <summary>The longest time for which a request waits for its queue's turn, even beyond its own wait.</summary>
    public const long MaxWaitMs = 1_000;

    private const long RenewAfterMs = ReservedTurns.RenewAfterMs;
    private const long SweepIntervalMs = 60_000;

    private readonly Dictionary<long, LimitRotation> _byLimit = [];
    private readonly Dictionary<byte[], Contender> _byQueue = new(new NameComparer());
    private readonly ReservedTurns _reserved = new(apply);
    private long _services;
    private long _sweptAtMs;
    private long _renewedAtMs;

    public bool HasLongTurns => _reserved.HasLongTurns;

    private bool IsInUse => _byQueue.Count + _byLimit.Count > 0;

    public void Clear()
    {
        _byLimit.Clear();
        _byQueue.Clear();
        _reserved.Clear();
    }

    public void Applied(List<PermitEvent> changes, long nowMs)
    {
        PermitEvent previous = default;
        foreach (PermitEvent change in changes)
        {
            // The jobs of one response are one turn.
            if (change != previous)
                Apply(change, nowMs);
            previous = change;
        }

        if (nowMs - _sweptAtMs >= SweepIntervalMs)
            Sweep(nowMs);
    }

    /// <summary>
    /// Orders the requests for a free permit. A request competes for the first of its queues that got an offer.
    /// </summary>
    public long RankOf(LeaseWaiter waiter)
    {
        for (int i = 0; _byQueue.Count > 0 && i < waiter.QueueNodes.Length; i++)
        {
            if (_byQueue.TryGetValue(waiter.QueueAt(i).Name, out Contender? contender) && contender.Offers.Count > 0)
                return contender.Rank;
        }

        return 0;
    }

    public void Arrived(LeaseWaiter waiter, long nowMs)
    {
        for (int i = 0; _byQueue.Count > 0 && i < waiter.QueueNodes.Length; i++)
        {
            if (_byQueue.TryGetValue(waiter.QueueAt(i).Name, out Contender? contender))
                contender.LastPauseMs = waiter.QueueAt(i).Count > 1 ? 0 : nowMs - contender.PolledAtMs;
        }
    }

    /// <summary>
    /// Reserves and returns a turn for which the request should wait. If a permit will probably be free sooner than the worker
    /// would return, that costs less than keeping the permit for its next request.
    /// </summary>
    public (byte[] Queue, long Limit)? ReserveImminent(LeaseWaiter waiter, long nowMs)
    {
        for (int i = 0; _byQueue.Count > 0 && i < waiter.QueueNodes.Length; i++)
        {
            WaitingQueue queue = waiter.QueueAt(i);
            if (_byQueue.TryGetValue(queue.Name, out Contender? contender) && ShouldWait(contender))
            {
                foreach (LimitRotation rotation in contender.Offers.Select(limit => _byLimit[limit]))
                {
                    if (!DeservesTurn(waiter, queue, contender, rotation) || !_reserved.TryReserve(rotation, contender, nowMs))
                        continue;
                    contender.LastPauseMs = 0;
                    return (queue.Name, rotation.Limit);
                }
            }

            if (apply.Store.LeasableCount(queue.Name) > 0)
                break;
        }

        return null;
    }

    /// <summary>Records that a request has asked for jobs, and reserves turns for its queues if they were passed over.</summary>
    /// <param name="served">The queue from which the request got jobs, if any. It did not ask the queues after that one.</param>
    public void Polled(LeaseWaiter waiter, WaitingQueue? served, long nowMs)
    {
        // A home shard has had no permit for this request, so an offer will follow.
        if (served is null && waiter is { PermitDeadlineMicroseconds: not null, InFlightQueue: { } denied })
            _byQueue.TryAdd(denied.Name, new Contender(denied.Name, nowMs));
        for (int i = 0; IsInUse && i < waiter.QueueNodes.Length; i++)
        {
            if (ContenderOf(waiter.QueueAt(i).Name, nowMs) is { } contender)
                Polled(waiter, waiter.QueueAt(i), contender, isIdle: served is null, nowMs);
            if (waiter.QueueAt(i) == served)
                return;
        }
    }

    /// <summary>
    /// Counts the open requests as polls. Returns the ms until the next call is due, or null if none is needed.
    /// </summary>
    public long? Renew(long nowMs)
    {
        if (!IsInUse)
            return null;
        if (nowMs - _renewedAtMs < RenewAfterMs)
            return _renewedAtMs + RenewAfterMs - nowMs;
        _renewedAtMs = nowMs;
        _reserved.RenewLongTurns(nowMs);
        foreach ((byte[] name, WaitingQueue queue) in waiting)
        {
            if (ContenderOf(name, nowMs) is { } contender)
                Polled(
                    queue.FirstOrDefault(each => each.QueueAt(0) == queue) ?? queue.First!.Value,
                    queue,
                    contender,
                    true,
                    nowMs
                );
        }

        return RenewAfterMs;
    }

    /// <summary>
    /// A queue that a limit holds back competes even without an offer, which may have been made under another leader, or may be
    /// prevented by reservations.
    /// </summary>
    private Contender? ContenderOf(byte[] queue, long nowMs)
    {
        if (!_byQueue.TryGetValue(queue, out Contender? contender) && apply.Store.Permits.HoldsOf(queue).Any())
            _byQueue.Add(queue, contender = new Contender(queue, nowMs));
        return contender;
    }

    private void Apply(PermitEvent change, long nowMs)
    {
        if (!_byLimit.TryGetValue(change.Limit, out LimitRotation? rotation))
        {
            if (change.Kind is not (PermitEventKind.Offered or PermitEventKind.Released))
                return;
            _byLimit.Add(change.Limit, rotation = new LimitRotation(change.Limit));
        }

        rotation.ChangedAtMs = nowMs;
        switch (change.Kind)
        {
            case PermitEventKind.Offered:
                Offered(rotation, change, nowMs);
                break;
            case PermitEventKind.Taken:
                rotation.PassedBelow = Math.Max(rotation.PassedBelow, rotation.RankOf(change.Party));
                rotation.LastServed[change.Party] = ++_services;
                if (rotation.Holder?.Party != change.Party)
                    break;
                _reserved.EndLongTurn(rotation, rotation.Holder);
                rotation.Holder = null;
                break;
            case PermitEventKind.Released:
                // The job may have started before any queue was waiting, or under another leader.
                rotation.LastServed.TryAdd(change.Party, ++_services);
                break;
            case PermitEventKind.Returned:
                rotation.PassedBelow = ++_services;
                break;
        }
    }

    private void Offered(LimitRotation rotation, PermitEvent offer, long nowMs)
    {
        byte[] queue = offer.Queue!;
        if (!_byQueue.TryGetValue(queue, out Contender? contender))
            _byQueue.Add(queue, contender = new Contender(queue, nowMs));
        (contender.Party, contender.Rank, contender.OfferedAtMs) = (offer.Party, rotation.RankOf(offer.Party), nowMs);
        contender.Offers.Add(offer.Limit);
        if (waiting.ContainsKey(queue))
            return;
        contender.MissedByMs = nowMs - contender.PolledAtMs;
        // A borrowed permit that arrives between two polls would be returned before the next one.
        bool isBetweenPolls = contender.IsIdle && contender.IsPolled(nowMs) && contender.MissedByMs >= MaxWaitMs;
        if (isBetweenPolls && apply.Store.Permits.IsBorrowed(offer.Limit))
            _reserved.TryReserve(rotation, contender, nowMs);
    }

    private void Polled(LeaseWaiter waiter, WaitingQueue queue, Contender contender, bool isIdle, long nowMs)
    {
        contender.NotePoll(isIdle, nowMs);
        // A turn that followed a successful lease command in the log would not be used.
        if (queue.InFlightJobs > 0 || waiter.AwaitsPermits)
            return;
        AddWithheldOffers(contender);
        foreach (long limit in contender.Offers)
        {
            LimitRotation rotation = _byLimit[limit];
            if (apply.Store.Permits.AwaitsResponse(limit, nowMs))
                continue;
            if (DeservesTurn(waiter, queue, contender, rotation))
            {
                _reserved.ReserveLongTurn(rotation, contender, nowMs);
                if (contender.IsPolled(nowMs))
                    _reserved.TryReserve(rotation, contender, nowMs);
                continue;
            }

            _reserved.EndLongTurn(rotation, contender);
            if (!apply.Store.Permits.IsHeld(queue.Name, limit))
                contender.Offers.Remove(limit);
        }
    }

    /// <summary>
    /// A permit that is reserved for a job with several limits is offered to no queue. A series of such jobs can therefore pass
    /// over a queue that never gets an offer.
    /// </summary>
    private void AddWithheldOffers(Contender contender)
    {
        foreach ((long limit, long party) in apply.Store.Permits.HoldsOf(contender.Name))
        {
            contender.Party = party;
            if (_byLimit.TryGetValue(limit, out LimitRotation? rotation) && rotation.HasPassedOver(contender))
                contender.Offers.Add(limit);
        }
    }

    private static bool ShouldWait(Contender contender) => contender.MissedByMs < Math.Min(MaxWaitMs, contender.LastPauseMs);

    private bool DeservesTurn(LeaseWaiter waiter, WaitingQueue queue, Contender contender, LimitRotation rotation) =>
        rotation.HasPassedOver(contender)
        && !PrefersOtherQueue(waiter, queue, rotation.Limit)
        && apply.Store.Permits.WaitsOnlyFor(queue.Name, rotation.Limit);

    /// <summary>The order of a request's own queues takes precedence over turns.</summary>
    private bool PrefersOtherQueue(LeaseWaiter waiter, WaitingQueue queue, long limit)
    {
        for (int i = 0; waiter.QueueAt(i) != queue; i++)
        {
            if (apply.Store.Permits.IsHeld(waiter.QueueAt(i).Name, limit))
                return true;
        }

        return false;
    }

    private void Sweep(long nowMs)
    {
        foreach ((long limit, LimitRotation rotation) in _byLimit)
        {
            long keepMs = rotation.PassedBelow > 0 ? ReservedTurns.MaxLongPauseMs : SweepIntervalMs;
            if (nowMs - rotation.ChangedAtMs > keepMs && !apply.Store.Permits.IsInUse(limit))
                _byLimit.Remove(limit);
        }

        foreach ((byte[] name, Contender contender) in _byQueue)
        {
            contender.Offers.RemoveWhere(limit => !_byLimit.ContainsKey(limit));
            if (contender.Offers.Count == 0 && contender.OfferedAtMs < _sweptAtMs)
                _byQueue.Remove(name);
        }

        _sweptAtMs = nowMs;
    }
}
