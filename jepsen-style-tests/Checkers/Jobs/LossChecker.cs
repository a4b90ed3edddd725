using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P1: no acknowledged job is lost, no job appears that was not requested, and a rejected request never takes
/// effect. O(n).
/// </summary>
/// <remarks>
/// Every node must still store each accepted job, unless some call may have finished it, and every job that is seen must have
/// been requested.
/// </remarks>
public static class LossChecker
{
    public static void Check(RunRecord record)
    {
        ILookup<string, Operation> byPayload = record
            .History.Operations.SelectMany(operation =>
                operation
                    .Jobs.Select(job => (job.Payload, operation))
                    .Concat(operation.NewPayload is { } payload ? [(payload, operation)] : [])
                    // Also accept the payload that recurring schedules use.
                    .Concat(operation.Timing is null ? [] : [(Operation.ScheduledPayload, operation)])
                    .Concat(operation.FollowUps.Select(followUp => (followUp.PayloadText, operation)))
            )
            .ToLookup(pair => pair.Item1, pair => pair.operation, StringComparer.Ordinal);
        foreach ((Operation call, Grant grant) in record.History.Grants)
            CheckRequested(byPayload, grant.Payload, $"{call} was granted {grant}");
        foreach (Operation read in record.History.Ok(OperationKind.Read))
        {
            if (read.Found is { Payload.Length: > 0 } found)
                CheckRequested(byPayload, found.Payload, $"{read} saw {found.Payload}");
        }

        foreach ((int node, IReadOnlyDictionary<JobId, JobSnapshot> jobs) in record.FinalJobs)
            CheckNode(record, byPayload, node, jobs);
        record.Truth?.RequireSame("P1");
    }

    private static void CheckNode(
        RunRecord record,
        ILookup<string, Operation> byPayload,
        int node,
        IReadOnlyDictionary<JobId, JobSnapshot> jobs
    )
    {
        foreach (Operation enqueue in record.History.Ok(OperationKind.Enqueue))
        {
            foreach (RequestedJob asked in enqueue.Jobs)
            {
                if (!asked.Created || asked.Job is not { } id)
                    continue;
                if (!jobs.TryGetValue(id.Key(), out JobSnapshot? job))
                {
                    // The job's id is known only from the log, so the harness could not read the job at the end. A separate check
                    // verifies that the nodes' states match the log.
                    if (enqueue.FoundInLog)
                        continue;
                    Require.That(MayHaveBeenRemoved(record, id, asked), $"P1: node {node} lost job {id} of {enqueue}");
                    continue;
                }

                bool changed =
                    job.Payload.Length > 0
                    && job.Payload != asked.Payload
                    && !MayBeChanged(record, byPayload, enqueue, id, job.Payload);
                Require.That(!changed, $"P1: on node {node}, job {id} of {enqueue} has the wrong payload {job.Payload}");
            }
        }

        foreach ((JobId id, JobSnapshot job) in jobs)
        {
            if (job.Payload.Length > 0)
                CheckRequested(byPayload, job.Payload, $"node {node} has job {id}");
            OperationKind? needs = job.State switch
            {
                JobState.Succeeded => OperationKind.Ack,
                // A job that was cancelled because of a dependency needs no cancel call. `DependencyChecker` checks those jobs.
                JobState.Cancelled when job.MovedTo is null && job.Reason != JobReason.Dependency => OperationKind.Cancel,
                _ => null,
            };
            bool wanted =
                needs is null
                || record.CallsByJob[id.Key()].Any(call => (call.IsOk || call.IsOpen) && EffectOf(record, call) == needs)
                || (
                    needs == OperationKind.Cancel
                    && (
                        record.BulkChangesAffecting(BulkAction.Cancel, id).Any()
                        || record.BulkChangesAffecting(BulkAction.Move, id).Any()
                        || MayFollowCancelledJob(record, id)
                    )
                );
            Require.That(wanted, $"P1: job {id} is {job.State} on node {node} although no client requested it");
        }
    }

    /// <summary>Returns whether the job is a follow-up of an outcome that a request to cancel its parent preceded.</summary>
    private static bool MayFollowCancelledJob(RunRecord record, JobId id) =>
        record.Created.GetValueOrDefault(id.Key()) is { Parent: { } parent } created
        && (
            from ending in record.EndingsByJob[parent]
            where ending.FollowUps.Any(followUp => followUp.PayloadText == created.Payload)
            from cancel in record.CallsByJob[parent].Concat(record.BulkChangesAffecting(BulkAction.Cancel, parent))
            where cancel.Kind is OperationKind.Cancel or OperationKind.Bulk
            where cancel.IsOpen || (cancel.IsOk && cancel.Index <= ending.Index)
            select cancel
        ).Any();

    /// <summary>Returns the call's kind, counting every call that makes its job succeed as an ack.</summary>
    private static OperationKind EffectOf(RunRecord record, Operation call) =>
        call is { Kind: OperationKind.Complete, Error: null } || record.YieldsToSuccessor(call) ? OperationKind.Ack : call.Kind;

    /// <summary>Checks that a client submitted this payload in a call that was not rejected.</summary>
    private static void CheckRequested(ILookup<string, Operation> byPayload, string payload, string seen)
    {
        bool asked = false;
        foreach (Operation call in byPayload[payload])
        {
            asked = true;
            if (call.IsOk || call.IsOpen)
                return;
        }

        Require.That(!asked, $"P1: {seen}, although the request was rejected: {byPayload[payload].FirstOrDefault()}");
        Require.That(asked, $"P1: {seen}, which no client requested");
    }

    /// <summary>
    /// Returns whether the job may legitimately be gone, because finished jobs are retained for a limited time and purged jobs
    /// not at all. If the log is known, the reference model decides. Otherwise the job may be gone if a call may have finished,
    /// purged or moved it, or if it may have died and moved to another queue.
    /// </summary>
    private static bool MayHaveBeenRemoved(RunRecord record, JobId id, RequestedJob asked)
    {
        if (record.Truth is { } truth)
            return truth.Shards[id.Shard.Value].Find(id) is null;
        if (asked.ExpireAfterMs is not null)
            return true;
        if (
            record.QueueOperationsAffecting(OperationKind.Purge, id).Any()
            || record.QueueOperationsAffecting(OperationKind.DeleteQueue, id).Any()
        )
            return true;
        if (record.BulkChangesAffecting(BulkAction.Cancel, id).Any() || record.BulkChangesAffecting(BulkAction.Move, id).Any())
            return true;
        return record
            .CallsByJob[id.Key()]
            .Any(call =>
                (call.IsOk || call.IsOpen)
                && (
                    call.Kind is OperationKind.Ack or OperationKind.Nack or OperationKind.Cancel or OperationKind.Complete
                    || call.DependsOn.Count > 0
                    || call.Found is { IsFinished: true }
                )
            );
    }

    private static bool MayBeChanged(
        RunRecord record,
        ILookup<string, Operation> byPayload,
        Operation enqueue,
        JobId id,
        string payload
    ) =>
        byPayload[payload]
            .Any(call =>
                (call.IsOk || call.IsOpen)
                && call.Kind switch
                {
                    OperationKind.Enqueue => call.Queue == enqueue.Queue,
                    _ => call.Job?.Key() == id.Key()
                        || call.FollowUps.Any(followUp => followUp.Queue == enqueue.Queue && followUp.PayloadText == payload),
                }
            );
}
