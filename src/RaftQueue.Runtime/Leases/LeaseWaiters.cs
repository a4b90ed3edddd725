using System.Buffers.Binary;
using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The lease requests that wait for jobs, on the leader of one shard, in order of arrival. Waiting writes nothing to the log. When a queue gets
/// jobs, as many of its requests are proposed as there are jobs. A request that was proposed and got none keeps its place. Whenever a proposed request
/// has been applied its queue is looked at again, because it may have left jobs. A request whose wait is over is answered with no jobs, after a round
/// of heartbeats has confirmed the leader and if its queues are still empty at the index of that round. Used by the apply loop only.
/// </summary>
internal sealed class LeaseWaiters(ShardApply apply, ApplyLoop loop, NodeShared node)
{
    private const long PullAheadCheckMicroseconds = 10_000;

    private const long ReservationCheckMicroseconds = 500_000;
    private const long PermitCheckMicroseconds = 2_000;
    private const long MaxPermitWaitMicroseconds = 1_000_000;

    /// <summary>A longer lease command names many queues.</summary>
    private const int ManyQueuesBytes = 1024;

    /// <summary>At how many queues one look for jobs to pull ahead goes by, so that it takes a few ms at most.</summary>
    private const int QueuesInALook = 20_000;

    private readonly Dictionary<(Incarnation Origin, ulong Number), LeaseWaiter> _byRequest = [];
    private readonly Dictionary<byte[], WaitingQueue> _byQueue = new(QueueNameComparer.Instance);
    private readonly Deadlines<LeaseWaiter> _byDeadline = new(static waiter => waiter.IsOver);
    private readonly LinkedList<LeaseWaiter> _pullingAhead = new();
    private readonly Dictionary<UInt128, LinkedList<LeaseWaiter>> _byKey = [];
    private readonly HashSet<WaitingQueue> _woken = [];
    private readonly HashSet<LinkedList<LeaseWaiter>> _wokenRepeats = [];
    private readonly HashSet<WaitingQueue> _reserving = []; // queues that may have a job that needs several permits
    private long _reservationsCheckedAt;
    private Term _term;
    private LeaderClock? _clock;
    private long _pullAheadCheckedAt;
    private LinkedListNode<LeaseWaiter>? _lookAheadFrom;
    private bool _landed;

    public int Count => _byRequest.Count;

    /// <summary>About what they take in memory.</summary>
    public long Bytes { get; private set; }

    public void LeadershipChanged(Term term, LeaderClock clock)
    {
        if (term == _term) return;
        _term = term;
        _clock = clock;
        // The requests that wait here are sent to the new leader by their nodes; answers come from there.
        foreach (LeaseWaiter waiter in _byRequest.Values) waiter.IsOver = true;
        _byRequest.Clear();
        _byQueue.Clear();
        _lookAheadFrom = null;
        Charge(-Bytes);
        _byDeadline.Clear();
        _pullingAhead.Clear();
        _byKey.Clear();
        _woken.Clear();
        _wokenRepeats.Clear();
        _reserving.Clear();
    }

    public void Arrive(NodeId originNode, Incarnation origin, ulong number, ReadOnlyMemory<byte> body, long waitUntilMicroseconds)
    {
        if (_term == Term.Zero)
        {
            apply.Reject(originNode, NotAppliedReason.NoLeader, number);
            return;
        }

        if (_byRequest.TryGetValue((origin, number), out LeaseWaiter? known))
        {
            // A repeat: the caller's wait may be over by now.
            _byDeadline.Add(known, Math.Min(waitUntilMicroseconds, known.WaitUntilMicroseconds));
            return;
        }

        if (!HasRoomFor(body.Length) || !LeaseCommand.TryRead(body.Span, out LeaseCommand command))
        {
            apply.Reject(originNode, NotAppliedReason.Overloaded, number);
            return;
        }

        var waiter = new LeaseWaiter
        {
            OriginNode = originNode,
            Origin = origin,
            Number = number,
            Body = body,
            Places = new LinkedListNode<LeaseWaiter>[command.QueueCount],
            MaxJobs = command.MaxJobs,
            PullAheadMs = command.PullAheadMs,
            Key = command.Envelope.HasKey ? BinaryPrimitives.ReadUInt128LittleEndian(command.Envelope.ScopedKey) : null,
            WaitUntilMicroseconds = waitUntilMicroseconds,
        };
        Register(waiter, command.Queues);
        if (TryPropose(waiter)) return;
        foreach (LinkedListNode<LeaseWaiter> place in waiter.Places) RenewReservation(QueueOf(place));
    }

    /// <summary>Those that name many queues leave a quarter to all others.</summary>
    private bool HasRoomFor(int bodyBytes)
    {
        long mostBytes = node.Options.MaxLeaseWaiterBytes;
        if (bodyBytes > ManyQueuesBytes) mostBytes -= mostBytes / 4;
        return _byRequest.Count < node.Options.MaxLeaseWaiters && loop.WaitingLeaseBytes + bodyBytes <= mostBytes;
    }

    /// <summary>The caller has left.</summary>
    public void Cancel(Incarnation origin, ulong number)
    {
        if (!_byRequest.TryGetValue((origin, number), out LeaseWaiter? waiter)) return;
        // A repeat under its key has to wait for a command that is under way.
        if (waiter.InFlight) waiter.IsCancelled = true;
        else Forget(waiter);
    }

    /// <summary>The node is not connected any more: grants for it might not arrive.</summary>
    public void ForgetFrom(NodeId originNode)
    {
        List<LeaseWaiter> gone = [.. _byRequest.Values.Where(waiter => waiter.OriginNode == originNode)];
        foreach (LeaseWaiter waiter in gone) Forget(waiter);
    }

    /// <summary>An entry was applied: requests that were granted jobs are done, the others keep their places, and queues may have new jobs.</summary>
    public void Applied(ApplyOutput output)
    {
        if (_byRequest.Count == 0) return;
        foreach (GrantOutcome grant in output.Grants)
        {
            if (_byRequest.TryGetValue((grant.Origin, grant.RequestNumber), out LeaseWaiter? waiter)) Landed(waiter, grant.Code);
            else if (grant.Code == ResultCode.Ok) _wokenRepeats.UnionWith(_byKey.Values); // under whichever key
        }

        foreach (byte[] name in output.QueueWakes)
        {
            if (_byQueue.TryGetValue(name, out WaitingQueue? queue)) _woken.Add(queue);
        }
    }

    /// <summary>
    /// A checkpoint took the place of entries, which a leader whose apply is far behind can meet as well: it is not known which queues these woke,
    /// or what became of the commands among them. A node that is granted jobs twice gives one grant back.
    /// </summary>
    public void StateReplaced()
    {
        foreach (LeaseWaiter waiter in _byRequest.Values.ToList())
        {
            if (waiter.InFlight) Landed(waiter, ResultCode.Empty);
        }

        _woken.UnionWith(_byQueue.Values);
        _wokenRepeats.UnionWith(_byKey.Values);
    }

    /// <summary>Proposes the requests that can be granted jobs, and answers those whose wait is over; returns when to look again.</summary>
    public long Serve(long nowMicroseconds)
    {
        if (_byRequest.Count == 0) return long.MaxValue;
        foreach (WaitingQueue queue in _woken) Wake(queue);
        _woken.Clear();
        foreach (LinkedList<LeaseWaiter> repeats in _wokenRepeats) WakeRepeats(repeats);
        _wokenRepeats.Clear();
        if (_landed) WakePullingAhead();
        _landed = false;
        long next = Math.Min(ServePullingAhead(nowMicroseconds), RenewReservations(nowMicroseconds));
        while (_byDeadline.TryTake(nowMicroseconds, out LeaseWaiter? waiter))
        {
            if (!TryAwaitPermits(waiter, nowMicroseconds)) Confirm(waiter, nowMicroseconds);
        }

        return Math.Min(next, _byDeadline.Next);
    }

    /// <summary>The round for an empty answer was confirmed, and the state is new enough.</summary>
    public void Confirmed(LeaseWaiter waiter, LogIndex index)
    {
        waiter.Confirming = false;
        if (waiter.IsOver) return;
        if (waiter.InFlight || TryPropose(waiter, isLast: true)) waiter.IsDue = true;
        else AnswerEmpty(waiter, index);
    }

    private void AnswerEmpty(LeaseWaiter waiter, LogIndex index)
    {
        Forget(waiter);
        if (waiter.OriginNode == node.Self)
        {
            if (node.Replies.TryTake(apply.Shard, waiter.Number, out PendingRequest? request))
                request.Complete(CommandOutcome.Applied(apply.Shard, index, ResultCode.Empty, default));
            return;
        }

        NodeMessageCodec.Send(node, waiter.OriginNode, apply.Shard, NodeMessageKind.LeaseEmpty, waiter.Number, (ulong)index.Value);
    }

    /// <summary>No leader confirmed the empty answer in time: it is tried again while this node leads.</summary>
    public void Unconfirmed(LeaseWaiter waiter)
    {
        waiter.Confirming = false;
        if (!waiter.IsOver) _byDeadline.Add(waiter, node.Clock.MonotonicMicroseconds + PullAheadCheckMicroseconds);
    }

    private void Register(LeaseWaiter waiter, MessagePackReader queues)
    {
        _byRequest.Add((waiter.Origin, waiter.Number), waiter);
        _byDeadline.Add(waiter, waiter.WaitUntilMicroseconds);
        if (waiter.PullAheadMs > 0) waiter.PlaceAhead = _pullingAhead.AddLast(waiter);
        if (waiter.Key is { } key)
        {
            if (!_byKey.TryGetValue(key, out LinkedList<LeaseWaiter>? repeats)) _byKey.Add(key, repeats = new LinkedList<LeaseWaiter>());
            waiter.PlaceOfKey = repeats.AddLast(waiter);
        }

        for (int i = 0; i < waiter.Places.Length; i++)
        {
            bool isRead = queues.TryReadString(out ReadOnlySpan<byte> name);
            Invariant.That(isRead, "a lease command that was read has its queues");
            waiter.Places[i] = QueueOf(name).AddLast(waiter);
        }

        Charge(waiter.Bytes);
    }

    private WaitingQueue QueueOf(ReadOnlySpan<byte> name)
    {
        if (_byQueue.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out WaitingQueue? queue)) return queue;
        queue = new WaitingQueue(name.ToArray());
        _byQueue.Add(queue.Name, queue);
        Charge(WaitingQueue.Bytes + name.Length);
        return queue;
    }

    private static WaitingQueue QueueOf(LinkedListNode<LeaseWaiter> place) => (WaitingQueue)place.List!;

    private void Charge(long bytes)
    {
        Bytes += bytes;
        loop.WaitingLeaseBytes += bytes;
    }

    /// <summary>A command came back. One that came too late is looked at again: what has come to its queues meanwhile passed it by.</summary>
    private void Landed(LeaseWaiter waiter, ResultCode code)
    {
        if (code == ResultCode.Ok && waiter.PlaceOfKey is { } place) _wokenRepeats.Add(place.List!);
        if (code != ResultCode.Empty || waiter.IsCancelled)
        {
            Forget(waiter);
            return;
        }

        Land(waiter);
        if (TryPropose(waiter) || !waiter.IsDue) return;
        waiter.IsDue = false;
        _byDeadline.Add(waiter, 0);
    }

    private void Forget(LeaseWaiter waiter)
    {
        Land(waiter);
        waiter.IsOver = true;
        _byRequest.Remove((waiter.Origin, waiter.Number));
        Charge(-waiter.Bytes);
        if (waiter.PlaceAhead is { } ahead)
        {
            if (_lookAheadFrom == ahead) _lookAheadFrom = ahead.Next;
            _pullingAhead.Remove(ahead);
        }

        if (waiter.PlaceOfKey is { List: { } repeats } repeat)
        {
            repeats.Remove(repeat);
            if (repeats.Count == 0) _byKey.Remove(waiter.Key!.Value);
        }

        foreach (LinkedListNode<LeaseWaiter> place in waiter.Places)
        {
            WaitingQueue queue = QueueOf(place);
            queue.Remove(place);
            if (queue.Count > 0) continue;
            _byQueue.Remove(queue.Name);
            _reserving.Remove(queue);
            Charge(-WaitingQueue.Bytes - queue.Name.Length);
        }

        _byDeadline.DropOver(_byRequest.Count);
    }

    private long RenewReservations(long nowMicroseconds)
    {
        if (_reserving.Count == 0) return long.MaxValue;
        if (nowMicroseconds - _reservationsCheckedAt >= ReservationCheckMicroseconds)
        {
            _reservationsCheckedAt = nowMicroseconds;
            WaitingQueue[] queues = [.. _reserving];
            _reserving.Clear();
            foreach (WaitingQueue queue in queues) RenewReservation(queue);
        }

        return _reservationsCheckedAt + ReservationCheckMicroseconds;
    }

    /// <summary>
    /// Permits stay reserved only while the log shows that a worker asks, so a request is proposed even without a job for it.
    /// </summary>
    private void RenewReservation(WaitingQueue queue)
    {
        if (!apply.Store.MayReservePermits(queue.Name)) return;
        _reserving.Add(queue);
        if (queue.Last!.Value is not { InFlight: false } waiter) return;
        if (!apply.Store.IsReservationRenewalDue(queue.Name, _clock!.NowMs)) return;
        waiter.InFlight = true;
        queue.InFlightJobs += waiter.MaxJobs;
        waiter.InFlightQueue = queue;
        Propose(waiter, _term);
    }

    private void Wake(WaitingQueue queue)
    {
        if (queue.Count > 0 && apply.Store.MayReservePermits(queue.Name)) _reserving.Add(queue);
        for (LinkedListNode<LeaseWaiter>? at = queue.First; at is not null; at = at.Next)
        {
            if (at.Value.InFlight) continue;
            if (!TryPropose(at.Value) && Available(queue) <= 0) return;
        }
    }

    /// <summary>The first request under a key was granted: its repeats that wait here are told the same.</summary>
    private void WakeRepeats(LinkedList<LeaseWaiter> repeats)
    {
        foreach (LeaseWaiter waiter in repeats)
        {
            if (!waiter.InFlight) TryPropose(waiter);
        }
    }

    /// <summary>
    /// Commands came back: what they did not take is free for the next in the order of arrival. The first that finds nothing ends it, so that
    /// an entry costs no walk over all requests; those for other queues are looked at within 10 ms.
    /// </summary>
    private void WakePullingAhead()
    {
        foreach (LeaseWaiter waiter in _pullingAhead)
        {
            if (!waiter.InFlight && !TryPropose(waiter)) return;
        }
    }

    private long ServePullingAhead(long nowMicroseconds)
    {
        if (_pullingAhead.Count == 0) return long.MaxValue;
        if (nowMicroseconds - _pullAheadCheckedAt >= PullAheadCheckMicroseconds)
        {
            _pullAheadCheckedAt = nowMicroseconds;
            LookAhead();
        }

        return _pullAheadCheckedAt + PullAheadCheckMicroseconds;
    }

    /// <summary>Whose jobs have come within reach. Those that were not come to this time are first the next time.</summary>
    private void LookAhead()
    {
        LinkedListNode<LeaseWaiter>? at = _lookAheadFrom ?? _pullingAhead.First;
        for (int seen = 0; at is not null && seen < QueuesInALook; at = at.Next)
        {
            seen += at.Value.Places.Length;
            if (!at.Value.InFlight) TryPropose(at.Value);
        }

        _lookAheadFrom = at;
    }

    /// <summary>
    /// Sends the lease command on its way if one of its queues has a job that no earlier one is about to take, or if its idempotency key
    /// is known: then apply tells what the first one got.
    /// </summary>
    /// <param name="waiter">Has no command under way.</param>
    /// <param name="isLast">Its wait is over: what others under way may take they may leave as well, so its own command decides.</param>
    private bool TryPropose(LeaseWaiter waiter, bool isLast = false)
    {
        bool isRepeat = waiter.PlaceOfKey is { } own && (IsRemembered(waiter) || (isLast && own.List!.Any(other => other.InFlight)));
        foreach (LinkedListNode<LeaseWaiter> place in waiter.Places)
        {
            WaitingQueue queue = QueueOf(place);
            bool hasJob = isLast
                ? CanLease(waiter, queue, taken: 0)
                : Available(queue) > 0 || (waiter.PullAheadMs > 0 && CanLease(waiter, queue, queue.InFlightJobs));
            if (!isRepeat && !hasJob) continue;
            waiter.InFlight = true;
            queue.InFlightJobs += waiter.MaxJobs;
            waiter.InFlightQueue = queue;
            Propose(waiter, _term);
            return true;
        }

        return false;
    }

    /// <summary>The command goes into the next entry. A request that waited on an earlier leadership of this node has registered anew.</summary>
    private void Propose(LeaseWaiter waiter, Term term)
    {
        ShardReplica replica = apply.Replica;
        replica.Loop.PostCommand(replica, _ =>
        {
            if (replica.Raft.Role == Role.Leader && replica.Raft.Term == term) replica.Proposals.Add(waiter);
        });
    }

    private bool IsRemembered(LeaseWaiter waiter) =>
        LeaseCommand.TryRead(waiter.Body.Span, out LeaseCommand command) && apply.Store.Remembers(command.Envelope);

    private long Available(WaitingQueue queue) => apply.Store.LeasableCount(queue.Name) - queue.InFlightJobs;

    /// <summary>Whether the queue has a job for it beside so many that others take.</summary>
    private bool CanLease(LeaseWaiter waiter, WaitingQueue queue, long taken)
    {
        // The state's time is that of its last entry; the horizon moves on with the clock meanwhile.
        long sinceLastEntry = waiter.PullAheadMs == 0 ? 0 : Math.Max(0, _clock!.NowMs - apply.Store.LastTimestampMs);
        return apply.Store.CanLease(queue.Name, waiter.PullAheadMs + sinceLastEntry, taken);
    }

    /// <summary>What it counted on and did not take is there for others.</summary>
    private void Land(LeaseWaiter waiter)
    {
        if (!waiter.InFlight) return;
        waiter.InFlight = false;
        _landed = true;
        waiter.InFlightQueue!.InFlightJobs -= waiter.MaxJobs;
        _woken.Add(waiter.InFlightQueue);
    }

    private void Confirm(LeaseWaiter waiter, long nowMicroseconds)
    {
        if (waiter.Confirming) return;
        // Its command decides; should that come back empty, the wait is over then.
        waiter.IsDue = waiter.InFlight;
        if (waiter.IsDue) return;
        waiter.Confirming = true;
        apply.Replica.Loop.Post(_ => apply.Replica.Reads.Add(new EmptyLeaseConfirmation(apply, waiter, nowMicroseconds)));
    }

    /// <summary>A request whose wait is over still gets the permits that another shard is about to lend for its jobs.</summary>
    private bool TryAwaitPermits(LeaseWaiter waiter, long nowMicroseconds)
    {
        if (waiter.InFlight || nowMicroseconds >= waiter.PermitDeadlineMicroseconds) return false;
        if (!Array.Exists(waiter.Places, place => apply.Store.AwaitsPermitResponse(QueueOf(place).Name, _clock!.NowMs)))
            return false;
        waiter.PermitDeadlineMicroseconds ??= nowMicroseconds + MaxPermitWaitMicroseconds;
        _byDeadline.Add(waiter, nowMicroseconds + PermitCheckMicroseconds);
        return true;
    }
}
