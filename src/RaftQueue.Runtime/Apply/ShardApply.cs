using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// One shard on the apply loop: its state, what waits for it to become newer, and the leases that wait for jobs. Members
/// that say so may be called from the replica loop; all others belong to the apply loop.
/// </summary>
internal sealed class ShardApply
{
    private const long SliceMicroseconds = 5_000;
    private const int LeastToldEntries = 100;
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
    private readonly EntriesAhead _entries;
    private readonly WaitingReads _reads;
    private LogIndex _holdBelow = NoHold;
    private long _committed;
    private long _tendNotBefore;
    private int _tending;
    private long _oldThrough = NotKnown;
    private (LogIndex Index, long At)? _replayFrom;
    private bool _waitsForSpace;
    private LogIndex _checkpointIndex;
    private LogIndex _startedCheckpointIndex;
    private bool _toldOfKeys;
    private long _longestPause;

    public ShardApply(NodeShared node, ApplyLoop loop, PageLoops loops, ShardId shard, ShardState state)
    {
        _node = node;
        _loop = loop;
        _log = node.Wal.Log(shard);
        _entries = new EntriesAhead(_log);
        _loops = loops;
        _checkpoints = loops.Checkpoints;
        loops.Evictions.Serve(state.Pages);
        _output = new ApplyOutput { Local = node.Incarnation, IsAwaited = job => Watches!.Has(job) };
        Shard = shard;
        State = state;
        _replayFrom = (state.Store.AppliedIndex, node.Clock.MonotonicMicroseconds);
        _reads = new WaitingReads(this, node);
        Leases = new LeaseWaiters(this, loop, node);
        Enqueues = new WaitingEnqueues(this);
        Watches = new JobWatches(this, node);
        Hashes = new StateHashAnswers(this, node);
        Publish();
    }

    public ShardId Shard { get; }

    public ShardLink Link { get; } = new();

    public ShardState State { get; private set; }

    public JobStore Store => State.Store;

    /// <summary>See <see cref="JobStore.Headway"/>. Any thread.</summary>
    public long Headway => State.Store.Headway;

    public LeaseWaiters Leases { get; }

    public WaitingEnqueues Enqueues { get; }

    public JobWatches Watches { get; }

    public StateHashAnswers Hashes { get; }

    /// <summary>
    /// Not zero: the state began blank though this node held one; its log ended here. It is not read before it is there again. Set
    /// at the start.
    /// </summary>
    public LogIndex HeldUpTo { get; set; }

    /// <summary>Nothing is applied, or not again what this node held when it started: no request is answered from this state.</summary>
    public bool LacksState => Store.AppliedIndex < HeldUpTo || Store.AppliedIndex == LogIndex.Zero;

    /// <summary>Where reads write; one at a time.</summary>
    public PooledBuffer ReadBuffer { get; } = new(64 * 1024);

    /// <summary>The same shard on the replica loop, once the node is put together.</summary>
    public ShardReplica Replica { get; set; } = null!;

    /// <summary>Any thread: <paramref name="action"/> runs on the apply loop between two entries.</summary>
    public void Post(Action action) => _loop.Post(action);

    /// <summary>Replica loop: entries up to here may be applied.</summary>
    public void Committed(LogIndex index)
    {
        Interlocked.CompareExchange(ref _oldThrough, index.Value, NotKnown);
        Volatile.Write(ref _committed, index.Value);
        _loop.Handle?.Wake();
    }

    /// <summary>Replica loop: confirmed reads, to be served from a state applied at least through <paramref name="index"/>.</summary>
    public void AddReads(List<PendingRead> reads, LogIndex index) => _loop.Post(() =>
    {
        foreach (PendingRead read in reads) _reads.Add(read, index);
    });

    /// <summary>Any thread: a read that waits for nothing. Of a state without a beginning it is told nothing that could be taken for true.</summary>
    public void ReadNow(PendingRead read) => _loop.Post(() =>
    {
        if (!LacksState || !read.TryGiveUp(ReadOutcome.WithoutState(Shard))) read.Execute(this);
    });

    /// <summary>
    /// Checkpoint loop: a state at <paramref name="index"/> is about to be installed; apply stays below it until then.
    /// Answers false on the apply loop when it is past it already.
    /// </summary>
    public void HoldBelow(LogIndex index, Action<bool> answer) => _loop.Post(() =>
    {
        bool holds = Store.AppliedIndex < index;
        if (holds) _holdBelow = index;
        answer(holds);
    });

    /// <summary>Checkpoint loop: nothing is going to be installed after all.</summary>
    public void Unhold() => _loop.Post(() => _holdBelow = NoHold);

    /// <summary>Replica loop: the state was fetched from a peer and is durable here, and consensus knows of it.</summary>
    public void Install(ShardState state) => _loop.Post(() => InstallNow(state));

    /// <summary>Applies some committed entries. True when more are waiting.</summary>
    public bool ApplySlice()
    {
        LogIndex committed = LogIndex.Min(new LogIndex(Volatile.Read(ref _committed)), _holdBelow.Previous);
        if (committed <= Store.AppliedIndex) return false;
        _waitsForSpace = State.Pages.IsOutOfSpace;
        if (_waitsForSpace) return false;
        if (!_entries.TryRead(Store.AppliedIndex.Next, committed))
        {
            // Committed entries that the log no longer holds are part of a checkpoint that is about to be installed.
            Invariant.That(_log.FirstIndex > Store.AppliedIndex.Next, "a committed entry can be read");
            return false;
        }

        // Cold pages make entries slow: reads and waiting leases have their turn in between all the same.
        long begin = _node.Clock.MonotonicMicroseconds;
        while (_entries.Take(committed) is { } entry)
        {
            Apply(entry);
            if (State.Pages.IsOutOfSpace) break;
            if (_node.Clock.MonotonicMicroseconds - begin >= SliceMicroseconds) break;
        }

        Link.AppliedMicroseconds += _node.Clock.MonotonicMicroseconds - begin;
        Publish();
        if (committed > Store.AppliedIndex) return true;
        if (_replayFrom is { } from) TellReplay(from);
        return false;
    }

    /// <summary>What was committed when the node started is applied: what of the start's time went into it. Not worth a line where it was little.</summary>
    private void TellReplay((LogIndex Index, long At) from)
    {
        _replayFrom = null;
        if (Store.AppliedIndex.Value - from.Index.Value < LeastToldEntries) return;
        long took = _node.Clock.MonotonicMicroseconds - from.At;
        PageCounters pages = State.Pages.Counters;
        _node.Log.Info(
            $"shard {Shard}: {Store.AppliedIndex.Value - from.Index.Value} entries applied to catch up, {took / 1000} ms after the state was opened;"
            + $" {pages.ColdReads} pages read, {pages.EvictionWaits} waits for pages to leave");
    }

    /// <summary>Runs what waited for the state; returns when it wants to run again, monotonic microseconds.</summary>
    public long Serve(long nowMicroseconds)
    {
        long reads = _reads.Serve(nowMicroseconds);
        Hashes.Serve();
        long waiters = Math.Min(Leases.Serve(nowMicroseconds), Enqueues.Serve(nowMicroseconds));
        return Math.Min(reads, Math.Min(waiters, Watches.Serve(nowMicroseconds)));
    }

    /// <summary>Tells a node, or this one, that a request of its users does not wait here.</summary>
    public void Reject(NodeId originNode, NotAppliedReason reason, ulong number)
    {
        if (originNode == _node.Self) Replica.Loop.Post(_ => Replica.Router.Rejected(originNode, reason, number));
        else NodeMessageCodec.Send(_node, originNode, Shard, NodeMessageKind.Rejected, (ulong)reason, number);
    }

    /// <summary>A checkpoint that ended left more to do than the last <see cref="TendPages"/> did, or there is room again for what waits.</summary>
    public bool HasMore => State.Pages.IsUnsettled || (_waitsForSpace && !IsOutOfSpace);

    /// <summary>Applying waits until the disk has room for pages that should leave memory.</summary>
    public bool IsOutOfSpace => State.Pages.IsOutOfSpace;

    /// <summary>Looks after the memory of the state; whether it is short of space on the disk.</summary>
    public bool TendPages(long nowMicroseconds)
    {
        PageStore pages = State.Pages;
        bool due = pages.WantsTending && nowMicroseconds >= Volatile.Read(ref _tendNotBefore);
        if (due && Interlocked.CompareExchange(ref _tending, 1, 0) == 0) _checkpoints.Tend(State, Tended);
        pages.CollectAhead();
        // While new work is refused nothing else may come that asks for room.
        if (pages.IsShortOfSpace) pages.MakeRoomAgain();
        if (pages.IsUnsettled) Settle(pages);
        return pages.IsShortOfSpace || pages.HasNoReserve;
    }

    /// <summary>Checkpoint loop. On a full disk it is tried again now and then.</summary>
    private void Tended(bool hasRoom)
    {
        if (!hasRoom) Volatile.Write(ref _tendNotBefore, _node.Clock.MonotonicMicroseconds + FullDiskMicroseconds);
        Volatile.Write(ref _tending, 0);
    }

    /// <summary>The node stops, or its state is in doubt: reads that wait for it are not answered any more.</summary>
    public void Abandon()
    {
        _reads.Abandon();
        Watches.Abandon();
    }

    private void Apply(LogEntry entry)
    {
        Invariant.That(entry.Index == Store.AppliedIndex.Next, "entries are applied in order, none twice");
        Store.Apply(entry.Header, entry.Bytes.Span, _output);
        if (entry.Membership is { } membership) State.Membership = membership;
        foreach (CommandResult result in _output.Results) Answer(result);
        // All nodes apply it. Its leader tells, and not again when it has to apply it once more after a restart.
        if (Link.View is { Role: Role.Leader } view && view.Term == entry.Term) JobTimes.Record(_output);
        Leases.Applied(_output);
        Watches.Applied(_output);
        if (_output.CheckpointStarted) NameCheckpoint(entry);
        _output.Clear();
        TrimBuffers();
    }

    /// <summary>Nothing long is kept until the shard's next entry or read, which may be far away.</summary>
    public void TrimBuffers()
    {
        ReadBuffer.Clear(ApplyOutput.KeptBytes);
        Store.TrimBuffers();
    }

    private void Answer(in CommandResult result)
    {
        // A lease that found nothing keeps its place: the leader answers when the wait is over.
        if (result.Code == ResultCode.Empty) return;
        if (_node.Replies.TryTake(Shard, result.RequestNumber, out PendingRequest? request))
        {
            request.Complete(result.Code == ResultCode.DuplicateRequest
                ? CommandOutcome.Unknown(Shard)
                : CommandOutcome.Applied(Shard, result.Index, result.Code, _output.Take(result)));
            // Another copy may still wait at the leader. Copies belongs to the replica loop; a stale value only delays this
            // cleanup.
            if (request.IsLease && request.Copies > 1) Replica.Loop.Post(_ => Replica.Router.GiveUpPlace(request));
        }
        else if (result is { Type: CommandType.Lease, Code: ResultCode.Ok, Keyed: false } && _node.IsOfThisBoot(result.RequestNumber))
        {
            GiveBack(_output.Take(result));
        }
    }

    /// <summary>
    /// A grant that no request here waits for any more: its request was answered as unknown, or granted twice across a change of
    /// leader. Grants from before this start of the node may be in use, and a keyed request's can be asked for again.
    /// </summary>
    private void GiveBack(ReadOnlyMemory<byte> grants) => Replica.Loop.Post(_ => Replica.Router.Revoke(grants.Span));

    /// <summary>
    /// What was committed when the node started is applied again. A checkpoint on the way would make a long start longer, and is worth
    /// little: the next position is near.
    /// </summary>
    private bool IsOld(LogIndex position) => Volatile.Read(ref _oldThrough) - position.Value > FarBehindEntries;

    private void NameCheckpoint(LogEntry entry)
    {
        _checkpointIndex = entry.Index;
        // Pages of one that was given up may still be on their way back. A restart has to apply again what is skipped here: it stays counted.
        if (IsOld(entry.Index) || State.Pages.IsFrozen || !_checkpoints.TryBegin(Shard)) return;
        _startedCheckpointIndex = entry.Index;
        Link.AppliedMicroseconds = 0;
        // The log counts from here again.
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
        NotePause(begin);
        _checkpoints.Write(frozen);
    }

    private void Settle(PageStore pages)
    {
        long begin = _node.Clock.MonotonicMicroseconds;
        pages.Settle();
        NotePause(begin);
    }

    private void NotePause(long beginMicroseconds) =>
        _longestPause = Math.Max(_longestPause, _node.Clock.MonotonicMicroseconds - beginMicroseconds);

    private void InstallNow(ShardState state)
    {
        Invariant.That(state.Store.AppliedIndex > Store.AppliedIndex, "apply stays below a checkpoint that is being installed");
        ShardState old = State;
        _loops.Evictions.Serve(state.Pages);
        State = state;
        if (_replayFrom is { } from) _replayFrom = (Store.AppliedIndex, from.At);
        HeldUpTo = LogIndex.Zero;
        _holdBelow = NoHold;
        _checkpoints.Retire(old);
        _checkpoints.End(Shard);
        Leases.StateReplaced();
        Watches.StateReplaced();
        Publish();
    }

    /// <summary>In time: what is new work waits until keys are forgotten once there are as many as may be.</summary>
    private void TellOfKeys((long Count, long Most) keys)
    {
        bool areMany = keys.Count > keys.Most / 5 * 4;
        if (areMany && !_toldOfKeys)
            _node.Log.Warning($"shard {Shard}: {keys.Count} idempotency keys are remembered, of {keys.Most} that may be. When it is full the oldest make way, and new work is refused where these are younger than five minutes");
        if (areMany || keys.Count < keys.Most / 2) _toldOfKeys = areMany;
    }

    private void Publish()
    {
        long publishedDueMs = Link.NextDueMs;
        Link.Applied = new AppliedView(
            Store.AppliedIndex,
            Store.StateHash,
            State.Pages.Counters,
            Store.NextDueMs,
            Store.HasDueWork,
            Store.Settings != _node.Options.Settings,
            _checkpointIndex,
            _longestPause,
            Store.AwaitsScheduleTimes,
            Store.HasMessages)
        {
            IdempotencyKeys = (Store.IdempotencyKeyCount, Store.Settings.MaxIdempotencyKeys),
            DeliveryPausedUntilMs = Store.DeliveryPausedUntilMs,
            StartedCheckpointIndex = _startedCheckpointIndex,
        };
        TellOfKeys(Link.Applied.IdempotencyKeys);
        // The replica loop sleeps until the due time it knew; it must hear of another one, and of work that is due already.
        if (Store.NextDueMs != publishedDueMs || Store.HasDueWork || Store.AwaitsScheduleTimes || Link.Applied.HasMessages) Replica?.Loop.Handle?.Wake();
    }
}
