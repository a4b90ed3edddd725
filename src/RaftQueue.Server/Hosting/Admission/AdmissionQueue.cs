namespace RaftQueue.Server.Hosting;

/// <summary>
/// Holds the requests of one route that exceed its <see cref="ConcurrencyLimit"/>, before their bodies are read. Each token has
/// its own backlog, and the token with the least work in flight goes next. As in CoDel (Nichols and Jacobson, "Controlling Queue
/// Delay", 2012), only a backlog that stays too long causes rejections, so a burst merely waits. Thread-safe. See
/// docs/decisions/0048-overload.md.
/// </summary>
/// <param name="isStatus">Whether the node serves the route by itself, so that a request in flight occupies a thread.</param>
/// <param name="isProtected">Whether the route is never shed because of another route.</param>
internal sealed class AdmissionQueue(ILoadSignals signals, bool isStatus = false, bool isProtected = false)
{
    private const long MaxBacklogMs = 300;
    private const int MinBacklogRequests = 4;
    private const long GraceMs = 1_000;
    private const long ReliefMs = 2_000;
    private const long MaxWaitMs = 10_000;

    private readonly Lock _gate = new();
    private readonly ConcurrencyLimit _limit = new(signals, signals.NowMs, waitsForCommits: !isStatus, isProtected);
    private readonly Dictionary<string, Share> _shares = new(StringComparer.Ordinal);
    private readonly List<Share> _backlogged = [];
    private int _activeShares;

    private double MaxDelayMs => Math.Max(MaxBacklogMs, _limit.TargetMs);

    /// <summary>
    /// Estimates a request's work from its size, so that a batch counts for more than a single job. A request without a body is a
    /// read, which cannot share its work with others as the commands of one log entry do.
    /// </summary>
    public int CostOf(long bodyBytes) =>
        isStatus ? 32
        : bodyBytes == 0 ? 4
        : CostOfWrite(bodyBytes);

    /// <summary>Above 16 KiB, a body mostly consists of payloads, whose bytes cost less.</summary>
    public static int CostOfWrite(long bytes) => (int)Math.Min(1 + Math.Min(bytes / 256, 63) + (bytes / 4096), ushort.MaxValue);

    /// <summary>Returns the request's ticket, which must be passed to <see cref="Leave"/>, or null if it is rejected.</summary>
    /// <param name="ageMs">How long ago the request reached this machine.</param>
    public Ticket? Enter(string shareName, int cost, long ageMs, bool isNewConnection = false)
    {
        lock (_gate)
        {
            long nowMs = signals.NowMs;
            _limit.RecordArrival(ageMs);
            _limit.RecordOffer(cost);
            if (!_shares.TryGetValue(shareName, out Share? share))
                _shares[shareName] = share = new Share();
            if (isNewConnection)
                share.ExpectedCost = Math.Max(0, share.ExpectedCost - cost);
            share.OfferedCost += cost;
            if (Sheds(share, nowMs, ageMs))
                return null;
            var ticket = new Ticket(share, cost) { SinceMs = nowMs };
            if (!_limit.IsLimited)
            {
                Start(ticket, nowMs);
                return ticket;
            }

            ticket.Turn = new(TaskCreationOptions.RunContinuationsAsynchronously);
            ticket.Position = share.Backlog.AddLast(ticket);
            share.BacklogCost += cost;
            if (share.Backlog.Count == 1)
                _backlogged.Add(share);
            Advance(nowMs);
            return ticket;
        }
    }

    /// <summary>
    /// Returns whether to reject a request that needs a new connection. That happens at half the usual backlog, because replacing
    /// an established connection with a new one would only add work.
    /// </summary>
    public bool RejectsNewConnection(string shareName, int cost)
    {
        lock (_gate)
        {
            long nowMs = signals.NowMs;
            if (!_shares.TryGetValue(shareName, out Share? share) || !share.IsShedding || nowMs >= share.CongestedUntilMs)
                return false;
            if (WaitMsOf(share.BacklogCost + share.ExpectedCost) < MaxDelayMs / 2)
            {
                share.ExpectedCost += cost;
                return false;
            }

            share.CongestedUntilMs = nowMs + ReliefMs;
            _limit.RecordOffer(cost);
            return true;
        }
    }

    /// <summary>Ends a ticket's wait or its work. Further calls have no effect.</summary>
    public void Leave(Ticket ticket, bool hasCallerLeft = false)
    {
        lock (_gate)
        {
            long nowMs = signals.NowMs;
            if (ticket.Position is not null)
                EndWait(ticket, isAdmitted: false);
            if (!ticket.IsInFlight)
                return;
            ticket.IsInFlight = false;
            Share share = ticket.Share;
            if ((share.CostInFlight -= ticket.Cost) == 0)
                _activeShares--;
            _limit.End(ticket.Cost, nowMs - ticket.SinceMs, nowMs, hasCallerLeft);
            Advance(nowMs);
        }
    }

    /// <summary>Rejects the requests that have waited too long, and forgets idle tokens. Must be called periodically.</summary>
    public void Sweep()
    {
        lock (_gate)
        {
            long nowMs = signals.NowMs;
            foreach ((string name, Share share) in _shares)
            {
                while (share.Backlog.First?.Value is { } oldest && nowMs - oldest.SinceMs >= MaxWaitMs)
                    EndWait(oldest, isAdmitted: false);
                share.ExpectedCost = 0;
                if (share is { CostInFlight: 0, Backlog.Count: 0 } && nowMs >= share.CongestedUntilMs)
                    _shares.Remove(name);
            }

            Advance(nowMs);
        }
    }

    private bool Sheds(Share share, long nowMs, long ageMs)
    {
        share.IsShedding &= nowMs < share.CongestedUntilMs;
        // Once shedding has begun, rejecting a request for its age would only waste what the node has already spent on it.
        if ((share.IsShedding ? 0 : ageMs) + WaitMsOf(share.BacklogCost) < MaxDelayMs)
        {
            // Each burst gets its own grace period. During shedding, however, the backlog is short because of the rejections.
            if (!share.IsShedding && share.Backlog.Count == 0 && nowMs - (share.CongestedUntilMs - ReliefMs) > MaxBacklogMs)
                share.CongestedUntilMs = 0;
            return false;
        }

        if (share.Backlog.Count < MinBacklogRequests)
            return false;
        if (nowMs >= share.CongestedUntilMs)
            (share.CongestedSinceMs, share.OfferedCost) = (nowMs, 0);
        share.CongestedUntilMs = nowMs + ReliefMs;
        long congestedMs = nowMs - share.CongestedSinceMs;
        // A token that sends far less than an equal part waits only because of the others.
        bool isQuiet = _activeShares > 1 && 2 * share.OfferedCost * _activeShares < _limit.Throughput * congestedMs;
        // The requests of a burst all arrive before the grace period ends, however late the node sees them.
        if (share.IsShedding |= !isQuiet && congestedMs - ageMs >= GraceMs)
            _limit.RecordShedding(nowMs);
        return share.IsShedding;
    }

    private double WaitMsOf(long costAhead) =>
        costAhead == 0 ? 0 : costAhead * Math.Max(1, _backlogged.Count) / _limit.Throughput;

    private void Advance(long nowMs)
    {
        StartWaiting(nowMs);
        _limit.Update(nowMs, hasWaiters: _backlogged.Count > 0);
        StartWaiting(nowMs);
    }

    private void StartWaiting(long nowMs)
    {
        while (_backlogged.Count > 0)
        {
            Share share = _backlogged.MinBy(static each => each.CostInFlight)!;
            Ticket ticket = share.Backlog.First!.Value;
            // The backlog from before the shedding would keep new requests out for seconds. Its callers have probably left,
            // which the node cannot see while the rest of a large body precedes the close.
            if (share.IsShedding && nowMs - ticket.SinceMs > 2 * MaxDelayMs)
            {
                EndWait(ticket, isAdmitted: false);
                continue;
            }

            // A token below an equal part of the limit does not wait for the others' requests, which may be stuck.
            if (_limit.CostInFlight >= _limit.Limit && share.CostInFlight * _activeShares >= _limit.Limit)
                return;
            Start(ticket, nowMs);
            EndWait(ticket, isAdmitted: true);
        }
    }

    private void Start(Ticket ticket, long nowMs)
    {
        if (ticket.Share.CostInFlight == 0)
            _activeShares++;
        ticket.Share.CostInFlight += ticket.Cost;
        (ticket.IsInFlight, ticket.SinceMs) = (true, nowMs);
        _limit.Begin(ticket.Cost, nowMs);
    }

    private void EndWait(Ticket ticket, bool isAdmitted)
    {
        Share share = ticket.Share;
        share.Backlog.Remove(ticket.Position!);
        share.BacklogCost -= ticket.Cost;
        if (share.Backlog.Count == 0)
            _backlogged.Remove(share);
        ticket.Position = null;
        ticket.Turn!.SetResult(isAdmitted);
    }

    /// <summary>One request, which first waits and is then in flight.</summary>
    internal sealed class Ticket(Share share, int cost)
    {
        public Share Share => share;

        public int Cost => cost;

        /// <summary>Completes with whether the request may start. Null if it started at once.</summary>
        public TaskCompletionSource<bool>? Turn { get; set; }

        /// <summary>When the wait or the work began. A request in flight adds the time for which its client delayed it.</summary>
        public long SinceMs { get; set; }

        public LinkedListNode<Ticket>? Position { get; set; }

        public bool IsInFlight { get; set; }
    }

    /// <summary>The requests of one token. Callers without a share name have one in common.</summary>
    internal sealed class Share
    {
        public LinkedList<Ticket> Backlog { get; } = [];

        public long BacklogCost { get; set; }

        /// <summary>The work on new connections that the listener has passed on, and that is not in the backlog yet.</summary>
        public long ExpectedCost { get; set; }

        public long CostInFlight { get; set; }

        public long CongestedSinceMs { get; set; }

        /// <summary>The work that has arrived since <see cref="CongestedSinceMs"/>.</summary>
        public long OfferedCost { get; set; }

        public bool IsShedding { get; set; }

        public long CongestedUntilMs { get; set; }
    }
}
