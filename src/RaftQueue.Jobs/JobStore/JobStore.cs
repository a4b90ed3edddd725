using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.State;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The job state of one shard: a pure function of the log, kept in pages. Single-threaded: only the apply loop calls it.
/// Whatever has a time (leases, schedules, expiry, windows, retention) is over when that time is not after the stamp of the
/// entry that asks; timers only carry it out, at most <see cref="JobLimits.TimersPerEntry"/> an entry.
/// </summary>
public sealed partial class JobStore : IDisposable
{
    private const int MaxCountedAhead = 4_096; // some 20 pages

    private readonly ShardState _state;
    private readonly EntryStep _entry;
    private readonly PageStore _pages;
    private readonly Timers _timers;
    private readonly JobTable _jobs;
    private readonly IdempotencyKeys _idempotency;
    private readonly QueueTable _queues;
    private readonly Operations _operations;
    private readonly StateChanges _states;
    private readonly QueueLimits _limits;
    private readonly JobLifecycle _lifecycle;
    private readonly ViewWriter _views;
    private readonly ReadAhead _readAhead;
    private readonly CurrentJobs _current;
    private readonly Dependents _dependents;
    private readonly DependencyChanges _dependencyChanges;
    private readonly Enqueues _enqueues;
    private readonly LeaseRequests _leases;
    private readonly LeaseVerbs _verbs;
    private readonly JobCommands _jobCommands;
    private readonly DeadLetters _deadLetters;
    private readonly Outbox _outbox;
    private readonly FollowUps _followUps;
    private readonly MovedJobs _moved;
    private readonly BulkOperations _bulk;
    private readonly QueueCommands _queueCommands;
    private readonly RecurringJobs _recurring;
    private readonly LimitCommands _limitCommands;
    private readonly JobFinder _finder;
    private readonly StateHashes _hashes = new();
    private readonly Predicate<QueueState> _isUsedUp;

    private JobStore(PageStore pages, RootPage root)
    {
        _pages = pages;
        _state = new ShardState(pages, root);
        _entry = _state.Entry;
        _timers = _state.Timers;
        _jobs = _state.Jobs;
        _idempotency = _state.Idempotency;
        _queues = _state.Queues;
        _operations = _state.Operations;
        _states = new StateChanges(_state);
        _limits = new QueueLimits(_state);
        _lifecycle = new JobLifecycle(_state, _states, _limits, HasEnded);
        _views = new ViewWriter(_state, _states.Limited);
        _readAhead = new ReadAhead(_state);
        _current = new CurrentJobs(_state, _states, _lifecycle, _readAhead);
        _dependents = new Dependents(_state, _current);
        _enqueues = new Enqueues(_state, _states, _lifecycle, _current, _dependents, _views);
        _leases = new LeaseRequests(_state, _states, _limits, _lifecycle, _current, _readAhead, _views);
        _jobCommands = new JobCommands(_state, _states, _lifecycle, _current, _views);
        _dependencyChanges = new DependencyChanges(_state, _states, _lifecycle, _current, _dependents, _jobCommands);
        _deadLetters = new DeadLetters(_state, _lifecycle, _enqueues, _views);
        _moved = new MovedJobs(_state, _lifecycle, _enqueues, _views);
        _outbox = new Outbox(_state, _current, _deadLetters, _moved);
        _followUps = new FollowUps(_state, _enqueues, _current, _dependents);
        _verbs = new LeaseVerbs(_state, _states, _lifecycle, _current, _followUps);
        _bulk = new BulkOperations(_state, _lifecycle, _current, _jobCommands, _moved, _readAhead);
        _queueCommands = new QueueCommands(_state, _states, _limits, _lifecycle, _bulk, _views);
        _recurring = new RecurringJobs(_state, _enqueues);
        _limitCommands = new LimitCommands(_state);
        _finder = new JobFinder(_state, _states, _views);
        _isUsedUp = IsUsedUp;
    }

    public ShardId Shard => _state.Shard;

    public ReplicatedSettings Settings => _state.Settings;

    private ref RootPage Root => ref _state.Root;

    public LogIndex AppliedIndex => new(Root.AppliedIndex);

    public Term AppliedTerm => new(Root.AppliedTerm);

    /// <summary>Grows while work goes on, also within one entry: when it stands still a call hangs. Any thread.</summary>
    public long Headway => _jobs.Touched;

    /// <summary>The stamp of the last entry, Unix ms; never falls.</summary>
    public long LastTimestampMs => Root.LastTimestampMs;

    /// <summary>Hash of all entries so far and what became of their commands; equal on all nodes at one index.</summary>
    public ulong StateHash => Root.StateHash;

    /// <summary>
    /// When the earliest timer of any kind is due, Unix ms; <see cref="long.MaxValue"/> when there is none. While a purge, redrive or bulk change runs
    /// something is always due.
    /// </summary>
    public long NextDueMs => _operations.AnyRuns ? Math.Min(LastTimestampMs, _timers.NextMs) : _timers.NextMs;

    /// <summary>More is due at <see cref="LastTimestampMs"/> than one entry may fire, or a purge, redrive or bulk change runs: propose a tick at once.</summary>
    public bool HasDueWork => NextDueMs <= LastTimestampMs;

    /// <summary>Records of jobs, those included that only hold a unique key.</summary>
    public long JobCount => _jobs.Count;

    /// <summary>Idempotency keys that are remembered.</summary>
    public long IdempotencyKeyCount => _idempotency.Count;

    /// <summary>An empty state in a page store that was just created.</summary>
    public static JobStore Create(PageStore pages, ShardId shard)
    {
        ArgumentNullException.ThrowIfNull(pages);
        var store = new JobStore(pages, RootPage.Create(pages, shard));
        RootPage.WriteSettings(pages, store.Settings);
        return store;
    }

    /// <summary>The state in pages that came from a checkpoint.</summary>
    public static JobStore Open(PageStore pages)
    {
        ArgumentNullException.ThrowIfNull(pages);
        var store = new JobStore(pages, RootPage.Open(pages));
        store._state.Settings = RootPage.ReadSettings(pages);
        store._idempotency.ClockOffsetMs = store.Root.IdempotencyClockOffsetMs;
        store._state.Keys.Seed(store.Root.HashSeed);
        store._queues.Open();
        store._state.Schedules.Open();
        store._state.Limits.Open();
        store._timers.CountMessages();
        return store;
    }

    /// <summary>
    /// Whether a root page, of which nothing else is known, says that it is of job state of this shard right after an entry.
    /// </summary>
    public static bool IsStateAt(ReadOnlySpan<byte> rootPage, ShardId shard, LogIndex index, ulong stateHash) =>
        RootPage.IsStateAt(rootPage, shard, index, stateHash);

    /// <summary>The state hash right after an entry; kept for the last 100,000, lost at a restart.</summary>
    public bool TryStateHashAt(LogIndex index, out ulong hash) => _hashes.TryGet(index, AppliedIndex, out hash);

    /// <summary>
    /// Writes a <see cref="Views.JobCounts"/> for each whole step of the last hour that this node has applied since its start, oldest first.
    /// </summary>
    /// <param name="untilMs">The last step ends here at the latest, Unix ms.</param>
    /// <param name="into">Where to.</param>
    public void WriteRecentJobs(long untilMs, PooledBuffer into) => _state.Recent.Write((untilMs / Views.JobCounts.StepMs) - 1, into);

    /// <summary>
    /// Copies what happened to jobs behind a position, oldest first, as far as there is room, and returns how much. What is older than
    /// <paramref name="knownSince"/> is not known any more.
    /// </summary>
    public int CopyEvents(Span<Views.JobEvent> into, Views.EventPosition after, out Views.EventPosition knownSince)
    {
        knownSince = _state.Events.KnownSince;
        return _state.Events.CopyTo(into, after);
    }

    /// <summary>Writes the job as a <see cref="Views.JobView"/>. False and nothing written when there is no such job.</summary>
    /// <param name="id">Any id, also a made-up one.</param>
    /// <param name="withPayload">With payload, tags and headers.</param>
    /// <param name="writer">Where to.</param>
    public bool TryWriteJob(in JobId id, bool withPayload, in MessagePackWriter writer)
    {
        _pages.BeginStep();
        if (!_state.TryFind(id, out JobRecord job)) return false;
        _views.WriteJob(writer, id.Slot, job, withPayload ? JobParts.All : JobParts.Run);
        return true;
    }

    /// <summary>
    /// Writes one page of a job's dependencies as <c>[ total, [ row, … ] ]</c>, see <see cref="Views.DependencyRow"/>. No result is
    /// omitted: the page is shorter instead. Returns false, and writes nothing, if there is no such job.
    /// </summary>
    public bool TryWriteDependencies(in JobId id, int first, int maxRows, in MessagePackWriter writer)
    {
        _pages.BeginStep();
        if (!_state.TryFind(id, out JobRecord job)) return false;
        _views.Dependencies.WritePage(writer, job, first, maxRows);
        return true;
    }

    /// <summary>Whether the job is succeeded, dead or cancelled; false as well when <paramref name="exists"/> is false.</summary>
    public bool IsFinished(in JobId id, out bool exists)
    {
        exists = _state.TryFind(id, out JobRecord job);
        return exists && job.State.IsFinished();
    }

    /// <summary>Whether a lease request on this queue with this pull-ahead would get a job now, after others took some.</summary>
    /// <param name="queueName">UTF-8; an unknown queue has no job.</param>
    /// <param name="pullAheadMs">Counted from the time of the last entry.</param>
    /// <param name="taken">How many others are about to take. The cost grows with it: beyond a few thousand the answer is no.</param>
    public bool CanLease(ReadOnlySpan<byte> queueName, long pullAheadMs, long taken = 0)
    {
        QueueState? queue = _queues.Find(queueName);
        if (queue is null || _limits.LeasesLeft(queue) <= taken) return false;
        if (taken == 0 && _states.Limited.NextReserved(queue) != 0) return true;
        if (_states.Limited.QueueWide.ExpectedPermits(queue) <= taken) return false;
        if (taken > 0)
        {
            long missing = taken + 1 - queue.Deliverable;
            if (missing is <= 0 or > MaxCountedAhead) return missing <= 0;
            return queue.Scheduled.Entries.CountThrough(LastTimestampMs + pullAheadMs, (int)missing) == missing && _states.Groups.HasAhead(queue, LastTimestampMs + pullAheadMs);
        }

        return queue.Deliverable > 0
            || queue.Scheduled.HasDue(LastTimestampMs)
            || queue.Retries.HasDue(LastTimestampMs)
            || (pullAheadMs > 0 && _states.Groups.HasAhead(queue, LastTimestampMs + pullAheadMs));
    }

    /// <inheritdoc cref="JobGroups.GroupNumber"/>
    public long GroupNumber(ReadOnlySpan<byte> group) => _states.Groups.GroupNumber(group);

    /// <summary>Whether a request under this idempotency key would be told now what its first one did, or that it conflicts.</summary>
    public bool Remembers(scoped in CommandEnvelope envelope) =>
        envelope.HasKey && _idempotency.TryFind(envelope, out _, out IdempotencyRecord record) && (record.Leases > 0 || record.ExpiresAt > LastTimestampMs);

    /// <summary>How many jobs that are ready may be leased now; 0 for an unknown queue.</summary>
    public long LeasableCount(ReadOnlySpan<byte> queueName) =>
        _queues.Find(queueName) is { } queue ? Math.Min(_states.Limited.Deliverable(queue), _limits.LeasesLeft(queue)) : 0;

    /// <summary>Writes the queue as a <see cref="Views.QueueView"/>. False and nothing written when there is no such queue.</summary>
    public bool TryWriteQueue(ReadOnlySpan<byte> name, in MessagePackWriter writer)
    {
        _pages.BeginStep();
        if (_queues.Find(name) is not { } queue) return false;
        _views.WriteQueue(writer, queue);
        return true;
    }

    /// <summary>Writes a purge, redrive or bulk change as an <see cref="Views.OperationView"/>. False and nothing written when there is none.</summary>
    public bool TryWriteOperation(in OperationId id, in MessagePackWriter writer)
    {
        _pages.BeginStep();
        if (id.Shard != Shard || !_operations.TryFind(id, out OperationRecord operation)) return false;
        writer.WriteArrayHeader(Views.OperationView.FieldCount);
        writer.WriteBool(operation.Phase == OperationPhase.Done && !_timers.HasMessage(operation.LastMessage));
        writer.WriteInt64(operation.Matched);
        writer.WriteInt64(operation.Changed);
        writer.WriteInt64(operation.Skipped);
        return true;
    }

    /// <summary>
    /// Writes up to <paramref name="limit"/> queues behind <paramref name="afterName"/> (empty: from the first) in ordinal order,
    /// one <see cref="Views.QueueView"/> after the other, and returns how many. The first to reach <paramref name="maxBytes"/> is the last.
    /// </summary>
    public int WriteQueues(ReadOnlySpan<byte> afterName, int limit, int maxBytes, PooledBuffer into)
    {
        _pages.BeginStep();
        int first = _queues.IndexAfter(afterName);
        int end = (int)Math.Min(_queues.Count, (long)first + limit);
        int at = first;
        for (int begin = into.Length; at < end && into.Length - begin < maxBytes; at++) _views.WriteQueue(new MessagePackWriter(into), _queues[at]);
        return at - first;
    }

    /// <summary>Whether enqueues wait for room in the queue while it is full (<c>onFull: wait</c>). Any thread.</summary>
    public bool LetsWait(ReadOnlySpan<byte> queueName) => _queues.LetsWait(queueName);

    /// <summary>For how many new jobs the queue has room; for any number where enqueues do not wait for it (any more).</summary>
    public long RoomIn(ReadOnlySpan<byte> queueName) =>
        _queues.Find(queueName) is { Settings: { LetsWait: true, MaxJobs: { } most } } queue ? most - queue.Unfinished : long.MaxValue;

    /// <summary>
    /// For how many jobs an enqueue waits for room, if there is none. 0: it makes no new ones, or its queue does not let it wait or never has so
    /// much room; then the command itself is to say what comes of it. Changes nothing, so that a key whose time is just over may count as held.
    /// </summary>
    public int WaitsForRoomOf(ReadOnlySpan<byte> enqueue)
    {
        _pages.BeginStep();
        return EnqueueCommand.TryRead(enqueue, out EnqueueCommand command) && !Remembers(command.Envelope) ? _enqueues.WaitsForRoomOf(command) : 0;
    }

    /// <inheritdoc cref="JobFinder.Find"/>
    public long FindJobs(scoped in JobFilter filter, in ListedJob after, in ListedJob before, long from, PooledBuffer into) =>
        _finder.Find(filter, after, before, from, into);

    /// <inheritdoc cref="JobFinder.TryWriteListed"/>
    public bool TryWriteListed(scoped in JobFilter filter, in JobId id, JobParts parts, in MessagePackWriter writer) =>
        _finder.TryWriteListed(filter, id, parts, writer);

    /// <summary>Jobs have something for other shards: the leader is to bring it there.</summary>
    public bool HasMessages => _outbox.HasMessages;

    /// <inheritdoc cref="Outbox.Messages"/>
    public IEnumerable<Views.ShardMessage> Messages() => _outbox.Messages();

    /// <inheritdoc cref="RecurringJobs.AwaitsTimes"/>
    public bool AwaitsScheduleTimes => _recurring.AwaitsTimes;

    /// <inheritdoc cref="RecurringJobs.AwaitingTimes"/>
    public IEnumerable<Views.ScheduleTiming> AwaitingTimes() => _recurring.AwaitingTimes();

    /// <inheritdoc cref="RecurringJobs.TryWrite"/>
    public bool TryWriteSchedule(ReadOnlySpan<byte> name, in MessagePackWriter writer) => _recurring.TryWrite(name, writer);

    /// <inheritdoc cref="RecurringJobs.Write"/>
    public int WriteSchedules(ReadOnlySpan<byte> afterName, int limit, int maxBytes, PooledBuffer into) => _recurring.Write(afterName, limit, maxBytes, into);

    /// <inheritdoc cref="LimitCommands.TryWrite"/>
    public bool TryWriteLimit(ReadOnlySpan<byte> name, in MessagePackWriter writer)
    {
        _pages.BeginStep();
        return _limitCommands.TryWrite(name, writer);
    }

    /// <inheritdoc cref="LimitCommands.Write"/>
    public int WriteLimits(ReadOnlySpan<byte> afterName, int limit, int maxBytes, PooledBuffer into)
    {
        _pages.BeginStep();
        return _limitCommands.Write(afterName, limit, maxBytes, into);
    }

    /// <summary>
    /// Lets go of what long payloads and results needed: after each entry and each read, because what every shard of a node kept of its last one
    /// would add up.
    /// </summary>
    public void TrimBuffers()
    {
        _entry.Reply.Clear(ApplyOutput.KeptBytes);
        _enqueues.TrimBuffers();
        _views.TrimBuffers();
        _idempotency.TrimBuffers();
        _jobs.TrimBuffers();
    }

    /// <summary>Gives buffers back. The pages are the caller's.</summary>
    public void Dispose()
    {
        _jobs.Dispose();
        _enqueues.Dispose();
        _entry.Dispose();
    }
}
