using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>Checks property P5: no job is leased before it is due. O(n log n).</summary>
/// <remarks>
/// A due time is set by an enqueue, replacement, change, release or reschedule with a delay or a time, and by a nack with a
/// delay. A nack without a delay implies the shortest backoff that the job's retry policy allows. The checker compares log
/// timestamps exactly if the log is known, and also uses the harness clock, allowing for the lag of cluster time. A lease request
/// with <c>pullAheadMs</c> may get a job that many ms before it is due, unless the job was nacked. Delays are taken from the
/// requests and the policy, not from what the server computed. "Retry now" ends the delay of a nack when it reaches the job, and
/// never any other delay.
/// </remarks>
public static class EarlyChecker
{
    /// <summary>
    /// Checks the run and returns how late each first lease of a due job was, in ms of cluster time, in ascending order.
    /// </summary>
    public static IReadOnlyList<long> Check(RunRecord record)
    {
        var late = new List<long>();
        foreach (IGrouping<JobId, (Operation Call, Grant Grant)> grants in record.GrantsByJob)
        {
            List<(Operation Call, Grant Grant)> inOrder = [.. grants];
            CheckStamps(record, grants.Key, inOrder, late);
            foreach ((Operation call, long delayMs) in Delays(record, grants.Key))
                CheckDelay(record, grants.Key, inOrder, call, delayMs);
            foreach ((Operation call, long runAtMs) in Times(record, grants.Key))
                CheckTime(record, grants.Key, inOrder, call, runAtMs);
        }

        late.Sort();
        return late;
    }

    /// <summary>Returns the 99th percentile of the sorted lateness values, or 0 if there are none.</summary>
    public static long P99(IReadOnlyList<long> late) => late.Count == 0 ? 0 : late[(late.Count - 1) * 99 / 100];

    private static void CheckStamps(RunRecord record, JobId job, List<(Operation Call, Grant Grant)> grants, List<long> late)
    {
        foreach ((Operation call, Grant grant) in grants)
        {
            if (record.StampOf(job, call.Index) is not { } at)
                continue;
            Require.That(
                grant.RunAtMs <= at + call.PullAheadMs,
                $"P5: {grant} was granted at {at} but is not due until {grant.RunAtMs}: {call}"
            );
            if (grant.Attempt == 1 && grant.RunAtMs <= at)
                late.Add(at - grant.RunAtMs);
        }
    }

    /// <summary>Returns the calls that took effect and delayed the job, each with its delay.</summary>
    private static IEnumerable<(Operation Call, long DelayMs)> Delays(RunRecord record, JobId job)
    {
        foreach ((Operation call, long? delayMs, _) in Schedules(record, job))
        {
            if (delayMs is { } delay)
                yield return (call, delay);
        }

        foreach (Operation call in Endings(record, job))
        {
            if (call.Kind == OperationKind.Ack)
                continue;
            if (
                call.Kind == OperationKind.Nack
                && FollowsUnfinishedMember(record, job, call.Fence, ack => ack.Index < call.Index)
            )
                continue;
            if ((call.DelayMs ?? BackOff(record, job, call)) is { } delay)
                yield return (call, delay);
        }
    }

    /// <summary>
    /// Returns whether a lease's ordered batch has an earlier job that was not acked before a failure, which then has no backoff.
    /// </summary>
    internal static bool FollowsUnfinishedMember(
        RunRecord record,
        JobId job,
        ulong fence,
        Func<Operation, bool> precedesFailure
    ) =>
        (
            from own in record.GrantsByJob[job.Key()]
            where own.Grant.Fence == fence && own is { Call.OrderedBatchTypes: not null, Grant.Group: not null }
            from other in own.Call.Grants
            where other.Fence < fence && (other.Queue, other.Group) == (own.Grant.Queue, own.Grant.Group)
            select record.CallsByJob[other.Job.Key()].Where(call => call.Fence >= other.Fence) // not those of an earlier run
        ).Any(calls => !calls.Any(call => call is { Kind: OperationKind.Ack, TokenAccepted: true } && precedesFailure(call)));

    /// <summary>
    /// Returns the calls that set an absolute due time for the job, each with that time (cluster time, Unix ms).
    /// </summary>
    private static IEnumerable<(Operation Call, long RunAtMs)> Times(RunRecord record, JobId job)
    {
        foreach ((Operation call, _, long? runAtMs) in Schedules(record, job))
        {
            if (runAtMs is { } runAt)
                yield return (call, runAt);
        }

        foreach (Operation call in Endings(record, job))
        {
            if (call is { Kind: OperationKind.Reschedule, RunAtMs: { } runAt })
                yield return (call, runAt);
        }
    }

    /// <summary>
    /// Returns the enqueues, replacements and changes that set the job's due time. Within a batch, the last entry for the job
    /// wins.
    /// </summary>
    private static IEnumerable<(Operation Call, long? DelayMs, long? RunAtMs)> Schedules(RunRecord record, JobId job) =>
        record
            .EnqueuesByJob[job]
            .Where(pair => !pair.Call.Replayed && (pair.Requested.Created || pair.Requested.Replaced == true))
            .GroupBy(pair => pair.Call, (call, pairs) => (call, pairs.Last().Requested.DelayMs, pairs.Last().Requested.RunAtMs))
            .Concat(
                record
                    .CallsByJob[job]
                    .Where(call => call is { Kind: OperationKind.Change, IsTimed: true, IsOk: true, Replayed: false })
                    .Select(call => (call, call.DelayMs, call.RunAtMs))
            );

    /// <summary>Returns the calls that definitely ended a lease of the job.</summary>
    private static IEnumerable<Operation> Endings(RunRecord record, JobId job)
    {
        HashSet<ulong> ended = [];
        foreach (Operation call in record.CallsByJob[job])
        {
            // A repeated call gets the same response but changes nothing. A successful call may be such a repeat if a call with
            // an unknown outcome came first.
            if (!call.TokenAccepted || call.Kind == OperationKind.Extend || !ended.Add(call.Fence))
                continue;
            bool first = !record
                .CallsByJob[job]
                .Any(other => other != call && other.IsOnLease && other.Fence == call.Fence && other.IsOpen);
            if (first && !call.Replayed)
                yield return call;
        }
    }

    /// <summary>
    /// Returns the shortest backoff that the retry policy allows after a nack without a delay, or null if no backoff applies or
    /// it is unknown.
    /// </summary>
    private static long? BackOff(RunRecord record, JobId job, Operation call)
    {
        if (call is not { Kind: OperationKind.Nack, Dead: false })
            return null;
        return record.FailuresAfter(call.Job!.Value, call.Fence) is { } failures && record.RetryOf(call.Job.Value) is { } retry
            ? ModelBackOff.MinMs(retry, failures)
            : null;
    }

    private static void CheckDelay(
        RunRecord record,
        JobId job,
        List<(Operation Call, Grant Grant)> grants,
        Operation call,
        long delayMs
    )
    {
        if (Next(record, job, grants, call) is not { } next)
            return;
        (Operation lease, Grant grant) = next;
        if (call.Kind == OperationKind.Nack && record.MayHaveBeenRetriedNow(job, call.Index, lease.Index))
            delayMs = 0;
        delayMs -= AllowedAheadMs(call, lease);
        if (record.StampOf(job, call.Index) is { } from && record.StampOf(job, lease.Index) is { } at)
            Require.That(
                at >= from + delayMs,
                $"P5: {grant} was granted at {at}, {from + delayMs - at} ms too early after {call}"
            );
        double soonest = call.InvokedNs + (((record.SlowestClock * delayMs) - record.LagMs(job.Shard, call.Index)) * 1e6);
        Require.That(
            lease.ReturnedNs >= soonest,
            $"P5: {lease} returned {(soonest - lease.ReturnedNs) / 1e6:0} ms too early after {call}"
        );
    }

    private static void CheckTime(
        RunRecord record,
        JobId job,
        List<(Operation Call, Grant Grant)> grants,
        Operation call,
        long runAtMs
    )
    {
        if (Next(record, job, grants, call) is not { } next)
            return;
        if (record.StampOf(job, next.Call.Index) is { } at)
            Require.That(
                at + AllowedAheadMs(call, next.Call) >= runAtMs,
                $"P5: {next.Grant} was granted at {at}, {runAtMs - at} ms before the time set by {call}"
            );
    }

    /// <summary>
    /// Returns the first lease of the job that was granted after <c>call</c> set its due time. Returns null if there is none, or
    /// if something may have changed that due time before the lease.
    /// </summary>
    private static (Operation Call, Grant Grant)? Next(
        RunRecord record,
        JobId job,
        List<(Operation Call, Grant Grant)> grants,
        Operation call
    )
    {
        int next = FirstAfter(grants, call.Index);
        if (next == grants.Count)
            return null;
        // If the job was leased early (with pullAheadMs) in the same log entry that set its due time, the next grant belongs to a
        // later attempt and is not bound by that due time.
        if (!call.IsOnLease && grants.Exists(one => one.Call.Index == call.Index))
            return null;
        (Operation lease, Grant grant) = grants[next];
        // Retrying a job that died, or was cancelled while waiting, makes it due immediately, regardless of earlier delays.
        bool retried = record.MayHaveBeenRevived(job, JobState.Dead, call.Index, lease.Index);
        if (
            record.MayHaveNewDueTime(job, call.Index, lease.Index, except: call)
            || retried
            || WasGrantedBetween(record, job, call, grant)
        )
            return null;
        // Changing the due time leaves the token of an expired lease valid. If the worker then extends that lease, the job is
        // running again and the end of the attempt sets its next due time.
        bool isLate =
            call.Kind == OperationKind.Change
            && record
                .CallsByJob[job]
                .Any(late =>
                    late.Kind == OperationKind.Extend
                    && late.Fence < grant.Fence
                    && (late.IsOpen || (late.TokenAccepted && late.Index >= call.Index))
                );
        return isLate ? null : (lease, grant);
    }

    private static long AllowedAheadMs(Operation call, Operation lease) =>
        call.Kind == OperationKind.Nack ? 0 : lease.PullAheadMs;

    /// <summary>
    /// Returns whether the log shows another lease of the job between <c>call</c> and <c>grant</c>, by a request that got no
    /// response and may have asked for jobs before they were due (<c>pullAheadMs</c>). If so, the job's next due time depends on
    /// how that lease ended, not on <c>call</c>.
    /// </summary>
    private static bool WasGrantedBetween(RunRecord record, JobId job, Operation call, Grant grant) =>
        record
            .Truth?.GrantsByJob[job.Key()]
            .Any(other =>
                other.Index >= call.Index
                && other.Fence > call.Fence
                && other.Fence < grant.Fence
                && other.Call is null or { PullAheadMs: > 0 }
            ) == true;

    private static int FirstAfter(List<(Operation Call, Grant Grant)> grants, LogIndex index)
    {
        int low = 0;
        for (int high = grants.Count; low < high; )
        {
            int middle = (low + high) / 2;
            if (grants[middle].Call.Index > index)
                high = middle;
            else
                low = middle + 1;
        }

        return low;
    }
}
