using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// The final phase of a run, after all nodes have recovered: it probes every node, drains all jobs and runs the checkers.
/// </summary>
internal sealed partial class SeedEnd(
    SimulatedCluster cluster,
    ClusterWatch watch,
    History history,
    Workload workload,
    RunTally tally
)
{
    private const long ResponseTimeoutMs = 15_000;
    private const int MaxAttempts = 250;
    private const long DrainMs = 120_000;
    private const int DrainClient = -1;
    private const long ExpiryGraceMs = 1_000; // the maximum delay before an expired job is removed
    private const long SteadyMs = 3_600_000;

    private readonly Dictionary<int, Dictionary<JobId, JobSnapshot>> _finalJobs = [];
    private readonly List<LogIndex> _ends = [];

    // The queues that rejected a job because their shard had reached its size limit.
    private readonly SortedSet<string> _rejected = new(StringComparer.Ordinal);

    /// <summary>
    /// How long after their due time jobs became ready, in milliseconds of cluster time: for all jobs, and for those due after
    /// the faults healed. Set by <see cref="RunCheckers"/>.
    /// </summary>
    public (IReadOnlyList<long> All, IReadOnlyList<long> Healed) LateMs { get; private set; } = ([], []);

    /// <summary>
    /// Counts how often timers, such as due times and lease expiries, fell behind because more were due than the state machine
    /// fires per log entry, according to the reference model. Set by <see cref="RunCheckers"/>.
    /// </summary>
    public ModelBacklog Behind { get; } = new();

    /// <summary>
    /// When the faults ended, on the clock that timestamps the recorded client calls, and the time allowed for recovery. Null if
    /// the faults never ended.
    /// </summary>
    public (long HealedNs, long RecoveryNs)? Recovery { get; set; }

    /// <summary>
    /// When the cluster had recovered from all faults, in Unix milliseconds. From then on, if a lease is granted to a request
    /// whose client has already gone, the node must release that lease.
    /// </summary>
    public long HealedMs { get; set; } = long.MaxValue;

    /// <summary>
    /// Checks that every node accepts a new job for every queue, or rejects it only for lack of capacity (liveness, property
    /// P11).
    /// </summary>
    public void ProbeEveryNode()
    {
        foreach (SimulatedNode node in cluster.Nodes)
        {
            for (int queue = 0; queue < workload.Queues; queue++)
            {
                Operation enqueue = EnqueueWithRetry(node, $"q{queue}");
                Require.That(
                    enqueue.IsOk || IsFull(enqueue) || enqueue.Code.IsQuotaExceeded(),
                    $"P11: {enqueue} through node {node.Id}"
                );
                RunTally.Count(tally.Healed, enqueue.IsOk ? "jobs accepted" : $"jobs rejected: {enqueue.Code}");
                if (enqueue.Code == ResultCode.StateFull)
                    _rejected.Add($"q{queue}");
            }
        }
    }

    /// <summary>
    /// Limits the queue to the given number of jobs and makes further enqueues wait; null removes the limit. Returns false if the
    /// queue cannot be created.
    /// </summary>
    public bool Limit(string queue, long? maxJobs)
    {
        SimulatedNode node = cluster.Nodes[history.NextId % cluster.Nodes.Count];
        Operation put = New(node, OperationKind.PutQueue, queue);
        Complete(
            node,
            put,
            ClientCommands.PutQueue(
                put,
                new SettingsPatch { Limits = [("maxJobs", maxJobs), ("onFull", maxJobs is null ? null : "wait")] }
            )
        );
        return put.IsOk;
    }

    /// <summary>
    /// Leases and acks until every job is finished, and ends external jobs. Jobs that still wait for a dependency are then
    /// recorded for the dependency checker and cancelled. Fails if a lease request returns empty while jobs are ready (property
    /// P11).
    /// </summary>
    public void Drain()
    {
        long end = cluster.Clock.MonotonicMicroseconds + (DrainMs * 1000);
        do
        {
            while (HasPendingWork())
            {
                Require.That(
                    cluster.Clock.MonotonicMicroseconds < end,
                    $"P11: due work is processed and cross-shard messages are delivered within {DrainMs} ms"
                );
                cluster.RunFor(10);
            }

            foreach (string name in workload.QueueNames)
                Drain(name, ref end);
        } while (
            workload.QueueNames.Any(name => Counts(name).Unfinished > 0)
            || HasPendingWork()
            || EndExternalJobs()
            || ReleaseHeldGroups()
            || BreakGroupCycles()
            || CancelBlockedJobs()
        );

        foreach (string name in _rejected)
            RequireSpaceRecovered(name);
    }

    private void Drain(string queue, ref long end)
    {
        while (Counts(queue) is { Unfinished: > 0 } before)
        {
            Require.That(cluster.Clock.MonotonicMicroseconds < end, $"P11: queue {queue} is not drained within {DrainMs} ms");
            Operation lease = LeaseAndAck(queue);
            // Under limits, the time depends on the rates, and the reference model checks the empty responses.
            if (_hasLimits)
                end += lease.Grants.Count * MaxMsPerPermit * 1000;
            else if (before.Ready > 0 && lease is { End: OperationEnd.Applied, Code: ResultCode.Empty })
                Require.That(
                    Counts(queue).Ready == 0,
                    $"P11: a lease request returned empty although {before.Ready} jobs of {queue} were ready before it "
                        + $"and some are ready after it: {lease}"
                );
            if (lease.Rejection is not null)
                cluster.RunFor(100);
        }
    }

    /// <summary>
    /// Returns whether due work or cross-shard messages remain. Both can create jobs or make them ready without a client call.
    /// </summary>
    private bool HasPendingWork() =>
        cluster.Nodes.Any(node => node.Node!.Parts.Applies.Any(shard => shard.Store.HasMessages || shard.Store.HasDueWork));

    /// <summary>
    /// Waits until all nodes have the same state, compares their pages, and records their jobs for the checkers.
    /// </summary>
    public void RecordFinalState()
    {
        for (int shard = 0; shard < workload.Shards; shard++)
        {
            cluster.AwaitSameState(shard);
            watch.Pages.CompareAll(cluster.Nodes, shard);
            RecordFinalJobs(shard);
        }
    }

    /// <summary>
    /// Runs every checker, regardless of what the others find. For an aborted run it checks the client calls, and also the Raft
    /// logs if all committed entries are known.
    /// </summary>
    /// <returns>The result of replaying the logs, or null if the committed entries are not all known.</returns>
    public GroundTruth? RunCheckers(Findings findings, bool ended)
    {
        GroundTruth? truth = null;
        findings.Try(() => truth = Replay(ended));
        var record = new RunRecord(history)
        {
            Truth = truth,
            Exemptions = tally.Exemptions,
            IdleJobs = _idleJobs,
            FinalJobs = !ended
                ? []
                : _finalJobs.ToDictionary(pair => pair.Key, pair => (IReadOnlyDictionary<JobId, JobSnapshot>)pair.Value),
            IdempotencyWindowMs = workload.Settings.IdempotencyWindowMs,
            HasFewKeys = workload.Settings.MaxIdempotencyKeys < new ReplicatedSettings().MaxIdempotencyKeys,
            LagMs = watch.LagMs,
            HealedNs = ended ? Recovery?.HealedNs : null,
            RecoveryNs = Recovery?.RecoveryNs ?? long.MaxValue,
            SlowestClock = RunRecord.SlowestTime * (1_000_000 - watch.MaxDriftPpm) / 1_000_000.0,
        };
        foreach (ShardGroundTruth shard in truth?.Shards ?? [])
            findings.Try(() => RequireSameState(shard));
        foreach (ShardGroundTruth shard in (ended ? truth?.Shards : null) ?? [])
            findings.Try(() => watch.Pages.CompareReplay(shard));
        foreach ((_, Action<RunRecord> check) in Verdicts.All)
            findings.Try(() => check(record));
        findings.Try(() => DefiniteChecker.Check(record, grant => grant.StampMs < HealedMs || HasEnded(grant.Call!)));
        foreach (ShardGroundTruth shard in truth?.Shards ?? [])
        {
            findings.Try(() =>
                LateChecker.Check(shard.Shard, shard.Due, HealedMs, shard.Backlog.Entries, index => SteppedMs(shard, index))
            );
            Behind.Add(shard.Backlog);
            tally.Steered.Add(shard.Coverage);
            RunTally.Count(tally.Accepted, "schedule firings", shard.Fired.Count);
            RunTally.Count(tally.Healed, "failed jobs that stayed for three weeks", shard.FailedJobsKept);
        }

        foreach (Operation call in history.Operations)
        {
            if (call.IsOk)
                RunTally.Count(tally.Accepted, call.Kind.ToString());
            foreach (string reached in LongJobTally.CasesOf(call))
                RunTally.Count(tally.Accepted, reached);
        }

        List<(LogIndex Index, long StampMs, long LateMs)> due = [.. (truth?.Shards ?? []).SelectMany(shard => shard.Due)];
        LateMs = (
            [.. due.Select(each => each.LateMs)],
            [.. due.Where(each => each.StampMs - each.LateMs >= HealedMs).Select(each => each.LateMs)]
        );
        return truth;
    }

    /// <summary>
    /// Returns how far cluster time jumped forward at this entry, in milliseconds: the previous entry's lag behind true time
    /// minus this entry's lag, or 0 if the lag grew.
    /// </summary>
    private long SteppedMs(ShardGroundTruth shard, LogIndex index) =>
        Math.Max(0, watch.LagMs(shard.Shard, new LogIndex(index.Value - 1)) - watch.LagMs(shard.Shard, index));

    /// <summary>
    /// Returns whether the node process that received the call has exited. A node must release any lease that it grants to a
    /// client that has disconnected; once the faults have healed, only such an exit excuses a failure to do so.
    /// </summary>
    private bool HasEnded(Operation call) => cluster[call.Node].Lives > call.Life;

    private GroundTruth? Replay(bool ended)
    {
        LogIndex[] known = [.. Enumerable.Range(0, workload.Shards).Select(watch.CommittedTo)];
        LogIndex[] ends = ended ? [.. _ends] : known;
        // If a violation made `ClusterWatch` stop observing a node, its record of the committed entries may have gaps, and the
        // log cannot be replayed.
        if (watch.IsIncomplete && (!ended || ends.Zip(known).Any(pair => pair.First > pair.Second)))
            return null;
        return GroundTruth.Replay(
            history,
            [.. ends.Select((index, shard) => watch.Log(shard, index))],
            [.. ends.Select((index, shard) => watch.Pages.Audits(new ShardId((ushort)shard), index))]
        );
    }

    private void RequireSameState(ShardGroundTruth shard) =>
        Require.That(
            watch.StateHashAt(shard.Shard, shard.LastIndex) is not { } hash || hash == shard.StateHash,
            $"P10: shard {shard.Shard}: replaying the log to {shard.LastIndex} produces a different state hash"
        );

    /// <summary>Builds an enqueue of a job with a fresh unique key, so that it is never deduplicated.</summary>
    /// <param name="node">The node that receives the call.</param>
    /// <param name="queue">The queue name.</param>
    /// <param name="isSteady">
    /// Whether the job is ready immediately and does not expire, regardless of the queue's defaults.
    /// </param>
    /// <param name="waitMs">How long the call may wait for capacity.</param>
    public (Operation Call, byte[] Body) Enqueue(SimulatedNode node, string queue, bool isSteady = false, long waitMs = 0)
    {
        string name = $"e{history.NextId}";
        long? delayMs = isSteady ? 0 : null;
        long? expireAfterMs = isSteady ? SteadyMs : null;
        var request = new RequestedJob
        {
            Payload = $"\"{name}\"",
            UniqueKey = name,
            DelayMs = delayMs,
            ExpireAfterMs = expireAfterMs,
        };
        string? mark = waitMs > 0 ? name : null;
        Operation call = New(node, OperationKind.Enqueue, queue, jobs: [request], waitMs: waitMs, mark: mark);
        var job = new PlainJob
        {
            Payload = $"\"{name}\"",
            Key = name,
            DelayMs = delayMs,
            ExpireAfterMs = expireAfterMs,
            Headers = mark is null ? null : ["traceparent", mark],
        };
        return (call, ClientCommands.Enqueue(call, [job]));
    }

    /// <summary>Builds a lease request for queues of one shard, in the given order.</summary>
    public (Operation Call, byte[] Body) Lease(
        SimulatedNode node,
        IReadOnlyList<string> queues,
        int maxJobs,
        long pullAheadMs = 0,
        long waitMs = 2_000,
        long maxBytes = ClientCommands.LeaseBytes,
        string? key = null
    )
    {
        Operation call = New(
            node,
            OperationKind.Lease,
            queues[0],
            worker: $"d{history.NextId}",
            delayMs: 60_000,
            waitMs: waitMs,
            queues: queues,
            pullAheadMs: pullAheadMs,
            key: key
        );
        return (call, ClientCommands.Lease(call, queues, maxJobs, maxBytes));
    }

    /// <summary>Acks the leases that a request was granted.</summary>
    public void Finish(SimulatedNode node, IReadOnlyList<Grant> grants)
    {
        (Operation acks, byte[] body) = AckAll(node, grants[0].Queue, grants);
        Complete(node, acks, body);
        foreach (Operation ack in acks.Rows)
            Require.That(ack.TokenAccepted, $"P11: a lease granted during the drain is still valid: {ack}");
    }

    public (Operation Call, byte[] Body) Ack(SimulatedNode node, string queue, Grant grant)
    {
        Operation call = New(node, OperationKind.Ack, queue, grant.Job, grant.Fence);
        return (call, ClientCommands.Tokens(call, [new ModelItem(new LeaseToken(grant.Job, grant.Fence))]));
    }

    /// <summary>
    /// Starts a client call on a node and adds it to the history, together with the request number that the node assigns to
    /// identify the command in the log.
    /// </summary>
    public static Task<CommandOutcome> Send(History history, Operation operation, Node node, byte[] body)
    {
        history.Add(operation);
        foreach (Operation row in operation.Rows)
            history.Add(row);
        ulong before = node.Parts.Shared.LastRequestNumber;
        Task<CommandOutcome> request =
            operation.Kind == OperationKind.Lease
                ? node.LeaseAsync([new LeaseSegment(operation.Shard, body)], operation.WaitMs, default).AsTask()
            : operation.WaitsForCapacity
                ? node.EnqueueAsync(operation.Shard, Encoding.UTF8.GetBytes(operation.Queue), body, operation.WaitMs, default)
                    .AsTask()
            : node.SubmitAsync(operation.Shard, ClientResponses.TypeOf(operation.Kind), body).AsTask();
        ulong after = node.Parts.Shared.LastRequestNumber;
        if (after != before && !operation.WaitsForCapacity)
            operation.Request = (node.Parts.Shared.Incarnation, after);
        return request;
    }

    /// <summary>
    /// Enqueues a job through a node, retrying while the node rejects it as overloaded. Requests that clients abandoned may still
    /// count against the node's limit on in-flight requests, which some runs set very low.
    /// </summary>
    private Operation EnqueueWithRetry(SimulatedNode node, string queue)
    {
        for (int attempt = 0; ; attempt++)
        {
            (Operation enqueue, byte[] body) = Enqueue(node, queue);
            Complete(node, enqueue, body);
            if (attempt == MaxAttempts || enqueue.Rejection != nameof(NotAppliedReason.Overloaded))
                return enqueue;
            cluster.RunFor(100);
        }
    }

    /// <summary>
    /// Checks that a shard that had reached its size limit accepts jobs again once finished jobs have expired (property P11). The
    /// check is skipped if jobs with a longer retention, such as dead jobs, keep the shard full.
    /// </summary>
    private void RequireSpaceRecovered(string queue)
    {
        long end = cluster.Clock.MonotonicMicroseconds + ((workload.Settings.DefaultKeepMs + ExpiryGraceMs) * 1000);
        while (IsStateFull(queue) && cluster.Clock.MonotonicMicroseconds < end)
            cluster.RunFor(100);
        if (IsStateFull(queue))
        {
            RunTally.Count(tally.Healed, "queues whose state stayed full");
            tally.Exemptions.Count(Exemption.NoCapacityForNewWork);
            return;
        }

        Operation enqueue = EnqueueWithRetry(cluster.Nodes[history.NextId % cluster.Nodes.Count], queue);
        Require.That(
            enqueue.IsOk || enqueue.Code == ResultCode.TooManyQueues || enqueue.Code.IsQuotaExceeded(),
            $"P11: a state that has space again accepts jobs: {enqueue}"
        );
        RunTally.Count(tally.Healed, "queues that accepted jobs again after a full state");
        DrainQueue(queue);
    }

    /// <summary>Leases and acks until every job of the queue is finished.</summary>
    public void DrainQueue(string queue)
    {
        while (Counts(queue).Unfinished > 0)
            LeaseAndAck(queue);
    }

    /// <summary>
    /// Returns whether the queue's shard has grown beyond the number of pages at which it starts rejecting new jobs (see
    /// docs/reference/cluster/overload.md). Any node can be inspected, because all have the same state.
    /// </summary>
    private bool IsStateFull(string queue)
    {
        ShardApply apply = cluster.Nodes[0].Node!.Parts.Applies[ShardOf(queue).Value];
        (long pages, long jobBytes, long max) = apply.Store.Size;
        return max > 0 && pages > max && (3 * jobBytes > max * 4096 || pages > 2 * max);
    }

    public Operation LeaseAndAck(string queue, int maxJobs = ClientRequests.MaxJobsPerLease)
    {
        bool isFull = IsStateFull(queue);
        SimulatedNode node = cluster.Nodes[history.NextId % cluster.Nodes.Count];
        (Operation lease, byte[] body) = Lease(node, [queue], maxJobs);
        Complete(node, lease, body);
        if (lease.Grants.Count == 0)
            return lease;
        Finish(node, lease.Grants);
        if (isFull)
            RunTally.Count(tally.Healed, "jobs finished while the state was full", lease.Grants.Count);
        return lease;
    }

    /// <summary>
    /// Returns whether an enqueue was committed and then rejected by the state machine, because its shard had reached the limit
    /// on its size or on the number of queues.
    /// </summary>
    public static bool IsFull(Operation enqueue) =>
        enqueue is { End: OperationEnd.Applied, Code: ResultCode.StateFull or ResultCode.TooManyQueues };

    public ShardId ShardOf(string queue) => QueueName.ShardOf(Encoding.UTF8.GetBytes(queue), workload.Shards);

    private (long Unfinished, long Ready) Counts(string queue)
    {
        byte[] name = Encoding.UTF8.GetBytes(queue);
        ReadOutcome read = cluster.Await(
            cluster
                .Nodes[0]
                .Node!.ReadAsync(
                    QueueName.ShardOf(name, workload.Shards),
                    ReadConsistency.Linearizable,
                    name,
                    static (store, request, into) => store.TryWriteQueue(request, new MessagePackWriter(into))
                ),
            "a queue read"
        );
        if (!read.Decided)
        {
            // The read was rejected, probably because abandoned long polls still use up the node's read limit. Report unfinished
            // work so that the caller retries.
            cluster.RunFor(100);
            return (1, 0);
        }

        // The queue does not exist, either because it was removed with its last job or because all enqueues to it were rejected.
        if (!read.Found)
            return (0, 0);
        var reader = new MessagePackReader(read.Result.Span);
        Require.Readable(QueueView.TryRead(ref reader, out QueueView view));
        long ready = view.CountOf(JobState.Ready);
        return (ready + view.CountOf(JobState.Scheduled) + view.CountOf(JobState.Leased), ready);
    }

    /// <summary>
    /// Records each node's final view of every job of the shard that appears in any call or response. All nodes are at the same
    /// log index at this point.
    /// </summary>
    private void RecordFinalJobs(int shard)
    {
        var ids = new HashSet<JobId>();
        foreach (Operation operation in history.Operations)
        {
            if (operation.Job is { } job)
                ids.Add(job);
            foreach (RequestedJob request in operation.Jobs)
            {
                if (request.Job is { } named)
                    ids.Add(named);
            }

            ids.UnionWith(operation.FollowUpIds.OfType<JobId>());
            ids.UnionWith(operation.Grants.Select(grant => grant.Job));
        }

        ids.RemoveWhere(id => id.Shard.Value != shard);
        using var buffer = new PooledBuffer();
        foreach (SimulatedNode node in cluster.Nodes)
        {
            if (!_finalJobs.TryGetValue(node.Id.Value, out Dictionary<JobId, JobSnapshot>? jobs))
                _finalJobs.Add(node.Id.Value, jobs = []);
            JobStore store = node.Node!.Parts.Applies[shard].Store;
            if (_ends.Count == shard)
                _ends.Add(store.AppliedIndex);
            Require.That(
                store.AppliedIndex == _ends[shard],
                $"P11: node {node.Id} is at index {store.AppliedIndex} of shard {shard}, others at {_ends[shard]}"
            );
            foreach (JobId id in ids)
            {
                buffer.Clear();
                if (store.TryWriteJob(id, withPayload: true, new MessagePackWriter(buffer)))
                    jobs.Add(id with { Slot = 0 }, JobSnapshot.Read(buffer.WrittenSpan, out _));
            }
        }
    }

    private void Complete(SimulatedNode node, Operation operation, byte[] body)
    {
        var request = new ValueTask<CommandOutcome>(Send(history, operation, node.Node!, body));
        ClientResponses.Record(operation, cluster.Await(request, $"{operation.Kind} through node {node.Id}", ResponseTimeoutMs));
        history.Returned(operation);
        foreach (Operation row in operation.Rows)
            history.Returned(row);
    }

    private Operation New(
        SimulatedNode node,
        OperationKind kind,
        string queue,
        JobId? job = null,
        ulong fence = 0,
        string worker = "",
        long? delayMs = null,
        long waitMs = 0,
        IReadOnlyList<RequestedJob>? jobs = null,
        IReadOnlyList<string>? queues = null,
        long pullAheadMs = 0,
        string? key = null,
        int row = 0,
        IReadOnlyList<Operation>? rows = null,
        string? schedule = null,
        string? mark = null,
        IReadOnlyList<ModelFollowUp>? followUps = null
    ) =>
        new()
        {
            Id = history.NextId + row,
            Client = DrainClient,
            Node = node.Id.Value,
            Life = node.Lives,
            Kind = kind,
            Shard = ShardOf(queue),
            InvokedNs = history.NextNs(),
            Queue = queue,
            Queues = queues ?? [],
            PullAheadMs = pullAheadMs,
            IdempotencyKey = key,
            KeyBody = key,
            Job = job,
            Fence = fence,
            Worker = worker,
            DelayMs = delayMs,
            WaitMs = waitMs,
            Jobs = jobs ?? [],
            Rows = rows ?? [],
            Schedule = schedule,
            Mark = mark,
            FollowUps = followUps ?? [],
        };
}
