using RaftQueue.Jobs;
using RaftQueue.Jobs.Statistics;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>A running node, consisting of its data directory, loops and peer connections. All members are thread-safe.</summary>
public sealed class Node : IAsyncDisposable
{
    private readonly NodeShared _shared;
    private readonly NodeParts _parts;
    private readonly BackupService _backups;
    private readonly TaskCompletionSource<Exception?> _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _stopGate = new();
    private Task? _stopped;

    private Node(NodeShared shared, NodeParts parts)
    {
        _shared = shared;
        _parts = parts;
        _backups = new BackupService(parts);
        Shards = [.. parts.Applies.Select(apply => apply.Shard)];
    }

    /// <summary>
    /// Opens the data directory, recovers the state, and starts the loops and peer connections. Throws
    /// <see cref="NodeStartException"/> with a one-line message if the directory belongs to another cluster or node, is in use,
    /// or cannot be read.
    /// </summary>
    public static Node Start(NodeOptions options, NodeEnvironment environment)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(environment);
        options = options with { Settings = options.Settings with { Shards = options.Shards } };
        NodeParts parts = NodeParts.Open(options, environment);
        var node = new Node(parts.Shared, parts);
        parts.StartLoops(environment.Loops, exception => node._completion.TrySetResult(exception));
        return node;
    }

    /// <summary>All shards of the cluster, in order.</summary>
    public IReadOnlyList<ShardId> Shards { get; }

    /// <summary>Returns the shard that holds a queue's jobs, or all shards if the name is empty.</summary>
    public IReadOnlyList<ShardId> ShardsOf(ReadOnlySpan<byte> queue) =>
        queue.IsEmpty ? Shards : [QueueName.ShardOf(queue, Shards.Count)];

    public IClock Clock => _shared.Clock;

    public INodeLog Log => _shared.Log;

    /// <summary>The access tokens according to the entries that this node has applied.</summary>
    public AccessTokenSet AccessTokens => _shared.AccessTokens;

    /// <summary>Returns a shard's quotas and their usage there, according to the entries that this node has applied.</summary>
    public QuotaTable QuotasOf(ShardId shard) => _parts.Applies[shard.Value].Store.Quotas;

    /// <inheritdoc cref="NodeShared.StoreOf"/>
    internal JobStore StoreOf(ShardId shard) => _shared.StoreOf(shard);

    /// <summary>Returns whether a queue exists according to the entries that this node has applied.</summary>
    public bool HasQueue(ReadOnlySpan<byte> queue) =>
        _parts.Applies[QueueName.ShardOf(queue, Shards.Count).Value].Store.HasQueue(queue);

    /// <summary>Returns a shard's cluster version according to the entries that this node has applied.</summary>
    public byte ClusterVersionOf(ShardId shard) => _parts.Applies[shard.Value].Store.ClusterVersion;

    /// <summary>The node's components.</summary>
    internal NodeParts Parts => _parts;

    /// <summary>
    /// Completes when the node has stopped. The result is null after a requested stop, and otherwise the exception (a bug or a
    /// disk failure) that stopped it.
    /// </summary>
    public Task<Exception?> Completion => _completion.Task;

    /// <summary>Why the node is not ready to serve requests for every shard, or <see cref="NodeProblem.None"/>.</summary>
    public NodeProblem Problem =>
        _completion.Task.IsCompleted || _stopped is not null ? NodeProblem.Stopping : HealthReports.OwnProblem(_parts.Replica);

    public bool IsReady => Problem == NodeProblem.None;

    /// <summary>Whether a loop that requests need for more than disk I/O has work.</summary>
    public bool IsBusy => _parts.IsBusy;

    /// <summary>Whether a peer has reported that it lacks CPU time, which would explain slow commits.</summary>
    public bool IsPeerShortOfCpu => _parts.Replica.Health.IsPeerShortOfCpu;

    /// <summary>Reports to the peers whether this node lacks CPU time, so that they can limit forwarded requests.</summary>
    public void ReportCpuShortage(bool isShort) => _shared.IsShortOfCpu = isShort;

    /// <summary>
    /// Whether this node is in another cluster than its peers, and so cannot say that something does not exist.
    /// </summary>
    public bool IsStray => _parts.Replica.Identity.IsStray;

    /// <summary>How long a write to the log has recently taken, including its sync.</summary>
    public long SyncMs => _shared.Wal.WriteTimes.MinMs;

    /// <summary>How long a commit has recently taken without queueing, in the slowest shard.</summary>
    public long CommitMs => Math.Max(SyncMs, _parts.Applies.Max(static shard => shard.Replica.Raft.CommitTimes.MinMs));

    /// <summary>Whether the applied state has unfinished background work, or a timer that is due by the wall clock.</summary>
    public bool HasDueWork =>
        _parts.Applies.Select(shard => shard.Link.Applied).Any(state => state.HasDueWork || state.NextDueMs <= Clock.WallUnixMs);

    /// <summary>
    /// Submits a command to a shard's log. <paramref name="body"/> is the output of the command's Write method and is copied
    /// before the call returns.
    /// </summary>
    /// <remarks>Canceling <paramref name="callerGone"/> cancels the wait but not the command.</remarks>
    public ValueTask<CommandOutcome> SubmitAsync(
        ShardId shard,
        CommandType type,
        ReadOnlySpan<byte> body,
        CancellationToken callerGone = default
    ) => new(RouterOf(shard).Submit(type, body.ToArray(), out _).WaitAsync(callerGone));

    /// <summary>
    /// Submits a command from a pooled buffer, without copying it if it is large. The buffer is empty when the call returns.
    /// </summary>
    public ValueTask<CommandOutcome> SubmitAsync(ShardId shard, CommandType type, PooledBuffer command) =>
        SubmitOwnedAsync(shard, type, command.Detach());

    /// <summary>Submits a command without copying it. The caller must not modify <paramref name="body"/> afterward.</summary>
    public ValueTask<CommandOutcome> SubmitOwnedAsync(
        ShardId shard,
        CommandType type,
        ReadOnlyMemory<byte> body,
        RequestGroup? group = null
    ) => new(RouterOf(shard).Submit(type, body, out _, group: group));

    /// <summary>
    /// Returns whether enqueues wait for capacity while the queue is full, according to the state applied on this node.
    /// </summary>
    public bool WaitsWhenFull(ShardId shard, byte[] queue) => _parts.Applies[shard.Value].Store.WaitsWhenFull(queue);

    /// <summary>
    /// Submits an enqueue command. If the queue is configured to wait when full, the command is submitted once this node's state
    /// shows capacity. After <paramref name="waitMs"/> it is submitted regardless, and its outcome is returned even if the queue
    /// is still full.
    /// </summary>
    /// <param name="shard">The queue's shard.</param>
    /// <param name="queue">The queue name in UTF-8.</param>
    /// <param name="body">
    /// The encoded <see cref="Jobs.Commands.EnqueueCommand"/>. The caller must not modify it afterward.
    /// </param>
    /// <param name="waitMs">The maximum time to wait for capacity.</param>
    /// <param name="callerGone">Abandons the request if it is still waiting for capacity.</param>
    public async ValueTask<CommandOutcome> EnqueueAsync(
        ShardId shard,
        byte[] queue,
        ReadOnlyMemory<byte> body,
        long waitMs,
        CancellationToken callerGone
    )
    {
        long until = _shared.Clock.MonotonicMicroseconds + (waitMs * 1000);
        bool MayWait() => WaitsWhenFull(shard, queue) && _shared.Clock.MonotonicMicroseconds < until;
        while (true)
        {
            bool waits = MayWait();
            // An enqueue is a long poll only if its queue really is full.
            if (waits && ILongPollAdmission.Current is { } admission)
            {
                waits = !await WaitForCapacityAsync(shard, queue, body, waitUntilMicroseconds: 0, callerGone)
                    .ConfigureAwait(false);
                if (waits && !admission.TryBeginLongPoll(LongPollKind.Other))
                    return CommandOutcome.NotApplied(shard, NotAppliedReason.TooManyLongPolls);
            }

            bool isLast = waits && !await WaitForCapacityAsync(shard, queue, body, until, callerGone).ConfigureAwait(false);
            if (waits && callerGone.IsCancellationRequested)
                return CommandOutcome.NotApplied(shard, NotAppliedReason.Stopping);
            CommandOutcome outcome = await RouterOf(shard).Submit(CommandType.Enqueue, body, out _).ConfigureAwait(false);
            // Retry if the queue is still full. Other requests may have used the capacity, or this node may have only just
            // learned that the queue is configured to wait.
            if (outcome.Code != ResultCode.QueueFull || isLast || !MayWait())
                return outcome;
        }
    }

    /// <summary>
    /// Runs a lease request. Each segment is a lease command for those consecutive queues of the request that belong to one
    /// shard, and the segments are tried in strict order. Returns as soon as one shard leases jobs, or returns
    /// <see cref="ResultCode.Empty"/> with no result after <paramref name="waitMs"/>. Leases that arrive after
    /// <paramref name="callerGone"/> was canceled are revoked, unless the request has an idempotency key, because another call
    /// with the same key may then hold them.
    /// </summary>
    public async ValueTask<CommandOutcome> LeaseAsync(
        IReadOnlyList<LeaseSegment> segments,
        long waitMs,
        CancellationToken callerGone,
        RequestGroup? group = null
    )
    {
        Invariant.That(group is null || waitMs == 0, "a lease request that follows outcomes does not wait");
        long until = _shared.Clock.MonotonicMicroseconds + (waitMs * 1000);
        if (segments.Count == 1)
            return await RouterOf(segments[0].Shard).LeaseAsync(segments[0].Body, until, group, callerGone).ConfigureAwait(false);
        CommandOutcome outcome = default;
        foreach (LeaseSegment segment in segments)
        {
            outcome = await RouterOf(segment.Shard).LeaseAsync(segment.Body, 0, group, callerGone).ConfigureAwait(false);
            group = null;
            if (outcome is not { Kind: OutcomeKind.Applied, Code: ResultCode.Empty })
                return outcome;
        }

        return waitMs == 0 ? outcome : await LeaseFromAnyAsync(segments, until, callerGone).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the currently open lease requests of this node and of every peer that responds before
    /// <paramref name="cancellationToken"/> is canceled. Each element holds one node's lease command bodies, concatenated.
    /// </summary>
    public Task<ReadOnlyMemory<byte>[]> WaitingLeasesAsync(CancellationToken cancellationToken) =>
        _parts.Replica.Waiting.ReadAsync(_parts.Replica.Peers.ConnectedPeers(), cancellationToken);

    /// <summary>
    /// Completes when the cluster is about to remove this node. The node can still finish requests in flight but should not
    /// accept new ones.
    /// </summary>
    public Task RemovalBegan => _parts.Replica.Removal.Began;

    /// <summary>
    /// Completes the lease requests that wait for jobs and the enqueues that wait for capacity, and stops later ones from
    /// waiting. Called when the node is about to shut down.
    /// </summary>
    public void EndWaits() =>
        _parts.Replica.Post(now =>
        {
            foreach (ShardReplica shard in _parts.Replica.Shards)
                shard.Router.EndWaits(now);
        });

    /// <summary>Completes when this node has been removed from the cluster and can no longer serve requests.</summary>
    public Task Removed => _parts.Replica.Removal.Removed;

    /// <summary>
    /// Sends an operator's cluster change to a shard's leader. Completes when the change is done, is rejected or times out.
    /// </summary>
    public Task<ClusterChangeResult> ChangeAsync(ShardId shard, ClusterChange change) =>
        _parts.Replica.Changes.RequestAsync(shard, change);

    /// <summary>
    /// Revokes the leases in a lease result, so that their jobs can be leased again. Use this only if no part of the result
    /// reached the client.
    /// </summary>
    public void Revoke(ShardId shard, ReadOnlySpan<byte> leaseResult) => RouterOf(shard).Revoke(leaseResult);

    /// <summary>Makes a graceful stop accept requests until the result is disposed or the drain time has passed.</summary>
    public IDisposable DelayStop() => _shared.StopDelays.Begin();

    /// <summary>
    /// Runs <paramref name="read"/> on the apply loop between two entries, either linearizably or on the locally applied state.
    /// </summary>
    public ValueTask<ReadOutcome> ReadAsync<TArgument>(
        ShardId shard,
        ReadConsistency consistency,
        TArgument argument,
        StateRead<TArgument> read,
        CancellationToken cancellationToken = default
    )
    {
        var completion = new TaskCompletionSource<ReadOutcome>(_shared.CompletionOptions);
        Read(
            new PendingStateRead<TArgument>(shard, _shared.Clock.MonotonicMicroseconds, argument, read, completion),
            consistency
        );
        return new ValueTask<ReadOutcome>(completion.Task.WaitAsync(cancellationToken));
    }

    /// <summary>
    /// Runs <paramref name="read"/> once on each apply loop that owns one of the shards, one loop after another, with the loop's
    /// statistics and that shard's store. Returns the first outcome that is not decided, or else the first outcome.
    /// </summary>
    public async Task<ReadOutcome> ReadStatisticsAsync(IEnumerable<ShardId> shards, Action<JobStatistics, JobStore> read)
    {
        ApplyLoop[] loops = _parts.ApplyLoops;
        ReadOutcome? first = null;
        foreach (ShardId shard in shards.DistinctBy(shard => shard.Value % loops.Length))
        {
            ApplyLoop owner = loops[shard.Value % loops.Length];
            ReadOutcome outcome = await ReadAsync(shard, ReadConsistency.Stale, owner, (store, loop, _) =>
                {
                    read(loop.Statistics, store);
                    return true;
                })
                .ConfigureAwait(false);
            if (!outcome.Decided)
                return outcome;
            first ??= outcome;
        }

        return first!.Value;
    }

    /// <summary>Reads a job, waiting up to <paramref name="waitMs"/> for it to finish.</summary>
    /// <param name="withPayload">Whether to include the payload and the result.</param>
    /// <param name="callerGone">Abandons the read, which then completes without a result (<c>Decided</c> is false).</param>
    public async ValueTask<ReadOutcome> ReadJobAsync(
        JobId id,
        bool withPayload,
        long waitMs,
        ReadConsistency consistency,
        CancellationToken callerGone = default
    )
    {
        if (id.Shard.Value >= _shared.Options.Shards)
            return new ReadOutcome(true, false, id.Shard, default, default);
        long now = _shared.Clock.MonotonicMicroseconds;
        var completion = new TaskCompletionSource<ReadOutcome>(_shared.CompletionOptions);
        var read = new PendingJobRead(id, withPayload, now, now + (waitMs * 1000), completion);
        Read(read, consistency);
        ShardApply shard = _parts.Applies[id.Shard.Value];
        using (callerGone.UnsafeRegister(_ => shard.Post(() => read.CallerLeft(shard)), null))
            return await completion.Task.ConfigureAwait(false);
    }

    /// <summary>
    /// Appends a checkpoint entry to the log and returns its position in the outcome. Every node takes a checkpoint there, unless
    /// it is still writing the previous one.
    /// </summary>
    public ValueTask<CommandOutcome> RequestCheckpointAsync(ShardId shard) =>
        new(RouterOf(shard).Submit(CommandType.Checkpoint, CommandBodies.Empty, out _));

    /// <summary>Returns whether this node and every connected voter have a checkpoint on disk at or after this index.</summary>
    public Task<bool> IsCheckpointedAsync(ShardId shard, LogIndex index)
    {
        var completion = new TaskCompletionSource<bool>(_shared.CompletionOptions);
        _parts.Replica.Post(_ =>
            completion.TrySetResult(_parts.Replica.Hashes.AllHaveCheckpoint(_parts.Replica.Shard(shard), index))
        );
        return completion.Task;
    }

    /// <summary>
    /// Writes a backup that is consistent across shards and contains everything that was acknowledged before the call. Delivery
    /// between shards pauses briefly. <paramref name="onStart"/> receives the checkpoint index of each shard before the first
    /// byte is written.
    /// </summary>
    /// <returns>
    /// <see cref="NotAppliedReason.None"/>, or the reason why the backup could not start; then nothing was written.
    /// </returns>
    /// <exception cref="IOException">
    /// The backup could not be completed. The output lacks its end marker and cannot be restored.
    /// </exception>
    /// <exception cref="OperationCanceledException">The token was canceled or the node stopped.</exception>
    public Task<NotAppliedReason> WriteBackupAsync(
        Stream to,
        Action<(ShardId Shard, LogIndex Index)[]>? onStart,
        CancellationToken cancellationToken
    ) => _backups.WriteAsync(to, onStart, cancellationToken);

    /// <summary>Returns this node's current status without blocking.</summary>
    public NodeStatus Status() => StatusReader.Read(_parts);

    /// <summary>Returns the usage of each bound that has a limit. A bound per shard lists only its fullest shard.</summary>
    /// <param name="ofHost">The bounds that the host enforces, such as its connections.</param>
    public IReadOnlyList<BoundUsage> Capacity(IEnumerable<BoundUsage> ofHost) =>
        CapacityReader.Read(_parts, _backups.Running, ofHost);

    /// <summary>Replaces <see cref="NodeOptions.DerivedMaxStateMiB"/>, unless the node was started without one.</summary>
    public void UpdateDerivedMaxState(int limitMiB) => _parts.Replica.Configuration.StateLimits.DerivedMiB = limitMiB;

    /// <summary>Where the node and its host record that a bound has refused a request.</summary>
    public RecentRejections Rejections => _shared.Rejections;

    /// <summary>
    /// Returns the running hash over log entries and their results at an index, by which nodes' states can be compared. Returns
    /// null unless the index is among the last 100,000 that this node has applied since it started.
    /// </summary>
    public async ValueTask<ulong?> StateHashAtAsync(ShardId shard, LogIndex index)
    {
        ReadOutcome read = await ReadAsync(shard, ReadConsistency.Stale, index, static (store, at, into) =>
            {
                bool isKnown = store.TryStateHashAt(at, out ulong hash);
                into.Write(BitConverter.GetBytes(hash));
                return isKnown;
            })
            .ConfigureAwait(false);
        return read.Found ? BitConverter.ToUInt64(read.Result.Span) : null;
    }

    /// <summary>
    /// Transfers leadership, waits up to <paramref name="drain"/> for requests in flight, and closes the node. Idempotent.
    /// </summary>
    public Task StopAsync(TimeSpan drain)
    {
        lock (_stopGate)
            return _stopped ??= StopOnceAsync(drain);
    }

    public async ValueTask DisposeAsync() => await StopAsync(TimeSpan.Zero).ConfigureAwait(false);

    private RequestRouter RouterOf(ShardId shard) => _parts.Replica.Shard(shard).Router;

    /// <summary>
    /// Waits for jobs on all shards of a lease request concurrently. The leases of the first shard that grants any are returned,
    /// and later ones are revoked. If none are received, the outcome is unknown if any shard may have leased jobs, and empty only
    /// if every shard reports that it had none.
    /// </summary>
    private async Task<CommandOutcome> LeaseFromAnyAsync(
        IReadOnlyList<LeaseSegment> segments,
        long until,
        CancellationToken callerGone
    )
    {
        using var stopOthers = CancellationTokenSource.CreateLinkedTokenSource(callerGone);
        List<Task<CommandOutcome>> waiting =
        [
            .. segments.Select(segment => RouterOf(segment.Shard).LeaseAsync(segment.Body, until, group: null, stopOthers.Token)),
        ];
        CommandOutcome outcome = default;
        while (waiting.Count > 0)
        {
            Task<CommandOutcome> first = await Task.WhenAny(waiting).ConfigureAwait(false);
            waiting.Remove(first);
            CommandOutcome next = await first.ConfigureAwait(false);
            // The requests to the other shards are canceled without waiting for their outcomes.
            if (next.Reason == NotAppliedReason.ResponseMemoryFull)
                next = CommandOutcome.Unknown(next.Shard);
            bool isGrant = next is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok };
            if (isGrant || next.Kind >= outcome.Kind)
                outcome = next;
            if (isGrant || (next.Kind == OutcomeKind.Unknown && ResponseAccount.Current is { HasDiscarded: true }))
                break;
        }

        // A canceled request revokes its own grant, but another request may have returned one just before the cancellation.
        Cancel(stopOthers);
        foreach (Task<CommandOutcome> other in waiting)
            _ = RevokeIfGrantedAsync(other);
        return outcome;
    }

    private async Task RevokeIfGrantedAsync(Task<CommandOutcome> lease)
    {
        if (await lease.ConfigureAwait(false) is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok } granted)
            Revoke(granted.Shard, granted.Result.Span);
    }

    /// <summary>
    /// Waits until this node's state shows capacity for the new jobs of an enqueue. Returns false if the wait ends first.
    /// </summary>
    private async Task<bool> WaitForCapacityAsync(
        ShardId shard,
        byte[] queue,
        ReadOnlyMemory<byte> command,
        long waitUntilMicroseconds,
        CancellationToken callerGone
    )
    {
        var completion = new TaskCompletionSource<ReadOutcome>(_shared.CompletionOptions);
        long now = _shared.Clock.MonotonicMicroseconds;
        Read(
            new WaitingEnqueue(shard, queue, command, now, waitUntilMicroseconds, completion, callerGone),
            ReadConsistency.Stale
        );
        return (await completion.Task.ConfigureAwait(false)).Found;
    }

    // Cancels synchronously. The callbacks only post to a loop, and using a pool thread would make simulations nondeterministic.
    private static void Cancel(CancellationTokenSource source) => source.Cancel();

    private void Read(PendingRead read, ReadConsistency consistency)
    {
        ShardApply shard = _parts.Applies[read.Shard.Value];
        if (shard.Link.View.Problem == NodeProblem.ApplyStalled && read.TryGiveUp(ReadOutcome.Behind(read.Shard)))
            return;
        if (!_shared.Reads.TryAdd(read))
        {
            if (!_shared.Replies.IsClosed)
                Rejections.Add(Bound.PendingReads);
            read.Undecided();
            return;
        }

        if (consistency == ReadConsistency.Stale)
            shard.ReadNow(read);
        else
            _parts.Replica.Post(_ => shard.Replica.Reads.Add(read));
    }

    private async Task StopOnceAsync(TimeSpan drain)
    {
        long deadline = _shared.Clock.MonotonicMicroseconds + (long)drain.TotalMicroseconds;
        var stop = new NodeStop(_shared, deadline);
        if (!_completion.Task.IsCompleted)
        {
            _parts.Replica.Post(now => _parts.Replica.BeginStop(stop, now));
            await Task.WhenAny(stop.Drained, _completion.Task).ConfigureAwait(false);
        }

        _shared.Replies.Close();
        _shared.Reads.Close();
        await _parts.CloseAsync().ConfigureAwait(false);
        _completion.TrySetResult(null);
    }
}
