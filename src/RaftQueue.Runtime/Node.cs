using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// One running node: its data directory, its loops, its peers. All members are safe from any thread.
/// </summary>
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
    /// Opens the data directory, recovers, and starts loops and peers. Throws <see cref="NodeStartException"/> with one clear
    /// line when the directory is another cluster's or node's, is in use, or cannot be read.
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

    /// <summary>Where jobs of a queue are or, with an empty name, those of all queues.</summary>
    public IReadOnlyList<ShardId> ShardsOf(ReadOnlySpan<byte> queue) => queue.IsEmpty ? Shards : [QueueName.ShardOf(queue, Shards.Count)];

    /// <summary>What it is made of, for the tests that watch a whole cluster from inside.</summary>
    internal NodeParts Parts => _parts;

    /// <summary>Completes when the node stopped: with null because it was asked to, else with the bug or the lost disk.</summary>
    public Task<Exception?> Completion => _completion.Task;

    /// <summary>It knows a leader for every shard, has applied what was committed (see <see cref="CommitToHave"/>), and its state is not in doubt.</summary>
    public bool IsReady
    {
        get
        {
            if (_completion.Task.IsCompleted || _stopped is not null) return false;
            foreach (ShardApply shard in _parts.Applies)
            {
                ShardView view = shard.Link.View;
                if (view.IsStateUnconfirmed || view.Leader.IsNone) return false;
                if (shard.Link.AppliedIndex < view.CommitToHave || view.CommitToHave == LogIndex.Zero) return false;
            }

            return true;
        }
    }

    /// <summary>
    /// Sends a command through the log. <paramref name="body"/> is what the command's Write made; it is copied before the call
    /// returns.
    /// </summary>
    /// <remarks><paramref name="callerGone"/> ends the wait (with a cancellation), not the command.</remarks>
    public ValueTask<CommandOutcome> SubmitAsync(
        ShardId shard, CommandType type, ReadOnlySpan<byte> body, CancellationToken callerGone = default) =>
        new(RouterOf(shard).Submit(type, body.ToArray(), out _).WaitAsync(callerGone));

    /// <summary>The same with a command that stands in a buffer, which is empty when the call returns: a long one is not copied.</summary>
    public ValueTask<CommandOutcome> SubmitAsync(ShardId shard, CommandType type, PooledBuffer command) =>
        new(RouterOf(shard).Submit(type, command.Detach(), out _));

    /// <summary>Whether enqueues wait for room in the queue while it is full, by what is applied here.</summary>
    public bool LetsWait(ShardId shard, byte[] queue) => _parts.Applies[shard.Value].Store.LetsWait(queue);

    /// <summary>
    /// Enqueues. Where the queue lets wait while it is full, the command is sent when the state of this node shows room, or after
    /// <paramref name="waitMs"/>: then its answer counts, whatever it is. What waits when <paramref name="callerGone"/> is cancelled is given up.
    /// </summary>
    /// <param name="shard">The queue's.</param>
    /// <param name="queue">Its name, in UTF-8.</param>
    /// <param name="body">What <see cref="Jobs.Commands.EnqueueCommand"/> wrote. It must not change any more.</param>
    /// <param name="waitMs">How long to wait.</param>
    /// <param name="callerGone">The caller does not wait any more.</param>
    public async ValueTask<CommandOutcome> EnqueueAsync(
        ShardId shard, byte[] queue, ReadOnlyMemory<byte> body, long waitMs, CancellationToken callerGone)
    {
        long until = _shared.Clock.MonotonicMicroseconds + (waitMs * 1000);
        bool MayWait() => LetsWait(shard, queue) && _shared.Clock.MonotonicMicroseconds < until;
        while (true)
        {
            bool waits = MayWait();
            bool isLast = waits && !await HasRoomAsync(shard, queue, body, until, callerGone).ConfigureAwait(false);
            if (waits && callerGone.IsCancellationRequested) return CommandOutcome.NotApplied(shard, NotAppliedReason.Stopping);
            CommandOutcome outcome = await RouterOf(shard).Submit(CommandType.Enqueue, body, out _).ConfigureAwait(false);
            // Others may have taken the room, or this node hears only now that the queue lets wait.
            if (outcome.Code != ResultCode.QueueFull || isLast || !MayWait()) return outcome;
        }
    }

    /// <summary>
    /// One lease request: segments in strict order, each the body of a lease command for one shard. Answers as soon as one
    /// shard granted something, empty (<see cref="ResultCode.Empty"/> with no result) when <paramref name="waitMs"/> ran out.
    /// A grant that comes after <paramref name="callerGone"/> was cancelled is taken back, unless the request has an idempotency key:
    /// then the leases may be in the hands of another call under it.
    /// </summary>
    public async ValueTask<CommandOutcome> LeaseAsync(
        IReadOnlyList<LeaseSegment> segments, long waitMs, CancellationToken callerGone)
    {
        long until = _shared.Clock.MonotonicMicroseconds + (waitMs * 1000);
        if (segments.Count == 1) return await RouterOf(segments[0].Shard).LeaseAsync(segments[0].Body, until, callerGone).ConfigureAwait(false);
        CommandOutcome outcome = default;
        foreach (LeaseSegment segment in segments)
        {
            outcome = await RouterOf(segment.Shard).LeaseAsync(segment.Body, 0, callerGone).ConfigureAwait(false);
            if (outcome is not { Kind: OutcomeKind.Applied, Code: ResultCode.Empty }) return outcome;
        }

        return waitMs == 0 ? outcome : await LeaseFromAnyAsync(segments, until, callerGone).ConfigureAwait(false);
    }

    /// <summary>
    /// The lease requests that are open at this moment, at this node and at all others that answer before <paramref name="patience"/> is cancelled: of each node
    /// the bodies of lease commands, one behind the other.
    /// </summary>
    public Task<ReadOnlyMemory<byte>[]> WaitingLeasesAsync(CancellationToken patience) =>
        _parts.Replica.Waiting.ReadAsync(_parts.Replica.Peers.ConnectedPeers(), patience);

    /// <summary>Completes when the cluster is about to remove this node. It can still answer what is under way, and should take nothing new.</summary>
    public Task RemovalBegan => _parts.Replica.Removal.Began;

    /// <summary>Lease requests that wait for jobs, and enqueues that wait for room, are answered now, and later ones do not wait: this node is about to go.</summary>
    public void EndWaits() => _parts.Replica.Post(now =>
    {
        foreach (ShardReplica shard in _parts.Replica.Shards) shard.Router.EndWaits(now);
    });

    /// <summary>Completes when this node was removed from the cluster: nothing comes of it any more.</summary>
    public Task Removed => _parts.Replica.Removal.Removed;

    /// <summary>
    /// Brings a change that an operator wants to the leader of a shard, and answers when it is done, when it is refused, or when it was not
    /// done in time.
    /// </summary>
    public Task<ClusterChangeResult> ChangeAsync(ShardId shard, ClusterChange change) => _parts.Replica.Changes.AskAsync(shard, change);

    /// <summary>Takes back the grants of a lease result of which not a byte reached the caller.</summary>
    public void Revoke(ShardId shard, ReadOnlySpan<byte> leaseResult) => RouterOf(shard).Revoke(leaseResult);

    /// <summary>Runs <paramref name="read"/> on the apply loop between entries, linearizably or on what is applied here.</summary>
    public ValueTask<ReadOutcome> ReadAsync<TArgument>(
        ShardId shard, ReadConsistency consistency, TArgument argument, StateRead<TArgument> read, CancellationToken cancel = default)
    {
        var answer = new TaskCompletionSource<ReadOutcome>(_shared.CompletionOptions);
        Read(new PendingStateRead<TArgument>(shard, _shared.Clock.MonotonicMicroseconds, argument, read, answer), consistency);
        return new ValueTask<ReadOutcome>(answer.Task.WaitAsync(cancel));
    }

    /// <summary>Reads a job, holding the answer for up to <paramref name="waitMs"/> until the job is finished.</summary>
    /// <param name="id">Which one.</param>
    /// <param name="withPayload">With payload and result.</param>
    /// <param name="waitMs">How long to hold the answer.</param>
    /// <param name="consistency">What the answer has to contain.</param>
    /// <param name="callerGone">Gives the read up: the outcome is undecided then.</param>
    public async ValueTask<ReadOutcome> ReadJobAsync(
        JobId id, bool withPayload, long waitMs, ReadConsistency consistency, CancellationToken callerGone = default)
    {
        if (id.Shard.Value >= _shared.Options.Shards) return new ReadOutcome(true, false, id.Shard, default, default);
        long now = _shared.Clock.MonotonicMicroseconds;
        var answer = new TaskCompletionSource<ReadOutcome>(_shared.CompletionOptions);
        var read = new PendingJobRead(id, withPayload, now, now + (waitMs * 1000), answer);
        Read(read, consistency);
        ShardApply shard = _parts.Applies[id.Shard.Value];
        using (callerGone.UnsafeRegister(_ => shard.Post(() => read.CallerLeft(shard)), null)) return await answer.Task.ConfigureAwait(false);
    }

    /// <summary>
    /// Names a log position at which every node takes a checkpoint, unless it is still writing the last one; the outcome tells which.
    /// </summary>
    public ValueTask<CommandOutcome> NameCheckpointAsync(ShardId shard) =>
        new(RouterOf(shard).Submit(CommandType.Checkpoint, CommandBodies.Empty, out _));

    /// <summary>Whether this node, and every voter that it is connected with, has a checkpoint at this index or behind it on its disk.</summary>
    public Task<bool> IsCheckpointedAsync(ShardId shard, LogIndex index)
    {
        var answer = new TaskCompletionSource<bool>(_shared.CompletionOptions);
        _parts.Replica.Post(_ => answer.TrySetResult(_parts.Replica.Hashes.AllHaveCheckpoint(_parts.Replica.Shard(shard), index)));
        return answer.Task;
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
        Stream to, Action<(ShardId Shard, LogIndex Index)[]>? onStart, CancellationToken cancellationToken) =>
        _backups.WriteAsync(to, onStart, cancellationToken);

    /// <summary>What this node knows at this moment; never waits.</summary>
    public NodeStatus Status() => StatusReader.Read(_parts);

    /// <summary>The state hash at an index, for the last 100,000 that this node applied since it started; null otherwise.</summary>
    public async ValueTask<ulong?> StateHashAtAsync(ShardId shard, LogIndex index)
    {
        ReadOutcome read = await ReadAsync(shard, ReadConsistency.Stale, index, static (store, at, into) =>
        {
            bool isKnown = store.TryStateHashAt(at, out ulong hash);
            into.Write(BitConverter.GetBytes(hash));
            return isKnown;
        }).ConfigureAwait(false);
        return read.Found ? BitConverter.ToUInt64(read.Result.Span) : null;
    }

    /// <summary>
    /// Hands over leadership, lets what is under way finish for at most <paramref name="drain"/>, and closes everything.
    /// Idempotent.
    /// </summary>
    public Task StopAsync(TimeSpan drain)
    {
        lock (_stopGate) return _stopped ??= StopOnceAsync(drain);
    }

    public async ValueTask DisposeAsync() => await StopAsync(TimeSpan.Zero).ConfigureAwait(false);

    private RequestRouter RouterOf(ShardId shard) => _parts.Replica.Shard(shard).Router;

    /// <summary>
    /// Waits in every shard at once; the first grant counts and later ones go back. Without one, a shard that may have granted something
    /// leaves the whole open, whatever the others say; and there is nothing only where every shard says so.
    /// </summary>
    private async Task<CommandOutcome> LeaseFromAnyAsync(IReadOnlyList<LeaseSegment> segments, long until, CancellationToken callerGone)
    {
        // Not disposed: the requests that lost still look at its token when their answer comes.
        var stopOthers = CancellationTokenSource.CreateLinkedTokenSource(callerGone);
        List<Task<CommandOutcome>> waiting = [.. segments.Select(segment => RouterOf(segment.Shard).LeaseAsync(segment.Body, until, stopOthers.Token))];
        CommandOutcome outcome = default;
        while (waiting.Count > 0)
        {
            Task<CommandOutcome> first = await Task.WhenAny(waiting).ConfigureAwait(false);
            waiting.Remove(first);
            CommandOutcome next = await first.ConfigureAwait(false);
            bool isGrant = next is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok };
            if (isGrant || next.Kind >= outcome.Kind) outcome = next;
            if (isGrant) break;
        }

        // The others are told; a grant that still comes there goes back, because its caller is gone.
        Cancel(stopOthers);
        return outcome;
    }

    /// <summary>Waits until the state of this node shows room for the new jobs of an enqueue. False when the wait ends without any.</summary>
    private async Task<bool> HasRoomAsync(
        ShardId shard, byte[] queue, ReadOnlyMemory<byte> command, long waitUntilMicroseconds, CancellationToken callerGone)
    {
        var answer = new TaskCompletionSource<ReadOutcome>(_shared.CompletionOptions);
        long now = _shared.Clock.MonotonicMicroseconds;
        Read(new WaitingEnqueue(shard, queue, command, now, waitUntilMicroseconds, answer, callerGone), ReadConsistency.Stale);
        return (await answer.Task.ConfigureAwait(false)).Found;
    }

    // In the caller's thread: what is registered only posts to a loop, and a pool thread would make simulated runs differ.
    private static void Cancel(CancellationTokenSource source) => source.Cancel();

    private void Read(PendingRead read, ReadConsistency consistency)
    {
        ShardApply shard = _parts.Applies[read.Shard.Value];
        if (!_shared.Reads.TryAdd(read)) read.Undecided();
        else if (consistency == ReadConsistency.Stale) shard.ReadNow(read);
        else _parts.Replica.Post(_ => shard.Replica.Reads.Add(read));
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
