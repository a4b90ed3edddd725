using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P9: an idempotency key has a single outcome within its window, and no request, with or without a key, creates
/// a job twice. O(n log n).
/// </summary>
/// <remarks>
/// A single outcome means one set of jobs across all successful responses, one status per lease token, one response that is not a
/// replay, and one request body. The key of a lease request is valid only while one of its leases is active.
/// </remarks>
public static class IdempotencyChecker
{
    public static void Check(RunRecord record)
    {
        var keyed = record.History.Operations.Where(call => call.IdempotencyKey is not null && call.IsOk);
        // Collect the keys of calls with an unknown outcome, because such a call may be the original whose result a later call
        // replays. If the log is known, only lease requests can still have an unknown outcome.
        HashSet<(ShardId, string)> open =
        [
            .. record
                .History.Operations.Where(call =>
                    call.IdempotencyKey is not null && call.IsOpen && (record.Truth is null || call.Kind == OperationKind.Lease)
                )
                .Select(call => (call.Shard, call.IdempotencyKey!)),
        ];
        foreach (var key in keyed.GroupBy(call => (call.Shard, call.IdempotencyKey!)))
        {
            CheckKey(
                record,
                key.Key.Shard,
                [.. key.OrderBy(call => call.Index.Value).ThenBy(call => OrderInEntry(record, call))],
                open.Contains(key.Key)
            );
        }

        CheckPayloads(record);
        DeduplicationChecker.Check(record);
        if (record.Truth is { } truth)
            CheckEmptyRepeats(record, truth);
    }

    /// <summary>
    /// A replay follows the original of its entry, unless it returns leases that were active when the entry began. The entry can
    /// then still end those leases, and grant new ones under the same key.
    /// </summary>
    private static int OrderInEntry(RunRecord record, Operation call)
    {
        if (!call.Replayed)
            return 0;
        return
            record.Truth is { } log
            && call.Grants.Count > 0
            && call.Grants.All(returned =>
                log.GrantsByJob[returned.Job.Key()]
                    .Any(grant =>
                        grant.Fence == returned.Fence
                        && grant.Index < call.Index
                        && (grant.EndedBy is null || grant.EndIndex >= call.Index)
                    )
            )
            ? -1
            : 1;
    }

    /// <summary>
    /// Checks that a repeated lease request does not get an empty response while leases granted under its key are active.
    /// </summary>
    private static void CheckEmptyRepeats(RunRecord record, GroundTruth truth)
    {
        ILookup<(ShardId, string), LogGrant> byKey = truth
            .Shards.SelectMany(shard => shard.Grants)
            .Where(grant => grant.Call?.IdempotencyKey is not null)
            .ToLookup(grant => (grant.Job.Shard, grant.Call!.IdempotencyKey!));
        foreach (Operation call in record.History.Operations)
        {
            if (
                call
                is not { Kind: OperationKind.Lease, End: OperationEnd.Applied, Code: ResultCode.Empty, IdempotencyKey: { } key }
            )
                continue;
            LogGrant? alive = byKey[(call.Shard, key)]
                .FirstOrDefault(grant =>
                    grant.Index <= call.Index
                    && (grant.EndedBy is null || grant.EndIndex > call.Index)
                    && truth.StampOf(call.Shard, call.Index) < grant.StampMs + record.IdempotencyWindowMs
                );
            Require.That(alive is null, $"P9: {call} received an empty lease response, but its key still has {alive}");
        }
    }

    private static void CheckKey(RunRecord record, ShardId shard, List<Operation> calls, bool mayReplayOpen)
    {
        Operation? first = null;
        foreach (Operation call in calls)
        {
            bool fresh = !call.Replayed;
            if (fresh && first is not null && !HasKeyExpired(record, shard, first, call) && !MayBeEvicted(record, first, call))
                throw new PropertyViolatedException($"P9: key {call.IdempotencyKey} was new to both {call} and {first}");
            // The worker is promised that repeating a call with a deferred item makes progress, so it is never the outcome.
            bool isDeferred = call.Rows.Append(call).Any(item => item.Status == LeaseVerbStatus.Deferred);
            Require.That(fresh || !isDeferred, $"P9: {call} replays an item that a quota deferred");
            if (fresh)
                first = isDeferred ? null : call;
            if (first is null || fresh || mayReplayOpen)
                continue;
            // Do not compare this call's response with that of the first call with the same idempotency key if the key has
            // expired. A node may have resent the first request after the expiry, which stores a new outcome, and this call may
            // have received that one.
            if (HasKeyExpired(record, shard, first, call))
                continue;
            Require.That(first.KeyBody == call.KeyBody, $"P9: {call} replays {first}, which had another body");
            IEnumerable<JobId?> mine = call.Jobs.Select(asked => asked.Job?.Key());
            Require.That(
                mine.SequenceEqual(first.Jobs.Select(asked => asked.Job?.Key())),
                $"P9: {call} replays {first} but returns other jobs: {string.Join(' ', mine)}"
            );
            Require.That(
                HasSameOutcome(call, first),
                $"P9: {call} replays {first} but reports a different outcome for its leases"
            );
        }
    }

    /// <summary>
    /// Returns whether the response replayed for an idempotency key matches the original. A call that presents lease tokens, such
    /// as an ack, must repeat the original outcome, and a lease request must return a subset of the original leases.
    /// </summary>
    private static bool HasSameOutcome(Operation call, Operation first)
    {
        if (call.Kind != first.Kind)
            return false;
        if (call.Kind == OperationKind.Lease)
            return call.Grants.All(returned => first.Grants.Any(grant => grant.Fence == returned.Fence));
        // For a call without a response, the log shows the status of its tokens but not the expiry times that the response would
        // have contained.
        bool comparesExpiry = call.Kind == OperationKind.Extend && !first.FoundInLog && !call.FoundInLog;
        bool Same(Operation one, Operation other) =>
            one.Status == other.Status
            && (!comparesExpiry || one.ExpiresAtMs == other.ExpiresAtMs)
            && one.FollowUpIds.Zip(other.FollowUpIds).All(pair => pair.First == pair.Second);
        return Same(call, first)
            && call.Rows.Count == first.Rows.Count
            && call.Rows.Zip(first.Rows).All(pair => Same(pair.First, pair.Second));
    }

    /// <summary>
    /// Returns whether the idempotency key had expired by the time of <paramref name="call"/>. A lease request's key expires when
    /// all of its leases have ended. Any other key expires after its retention window, measured by log timestamps if they are
    /// known and otherwise by the test harness's clock.
    /// </summary>
    private static bool HasKeyExpired(RunRecord record, ShardId shard, Operation first, Operation call)
    {
        // If the run's idempotency key table is very small, treat the key of an ack or similar call as expired. The server may
        // not have stored it, because repeating such a call is harmless even without a key.
        if (record.Exemptions.Allow(Exemption.FinishingKeyNotStored, first.IsFinishing && record.HasFewKeys))
            return true;
        if (first.Kind == OperationKind.Lease)
            return record.Truth is not { } log
                || first.Grants.All(grant =>
                    log.GrantsByJob[grant.Job.Key()]
                        .Any(one => one.Fence == grant.Fence && one.EndedBy is not null && one.EndIndex <= call.Index)
                );
        return record.Truth is { } truth
            ? truth.StampOf(shard, call.Index) >= truth.StampOf(shard, first.Index) + record.IdempotencyWindowMs
            : call.ReturnedNs >= first.InvokedNs + (record.SlowestClock * record.IdempotencyWindowMs * 1e6);
    }

    private static bool MayBeEvicted(RunRecord record, Operation first, Operation call) =>
        record is { HasFewKeys: true, Truth: { } truth }
        && first.Kind != OperationKind.Lease
        && record.Exemptions.Allow(
            Exemption.KeyEvicted,
            truth.StampOf(call.Shard, call.Index) >= truth.StampOf(first.Shard, first.Index) + JobLimits.MinIdempotencyMs
        );

    private static void CheckPayloads(RunRecord record)
    {
        var creators = new Dictionary<string, (JobId Job, Operation Call)>(StringComparer.Ordinal);
        foreach (Operation call in record.History.Ok(OperationKind.Enqueue))
        {
            // Repeating a call after its key has expired legitimately creates a second job with the same payload.
            if (call.IdempotencyKey is not null)
                continue;
            foreach (RequestedJob asked in call.Jobs)
            {
                // Jobs without a payload cannot be identified by their payload.
                if (
                    !asked.Created
                    || asked.Payload.Length == 0
                    || asked.Job is not { } job
                    || creators.TryAdd(asked.Payload, (job.Key(), call))
                )
                    continue;
                Require.That(
                    creators[asked.Payload].Job == job.Key(),
                    $"P9: payload {asked.Payload} belongs to both job {job} of {call} and {creators[asked.Payload]}"
                );
            }
        }

        foreach ((int node, IReadOnlyDictionary<JobId, JobSnapshot> jobs) in record.FinalJobs)
        {
            foreach ((JobId id, JobSnapshot job) in jobs)
            {
                if (job.Origin is not null || !creators.TryGetValue(job.Payload, out (JobId Job, Operation Call) creator))
                    continue;
                bool asked =
                    creator.Job == id.Key() || record.EnqueuesByJob[id.Key()].Any(pair => pair.Requested.Replaced == true);
                Require.That(
                    asked,
                    $"P9: {job.Payload} was enqueued once, by {creator.Call}, but also exists as job {id} on node {node}"
                );
            }
        }
    }
}
