using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P22: the jobs that a handler fans out to are created exactly once, if and only if its call takes effect. A
/// release that waits uses no attempt, and until its wait is dropped, every later lease lists the awaited jobs in the requested
/// order, after the earlier dependencies, each with its outcome and result. O(n²) in the number of calls on a job.
/// </summary>
/// <remarks>
/// <see cref="DependencyChecker"/> checks that the job runs neither too early nor never, and <see cref="GroupChecker"/> that it
/// keeps its slot.
/// </remarks>
public static class WaitChecker
{
    public static void Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        CheckCreatedOnce(record);
        foreach (IGrouping<JobId, Operation> endings in record.EndingsByJob)
        {
            foreach (Operation release in endings.Where(call => call.DependsOn.Count > 0 && !record.HasUnknownCalls(endings.Key)))
                CheckWait(record, endings.Key, release);
        }
    }

    private static void CheckCreatedOnce(RunRecord record)
    {
        HashSet<(JobId, string)> requested = [];
        HashSet<string> withKeys = [.. record.History.Operations.Where(call => call.DerivesKeys).Select(call => call.Queue)];
        foreach (Operation call in record.EndingsByJob.SelectMany(calls => calls).Where(call => !record.IsCancelledWait(call)))
        {
            foreach (Model.ModelFollowUp followUp in call.FollowUps)
            {
                (JobId, string) key = (call.Job!.Value.Key(), followUp.PayloadText);
                requested.Add(key);
                // Jobs are identified by their payloads, so only the reference model can count those that have none.
                if (followUp.PayloadText.Length == 0)
                    continue;
                int count = record.FollowUpsByPayload[key].Count();
                // The job may be a duplicate or, if the run was aborted, still be on its way to another shard.
                bool mayBeAbsent =
                    followUp.Job.Key is not null || withKeys.Contains(followUp.Queue) || record.FinalJobs.Count == 0;
                Require.That(
                    count == 1 || (count == 0 && mayBeAbsent),
                    $"P22: the follow-up job {followUp.PayloadText} of {call} was created {count} times"
                );
            }
        }

        foreach (Operation call in record.History.Operations.Where(call => call.Kind == OperationKind.Release))
        {
            foreach ((JobId, string) key in call.FollowUps.Select(one => (call.Job!.Value.Key(), one.PayloadText)))
            {
                Require.That(
                    requested.Contains(key) || !record.FollowUpsByPayload.Contains(key),
                    $"P22: the follow-up job {key.Item2} was created although {call} had no effect"
                );
            }
        }
    }

    private static void CheckWait(RunRecord record, JobId job, Operation release)
    {
        Grant? released = record.GrantsByJob[job].FirstOrDefault(pair => pair.Grant.Fence == release.Fence).Grant;
        ulong lastFence = record
            .EndingsByJob[job]
            .FirstOrDefault(call => call.Kind == OperationKind.Reschedule && call.Fence > release.Fence)
            ?.Fence
            ?? ulong.MaxValue;
        List<(Operation Call, Grant Grant)> later =
        [
            .. record.GrantsByJob[job].Where(pair => pair.Grant.Fence > release.Fence && pair.Grant.Fence <= lastFence),
        ];
        // The client may have received the lease only as the replay of a lost response.
        released ??= record.History.Grants.First(pair => pair.Grant.Job.Key() == job && pair.Grant.Fence == release.Fence).Grant;
        if (later is [var next, ..] && !record.WasLeasedBetween(job, released, next.Grant) && !record.MayHaveLostLease(next.Call))
        {
            bool mayStartOver = record.MayHaveBeenRevived(job, JobState.Dead, release.Index, next.Call.Index);
            Require.That(
                next.Grant.Attempt == released.Attempt || (mayStartOver && next.Grant.Attempt == 1),
                $"P22: {release} of attempt {released.Attempt} is followed by attempt {next.Grant.Attempt} in {next.Call}"
            );
            bool hasNewPayload = record
                .NewPayloadsOf(job)
                .Any(index => index > release.Index.Value && index < next.Call.Index.Value);
            Require.That(
                !hasNewPayload || next.Grant.Dependencies.Count <= record.Edges[job].Count(edge => !edge.IsWait),
                $"P22: {next.Call} lists the jobs that {release} awaited for an earlier payload"
            );
        }

        List<DependencyEdge> edges = [.. record.Edges[job].Where(edge => edge.IsWait && edge.Call == release)];
        foreach ((Operation call, Grant grant) in later.Where(pair => !record.MayHaveDroppedWait(release, pair.Call.Index)))
        {
            for (int i = 0; i < edges.Count; i++)
            {
                bool isDuplicate = release.DependsOn[i] is { Slot: 0 } one && record.CreatedBy(release, one.EarlierJob) is null;
                SeenDependency? seen = grant.Dependencies.ElementAtOrDefault(released.Dependencies.Count + i);
                CheckOutcome(record, edges[i], call, seen, isDuplicate);
            }
        }
    }

    private static void CheckOutcome(
        RunRecord record,
        DependencyEdge edge,
        Operation lease,
        SeenDependency? seen,
        bool isDuplicate
    )
    {
        Require.That(
            seen is not null && (edge.Dependency is null || edge.Dependency == seen.Id.Key()),
            $"P22: {lease} lists {seen?.ToString() ?? "nothing"} in the place of job {edge.Dependency}, awaited by {edge.Call}"
        );
        JobId id = seen!.Id.Key();
        List<Operation> successes = [.. record.SuccessesOf(id).Where(call => !call.IsAfter(lease))];
        if (seen.State == JobState.Succeeded)
        {
            // A job that an operator has deleted still holds its unique window. Its success is then known, but not its result.
            bool WasDeleted() =>
                record
                    .QueueOperationsAffecting(OperationKind.Purge, id)
                    .Concat(record.BulkChangesAffecting(BulkAction.Delete, id))
                    .Any(call => !call.IsAfter(edge.Call));
            Require.That(
                record.HasUnknownCalls(id)
                    || successes.Exists(call => call.Result == seen.Result)
                    || record.Exemptions.Allow(
                        Exemption.DeletedEvent,
                        isDuplicate && seen.Result is null && successes.Count > 0 && WasDeleted()
                    ),
                $"P22: {lease} lists {seen}, but no call reported that result; awaited by {edge.Call}"
            );
            return;
        }

        Require.That(
            edge.RunsAfterFailure && seen.State is JobState.Dead or JobState.Cancelled,
            $"P22: {lease} lists {seen}, which does not end the wait of {edge.Call}"
        );
        // A job that failed first may have woken the waiting job before it succeeded. In another shard, a succeeded job may be
        // removed before that shard learns of the wait.
        bool hadFailed =
            record.Replayed(id)?.UndoneEnds.Count > 0
            || (
                record.Truth is null
                && (
                    record.MayHaveBeenRevived(id, JobState.Dead, LogIndex.Zero, new LogIndex(long.MaxValue))
                    || record.MayHaveBeenAckedLate(id)
                )
            );
        bool mayBeGone = id.Shard != edge.Job.Shard && record.Replayed(id) is not { IsRemoved: false, Queue.IsDeleted: false };
        Require.That(
            successes.Count == 0
                || record.Exemptions.Allow(Exemption.RetriedDependency, hadFailed)
                || record.Exemptions.Allow(Exemption.DeletedEvent, mayBeGone),
            $"P22: {lease} lists {seen}, although it succeeded in {successes.FirstOrDefault()}"
        );
    }
}
