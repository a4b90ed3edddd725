using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Routes this node's client requests for one shard to its leader and resends them after every leader change. Resending is
/// harmless because the state machine detects duplicates by their request number. Runs on the replica loop, except for the
/// members marked thread-safe.
/// </summary>
internal sealed class RequestRouter(ShardReplica replica, NodeShared node)
{
    private const int ShortBodyBytes = 4096;

    private readonly HashSet<PendingRequest> _unsent = [];
    private readonly List<PendingRequest> _open = []; // scratch list, filled by the last scan
    private bool _endsWaits;

    /// <summary>Sends requests to a remote leader at the end of the iteration.</summary>
    public RequestForwarder Forwarder { get; } = new(replica, node);

    /// <summary>
    /// Assigns a request number and routes the request, or completes it immediately if it is rejected. The body is retained until
    /// the command completes. Thread-safe.
    /// </summary>
    public Task<CommandOutcome> Submit(
        CommandType type,
        ReadOnlyMemory<byte> body,
        out PendingRequest request,
        long waitUntilMicroseconds = 0,
        RequestGroup? group = null
    )
    {
        long now = node.Clock.MonotonicMicroseconds;
        PendingRequest sent = request = new PendingRequest(node.CompletionOptions)
        {
            Number = node.NextRequestNumber(),
            Shard = replica.Shard,
            Type = type,
            Body = body,
            ShareName = node.AccessTokens.ShareNameOf(body.Span),
            Account = type == CommandType.Lease ? ResponseAccount.Current : null,
            ArrivedMicroseconds = now,
            WaitUntilMicroseconds = waitUntilMicroseconds,
        };
        Task<CommandOutcome> completion = request.Task;
        NotAppliedReason reason =
            EntryHeader.Size + CommandFrame.HeaderSize + body.Length > node.Wal.MaxEntryBytes ? NotAppliedReason.TooLarge
            : type is CommandType.Enqueue or CommandType.PutSchedule or CommandType.RunSchedule or CommandType.BackfillSchedule
            && replica.Loop.Identity.IsStray
                ? NotAppliedReason.Stray
            : ExceedsKeyShare(request) ? NotAppliedReason.KeyShareUsed
            : node.Replies.Add(request);
        if (reason is NotAppliedReason.Overloaded or NotAppliedReason.RequestShareUsed)
            node.Rejections.Add(node.Replies.FullerBound(body.Length));
        else if (reason is NotAppliedReason.KeyShareUsed)
            node.Rejections.Add(Bound.IdempotencyKeys);
        if (reason is not NotAppliedReason.None)
            request.Complete(CommandOutcome.NotApplied(replica.Shard, reason));
        else if (group?.TryAdd(request) == true)
            return completion;
        // Two kinds of request are not batched: lease requests, which go to the apply loop first, and large commands.
        else if (request.IsLease || body.Length > ShortBodyBytes)
            replica.Loop.Post(at => Route(sent, at));
        else
            replica.Loop.PostCommand(replica, at => Route(sent, at));
        return completion;
    }

    /// <summary>
    /// Submits a lease request that waits for jobs until the given time. Jobs granted after the caller has left are revoked,
    /// and the outcome is then unknown. The caller must deliver or revoke any grant that is returned. Thread-safe.
    /// </summary>
    public async Task<CommandOutcome> LeaseAsync(
        ReadOnlyMemory<byte> body,
        long waitUntilMicroseconds,
        RequestGroup? group,
        CancellationToken callerGone
    )
    {
        Task<CommandOutcome> completion = Submit(
            CommandType.Lease,
            body,
            out PendingRequest request,
            waitUntilMicroseconds,
            group
        );
        CommandOutcome outcome;
        using (callerGone.Register(() => replica.Loop.Post(_ => CancelLease(request))))
            outcome = await completion.ConfigureAwait(false);
        bool isGrant = outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok };
        if (!isGrant || !callerGone.IsCancellationRequested || request.IsKeyedLease)
            return outcome;
        Revoke(outcome.Result.Span);
        return CommandOutcome.Unknown(replica.Shard);
    }

    /// <summary>Revokes granted leases, which returns the jobs to the front of their queues. Thread-safe.</summary>
    public void Revoke(ReadOnlySpan<byte> leaseResult)
    {
        // The outcome of the revoke command does not matter, because the leases expire anyway if it is rejected or lost.
        if (RevokeBody.FromLeaseResult(leaseResult) is { } body)
            _ = Submit(CommandType.Revoke, body, out _);
    }

    /// <summary>
    /// Revokes a grant that did not fit into the <see cref="ResponseMemory"/>, and completes its request. The state machine keeps
    /// leases that another request with the same idempotency key has received, and the outcome is then unknown. Thread-safe.
    /// </summary>
    public async Task CompleteDiscardedAsync(PendingRequest request, byte[] leaseResult)
    {
        bool isRevoked =
            RevokeBody.FromLeaseResult(leaseResult) is { } body
            && RevokeBody.HasRevokedAll(await Submit(CommandType.Revoke, body, out _).ConfigureAwait(false));
        // Another copy of a resent request may still be granted jobs.
        request.Complete(
            isRevoked && request.Copies == 1
                ? CommandOutcome.NotApplied(replica.Shard, NotAppliedReason.ResponseMemoryFull)
                : CommandOutcome.Unknown(replica.Shard)
        );
    }

    /// <summary>Sends a request to the leader, or holds it until that is possible.</summary>
    public void Route(PendingRequest request, long nowMicroseconds)
    {
        if (_endsWaits)
            request.WaitUntilMicroseconds = Math.Min(request.WaitUntilMicroseconds, nowMicroseconds);
        NodeId leader = replica.Raft.Leader;
        if (MustWithdraw(request))
            Withdraw(request);
        else if (leader.IsNone || replica.CannotServe || CannotRespond)
            _unsent.Add(request);
        else if (request.IsLease && replica.Health.HasJustResumed(nowMicroseconds / 1000))
            _unsent.Add(request);
        else if (leader != node.Self)
            Forwarder.Add(request);
        else if (request.IsLease)
            LeaseHere(request);
        else if (!replica.Proposals.IsSupported(request.Type))
            _unsent.Add(request);
        else if (
            !request.IsFinishing
            && request.Copies == 0
            && replica.Proposals.LogRejectionReason() is not NotAppliedReason.None and var reason
        )
            Reject(request, reason);
        else
            replica.Proposals.Add(request);
    }

    /// <summary>Reroutes every open request after a change of leader or term.</summary>
    public void LeaderChanged(long nowMicroseconds)
    {
        _unsent.Clear();
        Forwarder.Clear();
        foreach (PendingRequest request in OpenRequests())
            Route(request, nowMicroseconds);
    }

    /// <summary>
    /// Resends open requests after a reconnection to the leader, because messages on the old connection may have been lost.
    /// </summary>
    public void Reconnected(NodeId peer, long nowMicroseconds)
    {
        if (peer == replica.Raft.Leader)
            LeaderChanged(nowMicroseconds);
    }

    /// <summary>Retries the requests that could not be sent.</summary>
    public void Retry(long nowMicroseconds)
    {
        if (_unsent.Count == 0 || replica.Raft.Leader.IsNone)
            return;
        _open.Clear();
        _open.AddRange(_unsent);
        _open.Sort(static (left, right) => left.Number.CompareTo(right.Number));
        _unsent.Clear();
        foreach (PendingRequest request in _open)
        {
            if (node.Replies.TryGet(replica.Shard, request.Number, out _))
                Route(request, nowMicroseconds);
        }
    }

    /// <summary>
    /// Requeues a local request that could not be proposed or sent, so that <see cref="Retry"/> routes it again.
    /// </summary>
    public void Return(PendingRequest request) => _unsent.Add(request);

    /// <summary>
    /// Handles a reply from the node to which a request was forwarded, which states that the request was not appended to the log.
    /// </summary>
    public void Rejected(NodeId from, NotAppliedReason reason, ulong number)
    {
        if (!node.Replies.TryGet(replica.Shard, number, out PendingRequest? request) || request.SentTo != from)
            return;
        bool onlyCopy = request.Copies == 1;
        if (onlyCopy)
            request.MarkNotProposed();
        // If the request was sent more than once, another copy may still be applied, so the rejection is not final and the
        // request is resent.
        if (onlyCopy && reason is not NotAppliedReason.NoLeader)
            Reject(request, reason);
        else
            _unsent.Add(request);
    }

    /// <summary>
    /// Completes requests that have timed out: as not applied if no copy was ever sent, and otherwise as unknown.
    /// </summary>
    public void Expire(long nowMicroseconds)
    {
        long timeoutMs = replica.Health.RequestTimeoutMs;
        foreach (PendingRequest request in OpenRequests())
        {
            long waitedMs = (nowMicroseconds - Math.Max(request.ArrivedMicroseconds, request.WaitUntilMicroseconds)) / 1000;
            if (MustWithdraw(request))
            {
                Withdraw(request);
            }
            else if (request.Copies == 0 && waitedMs >= replica.Health.LeaderWaitMs)
            {
                Reject(request, UnsentReason);
            }
            else if (waitedMs >= timeoutMs)
            {
                _unsent.Remove(request);
                if (node.Replies.TryTake(request))
                    request.Complete(CommandOutcome.Unknown(replica.Shard));
            }
            else if (request.IsLease && request.Copies > 0 && waitedMs > 1_000)
            {
                // If this node is stopping, report an unknown outcome instead of resending. When all nodes stop at the same time,
                // no leader may be left to respond.
                if (_endsWaits)
                    CompleteAsUnknown(request);
                else if (!request.WasResent)
                {
                    // Resend the lease request once, because the request or the leader's "no jobs" response may have been lost.
                    // The leader recognizes a resent request as the same one.
                    request.WasResent = true;
                    Route(request, nowMicroseconds);
                }
            }
        }
    }

    /// <summary>
    /// Returns whether this node cannot serve the request. A revocation has no client that could repeat it elsewhere, and works
    /// even if this node never learns its outcome.
    /// </summary>
    private bool MustWithdraw(PendingRequest request) =>
        replica.Health.RejectionReason != NotAppliedReason.None && request.Type != CommandType.Revoke;

    /// <summary>Ends a request that this node cannot serve, so that its client switches to another node.</summary>
    private void Withdraw(PendingRequest request)
    {
        if (request.Copies > 0)
            CompleteAsUnknown(request);
        else
            Reject(request, replica.Health.RejectionReason);
    }

    /// <summary>
    /// Cancels a lease request whose client is no longer waiting. If the request is granted jobs anyway, this node revokes those
    /// leases when it applies the grant. If the request has an idempotency key, the leases are kept so that a retry can receive
    /// them.
    /// </summary>
    private void CancelLease(PendingRequest request)
    {
        if (request.Copies > 0)
            CompleteAsUnknown(request);
        else
            Reject(request, NotAppliedReason.Stopping);
    }

    /// <summary>
    /// Handles the leader's notice that a lease request's wait ended without jobs. A previous leader may have granted jobs to the
    /// same request without this leader knowing, so this node applies the entries up to <paramref name="index"/> first and
    /// responds with such a grant if it finds one.
    /// </summary>
    public void OnLeaseEmpty(ulong number, LogIndex index)
    {
        if (node.Replies.TryGet(replica.Shard, number, out PendingRequest? request) && request.IsLease)
            replica.Apply.AddReads([new EmptyLeaseResponse(node, request, index)], index);
    }

    /// <summary>
    /// Called when this node has installed a checkpoint instead of applying the entries that it covers. Lease requests that were
    /// already sent complete with an unknown outcome, because those entries may have granted them jobs, so a later empty response
    /// could be wrong. Lease requests with an idempotency key and all other commands are unaffected, because the state records
    /// them.
    /// </summary>
    public void EntriesSkipped()
    {
        foreach (PendingRequest request in OpenRequests())
        {
            if (request.IsLease && request.Copies > 0 && !request.IsKeyedLease)
                CompleteAsUnknown(request);
        }
    }

    /// <summary>
    /// Called when the local state may have diverged from the other nodes' and could report wrong outcomes. Requests that were
    /// already sent complete with an unknown outcome. The others wait until the state is confirmed, as if there were no leader.
    /// </summary>
    public void OnStateInDoubt(long nowMicroseconds)
    {
        foreach (PendingRequest request in OpenRequests())
        {
            if (request.Copies > 0)
                CompleteAsUnknown(request);
        }

        LeaderChanged(nowMicroseconds);
    }

    /// <summary>
    /// Ends all waits because this node is stopping. Enqueues stop waiting for capacity. Lease requests complete as soon as their
    /// leader responds, or as unknown if no leader responds soon.
    /// </summary>
    public void EndWaits(long nowMicroseconds)
    {
        _endsWaits = true;
        replica.Apply.Post(replica.Apply.Enqueues.EndWaits);
        foreach (PendingRequest request in OpenRequests())
        {
            if (request.IsLease)
                Route(request, nowMicroseconds);
        }
    }

    /// <summary>Completes all open requests because the node has stopped.</summary>
    public void Abandon()
    {
        foreach (PendingRequest request in OpenRequests())
        {
            if (request.Copies == 0)
                Reject(request, NotAppliedReason.Stopping);
            else if (node.Replies.TryTake(request))
                request.Complete(CommandOutcome.Unknown(replica.Shard));
        }
    }

    /// <summary>Returns all open requests, oldest first. The list is valid until the next call.</summary>
    private List<PendingRequest> OpenRequests()
    {
        _open.Clear();
        node.Replies.CopyTo(replica.Shard, _open);
        return _open;
    }

    /// <summary>
    /// Completes a request as unknown, because a copy may be in a log and this node cannot determine its outcome.
    /// </summary>
    private void CompleteAsUnknown(PendingRequest request)
    {
        if (!node.Replies.TryTake(request))
            return;
        request.Rejected = true;
        _unsent.Remove(request);
        if (request.IsLease)
            CancelAtLeader(request);
        request.Complete(CommandOutcome.Unknown(replica.Shard));
    }

    /// <summary>
    /// Whether this node cannot report the outcomes of commands. It learns an outcome by applying the command locally, which
    /// requires that it has a state and is able to apply entries.
    /// </summary>
    private bool CannotRespond => replica.LacksState || replica.Link.AppliedIndex == LogIndex.Zero || node.StateOutOfSpace;

    /// <summary>
    /// The reason to report for a request that timed out without being sent or proposed. On a working leader it is
    /// <c>Overloaded</c>, because the leader must have been blocked by its own disk or those of its followers.
    /// </summary>
    private NotAppliedReason UnsentReason =>
        CannotRespond ? NotAppliedReason.CannotRespond
        : replica.Raft.Role == Role.Leader && !replica.CannotServe ? NotAppliedReason.Overloaded
        : NotAppliedReason.NoLeader;

    private void LeaseHere(PendingRequest request)
    {
        request.Sent(node.Self);
        if (request.SharesEntry)
        {
            replica.Proposals.SharedEntry.AddLease(
                node.Self,
                node.Incarnation,
                request.Number,
                request.Body,
                request.GroupSize - 1
            );
            return;
        }

        long waitUntil = request.WaitUntilMicroseconds;
        replica.Apply.Post(() =>
            replica.Apply.Leases.Arrive(node.Self, node.Incarnation, request.Number, request.Body, waitUntil)
        );
    }

    /// <summary>Asks the leader that received a lease request to remove it from its wait list.</summary>
    public void CancelAtLeader(PendingRequest request)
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

    private void Reject(PendingRequest request, NotAppliedReason reason)
    {
        request.Rejected = true;
        _unsent.Remove(request);
        if (node.Replies.TryTake(request))
            request.Complete(CommandOutcome.NotApplied(replica.Shard, reason));
    }

    /// <summary>The key of a lease request is exempt, because it is removed when its leases end. Thread-safe.</summary>
    private bool ExceedsKeyShare(PendingRequest request) =>
        request is { ShareName: { } name, IsFinishing: false, IsLease: false }
        && CommandEnvelope.TryRead(request.Body.Span, out CommandEnvelope envelope)
        && envelope.HasKey
        && !node.StoreOf(replica.Shard).IsKeyWithinShare(node.AccessTokens, name, node.Clock.WallUnixMs);
}
