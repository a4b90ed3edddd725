using System.Runtime.InteropServices;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The job state of one shard, stored in pages. It is a pure function of the log. It is single-threaded: only the apply loop
/// calls it. Every deadline (lease, schedule, expiry, window, retention) counts as passed if it is at or before the current
/// entry's timestamp. Timers only apply the consequences, at most <see cref="JobLimits.TimersPerEntry"/> per entry.
/// </summary>
public sealed partial class JobStore : IDisposable
{
    // The maximum number of scheduled jobs that CanLease counts, which fill about 20 pages.
    private const int MaxCountedAhead = 4_096;

    private readonly ShardState _state;
    private readonly EntryContext _entry;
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
    private readonly ExternalJobs _externalJobs;
    private readonly MessageSends _messageSends;
    private readonly DeadLetters _deadLetters;
    private readonly ShardMessages _shardMessages;
    private readonly FollowUps _followUps;
    private readonly MovedJobs _moved;
    private readonly BulkOperations _bulk;
    private readonly QueueCommands _queueCommands;
    private readonly RecurringJobs _recurring;
    private readonly LimitCommands _limitCommands;
    private readonly JobFinder _finder;
    private readonly StateHashes _hashes = new();
    private readonly Predicate<QueueState> _canRemoveQueue;
    private readonly byte _maxClusterVersion;

    private JobStore(PageStore pages, RootPage root, byte maxClusterVersion)
    {
        _maxClusterVersion = maxClusterVersion;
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
        _lifecycle = new JobLifecycle(_state, _states, _limits, OnJobEnded);
        _views = new ViewWriter(_state, _states.Limited, _states.Lines);
        _readAhead = new ReadAhead(_state);
        _current = new CurrentJobs(_state, _states, _lifecycle, _readAhead);
        _dependents = new Dependents(_state, _current);
        _enqueues = new Enqueues(_state, _states, _lifecycle, _current, _dependents, _views);
        _leases = new LeaseRequests(_state, _states, _limits, _lifecycle, _current, _readAhead, _views);
        _jobCommands = new JobCommands(_state, _states, _lifecycle, _current, _dependents, _views);
        _dependencyChanges = new DependencyChanges(_state, _states, _lifecycle, _current, _dependents, _jobCommands);
        _deadLetters = new DeadLetters(_state, _lifecycle, _enqueues, _views);
        _moved = new MovedJobs(_state, _states, _lifecycle, _enqueues, _views);
        _shardMessages = new ShardMessages(_state, _current, _deadLetters, _moved, _dependents.Subscriptions);
        _followUps = new FollowUps(_state, _enqueues, _current, _dependents);
        var waitRules = new WaitRules(_state, _enqueues.Keys, _states.Lines, _dependents);
        _verbs = new LeaseVerbs(_state, _states, _lifecycle, _current, _followUps, _dependents, waitRules);
        _externalJobs = new ExternalJobs(_state, _lifecycle, _current, _views);
        _messageSends = new MessageSends(_state, _states.Lines, _lifecycle, _current);
        _bulk = new BulkOperations(_state, _lifecycle, _current, _jobCommands, _moved, _readAhead);
        _queueCommands = new QueueCommands(_state, _states, _limits, _lifecycle, _bulk, _views);
        _recurring = new RecurringJobs(_state, _enqueues);
        _limitCommands = new LimitCommands(_state);
        _finder = new JobFinder(_state, _states, _views, _readAhead);
        _canRemoveQueue = CanRemoveQueue;
        Lists = new JobPages(_state, _finder, _views);
    }

    public JobPages Lists { get; }

    public ShardId Shard => _state.Shard;

    public ReplicatedSettings Settings => _state.Settings;

    private ref RootPage Root => ref _state.Root;

    /// <summary>The version whose rules apply, or <see cref="ClusterVersions.None"/> before the first entry.</summary>
    public byte ClusterVersion => Root.ClusterVersion;

    public LogIndex AppliedIndex => new(Root.AppliedIndex);

    public Term AppliedTerm => new(Root.AppliedTerm);

    /// <summary>
    /// A counter that increases while the store works, even within one entry. If it stops during a call, that call is stalled.
    /// Thread-safe.
    /// </summary>
    public long ProgressCounter => _jobs.RecordAccesses;

    /// <summary>The timestamp of the last entry, in Unix ms. It never decreases.</summary>
    public long LastTimestampMs => Root.LastTimestampMs;

    /// <summary>A hash of all applied entries and their command results. It is equal on all nodes at the same index.</summary>
    public ulong StateHash => Root.StateHash;

    /// <summary>
    /// The time of the earliest timer, in Unix ms, or <see cref="long.MaxValue"/> if there is none. While a purge, redrive or
    /// bulk change is running, work is always due.
    /// </summary>
    public long NextDueMs => _operations.AnyRunning ? Math.Min(LastTimestampMs, _timers.NextMs) : _timers.NextMs;

    /// <summary>
    /// Whether another tick is needed, because timers are still due at <see cref="LastTimestampMs"/> or a purge,
    /// redrive or bulk change is running.
    /// </summary>
    public bool HasDueWork => NextDueMs <= LastTimestampMs;

    /// <summary>The time of the earliest timer, regardless of running operations.</summary>
    public long NextTimerMs => _timers.NextMs;

    /// <summary>Whether more timers were due than the last entry was allowed to fire.</summary>
    public bool HasTimerBacklog => Root.TimersLeft == 0 && _timers.NextMs <= LastTimestampMs;

    /// <summary>
    /// The number of job records, including those of removed jobs that are kept only because their unique key is still reserved.
    /// </summary>
    public long JobCount => _jobs.Count;

    /// <inheritdoc cref="QueueState.Backlog"/>
    public long BacklogOf(ReadOnlySpan<byte> queueName) => _queues.Find(queueName)?.Backlog ?? 0;

    public long IdempotencyKeyCount => _idempotency.Count;

    public Views.TableUsage Usage =>
        new(
            Size,
            _queues.Count,
            _state.Schedules.Count,
            _state.Limits.Count,
            AccessTokens.Tokens.Count,
            _operations.Running.Length,
            RejectsKeys: !HasCapacityForKey
        );

    /// <summary>Returns whether the queue exists or could be created.</summary>
    public bool HasRoomFor(ReadOnlySpan<byte> queueName) => _state.HasRoomForQueue || _queues.Find(queueName) is not null;

    /// <summary>Creates an empty state in a new page store.</summary>
    /// <param name="maxClusterVersion">The newest version to accept. Tests change it to act as another release.</param>
    public static JobStore Create(PageStore pages, ShardId shard, byte maxClusterVersion = ClusterVersions.Newest)
    {
        ArgumentNullException.ThrowIfNull(pages);
        var store = new JobStore(pages, RootPage.Create(pages, shard), maxClusterVersion);
        RootPage.WriteSettings(pages, store.Settings);
        return store;
    }

    /// <summary>Opens the state in pages that were loaded from a checkpoint.</summary>
    /// <exception cref="UnsupportedVersionException">The state has an unsupported cluster version.</exception>
    public static JobStore Open(PageStore pages, byte maxClusterVersion = ClusterVersions.Newest)
    {
        ArgumentNullException.ThrowIfNull(pages);
        RootPage root = RootPage.Open(pages);
        if (root.AppliedIndex > 0)
            ClusterVersions.RequireSupported(root.ClusterVersion, maxClusterVersion);
        var store = new JobStore(pages, root, maxClusterVersion);
        store._state.Settings = RootPage.ReadSettings(pages);
        store._idempotency.ClockOffsetMs = store.Root.IdempotencyClockOffsetMs;
        store._state.Keys.Seed(store.Root.HashSeed);
        store._queues.Open();
        store._state.Schedules.Open();
        store._state.Quotas.Open();
        store._state.Limits.Open();
        store._state.Tokens.Open();
        store._state.Revocations.Open();
        store._state.Audit.Open();
        store._timers.CountMessages();
        return store;
    }

    /// <summary>
    /// Returns whether a root page belongs to this shard and has the given applied index and state hash. The page need not have
    /// been validated.
    /// </summary>
    public static bool IsStateAt(ReadOnlySpan<byte> rootPage, ShardId shard, LogIndex index, ulong stateHash) =>
        RootPage.IsStateAt(rootPage, shard, index, stateHash);

    /// <summary>Reads the cluster version from the root page of a state of any version.</summary>
    public static byte ClusterVersionOf(ReadOnlySpan<byte> rootPage) => MemoryMarshal.Read<RootPage>(rootPage).ClusterVersion;

    /// <summary>
    /// Gets the state hash right after an entry. Hashes are kept in memory for the last 100,000 entries and are lost on restart.
    /// </summary>
    public bool TryStateHashAt(LogIndex index, out ulong hash) => _hashes.TryGet(index, AppliedIndex, out hash);

    /// <summary>
    /// Writes a <see cref="Views.JobCounts"/> for each complete interval of the last hour that this node has applied since it
    /// started, oldest first. The last interval ends no later than <paramref name="untilMs"/>, in Unix ms.
    /// </summary>
    public void WriteRecentJobs(long untilMs, PooledBuffer into) =>
        _state.Recent.Write((untilMs / Views.JobCounts.StepMs) - 1, into);

    /// <summary>
    /// Copies as many job events after a position as fit, oldest first, and returns their number. Events before
    /// <paramref name="knownSince"/> are no longer available.
    /// </summary>
    /// <param name="queue">The queue of the events, or null for all.</param>
    public int CopyEvents(Span<JobEvent> into, EventPosition after, out EventPosition knownSince, byte[]? queue = null)
    {
        knownSince = _state.Events.IsQuietAfter(after, queue) ? after : _state.Events.KnownSince;
        return _state.Events.CopyTo(into, after, queue);
    }

    /// <summary>
    /// Writes a job as a <see cref="Views.JobView"/>. Returns false, and writes nothing, if there is no such job.
    /// </summary>
    /// <param name="id">Any id, including one that was never issued.</param>
    /// <param name="withPayload">Whether to include the payload, tags and headers.</param>
    /// <param name="writer">The output.</param>
    public bool TryWriteJob(in JobId id, bool withPayload, in MessagePackWriter writer)
    {
        _pages.BeginStep();
        if (!_state.TryFind(id, out JobRecord job))
            return false;
        _views.WriteJob(writer, id.Slot, job, withPayload ? JobParts.All : JobParts.Run);
        return true;
    }

    /// <summary>Returns whether the job died because this lease expired, and an ack would still make it succeed.</summary>
    public bool AwaitsLateAck(in LeaseToken lease)
    {
        _pages.BeginStep();
        return _state.TryFind(lease.Job, out JobRecord job)
            && job is { State: JobState.Dead, LastEnd: LeaseEnd.Expiry, IsMoveInFlight: false }
            && job.Fence == lease.Fence;
    }

    /// <summary>
    /// Writes one page of a job's dependencies as <c>[ total, [ row, … ] ]</c>, see <see cref="DependencyRow"/>. If the
    /// dependencies' results are too large, the page has fewer rows rather than omitting a result. Returns false, and writes
    /// nothing, if there is no such job.
    /// </summary>
    public bool TryWriteDependencies(in JobId id, int first, int maxRows, in MessagePackWriter writer)
    {
        _pages.BeginStep();
        if (!_state.TryFind(id, out JobRecord job))
            return false;
        _views.Dependencies.WritePage(writer, job, first, maxRows);
        return true;
    }

    /// <summary>
    /// Returns whether the job has succeeded, died or been cancelled. Also returns false if <paramref name="exists"/> is false.
    /// </summary>
    public bool IsFinished(in JobId id, out bool exists)
    {
        exists = _state.TryFind(id, out JobRecord job);
        return exists && job.State.IsFinished();
    }

    /// <summary>
    /// Returns whether a lease request on this queue would get a job now, after other requests have taken theirs.
    /// </summary>
    /// <param name="queueName">The name in UTF-8. An unknown queue has no jobs.</param>
    /// <param name="pullAheadMs">
    /// How long before its due time the request accepts a job, measured from the timestamp of the last entry.
    /// </param>
    /// <param name="taken">
    /// The number of jobs that other requests are about to take. If checking this would require counting more than a few thousand
    /// scheduled jobs, the result is false.
    /// </param>
    public bool CanLease(ReadOnlySpan<byte> queueName, long pullAheadMs, long taken = 0)
    {
        QueueState? queue = _queues.Find(queueName);
        if (queue is null || _limits.LeasesLeft(queue) <= taken)
            return false;
        if (taken == 0 && _states.Limited.NextReserved(queue) != 0)
            return true;
        if (_states.Limited.QueueWide.ExpectedPermits(queue) <= taken)
            return false;
        if (taken > 0)
        {
            long missing = taken + 1 - queue.Deliverable;
            if (missing is <= 0 or > MaxCountedAhead)
                return missing <= 0;
            return queue.Scheduled.Entries.CountThrough(LastTimestampMs + pullAheadMs, (int)missing) == missing
                && _states.Groups.HasAhead(queue, LastTimestampMs + pullAheadMs);
        }

        return queue.Deliverable > 0
            || queue.Scheduled.HasDue(LastTimestampMs)
            || queue.Retries.HasDue(LastTimestampMs)
            || (pullAheadMs > 0 && _states.Groups.HasAhead(queue, LastTimestampMs + pullAheadMs));
    }

    /// <inheritdoc cref="JobGroups.GroupNumber"/>
    public long GroupNumber(ReadOnlySpan<byte> group) => _states.Groups.GroupNumber(group);

    /// <summary>
    /// Returns whether the idempotency key is still remembered, so that a request with it would get the original result or be
    /// rejected as a conflict.
    /// </summary>
    public bool HasIdempotencyKey(scoped in CommandEnvelope envelope) =>
        envelope.HasKey
        && _idempotency.TryFind(envelope, out _, out IdempotencyRecord record)
        && (record.Leases > 0 || record.ExpiresAt > LastTimestampMs);

    /// <summary>
    /// Returns the index of the entry that applied a message from another shard, or zero if the message has no receipt.
    /// </summary>
    public LogIndex ReceiptIndexOf(scoped in CommandEnvelope message)
    {
        _pages.BeginStep();
        return _state.Receipts.TryFind(message, out LogIndex index, out _) ? index : LogIndex.Zero;
    }

    /// <summary>Returns the number of ready jobs that can be leased now, or 0 for an unknown queue.</summary>
    public long LeasableCount(ReadOnlySpan<byte> queueName) =>
        _queues.Find(queueName) is { } queue ? Math.Min(_states.Limited.Deliverable(queue), _limits.LeasesLeft(queue)) : 0;

    /// <summary>Returns whether the queue has jobs that the end of a lease might allow to start.</summary>
    public bool HasBacklog(ReadOnlySpan<byte> queueName) =>
        _queues.Find(queueName) is { Record.Paused: false } queue
        && _limits.PermitsLeft(queue) > 0
        && queue.Count(JobState.Ready) + queue.Count(JobState.Blocked) > 0;

    /// <summary>Returns whether a new job would be the queue's next one, and the queue's settings would let it start.</summary>
    public bool CouldLeaseNewJob(ReadOnlySpan<byte> queueName) =>
        _queues.Find(queueName) is not { } queue || (queue.Count(JobState.Ready) == 0 && _limits.LeasesLeft(queue) > 0);

    /// <summary>
    /// Writes a queue as a <see cref="Views.QueueView"/>. Returns false, and writes nothing, if there is no such queue.
    /// </summary>
    public bool TryWriteQueue(ReadOnlySpan<byte> name, in MessagePackWriter writer)
    {
        _pages.BeginStep();
        if (_queues.Find(name) is not { } queue)
            return false;
        _views.WriteQueue(writer, queue);
        return true;
    }

    /// <summary>
    /// Writes the progress of a purge, redrive or bulk change as a <see cref="OperationView"/>. Returns false, and writes
    /// nothing, if no operation has this id.
    /// </summary>
    public bool TryWriteOperation(in OperationId id, in MessagePackWriter writer) => _views.TryWriteOperation(id, writer);

    public BulkReads Bulk => new(_state, _jobCommands);

    /// <inheritdoc cref="Mailboxes.TryWrite"/>
    public bool TryWriteMessages(in JobId id, MessagePosition from, PooledBuffer into) =>
        _state.Mailboxes.TryWrite(id, from, into);

    /// <inheritdoc cref="JobFinder.FindInTree"/>
    public void FindInTree(
        TreeWalk walk,
        scoped in JobFilter filter,
        in ListedJob after,
        in ListedJob before,
        PooledBuffer into
    ) => _finder.FindInTree(walk, filter, after, before, into);

    /// <summary>
    /// Writes up to <paramref name="limit"/> queues after <paramref name="afterName"/> (empty to start at the first) in ordinal
    /// order, as consecutive <see cref="Views.QueueView"/> values, and returns their number. Stops after the queue that reaches
    /// <paramref name="maxBytes"/>.
    /// </summary>
    public int WriteQueues(ReadOnlySpan<byte> afterName, int limit, int maxBytes, PooledBuffer into)
    {
        _pages.BeginStep();
        int first = _queues.IndexAfter(afterName);
        int end = (int)Math.Min(_queues.Count, (long)first + limit);
        int at = first;
        for (int begin = into.Length; at < end && into.Length - begin < maxBytes; at++)
            _views.WriteQueue(new MessagePackWriter(into), _queues[at]);
        return at - first;
    }

    /// <summary>Returns whether enqueues wait for capacity while the queue is full (<c>onFull: wait</c>). Thread-safe.</summary>
    public bool WaitsWhenFull(ReadOnlySpan<byte> queueName) => _queues.WaitsWhenFull(queueName);

    /// <summary>
    /// For a queue with <c>onFull: wait</c>, returns how many more jobs fit before enqueues must wait. For any other queue,
    /// returns <c>long.MaxValue</c>.
    /// </summary>
    public long FreeCapacity(ReadOnlySpan<byte> queueName) =>
        _queues.Find(queueName) is { Settings: { WaitsWhenFull: true, MaxJobs: { } maxJobs } } queue
            ? maxJobs - queue.Unfinished
            : long.MaxValue;

    /// <summary>
    /// Returns how many jobs the queue must have room for before an enqueue command can proceed (<c>onFull: wait</c>). Returns 0
    /// if the command should not wait, because it creates no jobs, the queue does not allow waiting, or the queue can never hold
    /// that many. This is read-only, so a unique key that has just expired may still count as taken.
    /// </summary>
    public int RequiredCapacity(ReadOnlySpan<byte> enqueue)
    {
        _pages.BeginStep();
        return EnqueueCommand.TryRead(enqueue, out EnqueueCommand command) && !HasIdempotencyKey(command.Envelope)
            ? _enqueues.RequiredCapacity(command)
            : 0;
    }

    /// <inheritdoc cref="JobFinder.Find"/>
    public long FindJobs(scoped in JobFilter filter, in ListedJob after, in ListedJob before, long from, PooledBuffer into) =>
        _finder.Find(filter, after, before, from, into);

    /// <summary>The number of slots that <see cref="FindJobs"/> scans, against which its progress is measured.</summary>
    public long JobSlots => _jobs.HighWater;

    /// <inheritdoc cref="JobFinder.TextWork"/>
    public long TextWork => _finder.TextWork;

    /// <inheritdoc cref="JobFinder.IsTextStepOver"/>
    public bool IsTextStepOver(long workBefore) => _finder.IsTextStepOver(workBefore);

    /// <inheritdoc cref="JobFinder.TryWriteListed"/>
    public bool TryWriteListed(scoped in JobFilter filter, in JobId id, JobParts parts, in MessagePackWriter writer) =>
        _finder.TryWriteListed(filter, id, parts, writer);

    /// <inheritdoc cref="JobFinder.TryWriteLease"/>
    public bool TryWriteLease(
        in JobId id,
        ReadOnlySpan<byte> worker,
        ReadOnlySpan<byte> allowedQueues,
        bool isExpired,
        in MessagePackWriter writer
    ) => _finder.TryWriteLease(id, worker, allowedQueues, isExpired, writer);

    /// <summary>Whether there are messages for other shards, which the leader must deliver.</summary>
    public bool HasMessages => _shardMessages.HasMessages;

    /// <inheritdoc cref="ShardMessages.Messages"/>
    public IEnumerable<Views.ShardMessage> Messages() => _shardMessages.Messages();

    /// <inheritdoc cref="RecurringJobs.AwaitsTimes"/>
    public bool AwaitsScheduleTimes => _recurring.AwaitsTimes;

    /// <inheritdoc cref="RecurringJobs.OverdueSinceMs"/>
    public long ScheduleOverdueSinceMs => _recurring.OverdueSinceMs;

    /// <inheritdoc cref="RecurringJobs.AwaitingTimes"/>
    public IEnumerable<ScheduleTiming> AwaitingTimes() => _recurring.AwaitingTimes();

    /// <inheritdoc cref="Schedules.SetAside"/>
    public void SetAsideSchedule(ReadOnlySpan<byte> name) => _state.Schedules.SetAside(name);

    /// <inheritdoc cref="Schedules.ReturnSetAside"/>
    public void ReturnSetAsideSchedules() => _state.Schedules.ReturnSetAside();

    internal RecurringJobs Recurring => _recurring;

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
    /// Releases buffers that grew for large payloads and results. Called after each entry and read, because the buffers of all
    /// shards on a node would otherwise add up.
    /// </summary>
    public void TrimBuffers()
    {
        _entry.Reply.Clear(ApplyOutput.MaxRetainedBytes);
        _enqueues.TrimBuffers();
        _views.TrimBuffers();
        _idempotency.TrimBuffers();
        _jobs.TrimBuffers();
        _state.Text.TrimBuffers();
    }

    /// <summary>Releases the buffers. The caller owns the pages.</summary>
    public void Dispose()
    {
        _jobs.Dispose();
        _enqueues.Dispose();
        _entry.Dispose();
    }
}
