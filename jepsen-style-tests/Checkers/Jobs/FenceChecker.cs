using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>Checks property P2: leases of a job are mutually exclusive and fenced. O(n log n).</summary>
/// <remarks>
/// Fences (the fencing numbers in lease tokens) increase strictly along the log. A job is granted only when it is ready, or early
/// to a request with <c>pullAheadMs</c>; a retry is never granted early. No call with fence k takes effect after a grant with a
/// higher fence, or after the job was manually retried, replaced or cancelled by force, except for repeats of the call that ended
/// the lease. If a lease expires, at least 0.9 times the sum of its duration (as last extended) and the shortest backoff must
/// pass on the harness clock before the next grant.
/// </remarks>
public static class FenceChecker
{
    public static void Check(RunRecord record)
    {
        foreach (
            IGrouping<ShardId, (Operation Call, Grant Grant)> shard in record
                .History.Grants.Where(pair => !pair.Call.Replayed)
                .GroupBy(pair => pair.Grant.Job.Shard)
        )
        {
            ulong last = 0;
            foreach (
                (Operation call, Grant grant) in shard.OrderBy(pair => pair.Call.Index.Value).ThenBy(pair => pair.Grant.Fence)
            )
            {
                Require.That(grant.Fence > last, $"P2: the fence of {grant} in {call} does not rise above {last}");
                last = grant.Fence;
            }
        }

        foreach (IGrouping<JobId, (Operation Call, Grant Grant)> grants in record.GrantsByJob)
        {
            CheckJob(record, grants.Key, [.. grants], [.. record.CallsByJob[grants.Key].Where(call => call.IsOnLease)]);
        }
    }

    private static void CheckJob(RunRecord record, JobId job, List<(Operation Call, Grant Grant)> grants, List<Operation> calls)
    {
        CheckLateCalls(grants, calls);
        CheckInvalidatedTokens(record, job, grants, calls);
        ILookup<ulong, Operation> byFence = calls.ToLookup(call => call.Fence);
        for (int i = 0; i < grants.Count; i++)
        {
            (Operation Call, Grant Grant)? earlier = i == 0 ? null : grants[i - 1];
            bool sameJob =
                earlier is { } before
                && !record.MayHaveNewDueTime(job, before.Call.Index, grants[i].Call.Index)
                && !record.WasLeasedBetween(job, before.Grant, grants[i].Grant);
            CheckPullAhead(record, job, grants[i].Call, grants[i].Grant, sameJob ? byFence[earlier!.Value.Grant.Fence] : []);
            if (earlier is { } known)
                CheckLease(record, job, known, grants[i], [.. byFence[known.Grant.Fence]], sameJob);
        }
    }

    /// <summary>
    /// Checks that no call on a lease takes effect after the job was leased again with a higher fencing token. Both lists must be
    /// in log order.
    /// </summary>
    private static void CheckLateCalls(List<(Operation Call, Grant Grant)> grants, List<Operation> calls)
    {
        int next = 0;
        foreach (Operation call in calls)
        {
            if (!call.TokenAccepted || call.Replayed)
                continue;
            while (next < grants.Count && grants[next].Call.Index < call.Index)
                next++;
            bool late = next > 0 && grants[next - 1].Grant.Fence > call.Fence;
            Require.That(!late, $"P2: {call} took effect after {(next > 0 ? grants[next - 1].Grant : null)}");
        }
    }

    /// <summary>
    /// Checks that a lease token has no effect after a retry has restarted the job, or after the job was cancelled by force or
    /// given a new payload.
    /// </summary>
    private static void CheckInvalidatedTokens(
        RunRecord record,
        JobId job,
        List<(Operation Call, Grant Grant)> grants,
        List<Operation> calls
    )
    {
        List<Operation> changes =
        [
            .. record
                .CallsByJob[job]
                .Where(call => call is { Kind: OperationKind.Retry, IsOk: true, Replayed: false, IsRetryOfBlockedJob: false }),
            .. record.CallsByJob[job].Where(call => call is { IsForced: true, IsOk: true, Replayed: false }),
            .. record
                .CallsByJob[job]
                .Where(call => call is { Kind: OperationKind.Change, IsOk: true, Replayed: false, NewPayload: not null }),
            .. record
                .EnqueuesByJob[job]
                .Where(pair => pair.Requested.Replaced == true && !pair.Call.Replayed)
                .Select(pair => pair.Call),
        ];
        if (changes.Count == 0)
            return;
        foreach (Operation call in calls)
        {
            if (!call.TokenAccepted || call.Replayed)
                continue;
            Operation? grant = grants.Find(pair => pair.Grant.Fence == call.Fence).Call;
            Operation? change = grant is null
                ? null
                : changes.Find(change => change.Index > grant.Index && change.Index < call.Index);
            bool isRepeat =
                change is not null
                && call.Kind != OperationKind.Extend
                && calls.Exists(first =>
                    first.Kind == call.Kind
                    && first.Fence == call.Fence
                    && (first.IsOpen || (first.TokenAccepted && first.Index <= change.Index))
                );
            Require.That(change is null || isRepeat, $"P2: {call} took effect after {change}");
        }
    }

    /// <summary>
    /// Checks a lease that was granted before the job's due time: the request must have allowed this with <c>pullAheadMs</c>, the
    /// job must be due within that many ms, and it must not be waiting for a retry.
    /// </summary>
    private static void CheckPullAhead(RunRecord record, JobId job, Operation call, Grant grant, IEnumerable<Operation> before)
    {
        if (record.StampOf(job, call.Index) is not { } at || grant.RunAtMs <= at)
            return;
        Require.That(
            call.PullAheadMs > 0 && grant.RunAtMs <= at + call.PullAheadMs,
            $"P2: {grant} at {at} is {grant.RunAtMs - at} ms ahead of its due time, but {call} allowed only {call.PullAheadMs} ms"
        );
        Operation? nack = before.FirstOrDefault(earlier => earlier.Kind == OperationKind.Nack && earlier.TokenAccepted);
        Require.That(nack is null, $"P2: {grant} is a retry that was pulled ahead of its due time; see {nack}");
    }

    private static void CheckLease(
        RunRecord record,
        JobId job,
        (Operation Call, Grant Grant) earlier,
        (Operation Call, Grant Grant) later,
        List<Operation> calls,
        bool sameJob
    )
    {
        if (calls.Exists(call => MayEnd(call) && (call.IsOpen || call.Index <= later.Call.Index)))
            return;
        bool MayHaveForced(Operation call) =>
            call.IsForced && (call.IsOpen || (call.IsOk && call.Index >= earlier.Call.Index && call.Index <= later.Call.Index));
        if (record.CallsByJob[job].Any(MayHaveForced))
            return;
        // The order of several extends within one entry is unknown, so assume the earliest expiry.
        Operation? extend = calls
            .Where(call =>
                call is { Kind: OperationKind.Extend, TokenAccepted: true, Replayed: false } && call.Index < later.Call.Index
            )
            .OrderByDescending(call => call.Index.Value)
            .ThenBy(call => call.ExpiresAtMs)
            .FirstOrDefault();
        long ends = extend?.ExpiresAtMs ?? earlier.Grant.ExpiresAtMs;
        bool backsOff =
            sameJob
            && !EarlyChecker.FollowsUnfinishedMember(record, job, earlier.Grant.Fence, ack =>
                record.StampOf(job, ack.Index) < ends
            )
            && !record.MayHaveBeenRevived(job, JobState.Dead, earlier.Call.Index, later.Call.Index)
            && !record.MayHaveBeenRetriedNow(job, earlier.Call.Index, later.Call.Index);
        long failures = record.FailuresAfter(job, earlier.Grant.Fence)!.Value;
        long backOffMs = backsOff && record.RetryOf(job) is { } retry ? ModelBackOff.MinMs(retry, failures) : 0;
        if (record.StampOf(job, later.Call.Index) is { } at)
            Require.That(
                at >= ends + backOffMs,
                $"P2: {later.Grant} was granted at {at}, but {earlier.Grant} lasts until {ends} and is followed by a "
                    + $"backoff of {backOffMs} ms"
            );

        // An extend with an unknown outcome may have shortened the lease at any time.
        if (calls.Exists(call => call.Kind == OperationKind.Extend && call.IsOpen))
            return;
        // Prefer the actual expiry time to the requested duration, because the job's timeout may have cut the extension short.
        long? extendedMs = extend is null ? null : ends - record.StampOf(job, extend.Index) ?? extend.DelayMs;
        long leaseMs = extendedMs ?? earlier.Grant.LeaseMs;
        long from = extend?.InvokedNs ?? earlier.Call.InvokedNs;
        long lagMs = record.LagMs(job.Shard, extend?.Index ?? earlier.Call.Index);
        double soonest = from + (((record.SlowestClock * (leaseMs + backOffMs)) - lagMs) * 1e6);
        Require.That(
            later.Call.ReturnedNs >= soonest,
            $"P2: {later.Call} was granted {job} {(soonest - later.Call.ReturnedNs) / 1e6:0} ms too early after {earlier.Call}"
        );
    }

    private static bool MayEnd(Operation call) =>
        call.Kind switch
        {
            OperationKind.Nack or OperationKind.Release or OperationKind.Reschedule => call.IsOpen || call.TokenAccepted,
            // An ack ends the job permanently. `AckFinalChecker` reports any lease that follows an ack.
            OperationKind.Ack => call.IsOpen || call.TokenAccepted,
            _ => false,
        };
}
