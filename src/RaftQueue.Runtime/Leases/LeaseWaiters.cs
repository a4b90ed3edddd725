using System.Buffers.Binary;
using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The lease requests that wait for jobs on a shard's leader, in arrival order. Waiting writes nothing to the log. When a queue
/// receives jobs, enough requests are proposed to lease them. A proposed request that gets no jobs keeps its position. Whenever a
/// proposed request has been applied, its queue is checked again because jobs may be left. A request whose wait has expired gets
/// an empty response after a heartbeat round has confirmed the leadership, provided that its queues are still empty at that
/// round's index. Used only on the apply loop.
/// </summary>
internal sealed partial class LeaseWaiters(ShardApply apply, NodeShared node)
{
    private const long ConfirmationRetryMicroseconds = 10_000;
    private const long MaxPermitWaitMicroseconds = 1_000_000;

    /// <summary>
    /// A lease request whose command exceeds this many bytes counts as listing many queues. Such requests are accepted only while
    /// a quarter of the memory for waiting requests remains free.
    /// </summary>
    private const int ManyQueuesBytes = 1024;

    private readonly Dictionary<(Incarnation Origin, ulong Number), LeaseWaiter> _byRequest = [];
    private readonly Dictionary<byte[], WaitingQueue> _byQueue = new(new NameComparer());
    private readonly Deadlines<LeaseWaiter> _byDeadline = new(static waiter => waiter.IsCompleted);
    private readonly PullAheadWaiters _pullingAhead = new();
    private readonly ReservingQueues _reserving = new(apply);
    private readonly PermitWaiters _permits = new(apply);
    private readonly Dictionary<UInt128, LinkedList<LeaseWaiter>> _byKey = [];
    private readonly HashSet<WaitingQueue> _woken = [];
    private readonly HashSet<LinkedList<LeaseWaiter>> _wokenRetries = [];
    private Term _term;
    private LeaderClock? _clock;
    private bool _commandReturned;
    private long _arrivals;

    public int Count => _byRequest.Count;

    /// <summary>The approximate memory used by the waiting requests.</summary>
    public long Bytes { get; private set; }

    /// <summary>The cluster time in Unix milliseconds. It is available whenever a request is waiting.</summary>
    public long NowMs => _clock!.NowMs;

    private LimitTurns Turns => field ??= new LimitTurns(apply, _byQueue);

    public void LeadershipChanged(Term term, LeaderClock clock)
    {
        if (term == _term)
            return;
        _term = term;
        _clock = clock;
        // This node's leadership has changed, so drop all waiting lease requests. The nodes that received them from clients
        // resend them to the new leader, which responds to them.
        foreach (LeaseWaiter waiter in _byRequest.Values)
        {
            waiter.MoveTo(WaiterState.Completed);
            node.WaitingLeases.AddToShare(waiter.ShareName, -waiter.Bytes);
        }

        _byRequest.Clear();
        _byQueue.Clear();
        Charge(-Bytes);
        _byDeadline.Clear();
        _pullingAhead.Clear();
        _byKey.Clear();
        _woken.Clear();
        _wokenRetries.Clear();
        _reserving.Clear();
        _permits.Clear();
        Turns.Clear();
        _yielding.Clear();
        Array.Clear(_queuesByHash);
    }

    public void Arrive(
        NodeId originNode,
        Incarnation origin,
        ulong number,
        ReadOnlyMemory<byte> body,
        long waitUntilMicroseconds,
        PendingOutcomes? outcomes = null
    )
    {
        if (_term == Term.Zero)
        {
            apply.Reject(originNode, NotAppliedReason.NoLeader, number);
            return;
        }

        if (_byRequest.TryGetValue((origin, number), out LeaseWaiter? known))
        {
            // This request is already waiting and was resent, possibly with a shorter wait. Keep the earlier deadline.
            _byDeadline.Add(known, Math.Min(waitUntilMicroseconds, known.WaitUntilMicroseconds));
            return;
        }

        string? shareName = node.AccessTokens.ShareNameOf(body.Span);
        bool isDiskFull = apply.Link.Reserve.RejectsLeases(node.Wal, apply.Shard);
        if (isDiskFull || !HasCapacityFor(shareName, body.Length) || !LeaseCommand.TryRead(body.Span, out LeaseCommand command))
        {
            apply.Reject(originNode, isDiskFull ? NotAppliedReason.DiskFull : NotAppliedReason.Overloaded, number);
            return;
        }

        var waiter = new LeaseWaiter
        {
            OriginNode = originNode,
            Origin = origin,
            Number = number,
            Arrival = _arrivals++,
            Body = body,
            ShareName = shareName,
            QueueNodes = new LinkedListNode<LeaseWaiter>[command.QueueCount],
            MaxJobs = command.MaxJobs,
            PullAheadMs = command.PullAheadMs,
            Key = command.Envelope.HasKey ? BinaryPrimitives.ReadUInt128LittleEndian(command.Envelope.ScopedKey) : null,
            WaitUntilMicroseconds = waitUntilMicroseconds,
            IsImmediate = waitUntilMicroseconds <= node.Clock.MonotonicMicroseconds,
        };
        Register(waiter, command.Queues);
        Turns.Arrived(waiter, NowMs);
        if (outcomes is null)
            BeginWait(waiter);
        else
            FollowOutcomes(waiter, outcomes);
    }

    private bool TryAwaitTurn(LeaseWaiter waiter) =>
        _permits.TryAwaitTurn(waiter, Turns, NowMs, node.Clock.MonotonicMicroseconds);

    private void BeginWait(LeaseWaiter waiter)
    {
        _byDeadline.Add(waiter, waiter.WaitUntilMicroseconds);
        if (!waiter.InFlight && !TryAwaitTurn(waiter) && !TryPropose(waiter))
            RenewReservations(waiter);
    }

    public void RenewReservations(LeaseWaiter waiter) => _reserving.Renew(this, waiter);

    /// <summary>
    /// Returns whether another waiting lease request fits within the limits on count and memory. A request that lists many queues
    /// is accepted only if a quarter of the memory remains free for smaller requests.
    /// </summary>
    private bool HasCapacityFor(string? shareName, int bodyBytes)
    {
        long maxBytes = node.Options.MaxLeaseWaiterBytes;
        if (bodyBytes > ManyQueuesBytes)
            maxBytes -= maxBytes / 4;
        bool areTooMany = _byRequest.Count >= node.Options.MaxLeaseWaiters;
        if (!areTooMany && node.WaitingLeases.HasRoom(shareName, bodyBytes, maxBytes))
            return true;
        node.Rejections.Add(areTooMany ? Bound.WaitingLeases : Bound.WaitingLeaseBytes);
        return false;
    }

    /// <summary>Cancels a request whose client is no longer waiting.</summary>
    public void Cancel(Incarnation origin, ulong number)
    {
        if (!_byRequest.TryGetValue((origin, number), out LeaseWaiter? waiter))
            return;
        // Do not remove a request whose command is in flight, because a retry with the same idempotency key must wait for that
        // command.
        if (waiter.State == WaiterState.Proposed)
            waiter.MoveTo(WaiterState.Cancelled);
        else if (waiter.State == WaiterState.Idle)
            Remove(waiter);
    }

    /// <summary>Removes the requests of a disconnected node, because grants might not reach it.</summary>
    public void RemoveFrom(NodeId originNode)
    {
        List<LeaseWaiter> gone = [.. _byRequest.Values.Where(waiter => waiter.OriginNode == originNode)];
        foreach (LeaseWaiter waiter in gone)
            Remove(waiter);
    }

    /// <summary>
    /// Updates the waiting lease requests after an entry was applied. Requests that were granted jobs are removed, the others
    /// keep their place in line, and queues with new jobs are scheduled for another check.
    /// </summary>
    public void Applied(ApplyOutput output)
    {
        if (_term != Term.Zero && output.Permits.Count > 0)
            Turns.Applied(output.Permits, NowMs);
        _permits.Applied(output);
        if (_byRequest.Count == 0)
            return;
        foreach (GrantOutcome grant in output.Grants)
        {
            if (_byRequest.TryGetValue((grant.Origin, grant.RequestNumber), out LeaseWaiter? waiter))
                OnCommandApplied(waiter, grant.Code, grant.AwaitedLimit);
            // Jobs were granted to a request that is not waiting here, so its idempotency key is unknown. Any waiting request
            // that has a key could be a retry of it, so recheck them all.
            else if (grant.Code == ResultCode.Ok)
                _wokenRetries.UnionWith(_byKey.Values);
        }

        foreach (byte[] name in output.QueueWakes)
        {
            if (_byQueue.TryGetValue(name, out WaitingQueue? queue))
                _woken.Add(queue);
        }

        if (output.HasRevocation)
            RejectRevoked();
    }

    /// <summary>
    /// Rechecks all waiting lease requests after this node installed a peer's checkpoint instead of applying some log entries,
    /// which can happen even on a leader whose apply loop is far behind. The node cannot know which queues received jobs in the
    /// skipped entries, or how the lease commands in them ended. If a request is granted jobs twice as a result, the node that
    /// received it revokes one of the grants.
    /// </summary>
    public void StateReplaced()
    {
        foreach (LeaseWaiter waiter in _byRequest.Values.ToList())
        {
            if (waiter.InFlight)
                OnCommandApplied(waiter, ResultCode.Empty);
        }

        _woken.UnionWith(_byQueue.Values);
        _wokenRetries.UnionWith(_byKey.Values);
    }

    /// <summary>
    /// Proposes the requests that can be granted jobs and completes the expired ones. Returns the time of the next check.
    /// </summary>
    public long Serve(long nowMicroseconds)
    {
        if (_byRequest.Count == 0 && !Turns.HasLongTurns)
            return long.MaxValue;
        _permits.Resume(this, nowMicroseconds);
        WakeQueues();
        foreach (LinkedList<LeaseWaiter> retries in _wokenRetries)
            WakeRetries(retries);
        _wokenRetries.Clear();
        if (_commandReturned)
            _pullingAhead.Wake(this);
        _commandReturned = false;
        EndYields();
        long next = Math.Min(_pullingAhead.Scan(this, nowMicroseconds), _reserving.RenewAll(this, nowMicroseconds));
        while (_byDeadline.TryTake(nowMicroseconds, out LeaseWaiter? waiter))
            Expire(waiter, nowMicroseconds);
        next = Math.Min(next, nowMicroseconds + (Turns.Renew(NowMs) * 1000) ?? long.MaxValue);
        return Math.Min(next, Math.Min(_byDeadline.Next, _permits.NextCheckMicroseconds));
    }

    /// <summary>
    /// Responds with no jobs to a lease request whose wait has ended, unless a job has become available. Called once this node
    /// has confirmed that it is still the leader and has applied the log up to the read index.
    /// </summary>
    public void Confirmed(LeaseWaiter waiter, LogIndex index)
    {
        waiter.MoveTo(WaitPhase.Expired);
        if (waiter.IsCompleted)
            return;
        if (waiter.InFlight || waiter.AwaitsPermits || TryPropose(waiter, isLast: true))
            waiter.MoveTo(WaitPhase.Deferred);
        else
            RespondEmpty(waiter, index);
    }

    private void RespondEmpty(LeaseWaiter waiter, LogIndex index)
    {
        // A stopping worker repeats its request without a wait, and takes an empty response as proof that it holds no lease.
        // Earlier copies end too, because their nodes may not have seen the connection close. They arrived before this request's
        // confirmation began, so the confirmation also holds for them.
        while (
            waiter is { IsImmediate: true, KeyNode.Previous.Value: var earlier }
            && earlier.Body.Span.SequenceEqual(waiter.Body.Span)
        )
            CompleteEmpty(earlier, index);
        Turns.Polled(waiter, served: null, NowMs);
        CompleteEmpty(waiter, index);
    }

    private void CompleteEmpty(LeaseWaiter waiter, LogIndex index)
    {
        Remove(waiter);
        if (waiter.OriginNode == node.Self)
        {
            if (node.Replies.TryTake(apply.Shard, waiter.Number, out PendingRequest? request))
                request.Complete(CommandOutcome.Applied(apply.Shard, index, ResultCode.Empty, default));
            return;
        }

        NodeMessageCodec.Send(
            node,
            waiter.OriginNode,
            apply.Shard,
            NodeMessageKind.LeaseEmpty,
            waiter.Number,
            (ulong)index.Value
        );
    }

    /// <summary>
    /// Called when this node could not confirm its leadership in time, which it must do before responding to a lease request with
    /// no jobs. The confirmation is retried as long as this node is the leader.
    /// </summary>
    public void Unconfirmed(LeaseWaiter waiter)
    {
        waiter.MoveTo(WaitPhase.Expired);
        if (!waiter.IsCompleted)
            _byDeadline.Add(waiter, node.Clock.MonotonicMicroseconds + ConfirmationRetryMicroseconds);
    }

    /// <summary>Proposes the commands of revoked tokens, whose rejection ends their waits and frees their connections.</summary>
    private void RejectRevoked()
    {
        foreach (LeaseWaiter waiter in _byRequest.Values.Where(waiter => !waiter.InFlight && IsRevoked(waiter)))
            TryPropose(waiter);
    }

    private bool IsRevoked(LeaseWaiter waiter) =>
        CommandEnvelope.TryRead(waiter.Body.Span, out CommandEnvelope envelope) && apply.Store.IsRevoked(envelope);

    private void Register(LeaseWaiter waiter, MessagePackReader queues)
    {
        _byRequest.Add((waiter.Origin, waiter.Number), waiter);
        _pullingAhead.Add(waiter);
        if (waiter.Key is { } key)
        {
            if (!_byKey.TryGetValue(key, out LinkedList<LeaseWaiter>? retries))
                _byKey.Add(key, retries = new LinkedList<LeaseWaiter>());
            waiter.KeyNode = retries.AddLast(waiter);
        }

        for (int i = 0; i < waiter.QueueNodes.Length; i++)
        {
            bool isRead = queues.TryReadString(out ReadOnlySpan<byte> name);
            Invariant.That(isRead, "a parsed lease command contains its queue names");
            waiter.QueueNodes[i] = QueueOf(name).AddLast(waiter);
        }

        Charge(waiter.Bytes);
        node.WaitingLeases.AddToShare(waiter.ShareName, waiter.Bytes);
    }

    private WaitingQueue QueueOf(ReadOnlySpan<byte> name)
    {
        if (_byQueue.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out WaitingQueue? queue))
            return queue;
        queue = new WaitingQueue(name.ToArray());
        _byQueue.Add(queue.Name, queue);
        QueuesLike(name)++;
        Charge(WaitingQueue.Bytes + name.Length);
        return queue;
    }

    private static WaitingQueue QueueOf(LinkedListNode<LeaseWaiter> listNode) => (WaitingQueue)listNode.List!;

    private void Charge(long bytes)
    {
        Bytes += bytes;
        node.WaitingLeases.Add(bytes);
    }

    /// <summary>
    /// Called when a waiting request's lease command has been applied. If the command got no jobs, the request's queues are
    /// checked again, because jobs that arrived while the command was in flight were not offered to this request.
    /// </summary>
    private void OnCommandApplied(LeaseWaiter waiter, ResultCode code, long awaitedLimit = 0)
    {
        bool isCancelled = waiter.State == WaiterState.Cancelled;
        ClearInFlight(waiter);
        if (awaitedLimit == 0)
            Turns.Polled(waiter, code == ResultCode.Empty ? null : waiter.InFlightQueue, NowMs);
        if (code == ResultCode.Ok && waiter.KeyNode is { } listNode)
            _wokenRetries.Add(listNode.List!);
        if (code != ResultCode.Empty || isCancelled)
            Remove(waiter);
        else if (!_permits.TryAdd(waiter, awaitedLimit, NowMs, node.Clock.MonotonicMicroseconds))
            Continue(waiter);
    }

    /// <summary>Proposes a request again if it can get a job, and otherwise ends it if its wait has expired.</summary>
    public void Continue(LeaseWaiter waiter)
    {
        if (TryAwaitTurn(waiter) || TryPropose(waiter) || waiter.Phase != WaitPhase.Deferred)
            return;
        waiter.MoveTo(WaitPhase.Expired);
        _byDeadline.Add(waiter, 0);
    }

    private void Remove(LeaseWaiter waiter)
    {
        ClearInFlight(waiter);
        waiter.MoveTo(WaiterState.Completed);
        _byRequest.Remove((waiter.Origin, waiter.Number));
        Charge(-waiter.Bytes);
        node.WaitingLeases.AddToShare(waiter.ShareName, -waiter.Bytes);
        _pullingAhead.Remove(waiter);
        if (waiter.KeyNode is { List: { } retries } repeat)
        {
            retries.Remove(repeat);
            if (retries.Count == 0)
                _byKey.Remove(waiter.Key!.Value);
        }

        foreach (LinkedListNode<LeaseWaiter> listNode in waiter.QueueNodes)
        {
            WaitingQueue queue = QueueOf(listNode);
            queue.Remove(listNode);
            if (queue.Count > 0)
                continue;
            _byQueue.Remove(queue.Name);
            QueuesLike(queue.Name)--;
            _reserving.Remove(queue);
            Charge(-WaitingQueue.Bytes - queue.Name.Length);
        }

        _byDeadline.RemoveCompleted(_byRequest.Count);
    }

    /// <summary>A free permit of a named limit wakes all of its queues, and the least recently served goes first.</summary>
    private void WakeQueues()
    {
        if (_woken.Count == 0)
            return;
        foreach (
            WaitingQueue queue in _woken.OrderBy(queue =>
                queue.First?.Value is { } first ? (Turns.RankOf(first), first.Arrival) : default
            )
        )
            Wake(queue);
        _woken.Clear();
    }

    private void Wake(WaitingQueue queue)
    {
        if (queue.Count > 0)
            _reserving.TryAdd(queue);
        for (LinkedListNode<LeaseWaiter>? at = queue.First; at is not null; at = at.Next)
        {
            if (at.Value.InFlight)
                continue;
            if (!TryPropose(at.Value) && Available(queue) <= 0)
                return;
        }
    }

    /// <summary>Proposes the waiting retries of a granted request, so that they receive the same result.</summary>
    private void WakeRetries(LinkedList<LeaseWaiter> retries)
    {
        foreach (LeaseWaiter waiter in retries)
        {
            if (!waiter.InFlight)
                TryPropose(waiter);
        }
    }

    /// <summary>
    /// Proposes the lease command if one of its queues has a job that no earlier command is about to lease, or if its idempotency
    /// key is known, in which case applying it returns the original result. The command of a revoked access token is proposed
    /// too, so that it is rejected instead of receiving an empty response.
    /// </summary>
    /// <param name="waiter">A request with no command in flight.</param>
    /// <param name="isLast">
    /// Whether the wait has expired. Commands in flight may leave jobs unleased, so they are ignored and this request's own
    /// command decides.
    /// </param>
    public bool TryPropose(LeaseWaiter waiter, bool isLast = false)
    {
        bool isRetry =
            waiter.KeyNode is { } own && (HasStoredResult(waiter) || (isLast && own.List!.Any(other => other.InFlight)));
        bool isRevoked = IsRevoked(waiter);
        foreach (LinkedListNode<LeaseWaiter> listNode in waiter.QueueNodes)
        {
            WaitingQueue queue = QueueOf(listNode);
            bool hasJob = isLast
                ? CanLease(waiter, queue, taken: 0)
                : Available(queue) > 0 || (waiter.PullAheadMs > 0 && CanLease(waiter, queue, queue.InFlightJobs));
            if (!isRetry && !isRevoked && (!hasJob || waiter.IsYielding || waiter.AwaitsPermits))
                continue;
            Propose(waiter, queue);
            return true;
        }

        return false;
    }

    /// <summary>
    /// Adds the lease command to the next log entry. It is dropped if the term has changed, because the origin node then resends
    /// the request.
    /// </summary>
    /// <param name="queue">The queue from which the command is expected to lease jobs.</param>
    public void Propose(LeaseWaiter waiter, WaitingQueue queue)
    {
        waiter.MoveTo(WaiterState.Proposed);
        queue.InFlightJobs += waiter.MaxJobs;
        waiter.InFlightQueue = queue;
        PostToLeader(waiter, static (proposals, lease) => proposals.Add(lease));
    }

    /// <summary>Adds a command on the replica loop, unless the term has changed.</summary>
    public void PostToLeader<T>(T command, Action<Proposals, T> add)
    {
        Term term = _term;
        ShardReplica replica = apply.Replica;
        replica.Loop.PostCommand(replica, _ =>
        {
            if (replica.Raft.Role == Role.Leader && replica.Raft.Term == term)
                add(replica.Proposals, command);
        });
    }

    private bool HasStoredResult(LeaseWaiter waiter) =>
        LeaseCommand.TryRead(waiter.Body.Span, out LeaseCommand command) && apply.Store.HasIdempotencyKey(command.Envelope);

    private long Available(WaitingQueue queue) => apply.Store.LeasableCount(queue.Name) - queue.InFlightJobs;

    /// <summary>Returns whether the queue would still have a job for the request after others have taken theirs.</summary>
    private bool CanLease(LeaseWaiter waiter, WaitingQueue queue, long taken)
    {
        // The job store's time advances only when an entry is applied. Add the time since the last entry to `PullAheadMs`, which
        // is how long before their due time the request accepts jobs.
        long sinceLastEntry = waiter.PullAheadMs == 0 ? 0 : Math.Max(0, NowMs - apply.Store.LastTimestampMs);
        return apply.Store.CanLease(queue.Name, waiter.PullAheadMs + sinceLastEntry, taken);
    }

    /// <summary>Ends a proposal. The jobs that its command did not lease become available to other requests.</summary>
    private void ClearInFlight(LeaseWaiter waiter)
    {
        if (!waiter.InFlight)
            return;
        waiter.MoveTo(WaiterState.Idle);
        _commandReturned = true;
        waiter.InFlightQueue!.InFlightJobs -= waiter.MaxJobs;
        _woken.Add(waiter.InFlightQueue);
    }

    /// <summary>Handles a deadline. If a command or permits are in flight, the request first waits for their result.</summary>
    private void Expire(LeaseWaiter waiter, long nowMicroseconds)
    {
        if (waiter.Phase == WaitPhase.Confirming)
            return;
        bool wasYielding = waiter.IsYielding;
        waiter.MoveTo(WaitPhase.Expired);
        if (wasYielding)
            BeginWait(waiter);
        else if (waiter.InFlight || waiter.AwaitsPermits || _permits.TryAddExpired(waiter, NowMs, nowMicroseconds))
            waiter.MoveTo(WaitPhase.Deferred);
        else
        {
            waiter.MoveTo(WaitPhase.Confirming);
            apply.Replica.Loop.Post(_ => apply.Replica.Reads.Add(new EmptyLeaseConfirmation(apply, waiter, nowMicroseconds)));
        }
    }
}
