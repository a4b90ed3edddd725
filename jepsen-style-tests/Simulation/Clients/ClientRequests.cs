using System.Globalization;
using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Turns each workload step of one simulated client into a call with random arguments, sends the call to a node and records it in
/// the history.
/// </summary>
internal sealed partial class ClientRequests(
    SimulatedCluster cluster,
    Workload workload,
    History history,
    ClientShared shared,
    int client
)
{
    /// <summary>The number of jobs that always fit into one lease response, whatever their size.</summary>
    public const int MaxJobsPerLease = 30;

    /// <summary>Unique keys with arbitrary UTF-8 text, including two that look identical but differ in their bytes.</summary>
    private static readonly string[] UniqueKeys = ["u0", "ключ", "鍵🔑", "caf\u00e9", "cafe\u0301"];

    private static readonly string[] Groups = ["g0", "группа", "g2"];

    private SimulatedNode _node = null!;
    private SplitMix64 _random = null!;
    private ClientStep _step = null!;

    public ClientCall CreateCall(ClientStep step, SimulatedNode asked, SplitMix64 random)
    {
        _step = step;
        _node = asked;
        _random = random;
        return step.Kind switch
        {
            StepKind.Repeat when shared.AnyKeyed(random) is { } keyed => Repeat(keyed),
            StepKind.EnqueueBatch when workload.Settings.StateHighWaterPages == 0 && OneIn(4) => EnqueueBacklog(),
            StepKind.EnqueueBatch when HasDeduplicationKeys && OneIn(3) => Relay(),
            StepKind.EnqueueBatch => Enqueue(2 + (int)random.NextBelow(5)),
            StepKind.Lease => Lease(),
            StepKind.Ack
            or StepKind.Nack
            or StepKind.Extend
            or StepKind.Release
            or StepKind.Reschedule when TakeGrant() is { } grant => UseLease(grant),
            StepKind.Cancel when OneIn(3) && shared.AnyGrant(random) is { } grant => ForceCancel(grant.Job),
            StepKind.Cancel when shared.AnyJobToCancel(random) is { } job => CancelOrRetry(
                OperationKind.Cancel,
                job.Job,
                job.Version
            ),
            StepKind.Read when shared.AnyJob(random) is { } job => Read(job.Job),
            StepKind.ReadQueue => ReadQueue(),
            StepKind.ListQueues => ListQueues(),
            StepKind.BurstEnqueue => BurstEnqueue(workload.Burst!),
            StepKind.BurstWait => BurstLease(workload.Burst!, maxJobs: 300, waitMs: 3_000),
            StepKind.BurstDue or StepKind.BurstEnd or StepKind.BurstEvict => BurstUse(workload.Burst!),
            StepKind.Purge => Operate(OperationKind.Purge),
            StepKind.Redrive => Operate(OperationKind.Redrive),
            StepKind.Retry when shared.AnyJobToRetry(random) is { } job => CancelOrRetry(
                OperationKind.Retry,
                job.Job,
                job.Version
            ),
            StepKind.Change when (OneIn(2) ? shared.AnyJob(random) : shared.AnyJobToRetry(random)) is { } job => Change(
                job.Job,
                job.Version
            ),
            StepKind.Bulk => Bulk(null, OneIn(3) ? OwnKey : null),
            StepKind.ReadOperation when shared.AnyOperation(random) is { } operation => ReadOperation(operation),
            StepKind.Schedule => Schedule(),
            StepKind.PutQueue => PutQueue(AnyQueue(), OneIn(4) ? OwnKey : null),
            StepKind.Limit => Limit(),
            StepKind.ContinueWork when shared.AnyGrant(random) is { } grant => ContinueWork(grant),
            StepKind.Wait when shared.AnyGrant(random) is { } grant => UseLease(grant),
            StepKind.Complete when UsesLongJobs && shared.AnyJobToComplete(random) is { } job => Complete(job),
            StepKind.EnqueueVersion => EnqueueVersion(),
            StepKind.EnqueueEvents => EnqueueEvents(),
            StepKind.FinishOrKill when shared.TakeLatestGrant() is { } grant => FinishOrKill(grant),
            StepKind.HandleDeath when shared.TakeKilledJob(random) is { } job => CancelOrRetry(
                OneIn(4) ? OperationKind.Cancel : OperationKind.Retry,
                job,
                version: null
            ),
            StepKind.PutOnDead => PutOnDead(),
            _ => Enqueue(1),
        };
    }

    private ClientCall Enqueue(int count) => Enqueue(count, AnyQueue(), OneIn(4) ? OwnKey : null);

    private ClientCall Enqueue(int count, string queue, string? key)
    {
        if (key is null && Workload.Limited.Contains(queue) && !OneIn(4))
            return EnqueueWaitingForCapacity(count, queue);
        var plain = new List<PlainJob>();
        for (int i = 0; i < count; i++)
            plain.Add(
                Workload.TransientQueues.Contains(queue) ? Transient(Job(i))
                : Workload.Limited.Contains(queue) ? WithShortExpiry(Job(i))
                : Job(i)
            );
        Depend(plain);
        return Enqueue(plain, queue, key);
    }

    private ClientCall Enqueue(List<PlainJob> plain, string queue, string? key)
    {
        Operation operation = new()
        {
            Id = history.NextId,
            Client = client,
            Node = _node.Id.Value,
            Kind = OperationKind.Enqueue,
            Shard = ShardOf(queue),
            InvokedNs = history.NextNs(),
            Queue = queue,
            IdempotencyKey = key,
            KeyBody = $"{_step.Number}",
            Jobs = plain.ConvertAll(ClientCommands.ToRequestedJob),
            IsList = plain.Count > 1 || plain[0].DeduplicationKey is not null || OneIn(8),
        };
        return Submit(operation, ClientCommands.Enqueue(operation, plain));
    }

    private PlainJob Job(int position)
    {
        string name = $"p{_step.Number}.{position}";
        bool big = _random.NextBelow(100) < workload.BigPercent;
        bool bytes = big || OneIn(12);
        string filler = big ? new string('~', 20_000 + (int)_random.NextBelow(180_000)) : "";
        bool unique = OneIn(5);
        long schedule = _random.NextBelow(8);
        int? maxAttempts = OneIn(3) ? 1 + (int)_random.NextBelow(6) : null;
        string? payload =
            bytes ? name + filler
            : OneIn(20) ? null
            : OneIn(3) ? $"\"{name}\""
            : string.Create(CultureInfo.InvariantCulture, $"{{\"id\":\"{name}\",\"k\":{_random.NextBelow(6)}}}");
        return new PlainJob
        {
            Payload = payload,
            Bytes = bytes,
            ContentType = bytes && OneIn(2) ? "application/x-ünits" : null,
            Type = OneIn(12) ? "mail/письмо" : null,
            Source = OneIn(12) ? "billing 3.2" : null,
            Priority = OneIn(4) ? (int)_random.NextBelow(JobLimits.MaxPriority + 1) : null,
            DelayMs = schedule is 0 or 1 ? _random.NextBelow(4_000) : null,
            RunAtMs = schedule == 2 ? SomeTime() : null,
            Key = unique ? UniqueKeys[(int)_random.NextBelow(UniqueKeys.Length)] : null,
            Until = unique ? (UniqueUntil)_random.NextBelow(3) : UniqueUntil.Finished,
            WindowMs = unique ? _random.NextBelow(6_000) : 0,
            OnConflict = unique ? (ConflictChoice)_random.NextBelow(3) : ConflictChoice.Return,
            MaxAttempts = maxAttempts,
            Retry = Retry(maxAttempts),
            ExpireAfterMs = OneIn(8) ? 100 + _random.NextBelow(6_000) : null,
            KeepMs = OneIn(6) ? _random.NextBelow(8_000) : null,
            KeepDeadMs = OneIn(6) ? _random.NextBelow(8_000) : null,
            Tags = OneIn(10)
                ? OneIn(5)
                    ? []
                    : ["red", "großes Ding"]
                : null,
            Headers = OneIn(10) ? ["traceparent", "00-1"] : null,
            TimeoutMs = SomeTimeoutMs(),
            Group = OneIn(3) ? Groups[(int)_random.NextBelow(Groups.Length)] : null,
            UnorderedGroup = OneIn(3) ? Groups[(int)_random.NextBelow(Groups.Length)] : null,
            Limits = workload.HasNamedLimits && OneIn(3) ? SomeLimits() : [],
        };
    }

    /// <summary>
    /// Returns a copy of the job that expires within a second unless it is leased, and is removed as soon as it finishes.
    /// </summary>
    private PlainJob Transient(PlainJob job) =>
        job with
        {
            DelayMs = null,
            RunAtMs = null,
            WindowMs = job.WindowMs % 1_000,
            ExpireAfterMs = 1 + _random.NextBelow(1_000),
            KeepMs = 0,
            KeepDeadMs = 0,
        };

    /// <summary>
    /// Generates a random retry policy, or null for the built-in one (5 s, doubling). The built-in policy is used only for jobs
    /// with few attempts, because a simulation run is too short for more such retries.
    /// </summary>
    private RetryPolicy? Retry(int? maxAttempts) =>
        maxAttempts <= 3 && OneIn(2)
            ? null
            : new RetryPolicy(
                (BackoffKind)_random.NextBelow(3),
                OneIn(10) ? 0 : 50 + _random.NextBelow(500),
                OneIn(8) ? _random.NextBelow(100) : 1_500,
                _random.NextBelow(4) switch
                {
                    0 => 0,
                    1 => 1_000_000,
                    2 => (int)_random.NextBelow(500_000),
                    _ => 200_000,
                }
            );

    /// <summary>Returns a random time between 0.5 s ago and 3.5 s from now.</summary>
    private long SomeTime() => cluster.Clock.WallUnixMs - 500 + _random.NextBelow(4_000);

    /// <summary>
    /// Resends an earlier call that had an idempotency key, byte for byte, to the node chosen for this step. Occasionally sends a
    /// different request with the same key instead.
    /// </summary>
    private ClientCall Repeat(Prepared first)
    {
        if (first.Finishing is { } finishing)
            return Repeat(finishing);
        if (OneIn(6) && OtherBody(first.Call) is { } other)
            return other;
        Operation repeat = NewRepeat(first.Call);
        return repeat.Kind == OperationKind.Lease
            ? Lease(repeat, [new LeaseSegment(repeat.Shard, first.Body)])
            : Submit(repeat, first.Body);
    }

    private Operation NewRepeat(Operation call)
    {
        ShardId shard = call.Kind is OperationKind.Lease or OperationKind.PutQueue or OperationKind.Enqueue
            ? ShardOf(call.Queue)
            : call.Shard;
        var rows = new List<Operation>();
        Operation repeat = call.Repeat(history.NextId, client, _node.Id.Value, shard, history.NextNs(), rows);
        foreach (Operation row in call.Rows)
            rows.Add(row.Repeat(repeat.Id + 1 + rows.Count, client, repeat.Node, shard, history.NextNs()));
        return repeat;
    }

    /// <summary>
    /// Sends a request that reuses an earlier call's idempotency key with a different body. Returns null if no such request can
    /// be built for that kind of call.
    /// </summary>
    private ClientCall? OtherBody(Operation call)
    {
        string key = call.IdempotencyKey!;
        switch (call.Kind)
        {
            case OperationKind.Enqueue:
                return Enqueue(1, call.Queue, key);
            case OperationKind.PutQueue:
                return PutQueue(call.Queue, key);
            case OperationKind.Bulk:
                return Bulk(call.Shard, key);
            case OperationKind.Cancel
            or OperationKind.Retry
            or OperationKind.Change
            or OperationKind.Complete
            or OperationKind.Lease
            or OperationKind.Purge
            or OperationKind.Redrive
            or OperationKind.Pause
            or OperationKind.Resume
            or OperationKind.DeleteQueue
            or OperationKind.PutLimit:
            case var _ when call.Schedule is not null:
                return null;
            default:
                return TakeGrant() is { } grant && grant.Job.Shard == call.Shard ? OnLeases(call.Kind, [grant], key) : null;
        }
    }

    private ClientCall Lease()
    {
        List<Grant> finished = OneIn(2) ? TakeFinishedGrants() : [];
        // An outcome may unblock a group or free a permit in its own queue, so most requests lease from that queue.
        List<string> queues = [finished.Count > 0 && !OneIn(3) ? finished[0].Queue : AnyQueue()];
        for (int more = OneIn(3) ? 1 + (int)_random.NextBelow(2) : 0; more > 0; more--)
        {
            string other = AnyQueue();
            if (!queues.Contains(other))
                queues.Add(other);
        }

        // Split the queues into segments of consecutive queues of the same shard. The node sends one lease command per segment.
        var runs = new List<List<string>>();
        foreach (string queue in queues)
        {
            if (runs.Count == 0 || ShardOf(runs[^1][0]) != ShardOf(queue))
                runs.Add([]);
            runs[^1].Add(queue);
        }

        bool keyed = runs.Count == 1 && OneIn(finished.Count > 0 ? 2 : 6);
        // If a shard is queried twice with another shard in between, an empty response means that it had no job at two log
        // indexes, but the response reports only one index. Such a response is not checked.
        bool isAskedTwice = runs.DistinctBy(run => ShardOf(run[0])).Count() < runs.Count;
        Operation operation = new()
        {
            Id = history.NextId,
            Client = client,
            Node = _node.Id.Value,
            Kind = OperationKind.Lease,
            Shard = ShardOf(queues[0]),
            InvokedNs = history.NextNs(),
            Queue = queues[0],
            Queues = isAskedTwice ? [] : queues,
            IdempotencyKey = keyed ? OwnKey : null,
            KeyBody = $"{_step.Number}",
            DelayMs = OneIn(8) ? null : 150 + _random.NextBelow(6_000),
            PullAheadMs = OneIn(5) ? _random.NextBelow(3_000) : 0,
            WaitMs = OneIn(2) ? 0 : _random.NextBelow(6_000),
            Worker = $"w{_step.Number}",
            SpansShards = runs.Count > 1,
        };
        operation.OrderedBatchTypes = operation.PullAheadMs == 0 && _step.Number % 2 == 0 ? ["*"] : null;
        operation.OrderedBatchSize = operation.OrderedBatchTypes is null ? 0 : 3 * (_step.Number % 4 / 2);
        int jobs = OneIn(6) ? MaxJobsPerLease : 1 + (int)_random.NextBelow(4);
        if (jobs < MaxJobsPerLease && OneIn(2))
            (jobs, operation.Prefetch) = (OneIn(2) ? 1 : jobs, 1 + (int)_random.NextBelow(8));
        if (finished.Count > 0)
            return FinishAndLease(operation, queues, jobs, finished);
        return Lease(
            operation,
            runs.ConvertAll(run => new LeaseSegment(ShardOf(run[0]), ClientCommands.Lease(operation, run, jobs)))
        );
    }

    private ClientCall Lease(Operation operation, List<LeaseSegment> segments)
    {
        operation.Life = _node.Lives;
        history.Add(operation);
        if (shared.PickCaller(operation) is { } caller)
            segments = segments.ConvertAll(segment => new LeaseSegment(segment.Shard, caller.AddTo(segment.Body.ToArray())));
        if (operation.IdempotencyKey is not null)
            shared.Remember(new Prepared(operation, CommandType.Lease, segments[0].Body.ToArray()));
        Node node = _node.Node!;
        var disconnect = new CancellationTokenSource();
        ulong before = node.Parts.Shared.LastRequestNumber;
        Task<CommandOutcome> asked = node.LeaseAsync(segments, operation.WaitMs, disconnect.Token).AsTask();
        // Record the request number, which identifies the command in the log, only for a single-shard request. A request that
        // spans shards sends further commands later, so its commands are identified by the worker name instead.
        if (segments.Count == 1)
            RecordRequestNumber(operation, node, before);
        return new ClientCall(operation, node, disconnect) { Command = asked };
    }

    private ClientCall CancelOrRetry(OperationKind kind, JobId job, long? version)
    {
        if (kind == OperationKind.Retry && UsesLongJobs && OneIn(3))
            return RetryWithState(job, version);
        Operation operation = New(kind, "", job, key: OneIn(4) ? OwnKey : null, ifVersion: OneIn(2) ? version : null);
        return Submit(operation, ClientCommands.CancelOrRetry(operation));
    }

    /// <summary>Ends a job's lease.</summary>
    private ClientCall ForceCancel(JobId job)
    {
        Operation operation = New(OperationKind.Cancel, "", job, key: OneIn(4) ? OwnKey : null);
        operation.IsForced = true;
        return Submit(operation, ClientCommands.CancelOrRetry(operation));
    }

    private ClientCall Submit(Operation operation, byte[] body)
    {
        AddToHistory(operation);
        body = shared.PickCaller(operation)?.AddTo(body) ?? body;
        CommandType type = ClientResponses.TypeOf(operation.Kind);
        if (operation.IdempotencyKey is not null)
            shared.Remember(new Prepared(operation, type, body));
        Node node = _node.Node!;
        if (workload.UsesQuotas || workload.Settings.MaxQueues < workload.QueueNames.Count())
            body = node.WithRemoteUsage(operation.Shard, body, [.. workload.QueueNames.Select(Encoding.UTF8.GetBytes)]).ToArray();
        var disconnect = new CancellationTokenSource();
        ulong before = node.Parts.Shared.LastRequestNumber;
        Task<CommandOutcome> asked = node.SubmitAsync(operation.Shard, type, body, disconnect.Token).AsTask();
        // A call that completed synchronously was rejected. Record immediately whether the node really is out of capacity, before
        // its in-flight requests change, so that a checker can verify that the rejection was justified.
        if (asked.IsCompleted)
            operation.FoundNoCapacity = FinishingCapacity.IsExhausted(node, body.Length);
        RecordRequestNumber(operation, node, before);
        return new ClientCall(operation, node, disconnect) { Command = asked };
    }

    private void AddToHistory(Operation operation)
    {
        history.Add(operation);
        foreach (Operation row in operation.Rows)
            history.Add(row);
    }

    private static void RecordRequestNumber(Operation operation, Node node, ulong before)
    {
        ulong after = node.Parts.Shared.LastRequestNumber;
        if (after != before)
            operation.Request = (node.Parts.Shared.Incarnation, after);
    }

    private ClientCall Read(JobId job)
    {
        Operation operation = New(OperationKind.Read, "", job, stale: OneIn(4), waitMs: OneIn(3) ? _random.NextBelow(3_000) : 0);
        history.Add(operation);
        var disconnect = new CancellationTokenSource();
        Task<ReadOutcome> read = _node
            .Node!.ReadJobAsync(job, withPayload: true, operation.WaitMs, Consistency(operation), callerGone: disconnect.Token)
            .AsTask();
        return new ClientCall(operation, _node.Node!, disconnect) { Read = read };
    }

    private ClientCall ReadQueue()
    {
        string queue = AnyQueue();
        return Read(
            New(OperationKind.ReadQueue, queue, stale: OneIn(4)),
            Encoding.UTF8.GetBytes(queue),
            static (store, name, into) => store.TryWriteQueue(name, new MessagePackWriter(into))
        );
    }

    /// <summary>Requests the next page of a listing that any client started, or the first page of a new listing.</summary>
    private ClientCall ListQueues()
    {
        Operation? before = shared.TakeListing();
        int limit = before?.Limit ?? (OneIn(3) ? 0 : 1 + (int)_random.NextBelow(2));
        var page = new Operation
        {
            Id = history.NextId,
            Client = client,
            Node = _node.Id.Value,
            Kind = OperationKind.ListQueues,
            Shard = before?.Shard ?? ShardOf(AnyQueue()),
            InvokedNs = history.NextNs(),
            After = before?.Names[^1],
            Limit = limit,
            FirstPage = before is null ? history.NextId : before.FirstPage,
            Stale = before?.Stale ?? OneIn(4),
        };
        byte[] after = page.After is null ? [] : Encoding.UTF8.GetBytes(page.After);
        return Read(page, (After: after, Limit: limit == 0 ? int.MaxValue : limit), static (store, wanted, into) =>
            store.WriteQueues(wanted.After, wanted.Limit, int.MaxValue, into) >= 0
        );
    }

    private ClientCall Read<TArgument>(Operation operation, TArgument argument, StateRead<TArgument> read)
    {
        history.Add(operation);
        var disconnect = new CancellationTokenSource();
        Task<ReadOutcome> asked = _node
            .Node!.ReadAsync(operation.Shard, Consistency(operation), argument, read, cancellationToken: disconnect.Token)
            .AsTask();
        return new ClientCall(operation, _node.Node!, disconnect) { Read = asked };
    }

    private Operation New(
        OperationKind kind,
        string queue,
        JobId? job = null,
        ulong fence = 0,
        string? key = null,
        bool stale = false,
        long? ifVersion = null,
        IReadOnlyList<Operation>? rows = null,
        ModelItem? item = null,
        long waitMs = 0,
        string? schedule = null
    ) =>
        new()
        {
            Id = history.NextId,
            Client = client,
            Node = _node.Id.Value,
            Kind = kind,
            Shard = job?.Shard ?? ShardOf(queue),
            InvokedNs = history.NextNs(),
            Queue = queue,
            IdempotencyKey = key,
            KeyBody = key is null ? null : $"{_step.Number}",
            Job = job,
            Rows = rows ?? [],
            Fence = fence,
            DelayMs = kind == OperationKind.Extend ? item?.LeaseMs : item?.DelayMs,
            RunAtMs = item?.RunAtMs,
            Dead = item?.Dead == true,
            NewPayload = item?.Payload,
            FollowUps = item?.FollowUps ?? [],
            DependsOn = item?.DependsOn ?? [],
            RunsAfterFailure = item?.RunsAfterFailure == true,
            Resume = RequestedResume.Of(item),
            Result = kind == OperationKind.Ack ? item?.Text : null,
            IfVersion = ifVersion,
            Stale = stale,
            WaitMs = waitMs,
            Schedule = schedule,
        };

    private static ReadConsistency Consistency(Operation operation) =>
        operation.Stale ? ReadConsistency.Stale : ReadConsistency.Linearizable;

    /// <summary>A new idempotency key that is unique to the current step.</summary>
    private string OwnKey => $"k{_step.Number}";

    private string AnyQueue() =>
        workload.Limits && OneIn(3) ? AnyLimited()
        : OneIn(16) ? Workload.TransientQueues[(int)_random.NextBelow(Workload.TransientQueues.Count)]
        : $"q{_random.NextBelow(workload.Queues)}";

    /// <summary>
    /// Returns a lease that a client was granted earlier, or null if there is none. One time in four, it prefers a lease that is
    /// likely to hit an edge case.
    /// </summary>
    private Grant? TakeGrant() =>
        (OneIn(4) ? shared.TakeEdgeCaseGrant(cluster.Clock.WallUnixMs) : null) ?? shared.TakeGrant(_random);

    private ShardId ShardOf(string queue) => QueueName.ShardOf(Encoding.UTF8.GetBytes(queue), workload.Shards);

    private bool OneIn(int many) => _random.NextBelow(many) == 0;
}
