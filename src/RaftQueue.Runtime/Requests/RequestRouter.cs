using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Takes the requests of this node's users for one shard and brings them to its leader, again after every change of leader: the request
/// number in the replicated state makes a second copy harmless. Belongs to the replica loop, but for what may be called from any thread.
/// </summary>
internal sealed class RequestRouter(ShardReplica replica, NodeShared node)
{
    private const int MostBodyBytes = EntryHeader.MaxEntryBytes - EntryHeader.Size - CommandFrame.HeaderSize;
    private const int ShortBodyBytes = 4096;

    private readonly HashSet<PendingRequest> _unsent = [];
    private readonly List<PendingRequest> _open = []; // of the last look at them
    private bool _endsWaits;

    /// <summary>What goes to a leader elsewhere, at the end of the round.</summary>
    public RequestForwarder Forwarder { get; } = new(replica, node);

    /// <summary>
    /// Any thread: gives a request its number and sends it on its way. What is refused at once is answered at once. The body is kept until
    /// the command is answered.
    /// </summary>
    public Task<CommandOutcome> Submit(
        CommandType type, ReadOnlyMemory<byte> body, out PendingRequest request, long waitUntilMicroseconds = 0)
    {
        long now = node.Clock.MonotonicMicroseconds;
        PendingRequest sent = request = new PendingRequest(node.CompletionOptions)
        {
            Number = node.NextRequestNumber(),
            Shard = replica.Shard,
            Type = type,
            Body = body,
            ArrivedMicroseconds = now,
            WaitUntilMicroseconds = waitUntilMicroseconds,
            DeadlineMicroseconds = Math.Max(now, waitUntilMicroseconds) + (node.Options.RequestTimeoutMs * 1000L),
        };
        Task<CommandOutcome> answer = request.Task;
        NotAppliedReason reason = body.Length > MostBodyBytes ? NotAppliedReason.TooLarge
            : node.Replies.TryAdd(request) ? NotAppliedReason.None
            : node.Replies.IsClosed ? NotAppliedReason.Stopping : NotAppliedReason.Overloaded;
        if (reason is not NotAppliedReason.None) request.Complete(CommandOutcome.NotApplied(replica.Shard, reason));
        else if (request.IsLease || body.Length > ShortBodyBytes) replica.Loop.Post(at => Route(sent, at)); // a lease request goes to apply first
        else replica.Loop.PostCommand(replica, at => Route(sent, at));
        return answer;
    }

    /// <summary>Any thread: one lease request, which waits for jobs until then. Jobs that come after the caller left go back.</summary>
    public async Task<CommandOutcome> LeaseAsync(ReadOnlyMemory<byte> body, long waitUntilMicroseconds, CancellationToken callerGone)
    {
        Task<CommandOutcome> answer = Submit(CommandType.Lease, body, out PendingRequest request, waitUntilMicroseconds);
        CommandOutcome outcome;
        using (callerGone.Register(() => replica.Loop.Post(_ => CancelLease(request)))) outcome = await answer.ConfigureAwait(false);
        bool isGrant = outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok };
        if (isGrant && callerGone.IsCancellationRequested && !request.IsKeyedLease) Revoke(outcome.Result.Span);
        return outcome;
    }

    /// <summary>Any thread: gives granted leases back to the front of their queues.</summary>
    public void Revoke(ReadOnlySpan<byte> leaseResult)
    {
        // The outcome does not matter: should it be refused or lost, the leases run out by themselves.
        if (RevokeBody.FromLeaseResult(leaseResult) is { } body) _ = Submit(CommandType.Revoke, body, out _);
    }

    /// <summary>Sends a request on its way, or keeps it until there is one.</summary>
    public void Route(PendingRequest request, long nowMicroseconds)
    {
        if (_endsWaits) request.WaitUntilMicroseconds = Math.Min(request.WaitUntilMicroseconds, nowMicroseconds);
        NodeId leader = replica.Raft.Leader;
        if (request.IsLease && replica.IsStalled) Withdraw(request);
        else if (leader.IsNone || replica.CannotServe || CannotAnswer) _unsent.Add(request);
        else if (leader != node.Self) Forwarder.Add(request);
        else if (request.IsLease) LeaseHere(request);
        else if (!request.IsFinishing && request.Copies == 0 && replica.Proposals.LogRefuses() is not NotAppliedReason.None and var reason) Refuse(request, reason);
        else replica.Proposals.Add(request);
    }

    /// <summary>Another node leads, or this one in another term: every open request goes there.</summary>
    public void LeaderChanged(long nowMicroseconds)
    {
        _unsent.Clear();
        Forwarder.Clear();
        foreach (PendingRequest request in Open()) Route(request, nowMicroseconds);
    }

    /// <summary>A new connection to the leader: what was on the old one may be lost.</summary>
    public void Reconnected(NodeId peer, long nowMicroseconds)
    {
        if (peer == replica.Raft.Leader) LeaderChanged(nowMicroseconds);
    }

    /// <summary>Tries again what found no way.</summary>
    public void Retry(long nowMicroseconds)
    {
        if (_unsent.Count == 0 || replica.Raft.Leader.IsNone) return;
        _open.Clear();
        _open.AddRange(_unsent);
        _open.Sort(static (left, right) => left.Number.CompareTo(right.Number));
        _unsent.Clear();
        foreach (PendingRequest request in _open)
        {
            if (node.Replies.TryGet(replica.Shard, request.Number, out _)) Route(request, nowMicroseconds);
        }
    }

    /// <summary>A request of ours that waited here was not proposed after all.</summary>
    public void Return(PendingRequest request) => _unsent.Add(request);

    /// <summary>A node that was asked did not propose these.</summary>
    public void Rejected(NodeId from, NotAppliedReason reason, ulong number)
    {
        if (!node.Replies.TryGet(replica.Shard, number, out PendingRequest? request) || request.SentTo != from) return;
        bool onlyCopy = request.Copies == 1;
        if (onlyCopy) request.NotTaken();
        // While another copy may be on its way nothing definite can be said: it is sent again.
        if (onlyCopy && reason is not NotAppliedReason.NoLeader) Refuse(request, reason);
        else _unsent.Add(request);
    }

    /// <summary>Answers what waited too long: not applied where no copy ever left, unknown otherwise.</summary>
    public void Expire(long nowMicroseconds)
    {
        long leaderWait = node.Options.LeaderWaitMs * 1000L;
        foreach (PendingRequest request in Open())
        {
            bool waitedTooLong = request.Copies == 0 && nowMicroseconds - request.ArrivedMicroseconds >= leaderWait
                && nowMicroseconds - request.WaitUntilMicroseconds >= leaderWait;
            if (request.IsLease && replica.IsStalled)
            {
                Withdraw(request);
            }
            else if (waitedTooLong)
            {
                Refuse(request, WhyNotSent);
            }
            else if (nowMicroseconds >= request.DeadlineMicroseconds)
            {
                _unsent.Remove(request);
                if (node.Replies.TryTake(request)) request.Complete(CommandOutcome.Unknown(replica.Shard));
            }
            else if (request.IsLease && request.Copies > 0
                && nowMicroseconds > Math.Max(request.WaitUntilMicroseconds, request.ArrivedMicroseconds) + 1_000_000)
            {
                // No leader may be left when all nodes stop at once.
                if (_endsWaits) LeaveOpen(request);
                else if (!request.AskedAgain)
                {
                    // The empty answer, or the request itself, may have been lost on the way: the leader takes a repeat for the same.
                    request.AskedAgain = true;
                    Route(request, nowMicroseconds);
                }
            }
        }
    }

    /// <summary>
    /// A stalled node ends its lease requests, so that their workers turn to another node. Otherwise the leader would grant jobs
    /// whose leases expire before this node can respond.
    /// </summary>
    private void Withdraw(PendingRequest request)
    {
        if (request.Copies > 0) LeaveOpen(request);
        else Refuse(request, NotAppliedReason.CannotAnswer);
    }

    /// <summary>
    /// The user of a lease request is gone. What it is granted all the same goes back when it is applied here, or stays for a
    /// repeat under its idempotency key.
    /// </summary>
    private void CancelLease(PendingRequest request)
    {
        if (request.Copies > 0) LeaveOpen(request);
        else Refuse(request, NotAppliedReason.Stopping);
    }

    /// <summary>
    /// The leader says that a lease request of ours found nothing until its wait was over. It may not know that an earlier copy
    /// was granted through a leader before it: what is applied here up to <paramref name="index"/> has the first word.
    /// </summary>
    public void FoundNothing(ulong number, LogIndex index)
    {
        if (node.Replies.TryGet(replica.Shard, number, out PendingRequest? request) && request.IsLease)
            replica.Apply.AddReads([new EmptyLeaseAnswer(node, request, index)], index);
    }

    /// <summary>
    /// A checkpoint takes the place of entries that were not applied here one by one. Should one of them have granted something to a lease
    /// request of ours, this node does not hear of it: a later "nothing to be had" would be untrue. The numbers of other commands stand in the state,
    /// and what was granted under an idempotency key does.
    /// </summary>
    public void EntriesSkipped()
    {
        foreach (PendingRequest request in Open())
        {
            if (request.IsLease && request.Copies > 0 && !request.IsKeyedLease) LeaveOpen(request);
        }
    }

    /// <summary>
    /// The state here is in doubt, and what it says of a command may be untrue. What has left is answered as unknown; the rest stays here
    /// until the doubt is over, as without a leader.
    /// </summary>
    public void DoubtBegan(long nowMicroseconds)
    {
        foreach (PendingRequest request in Open())
        {
            if (request.Copies > 0) LeaveOpen(request);
        }

        LeaderChanged(nowMicroseconds);
    }

    /// <summary>
    /// This node stops: enqueues that wait for room are answered, and lease requests as soon as their leader can, or left open
    /// where none can soon.
    /// </summary>
    public void EndWaits(long nowMicroseconds)
    {
        _endsWaits = true;
        replica.Apply.Post(replica.Apply.Enqueues.EndWaits);
        foreach (PendingRequest request in Open())
        {
            if (request.IsLease) Route(request, nowMicroseconds);
        }
    }

    /// <summary>The node stops.</summary>
    public void Abandon()
    {
        foreach (PendingRequest request in Open())
        {
            if (request.Copies == 0) Refuse(request, NotAppliedReason.Stopping);
            else if (node.Replies.TryTake(request)) request.Complete(CommandOutcome.Unknown(replica.Shard));
        }
    }

    /// <summary>All open requests, oldest first; valid until the next call.</summary>
    private List<PendingRequest> Open()
    {
        _open.Clear();
        node.Replies.CopyTo(replica.Shard, _open);
        return _open;
    }

    /// <summary>A copy may be in some log, and this node cannot tell what became of it.</summary>
    private void LeaveOpen(PendingRequest request)
    {
        if (!node.Replies.TryTake(request)) return;
        request.Refused = true;
        _unsent.Remove(request);
        if (request.IsLease) GiveUpPlace(request);
        request.Complete(CommandOutcome.Unknown(replica.Shard));
    }

    /// <summary>What becomes of a request is read from the state here: without one, or while nothing is applied, no request could be answered.</summary>
    private bool CannotAnswer => replica.LacksState || replica.Link.AppliedIndex == LogIndex.Zero || node.StateOutOfSpace;

    /// <summary>A leader that has not proposed a request in all that time is held up by the disks, its own or those of the others.</summary>
    private NotAppliedReason WhyNotSent => CannotAnswer ? NotAppliedReason.CannotAnswer
        : replica.Raft.Role == Role.Leader && !replica.CannotServe ? NotAppliedReason.Overloaded
        : NotAppliedReason.NoLeader;

    private void LeaseHere(PendingRequest request)
    {
        request.Sent(node.Self);
        long waitUntil = request.WaitUntilMicroseconds;
        replica.Apply.Post(() => replica.Apply.Leases.Arrive(node.Self, node.Incarnation, request.Number, request.Body, waitUntil));
    }

    /// <summary>The leader that was asked need not keep this lease request's place.</summary>
    public void GiveUpPlace(PendingRequest request)
    {
        if (request.SentTo == node.Self)
        {
            replica.Apply.Post(() => replica.Apply.Leases.Cancel(node.Incarnation, request.Number));
        }
        else if (!request.SentTo.IsNone)
        {
            NodeMessageCodec.Send(node, request.SentTo, replica.Shard, NodeMessageKind.LeaseCancel, request.Number);
        }
    }

    private void Refuse(PendingRequest request, NotAppliedReason reason)
    {
        request.Refused = true;
        _unsent.Remove(request);
        if (node.Replies.TryTake(request)) request.Complete(CommandOutcome.NotApplied(replica.Shard, reason));
    }
}
