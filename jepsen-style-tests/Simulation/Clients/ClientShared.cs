using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// The knowledge that all clients of a run share: leases to use (including already used ones), jobs to query, and calls with
/// idempotency keys to repeat.
/// </summary>
internal sealed class ClientShared(TokenClient? tokens = null)
{
    private readonly List<Grant> _grants = [];
    private readonly List<(JobId Job, long? Version)> _jobs = [];
    private readonly List<(JobId Job, long? Version)> _unique = [];
    private readonly List<(JobId Job, long? Version)> _finished = [];
    private readonly List<(JobId Job, long? Version)> _flows = []; // jobs with dependencies or dependents
    private readonly List<JobId> _killed = [];
    private readonly Dictionary<JobId, string> _replaced = [];
    private readonly List<Prepared> _keyed = [];
    private readonly List<Prepared> _lost = [];
    private readonly Queue<Operation> _listings = [];
    private readonly List<OperationId> _operations = [];
    private readonly List<Grant> _burstGrants = [];
    private readonly List<JobId> _burstJobs = [];
    private long? _burstSince;

    public KnownLongJobs LongJobs { get; } = new();

    /// <summary>The last PUT of each schedule that was confirmed. Another may have replaced it since.</summary>
    public Dictionary<string, Operation> SchedulePuts { get; } = [];

    /// <summary>Every lease request that carried outcomes, for the coverage counts.</summary>
    public List<FinishingLease> FinishingLeases { get; } = [];

    /// <inheritdoc cref="TokenClient.PickCaller"/>
    public PlainCaller? PickCaller(Operation call) => tokens?.PickCaller(call);

    public void Learn(Operation operation, SplitMix64 random)
    {
        foreach (RequestedJob asked in operation.Jobs)
        {
            if (!operation.IsOk || asked.Job is not { } job)
                continue;
            if (operation.Queue == Burst.Queue)
            {
                _burstJobs.Add(job);
                continue;
            }

            _jobs.Add((job, null));
            if (asked.Replaced == true)
                _replaced[job] = asked.Payload;
            if (asked.DependsOn.Count > 0)
                _flows.Add((job, null));
            _flows.AddRange(
                asked
                    .DependsOn.Select(one => DependencyOf(operation, one))
                    .Where(id => id.Slot != 0)
                    .Select(id => (id, (long?)null))
            );
            if (asked.UniqueKey is not null)
                _unique.Add((job, null));
        }

        if (operation is { Kind: OperationKind.Purge or OperationKind.Redrive or OperationKind.Bulk, Operated: { } accepted })
            _operations.Add(accepted);
        if (operation is { Kind: OperationKind.Change, IsOk: true, Job: { } changed, NewPayload: { } payload })
            _replaced[changed] = payload;
        if (operation is { Kind: OperationKind.PutSchedule, IsOk: true })
            SchedulePuts[operation.Schedule!] = operation;
        if (operation is { Kind: OperationKind.ListQueues, Limit: > 0 } && operation.Names.Count == operation.Limit)
            _listings.Enqueue(operation);
        if (operation is { Kind: OperationKind.Read, Found: { } found, Job: { } seen })
            _jobs.Add((seen, found.Version));
        if (MayHaveFinished(operation))
            _finished.Add((operation.Job!.Value, operation.Found?.Version));
        if (operation is { Dead: true, TokenAccepted: true, Job: { } killed })
            _killed.Add(killed);
        LearnLongJobs(operation);
        foreach (Operation row in operation.Rows)
        {
            LearnLongJobs(row);
            if (MayHaveFinished(row))
                _finished.Add((row.Job!.Value, null));
        }

        foreach (Grant grant in operation.Grants)
        {
            if (grant.Queue == Burst.Queue)
            {
                _burstGrants.Add(grant);
                continue;
            }

            // Some workers never use their lease, and some use it twice.
            if (random.NextBelow(8) > 0)
                _grants.Add(grant);
            if (random.NextBelow(6) == 0)
                _grants.Add(grant);
        }
    }

    /// <summary>Makes jobs that resume, wait or are waited for likely targets of reads, changes and retries.</summary>
    private void LearnLongJobs(Operation call)
    {
        LongJobs.Learn(call);
        if (call is { TokenAccepted: true, Resume: not null, Job: { } resumed })
            _jobs.Add((resumed, null));
        if (call is not { TokenAccepted: true, DependsOn.Count: > 0, Job: { } waiting })
            return;
        (JobId, long?)[] flow = [.. call.FollowUpIds.OfType<JobId>().Append(waiting).Select(job => (job, (long?)null))];
        _jobs.AddRange(flow);
        _flows.AddRange(flow);
    }

    private static JobId DependencyOf(Operation enqueue, Jobs.Dependency one) =>
        one.Slot == 0
            ? enqueue.Jobs[one.EarlierJob].Job!.Value
            : new JobId(one.Sequence, new ShardId((ushort)one.Shard), one.Slot);

    private static bool MayHaveFinished(Operation call) =>
        call.Kind switch
        {
            OperationKind.Ack or OperationKind.Nack => call.TokenAccepted && call.Job is not null,
            OperationKind.Cancel or OperationKind.Complete => call.IsOk,
            _ => call.Found?.IsFinished == true,
        };

    public void Remember(Prepared keyed) => _keyed.Add(keyed);

    /// <summary>Records that a call got no response, so that a client can later repeat it if it has an idempotency key.</summary>
    public void MarkLost(Operation call)
    {
        if (call.IdempotencyKey is not null && _keyed.FindLast(keyed => keyed.Call == call) is { } prepared)
            _lost.Add(prepared);
    }

    /// <summary>
    /// Returns a random lease on a job of the <see cref="Burst"/>, or null if there is none. The same lease may be returned
    /// again.
    /// </summary>
    public Grant? AnyBurstGrant(SplitMix64 random) =>
        _burstGrants.Count == 0 ? null : _burstGrants[(int)random.NextBelow(_burstGrants.Count)];

    /// <summary>Picks one of the latest leases without taking it, so that its token is still used afterwards.</summary>
    public Grant? AnyGrant(SplitMix64 random) =>
        _grants.Count == 0 ? null : _grants[_grants.Count - 1 - (int)random.NextBelow(Math.Min(_grants.Count, 5))];

    public JobId? AnyBurstJob(SplitMix64 random) =>
        _burstJobs.Count == 0 ? null : _burstJobs[(int)random.NextBelow(_burstJobs.Count)];

    /// <summary>
    /// Returns the start time, in microseconds, of the burst (a series of batches that enqueue many jobs with identical timing).
    /// The first call sets it to the current time.
    /// </summary>
    public long BurstSince(long nowMicroseconds) => _burstSince ??= nowMicroseconds;

    /// <summary>
    /// Returns the earliest time at which a client step may run, in microseconds, or 0 if it need not wait. Only steps that act
    /// on a burst (many jobs with identical timing) have to wait.
    /// </summary>
    public long NotBefore(ClientStep step, Burst? burst) =>
        _burstSince is { } since && burst?.NotBefore(step.Kind, step.Client) is { } after ? since + after : 0;

    /// <summary>Returns one of the most recently accepted purges, redrives and bulk changes.</summary>
    public OperationId? AnyOperation(SplitMix64 random) =>
        _operations.Count == 0
            ? null
            : _operations[_operations.Count - 1 - (int)random.NextBelow(Math.Min(_operations.Count, 4))];

    /// <summary>
    /// Removes and returns a full page of a queue listing, so that a client can request the page after it through any node.
    /// Returns null if there is none.
    /// </summary>
    public Operation? TakeListing() => _listings.TryDequeue(out Operation? page) ? page : null;

    public Grant? TakeLatestGrant()
    {
        if (_grants is not [.., Grant latest])
            return null;
        _grants.RemoveAt(_grants.Count - 1);
        return latest;
    }

    /// <summary>Removes and returns a job that a nack has declared dead, or null if there is none.</summary>
    public JobId? TakeKilledJob(SplitMix64 random)
    {
        if (_killed.Count == 0)
            return null;
        JobId job = _killed[(int)random.NextBelow(_killed.Count)];
        _killed.Remove(job);
        return job;
    }

    public Grant? TakeGrant(SplitMix64 random)
    {
        if (_grants.Count == 0)
            return null;
        int at = (int)random.NextBelow(_grants.Count);
        Grant grant = _grants[at];
        if (random.NextBelow(4) > 0)
            _grants.RemoveAt(at);
        return grant;
    }

    /// <summary>
    /// Removes and returns a lease that is likely to hit an edge case. In order of preference: one whose job's payload has since
    /// changed, one that was granted before the job's due time, or the most recently expired one (ignoring extends).
    /// </summary>
    public Grant? TakeEdgeCaseGrant(long nowMs)
    {
        Grant? odd = _grants.FindLast(grant => _replaced.TryGetValue(grant.Job, out string? payload) && grant.Payload != payload)
            ?? _grants.FindLast(grant => grant.RunAtMs > nowMs)
            ?? _grants.Where(grant => grant.ExpiresAtMs <= nowMs).MaxBy(grant => grant.ExpiresAtMs);
        if (odd is not null)
            _grants.Remove(odd);
        return odd;
    }

    /// <summary>
    /// Returns the job from a random earlier enqueue or read, with its version if that call was a read. Recent calls are
    /// preferred, so that reads overlap with writes.
    /// </summary>
    public (JobId Job, long? Version)? AnyJob(SplitMix64 random)
    {
        if (_jobs.Count == 0)
            return null;
        int among = random.NextBelow(2) == 0 ? Math.Min(_jobs.Count, 5) : _jobs.Count;
        return _jobs[_jobs.Count - 1 - (int)random.NextBelow(among)];
    }

    /// <summary>
    /// Returns a job to cancel. Half of the time it is a job that holds or held a unique key that other jobs compete for.
    /// </summary>
    public (JobId Job, long? Version)? AnyJobToCancel(SplitMix64 random) =>
        _unique.Count > 0 && random.NextBelow(2) == 0
            ? _unique[_unique.Count - 1 - (int)random.NextBelow(Math.Min(_unique.Count, 5))]
            : AnyJob(random);

    /// <summary>Picks an external job, or occasionally any job.</summary>
    public JobId? AnyJobToComplete(SplitMix64 random) =>
        random.NextBelow(10) == 0 ? AnyJob(random)?.Job : LongJobs.AnyExternalJob(random);

    /// <summary>
    /// Picks a job for a manual retry: usually a recently finished job, and sometimes a recent job with dependencies or
    /// dependents. Includes the job's version if a read returned it.
    /// </summary>
    public (JobId Job, long? Version)? AnyJobToRetry(SplitMix64 random) =>
        _flows.Count > 0 && random.NextBelow(3) == 0
            ? _flows[_flows.Count - 1 - (int)random.NextBelow(Math.Min(_flows.Count, 12))]
        : _finished.Count > 0 && random.NextBelow(6) > 0
            ? _finished[_finished.Count - 1 - (int)random.NextBelow(Math.Min(_finished.Count, 8))]
        : AnyJob(random);

    /// <summary>
    /// Picks an earlier call with an idempotency key for a client to repeat. It may be a call whose response was lost, a recent
    /// call that may still be in flight, or an arbitrary call whose key may have expired.
    /// </summary>
    public Prepared? AnyKeyed(SplitMix64 random)
    {
        long way = random.NextBelow(3);
        List<Prepared> among = way == 0 && _lost.Count > 0 ? _lost : _keyed;
        if (among.Count == 0)
            return null;
        int newest = way == 2 ? among.Count : Math.Min(4, among.Count);
        return among[among.Count - 1 - (int)random.NextBelow(newest)];
    }
}
