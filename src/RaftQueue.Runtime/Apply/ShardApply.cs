using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// One shard on the apply loop: its state, the reads that wait for it to advance, and the lease requests that wait for jobs.
/// Members belong to the apply loop unless their documentation names another thread.
/// </summary>
internal sealed class ShardApply
{
    private const long SliceMicroseconds = 5_000;
    private const int MinLoggedReplayEntries = 100;
    private const long FullDiskMicroseconds = 1_000_000;
    private const long FarBehindEntries = 256;
    private const long NotKnown = -1;

    private static readonly LogIndex NoHold = new(long.MaxValue);

    private readonly NodeShared _node;
    private readonly ApplyLoop _loop;
    private readonly IStoredLog _log;
    private readonly CheckpointLoop _checkpoints;
    private readonly PageLoops _loops;
    private readonly ApplyOutput _output;
    private readonly JobTimes _times;
    private readonly EntryReadAhead _entries;
    private readonly WaitingReads _reads;
    private LogIndex _holdBelow = NoHold;
    private long _committed;
    private long _maintainNotBefore;
    private int _maintaining;
    private long _committedAtStart = NotKnown;
    private (LogIndex Index, long At)? _replayFrom;
    private bool _waitsForSpace;
    private LogIndex _checkpointIndex;
    private LogIndex _startedCheckpointIndex;
    private long _longestPause;
    private RemovalWarnings? _removalWarnings;
    private UniqueByWarnings? _uniqueByWarnings;
    private StepPace _pace = StepPace.Initial;

    public ShardApply(NodeShared node, ApplyLoop loop, PageLoops loops, ShardId shard, OpenShard state)
    {
        _node = node;
        _loop = loop;
        _log = node.Wal.Log(shard);
        _entries = new EntryReadAhead(_log);
        _loops = loops;
        _checkpoints = loops.Checkpoints;
        loops.Evictions.Serve(state.Pages);
        _output = new ApplyOutput
        {
            Local = node.Incarnation,
            TryReserveGrant = TryReserveGrant,
            IsAwaited = job => Watches!.Has(job),
            Statistics = loop.Statistics,
        };
        _times = new JobTimes(node.Options.Meter);
        Shard = shard;
        State = state;
        ShareFullLimits();
        loop.Statistics.ContinueFrom(Store);
        _replayFrom = (state.Store.AppliedIndex, node.Clock.MonotonicMicroseconds);
        _reads = new WaitingReads(this, node);
        Leases = new LeaseWaiters(this, node);
        Enqueues = new WaitingEnqueues(this);
        Watches = new JobWatches(this, node);
        Hashes = new StateHashResponder(this, node);
        Publish();
    }

    public ShardId Shard { get; }

    public ShardLink Link { get; } = new();

    public OpenShard State { get; private set; }

    public JobStore Store => State.Store;

    /// <summary>
    /// A counter that advances while entries are applied, by which <c>ApplyWatch</c> distinguishes slow work from a stall. May be
    /// read from any thread.
    /// </summary>
    public long Progress => State.Store.ProgressCounter;

    public LeaseWaiters Leases { get; }

    public WaitingEnqueues Enqueues { get; }

    public JobWatches Watches { get; }

    public StateHashResponder Hashes { get; }

    /// <summary>
    /// The applied index that a node that lost its state must reach again before it may serve reads. It is set at startup to the
    /// last index of the log, or to zero if the state was not lost.
    /// </summary>
    public LogIndex HeldUpTo { get; set; }

    /// <summary>
    /// Whether no entry has been applied, or this node lost its state and has not yet applied the log up to <c>HeldUpTo</c>. No
    /// request is served while this is true.
    /// </summary>
    public bool LacksState => Store.AppliedIndex < HeldUpTo || Store.AppliedIndex == LogIndex.Zero;

    /// <summary>The output buffer for reads, which run one at a time.</summary>
    public PooledBuffer ReadBuffer { get; } = new();

    /// <summary>This shard's counterpart on the replica loop. Set while the node is constructed.</summary>
    public ShardReplica Replica { get; set; } = null!;

    /// <summary>Runs <paramref name="action"/> on the apply loop between two entries. May be called from any thread.</summary>
    public void Post(Action action) => _loop.Post(action);

    /// <summary>Allows entries up to this index to be applied. Called on the replica loop.</summary>
    public void Committed(LogIndex index)
    {
        Interlocked.CompareExchange(ref _committedAtStart, index.Value, NotKnown);
        Volatile.Write(ref _committed, index.Value);
        _loop.Handle?.Wake();
    }

    /// <summary>
    /// Queues linearizable reads, for which the leader has confirmed its leadership, until the state has been applied through
    /// <paramref name="index"/>. Called on the replica loop.
    /// </summary>
    public void AddReads(List<PendingRead> reads, LogIndex index) =>
        _loop.Post(() =>
        {
            foreach (PendingRead read in reads)
                _reads.Add(read, index);
        });

    /// <summary>
    /// Runs a read on the local state without confirming with the leader that the state is current. If this node has no usable
    /// state yet, the read reports that instead of returning a misleading result. May be called from any thread.
    /// </summary>
    public void ReadNow(PendingRead read) =>
        _loop.Post(() =>
        {
            if (!LacksState || !read.TryGiveUp(ReadOutcome.WithoutState(Shard)))
                read.Execute(this);
        });

    /// <summary>
    /// Stops applying entries before <paramref name="index"/> while a peer's checkpoint at that index is being installed. The
    /// callback runs on the apply loop and receives false if the index has already been applied. Called on the checkpoint loop.
    /// </summary>
    public void HoldBelow(LogIndex index, Action<bool> callback) =>
        _loop.Post(() =>
        {
            bool holds = Store.AppliedIndex < index;
            if (holds)
                _holdBelow = index;
            callback(holds);
        });

    /// <summary>
    /// Lets the apply loop continue past the index set by <see cref="HoldBelow"/>, because the checkpoint installation was
    /// canceled. Called on the checkpoint loop.
    /// </summary>
    public void ReleaseHold() => _loop.Post(() => _holdBelow = NoHold);

    /// <summary>
    /// Installs a state that was fetched from a peer, is durable locally and has been reported to Raft. Called on the replica
    /// loop.
    /// </summary>
    public void Install(OpenShard state) => _loop.Post(() => InstallNow(state));

    /// <summary>Applies committed entries for one time slice. Returns true if more remain.</summary>
    public bool ApplySlice()
    {
        LogIndex committed = LogIndex.Min(new LogIndex(Volatile.Read(ref _committed)), _holdBelow.Previous);
        if (committed <= Store.AppliedIndex)
            return false;
        _waitsForSpace = State.Pages.IsOutOfSpace;
        if (_waitsForSpace)
            return false;
        if (!_entries.TryRead(Store.AppliedIndex.Next, committed))
        {
            // Committed entries that the log no longer holds are part of a checkpoint that is about to be installed.
            Invariant.That(_log.FirstIndex > Store.AppliedIndex.Next, "a committed entry can be read");
            return false;
        }

        // Entries are slow to apply if their pages must be read from disk. The time limit lets reads and waiting lease requests
        // run in between.
        long begin = _node.Clock.MonotonicMicroseconds;
        while (_entries.Take(committed) is { } entry)
        {
            Apply(entry);
            if (State.Pages.IsOutOfSpace)
                break;
            if (_node.Clock.MonotonicMicroseconds - begin >= SliceMicroseconds)
                break;
        }

        Link.AppliedMicroseconds += _node.Clock.MonotonicMicroseconds - begin;
        Publish();
        if (committed > Store.AppliedIndex)
            return true;
        if (_replayFrom is { } from)
            LogReplay(from);
        return false;
    }

    /// <summary>Logs how long it took after startup to apply the committed entries, unless there were only a few.</summary>
    private void LogReplay((LogIndex Index, long At) from)
    {
        _replayFrom = null;
        if (Store.AppliedIndex.Value - from.Index.Value < MinLoggedReplayEntries)
            return;
        long elapsed = _node.Clock.MonotonicMicroseconds - from.At;
        PageCounters pages = State.Pages.Counters;
        _node.Log.Info(
            $"shard {Shard}: caught up by applying {Store.AppliedIndex.Value - from.Index.Value} entries, "
                + $"{elapsed / 1000} ms after the state was opened;"
                + $" {pages.ColdReads} pages read, {pages.EvictionWaits} waits for eviction"
        );
    }

    /// <summary>
    /// Serves the waiting reads, lease requests, enqueues and state hash queries that can now proceed or have expired. Returns
    /// when to call this method again, in monotonic microseconds.
    /// </summary>
    public long Serve(long nowMicroseconds)
    {
        long reads = _reads.Serve(nowMicroseconds);
        Hashes.Serve();
        long waiters = Math.Min(Leases.Serve(nowMicroseconds), Enqueues.Serve(nowMicroseconds));
        return Math.Min(reads, Math.Min(waiters, Watches.Serve(nowMicroseconds)));
    }

    /// <summary>
    /// Notifies the node that accepted a request, which may be this one, that the request was rejected without being proposed.
    /// </summary>
    public void Reject(NodeId originNode, NotAppliedReason reason, ulong number)
    {
        if (originNode == _node.Self)
            Replica.Loop.Post(_ => Replica.Router.Rejected(originNode, reason, number));
        else
            NodeMessageCodec.Send(_node, originNode, Shard, NodeMessageKind.Rejected, (ulong)reason, number);
    }

    /// <summary>
    /// Whether the apply loop has more to do for this shard: either <see cref="MaintainPages"/> has not finished cleaning up
    /// after a checkpoint, or applying was paused for lack of disk space and can now resume.
    /// </summary>
    public bool HasMore => State.Pages.NeedsCleanup || (_waitsForSpace && !IsOutOfSpace);

    /// <summary>Whether applying is paused until there is disk space for the pages that must be evicted.</summary>
    public bool IsOutOfSpace => State.Pages.IsOutOfSpace;

    /// <summary>
    /// Schedules maintenance of the checkpoint file, completes pending evictions and cleans up after checkpoints. Returns whether
    /// the state is short of disk space.
    /// </summary>
    public bool MaintainPages(long nowMicroseconds)
    {
        PageStore pages = State.Pages;
        bool mayStart = Volatile.Read(ref _maintaining) == 0 && nowMicroseconds >= Volatile.Read(ref _maintainNotBefore);
        if (
            mayStart
            && (pages.TryRaiseReserve() || pages.NeedsMaintenance)
            && Interlocked.CompareExchange(ref _maintaining, 1, 0) == 0
        )
            _checkpoints.MaintainPages(State, OnPagesMaintained);
        pages.CollectWrittenBatches();
        // Retry a page eviction that failed for lack of disk space. Page allocations normally trigger eviction, but there may be
        // none while new work is being rejected.
        if (pages.IsShortOfSpace)
            pages.RetryEviction();
        if (pages.NeedsCleanup)
            Settle(pages);
        return pages.IsShortOfSpace || pages.HasNoReserve;
    }

    /// <summary>
    /// Called on the checkpoint loop when file maintenance has finished. If the disk is full, the next attempt is delayed.
    /// </summary>
    private void OnPagesMaintained(bool hasSpace)
    {
        if (!hasSpace)
            Volatile.Write(ref _maintainNotBefore, _node.Clock.MonotonicMicroseconds + FullDiskMicroseconds);
        Volatile.Write(ref _maintaining, 0);
    }

    /// <summary>
    /// Ends the waiting reads without a result, because the node is stopping or its state may have diverged from that of the
    /// other nodes.
    /// </summary>
    public void Abandon()
    {
        _reads.Abandon();
        Watches.Abandon();
    }

    private void Apply(LogEntry entry)
    {
        Invariant.That(entry.Index == Store.AppliedIndex.Next, "entries are applied in order and only once");
        long begin = _node.Clock.MonotonicMicroseconds;
        byte version = Store.ClusterVersion;
        Store.Apply(entry.Header, entry.Bytes.Span, _output);
        if (Store.ClusterVersion != version)
            _node.Log.Info($"shard {Shard}: cluster version {Store.ClusterVersion} applies from entry {entry.Index}");
        UpdatePace(begin);
        if (entry.Membership is { } membership)
            State.Membership = membership;
        foreach (CommandResult result in _output.Results)
            CompleteRequest(result);
        // Every node applies the entry, but only the leader of its term records metrics, so a replay after a restart does not
        // count twice.
        if (Link.View is { Role: Role.Leader } view && view.Term == entry.Term)
            RecordMetrics();
        Leases.Applied(_output);
        Watches.Applied(_output);
        if (_output.CheckpointStarted)
            BeginCheckpoint(entry);
        _output.Clear();
        TrimBuffers();
    }

    private void RecordMetrics()
    {
        _times.Record(_output);
        (_uniqueByWarnings ??= new(_node)).Record(_output, new VersionGates(Store.ClusterVersion));
        Link.DeferredOutcomes += _output.DeferredItems;
        (_removalWarnings ??= new(_node, Shard, Link)).Record(_output);
    }

    private void UpdatePace(long beginMicroseconds)
    {
        if (_output.HasRequests)
        {
            _node.ServesRequestsUntilMicroseconds = beginMicroseconds + StepPace.IdleAfterMicroseconds;
            _pace = _pace.AfterRequest();
        }
        else if (_output.TickPercent > 0)
        {
            long end = _node.Clock.MonotonicMicroseconds;
            bool isIdle = end >= _node.ServesRequestsUntilMicroseconds;
            long waited = beginMicroseconds - Link.TickedAtMicroseconds;
            _pace = StepPace.After(_output.TickPercent, waited, beginMicroseconds, end, isIdle);
            if (Store.HasDueWork && Link.View is { Leader: { IsNone: false } leader } && leader != _node.Self)
                NodeMessageCodec.Send(_node, leader, Shard, NodeMessageKind.StepApplied, (ulong)Store.AppliedIndex.Value);
        }
    }

    /// <summary>Releases large buffers, because the shard's next entry or read may be a long time away.</summary>
    public void TrimBuffers()
    {
        ReadBuffer.Clear(ApplyOutput.MaxRetainedBytes);
        Store.TrimBuffers();
    }

    private bool TryReserveGrant(ulong requestNumber, int bytes)
    {
        if (!_node.Replies.TryGet(Shard, requestNumber, out PendingRequest? request))
            return true;
        request.IsGrantDiscarded |= request.Account?.TryReserve(bytes) == false;
        return !request.IsGrantDiscarded;
    }

    private void CompleteRequest(in CommandResult result)
    {
        // A lease request that found nothing keeps waiting. The leader responds when its wait expires.
        if (result.Code == ResultCode.Empty)
            return;
        if (_node.Replies.TryTake(Shard, result.RequestNumber, out PendingRequest? request))
        {
            if (request.IsGrantDiscarded && result.Code == ResultCode.Ok)
                _ = Replica.Router.CompleteDiscardedAsync(request, _output.Take(result));
            else
                request.Complete(
                    result.Code == ResultCode.DuplicateRequest
                        ? CommandOutcome.Unknown(Shard)
                        : CommandOutcome.Applied(Shard, result.Index, result.Code, _output.Take(result))
                );
            // If the lease request was sent more than once, cancel the duplicate that may still wait at the leader. The replica
            // loop writes the send count, `Copies`, but reading a stale value here only delays this cleanup.
            if (request.IsLease && request.Copies > 1)
                Replica.Loop.Post(_ => Replica.Router.CancelAtLeader(request));
        }
        else if (
            result is { Type: CommandType.Lease, Code: ResultCode.Ok, Keyed: false }
            && _node.IsFromCurrentBoot(result.RequestNumber)
        )
        {
            RevokeGrants(_output.Take(result));
        }
        else if (
            result.Code == ResultCode.InvalidCommand
            && result.Type.IsInternal()
            && _node.IsFromCurrentBoot(result.RequestNumber)
        )
        {
            Replica.RejectedCommands.Add(result.Type);
        }
    }

    /// <summary>
    /// Revokes leases that no client will receive, because their request already ended with an unknown outcome or was granted
    /// twice across a leader change. It is not called for leases requested before this node restarted, which may be in use, or
    /// for requests with an idempotency key, whose retry can still receive them.
    /// </summary>
    private void RevokeGrants(ReadOnlyMemory<byte> grants) => Replica.Loop.Post(_ => Replica.Router.Revoke(grants.Span));

    /// <summary>
    /// Returns whether a log entry that requests a checkpoint is far behind the commit index at startup, so that the checkpoint
    /// should be skipped. Writing it would prolong a slow start for little benefit, because a later entry soon requests another.
    /// </summary>
    private bool IsOld(LogIndex position) => Volatile.Read(ref _committedAtStart) - position.Value > FarBehindEntries;

    private void BeginCheckpoint(LogEntry entry)
    {
        _checkpointIndex = entry.Index;
        // Skip this checkpoint if it is outdated, or if another one is still being written, installed or rolled back. In that
        // case, do not reset the log size and apply time since the last checkpoint, because a restart would still have to replay
        // those entries.
        if (IsOld(entry.Index) || State.Pages.IsFrozen || !_checkpoints.TryBegin(Shard))
            return;
        _startedCheckpointIndex = entry.Index;
        Link.AppliedMicroseconds = 0;
        // Measure log growth from this checkpoint.
        Replica.Loop.Post(_ => Replica.LogBytesSinceCheckpoint = 0);
        long begin = _node.Clock.MonotonicMicroseconds;
        var info = new CheckpointInfo
        {
            Shard = Shard,
            Index = entry.Index,
            Term = entry.Term,
            TimestampMs = entry.Header.TimestampMs,
            StateHash = Store.StateHash,
            Membership = State.Membership?.Encode() ?? [],
        };
        FrozenPages frozen = State.Pages.Freeze(info);
        RecordPause(begin);
        _checkpoints.Write(frozen);
    }

    private void Settle(PageStore pages)
    {
        long begin = _node.Clock.MonotonicMicroseconds;
        pages.CleanUpStep();
        RecordPause(begin);
    }

    private void RecordPause(long beginMicroseconds) =>
        _longestPause = Math.Max(_longestPause, _node.Clock.MonotonicMicroseconds - beginMicroseconds);

    private void InstallNow(OpenShard state)
    {
        Invariant.That(
            state.Store.AppliedIndex > Store.AppliedIndex,
            "the applied index stays below a checkpoint that is being installed"
        );
        OpenShard old = State;
        _loops.Evictions.Serve(state.Pages);
        State = state;
        ShareFullLimits();
        _loop.Statistics.ContinueFrom(Store);
        if (_replayFrom is { } from)
            _replayFrom = (Store.AppliedIndex, from.At);
        HeldUpTo = LogIndex.Zero;
        _holdBelow = NoHold;
        _checkpoints.Retire(old);
        _checkpoints.End(Shard);
        Leases.StateReplaced();
        Watches.StateReplaced();
        Publish();
    }

    private void ShareFullLimits()
    {
        if (_node.Options.Shards > 1)
            Store.ShareFullLimits(shard => _node.StoreOf(shard));
    }

    /// <summary>Makes the state's status visible to the other loops.</summary>
    public void Publish()
    {
        long publishedDueMs = Link.NextDueMs;
        bool hadDueWork = Link.Applied.HasDueWork;
        Link.Applied = new AppliedView(
            Store.AppliedIndex,
            Store.StateHash,
            State.Pages.Counters,
            Store.NextTimerMs,
            Store.HasDueWork,
            _checkpointIndex,
            _longestPause,
            Store.AwaitsScheduleTimes,
            Store.HasMessages
        )
        {
            Term = Store.AppliedTerm,
            ClusterVersion = Store.ClusterVersion,
            IdempotencyKeys = (Store.IdempotencyKeyCount, Store.Settings.MaxIdempotencyKeys),
            Settings = Store.Settings,
            CommitMs = Store.CommitMs,
            Tables = Store.Usage,
            DeliveryPausedUntilMs = Store.DeliveryPausedUntilMs,
            StartedCheckpointIndex = _startedCheckpointIndex,
            Pace = _pace,
            HasTimerBacklog = Store.HasTimerBacklog,
            ScheduleOverdueSinceMs = Store.ScheduleOverdueSinceMs,
        };
        _node.RaiseHighestClusterVersion(Store.ClusterVersion);
        // The replica loop sleeps until the earliest timer that it knows of, so wake it if that timer's due time changed, a step
        // of background work ended, or the leader already has work to do.
        if (
            Store.NextTimerMs != publishedDueMs
            || hadDueWork
            || Store.HasDueWork
            || Store.AwaitsScheduleTimes
            || Link.Applied.HasMessages
        )
            Replica?.Loop.Handle?.Wake();
    }
}
