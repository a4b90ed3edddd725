using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>
/// Makes the queues that wait for one named limit take turns, starting with the least recently served. Usually it is enough to
/// propose their waiting requests in that order. A queue can still be passed over, because its worker is between two polls or
/// another request is already in flight. The next permit is then reserved for that queue while its workers keep asking.
/// </summary>
/// <remarks>Only the leader knows the order. See docs/decisions/0041-order-does-not-depend-on-timing.md.</remarks>
internal sealed class LimitTurns(ShardApply apply, Dictionary<byte[], WaitingQueue> waiting)
{
    /// <summary>The longest pause between the requests of a queue that is being polled, and thus the length of a turn.</summary>
    private const long MaxPauseMs = 5_000;

    /// <summary>A queue must have been polled for this long, so that a single request never leaves a permit idle.</summary>
    private const long MinPollingMs = 1_000;

    private const long RenewAfterMs = 500;
    private const long SweepIntervalMs = 60_000;

    private readonly Dictionary<long, Rotation> _byLimit = [];
    private readonly Dictionary<byte[], Contender> _byQueue = new(QueueNameComparer.Instance);
    private long _services;
    private long _sweptAtMs;
    private long _renewedAtMs;

    public void Clear()
    {
        _byLimit.Clear();
        _byQueue.Clear();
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

    /// <summary>Records that a request has asked for jobs, and reserves turns for its queues if they were passed over.</summary>
    /// <param name="served">The queue from which the request got jobs, if any. It did not ask the queues after that one.</param>
    public void Polled(LeaseWaiter waiter, WaitingQueue? served, long nowMs)
    {
        // A home shard has had no permit for this request, so an offer will follow.
        if (served is null && waiter is { PermitDeadlineMicroseconds: not null, InFlightQueue: { } denied })
            _byQueue.TryAdd(denied.Name, new Contender { OfferedAtMs = nowMs });
        for (int i = 0; _byQueue.Count > 0 && i < waiter.QueueNodes.Length; i++)
        {
            if (_byQueue.TryGetValue(waiter.QueueAt(i).Name, out Contender? contender))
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
        if (_byQueue.Count == 0)
            return null;
        if (nowMs - _renewedAtMs < RenewAfterMs)
            return _renewedAtMs + RenewAfterMs - nowMs;
        _renewedAtMs = nowMs;
        foreach ((byte[] name, Contender contender) in _byQueue)
        {
            if (waiting.TryGetValue(name, out WaitingQueue? queue))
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

    private void Apply(PermitEvent change, long nowMs)
    {
        if (!_byLimit.TryGetValue(change.Limit, out Rotation? rotation))
        {
            if (change.Kind is not (PermitEventKind.Offered or PermitEventKind.Released))
                return;
            _byLimit.Add(change.Limit, rotation = new Rotation());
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
                if (rotation.Holder == change.Party)
                    rotation.ReservedAtMs = 0;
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

    private void Offered(Rotation rotation, PermitEvent offer, long nowMs)
    {
        byte[] queue = offer.Queue!;
        if (!_byQueue.TryGetValue(queue, out Contender? contender))
            _byQueue.Add(queue, contender = new Contender());
        (contender.Party, contender.Rank, contender.OfferedAtMs) = (offer.Party, rotation.RankOf(offer.Party), nowMs);
        contender.Offers.Add(offer.Limit);
        // A borrowed permit that arrives between two polls would be returned before the next one.
        bool isBetweenPolls = contender.IsIdle && contender.IsPolled(nowMs) && !waiting.ContainsKey(queue);
        if (isBetweenPolls && apply.Store.Permits.IsBorrowed(offer.Limit))
            Reserve(rotation, offer.Limit, queue, contender, nowMs);
    }

    private void Polled(LeaseWaiter waiter, WaitingQueue queue, Contender contender, bool isIdle, long nowMs)
    {
        if (nowMs - contender.PolledAtMs > MaxPauseMs)
            contender.PollingSinceMs = nowMs;
        (contender.PolledAtMs, contender.IsIdle) = (nowMs, isIdle);
        // A turn that followed a successful lease command in the log would not be used.
        if (queue.InFlightJobs > 0)
            return;
        PermitQueries permits = apply.Store.Permits;
        foreach (long limit in contender.Offers)
        {
            if (permits.AwaitsResponse(limit, nowMs))
                continue;
            if (!_byLimit.TryGetValue(limit, out Rotation? rotation) || !permits.IsHeld(queue.Name, limit))
                contender.Offers.Remove(limit);
            else if (
                rotation.RankOf(contender.Party) < rotation.PassedBelow
                && contender.IsPolled(nowMs)
                && !PrefersOtherQueue(waiter, queue, limit)
                && permits.WouldUse(queue.Name, limit)
            )
                Reserve(rotation, limit, queue.Name, contender, nowMs);
        }
    }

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

    private void Reserve(Rotation rotation, long limit, byte[] queue, Contender contender, long nowMs)
    {
        long ageMs = nowMs - rotation.ReservedAtMs;
        bool isDue =
            rotation.Holder == contender.Party
                ? ageMs >= RenewAfterMs
                : ageMs >= MaxPauseMs || rotation.RankOf(contender.Party) < rotation.RankOf(rotation.Holder);
        if (!isDue)
            return;
        (rotation.Holder, rotation.ReservedAtMs) = (contender.Party, nowMs);
        byte[] body = apply.Store.Permits.TurnFor(queue, limit, MaxPauseMs + RenewAfterMs).Encode();
        apply.Leases.PostToLeader(body, static (proposals, command) => proposals.AddOwn(CommandType.ReserveTurn, command));
    }

    private void Sweep(long nowMs)
    {
        foreach ((long limit, Rotation rotation) in _byLimit)
        {
            if (rotation.ChangedAtMs < _sweptAtMs && !apply.Store.Permits.IsInUse(limit))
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

    /// <summary>The order in which one limit has served its parties, which are queues and borrowing shards.</summary>
    private sealed class Rotation
    {
        public Dictionary<long, long> LastServed { get; } = [];

        /// <summary>A party with a lower rank has been passed over by one that was served more recently.</summary>
        public long PassedBelow { get; set; }

        /// <summary>The party for which a turn was last reserved.</summary>
        public long Holder { get; set; }

        public long ReservedAtMs { get; set; }

        public long ChangedAtMs { get; set; }

        public long RankOf(long party) => LastServed.GetValueOrDefault(party);
    }

    /// <summary>A queue that has waited for a limit.</summary>
    private sealed class Contender
    {
        /// <summary>The limits that have offered a permit to the queue, and may still be holding its jobs back.</summary>
        public HashSet<long> Offers { get; } = [];

        public long Party { get; set; }

        /// <summary>The queue's rank at the limit that made the latest offer.</summary>
        public long Rank { get; set; }

        public long OfferedAtMs { get; set; }

        public long PollingSinceMs { get; set; }

        public long PolledAtMs { get; set; }

        /// <summary>Whether the latest request got no job.</summary>
        public bool IsIdle { get; set; }

        public bool IsPolled(long nowMs) => nowMs - PolledAtMs <= MaxPauseMs && PolledAtMs - PollingSinceMs >= MinPollingMs;
    }
}
