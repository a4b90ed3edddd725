using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P25: the latest version of a job runs last. A job with <c>onConflict: replace</c> is never dropped, and does
/// not start while an earlier job with its key is unfinished. Windows and external jobs are not versions. The checker uses
/// requests and responses, not the model's rules for keys. O(n²) in the number of jobs with one key.
/// </summary>
public static class VersionChecker
{
    public static void Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        HashSet<RequestedJob> repeated = DeduplicationChecker.RepeatedJobs(record);
        var keys = record
            .History.Ok(OperationKind.Enqueue)
            .Where(call => !call.Replayed)
            .SelectMany(
                call => call.Jobs.Where(asked => asked is { IsInLine: true, Job: not null } && !repeated.Contains(asked)),
                (call, asked) => (call, asked)
            )
            .GroupBy(pair => (pair.call.Queue, pair.asked.UniqueKey));
        foreach (var key in keys)
        {
            HashSet<JobId> line = [.. key.Where(pair => pair.asked.Created).Select(pair => pair.asked.Job!.Value.Key())];
            foreach ((Operation call, RequestedJob asked) in key.Where(pair => record.IsVersion(pair.call, pair.asked)))
            {
                JobId job = asked.Job!.Value.Key();
                if (!asked.Created)
                {
                    Require.That(
                        asked.Replaced == true || !line.Contains(job),
                        $"P25: {call} was dropped as a duplicate of job {job}, although it is a later version"
                    );
                    continue;
                }

                if (record.GrantsByJob[job].FirstOrDefault() is not ({ } lease, { } grant))
                    continue;
                foreach (JobId earlier in line.Where(other => other.Sequence < job.Sequence))
                    CheckHasFinished(record, earlier, lease, grant);
            }
        }
    }

    /// <summary>Checks that an earlier job had finished when a version was leased, and runs again only if retried.</summary>
    private static void CheckHasFinished(RunRecord record, JobId earlier, Operation lease, Grant version)
    {
        foreach ((Operation call, Grant grant, long end) in GroupChecker.InProgressSpans(record, earlier, includesWaits: true))
        {
            if (grant.Fence < version.Fence)
            {
                Require.That(
                    call.Index < lease.Index ? end <= lease.Index.Value : call != lease,
                    $"P25: {version} was granted at {lease.Index}, while an earlier version was in progress: {grant}"
                );
                continue;
            }

            Require.That(
                record.MayHaveBeenRevived(earlier, JobState.Dead, lease.Index, call.Index),
                $"P25: {grant} was granted at {call.Index}, after a later version: {version}"
            );
            Require.That(
                !IsOutdated(record, earlier, version, call) || record.MayHaveBeenRetriedById(earlier, lease.Index, call.Index),
                $"P25: a bulk retry led to {grant} at {call.Index}, although a later version had succeeded: {version}"
            );
        }
    }

    /// <summary>Returns whether an earlier version was dead when a later one succeeded, which preceded the given lease.</summary>
    private static bool IsOutdated(RunRecord record, JobId earlier, Grant version, Operation lease) =>
        record.EnqueuesByJob[earlier].Any(pair => pair.Requested.Created && record.IsVersion(pair.Call, pair.Requested))
        && record.SuccessesOf(version.Job.Key()).Any(call => call.Index < lease.Index)
        && !record.MayHaveBeenAckedLate(version.Job.Key())
        && !record.Edges[earlier].Any()
        && !record.CallsByJob[earlier].Any(call => call.Kind == OperationKind.Cancel)
        && !record.BulkChangesAffecting(BulkAction.Cancel, earlier).Any();
}
