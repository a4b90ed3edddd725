using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P7: the number of jobs of a group in progress never exceeds the group's concurrency, and jobs are first leased
/// in the order in which they became due, unless they were leased before their due time with <c>pullAheadMs</c>.
/// </summary>
/// <remarks>
/// A job is in progress from its first lease until it finishes, including backoff and, if the concurrency is 1, waits for other
/// jobs. This checker uses only requests and responses, which cover only some jobs. If the log is known,
/// <see cref="Model.GroupWatch"/> checks every lease.
/// </remarks>
public static class GroupChecker
{
    public static void Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        record.Truth?.RequireSame("P7");
        Dictionary<string, long> concurrency = record
            .History.Operations.Where(call => call is { Kind: OperationKind.PutQueue, GroupConcurrency: not null })
            .GroupBy(call => call.Queue, StringComparer.Ordinal)
            .ToDictionary(puts => puts.Key, puts => puts.Max(put => put.GroupConcurrency!.Value), StringComparer.Ordinal);
        var groups = record
            .History.Ok(OperationKind.Enqueue)
            .SelectMany(call =>
                call.Jobs.Where(asked => asked is { Created: true, Group: not null })
                    .Select(asked => (call.Queue, Group: asked.Group!, Job: asked.Job!.Value.Key()))
            )
            .Distinct()
            .GroupBy(job => (job.Queue, job.Group), job => job.Job);
        // Replayed responses count, because the original response may have been lost.
        ILookup<JobId, (Operation Call, Grant Grant)> grants = record
            .History.Grants.OrderBy(pair => (pair.Grant.Fence, pair.Call.Replayed))
            .ToLookup(pair => pair.Grant.Job.Key());
        foreach (IGrouping<(string Queue, string Group), JobId> group in groups)
        {
            long maxConcurrency = concurrency.GetValueOrDefault(group.Key.Queue, 1);
            CheckConcurrency(record, group, maxConcurrency);
            if (maxConcurrency == 1)
                CheckOrder(record, group, grants);
        }
    }

    private static void CheckConcurrency(
        RunRecord record,
        IGrouping<(string Queue, string Group), JobId> group,
        long maxConcurrency
    )
    {
        var inProgress = new List<(Operation Call, Grant Grant, long End)>();
        foreach (
            (Operation call, Grant grant, long end) in group
                .SelectMany(job => InProgressSpans(record, job, includesWaits: maxConcurrency == 1))
                .OrderBy(held => held.Call.Index.Value)
                .ThenBy(held => held.Grant.Fence)
        )
        {
            inProgress.RemoveAll(other => other.End <= call.Index.Value);
            var ahead = inProgress.FindAll(other => !SharesSequence(record, other.Call, other.Grant, call, grant));
            if (ahead.Count >= maxConcurrency)
            {
                var other = ahead[0];
                Require.That(
                    false,
                    $"P7: {grant} was granted at {call.Index}, while another job of group {group.Key} was in progress "
                        + $"until {other.End}: {other.Grant} at {other.Call.Index}"
                );
            }

            inProgress.Add((call, grant, end));
        }
    }

    /// <summary>
    /// Returns whether an ordered batch explains why a job is leased while an earlier lease's job is unfinished. Either both
    /// leases are in one response, or the other's lease has ended and the job precedes it: in that response, or as an earlier job
    /// that returns to its place while the batch waits to be repeated.
    /// </summary>
    private static bool SharesSequence(RunRecord record, Operation batch, Grant member, Operation call, Grant grant) =>
        batch.OrderedBatchTypes is not null
        && (
            call == batch
            || (
                (
                    record
                        .GrantsByJob[grant.Job.Key()]
                        .Any(earlier => earlier.Call == batch && earlier.Grant.Fence < member.Fence)
                    || ReturnsAheadOf(record, batch, member, call, grant)
                )
                && !record
                    .CallsByJob[member.Job.Key()]
                    .Any(use =>
                        use is { Kind: OperationKind.Extend, TokenAccepted: true, Replayed: false }
                        && use.Fence == member.Fence
                        && use.Index > call.Index
                    )
            )
        );

    private static bool ReturnsAheadOf(RunRecord record, Operation batch, Grant member, Operation call, Grant grant) =>
        WasEnqueuedBeforeDue(record, grant.Job.Key(), member)
        && batch.Grants.Count(other => (other.Queue, other.Group) == (member.Queue, member.Group)) > 1
        && record.MayKeepItsPlace(grant.Job.Key(), call);

    /// <summary>A delayed job takes its place in the group when it becomes due, behind the jobs enqueued until then.</summary>
    private static bool WasEnqueuedBeforeDue(RunRecord record, JobId job, Grant member) =>
        job.Sequence < member.Job.Sequence
        || (
            member.Attempt == 1
            && record
                .EnqueuesByJob[job]
                .Any(pair => pair.Requested.Created && record.StampOf(job, pair.Call.Index) < member.RunAtMs)
        );

    /// <summary>Returns each lease of the job with the log index up to which the job was definitely unfinished.</summary>
    internal static IEnumerable<(Operation Call, Grant Grant, long End)> InProgressSpans(
        RunRecord record,
        JobId job,
        bool includesWaits
    )
    {
        List<(Operation Call, Grant Grant)> grants = [.. record.GrantsByJob[job]];
        for (int i = 0; i < grants.Count; i++)
        {
            (Operation call, Grant grant) = grants[i];
            List<Operation> uses =
            [
                .. record.CallsByJob[job].Where(use => use.IsOnLease && use.Fence == grant.Fence && !use.Replayed),
            ];
            Operation? extend = uses.LastOrDefault(use => use is { Kind: OperationKind.Extend, TokenAccepted: true });
            long end = extend?.Index.Value ?? 0;
            Operation[] endings = [.. uses.Where(use => use.Kind != OperationKind.Extend && (use.TokenAccepted || use.IsOpen))];
            if (endings.Length > 0 && !uses.Exists(use => use.IsOpen))
            {
                // A call that ends the lease proves that the job was unfinished until then. The exception is an ack after the
                // lease expired, which is accepted even if the job has died in the meantime.
                bool isInTime = record.StampOf(job, endings[0].Index) < (extend?.ExpiresAtMs ?? grant.ExpiresAtMs);
                if (isInTime || endings[0].Kind != OperationKind.Ack)
                    end = Math.Max(end, endings[0].Index.Value);
            }

            bool keepsSlot =
                i + 1 < grants.Count
                && (
                    (endings.All(use => use.Kind == OperationKind.Nack) && IsNextAttempt(record, job, grants[i], grants[i + 1]))
                    || (
                        includesWaits
                        && endings is [{ TokenAccepted: true, DependsOn.Count: > 0 } wait, ..]
                        && EndsWait(record, job, wait, grants[i + 1].Call)
                    )
                );
            if (keepsSlot)
                end = grants[i + 1].Call.Index.Value;
            yield return (call, grant, end);
        }
    }

    /// <summary>
    /// Returns whether the second lease is the next attempt after the first, so that the job stayed unfinished and kept its slot
    /// in the group in between, even if it was given a new due time.
    /// </summary>
    private static bool IsNextAttempt(
        RunRecord record,
        JobId job,
        (Operation Call, Grant Grant) one,
        (Operation Call, Grant Grant) next
    ) =>
        next.Grant.Attempt == one.Grant.Attempt + 1
        && !record.MayHaveBeenRevived(job, JobState.Dead, one.Call.Index, next.Call.Index);

    /// <summary>
    /// Returns whether the lease continues the job after a release that waited, without the job having lost its slot by ending.
    /// </summary>
    private static bool EndsWait(RunRecord record, JobId job, Operation release, Operation lease) =>
        !record.MayHaveBeenRevived(job, JobState.Dead, release.Index, lease.Index)
        && !record.MayHaveStartedOver(release, lease.Index);

    private static void CheckOrder(
        RunRecord record,
        IGrouping<(string Queue, string Group), JobId> group,
        ILookup<JobId, (Operation Call, Grant Grant)> grants
    )
    {
        (Operation Call, Grant Grant) last = default; // the last lease among the jobs that became due earlier
        (Operation Call, Grant Grant) latest = default;
        // Skip jobs with dependencies, because no response reveals when such a job became due.
        var firsts = group
            .Where(job => !record.EnqueuesByJob[job].Any(pair => pair.Requested.DependsOn.Count > 0))
            .Select(job => grants[job].FirstOrDefault())
            .Where(first => first is { Call.PullAheadMs: 0, Grant.Attempt: 1 });
        foreach ((Operation Call, Grant Grant) first in firsts.OrderBy(first => first.Grant.RunAtMs))
        {
            if (latest.Grant is not null && latest.Grant.RunAtMs < first.Grant.RunAtMs)
                last = latest;
            // A replaced job keeps its position, so it may start before jobs that were due before its new due time. So does
            // a retried job, whose position `DeadHeadChecker` checks.
            Require.That(
                last.Call is null
                    || last.Call.Index <= first.Call.Index
                    || record.MayHaveBeenReplaced(first.Grant.Job.Key(), LogIndex.Zero, first.Call.Index)
                    || record.MayKeepItsPlace(first.Grant.Job.Key(), first.Call),
                $"P7: {first.Grant} at {first.Call.Index}, due at {first.Grant.RunAtMs}, was granted before "
                    + $"{last.Grant} of the same group {group.Key} at {last.Call?.Index}, due at {last.Grant?.RunAtMs}"
            );
            if (latest.Call is null || latest.Call.Index <= first.Call.Index)
                latest = first;
        }
    }
}
