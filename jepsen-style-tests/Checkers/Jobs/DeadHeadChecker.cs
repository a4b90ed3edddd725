using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks the part of property P7 that concerns a job which a worker declared dead in a group with one slot. With <c>onDead:
/// hold</c>, no other job of the group starts until an operator acts. After a retry, the job runs before every later job that had
/// not started. The checker uses requests and responses, not the model's rules for groups. O(n²) in the size of a group.
/// </summary>
public static class DeadHeadChecker
{
    private static readonly LogIndex End = new(long.MaxValue);

    public static void Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        ILookup<string, Operation> settings = record
            .History.Operations.Where(call => call.Kind is OperationKind.PutQueue or OperationKind.DeleteQueue)
            .Where(call => MayApply(record, call))
            .ToLookup(call => call.Queue, StringComparer.Ordinal);
        var groups = record
            .EnqueuesByJob.SelectMany(job => job)
            .Where(pair => pair is { Call.Replayed: false, Requested: { Created: true, Group: not null } })
            .Where(pair => !settings[pair.Call.Queue].Any(put => put.GroupConcurrency > 1))
            .GroupBy(pair => (pair.Call.Queue, pair.Requested.Group), pair => pair.Requested.Job!.Value.Key());
        foreach (var group in groups)
        {
            List<(Operation Call, Grant Grant)>? starts = null;
            foreach (Operation death in group.SelectMany(job => record.EndingsByJob[job]).Where(call => IsDeath(record, call)))
            {
                starts ??= [.. group.SelectMany(job => FirstLease(record, job))];
                CheckHold(record, death, [.. settings[group.Key.Queue]], starts);
                CheckRetry(record, death, starts);
            }
        }
    }

    private static void CheckHold(
        RunRecord record,
        Operation death,
        List<Operation> settings,
        List<(Operation Call, Grant Grant)> starts
    )
    {
        JobId job = death.Job!.Value.Key();
        if (
            settings.Where(put => put is { SetsHold: true, IsOk: true } && put.Index < death.Index).MaxBy(put => put.Place)
            is not { } hold
        )
            return;
        IEnumerable<Operation> releases =
        [
            .. settings.Where(call => !call.SetsHold && (call.IsOpen || call.Index >= hold.Index)),
            .. CallsAfter(record, death),
            .. BulkOperationsAffecting(record, job),
        ];
        LogIndex until = releases
            .Select(call => call.IsOpen ? LogIndex.Zero : call.Index)
            .Append(End)
            .MinBy(index => index.Value);
        foreach ((Operation lease, Grant grant) in starts)
        {
            Require.That(
                lease.Index <= death.Index || lease.Index >= until,
                $"P7: {grant} was granted at {lease.Index}, although its group is held since {death}"
            );
        }
    }

    private static void CheckRetry(RunRecord record, Operation death, List<(Operation Call, Grant Grant)> starts)
    {
        JobId job = death.Job!.Value.Key();
        // A job that has a key or dependencies may have to wait for other jobs, and another call may postpone it or end it again.
        if (record.Edges[job].Any() || record.EnqueuesByJob[job].Count() > 1 || BulkOperationsAffecting(record, job).Any())
            return;
        if (record.EnqueuesByJob[job].Any(pair => pair.Requested.UniqueKey is not null))
            return;
        if (record.GrantsByJob[job].FirstOrDefault(pair => pair.Grant.Fence > death.Fence) is not ({ } next, { } again))
            return;
        if (CallsAfter(record, death).Where(call => call.Index <= next.Index).ToList() is not [{ IsOk: true } retry])
            return;
        if (retry.Kind != OperationKind.Retry || !record.GatesAt(retry).ReturnsRetriesToPlace)
            return;
        if (record.MayHaveBeenReplaced(job, retry.Index, next.Index))
            return;
        foreach ((Operation lease, Grant grant) in starts.Where(start => start.Grant.Job.Sequence > job.Sequence))
        {
            Require.That(
                lease.Index <= retry.Index || grant.Fence > again.Fence,
                $"P7: {grant} was granted at {lease.Index}, ahead of the earlier job of its group that was retried by {retry}"
            );
        }
    }

    /// <summary>Returns whether the call killed a job that was still leased, and therefore had its group's slot.</summary>
    private static bool IsDeath(RunRecord record, Operation call)
    {
        JobId job = call.Job!.Value.Key();
        return call is { Kind: OperationKind.Nack, Dead: true }
            && !record.HasUnknownCalls(job)
            && record.Truth?.GrantsByJob[job].Any(grant => grant.Fence == call.Fence && grant.HadExpired) != true
            && !record
                .CallsByJob[job]
                .Any(other => other is { Kind: OperationKind.Cancel, IsOk: true } && other.Index <= call.Index);
    }

    /// <summary>Returns the calls that changed a job after its death, apart from those on its later leases.</summary>
    private static IEnumerable<Operation> CallsAfter(RunRecord record, Operation death) =>
        record
            .CallsByJob[death.Job!.Value.Key()]
            .Where(call => MayApply(record, call) && call.Index >= death.Index)
            .Where(call =>
                call.Kind is OperationKind.Retry or OperationKind.Cancel or OperationKind.Change
                || (call is { Kind: OperationKind.Ack, TokenAccepted: true } && call.Fence == death.Fence)
            );

    private static IEnumerable<Operation> BulkOperationsAffecting(RunRecord record, JobId job) =>
        Enum.GetValues<BulkAction>()
            .SelectMany(action => record.BulkChangesAffecting(action, job))
            .Concat(record.QueueOperationsAffecting(OperationKind.Purge, job))
            .Concat(record.QueueOperationsAffecting(OperationKind.Redrive, job))
            .Where(call => MayApply(record, call));

    /// <summary>A call that is missing from a known log had no effect.</summary>
    private static bool MayApply(RunRecord record, Operation call) =>
        call is { IsOk: true, Replayed: false } || (call.IsOpen && record.Truth is null);

    /// <summary>Returns the lease with which the job started, or none if no client received it.</summary>
    private static IEnumerable<(Operation Call, Grant Grant)> FirstLease(RunRecord record, JobId job) =>
        record
            .GrantsByJob[job]
            .Take(1)
            .Where(first => record.Truth?.GrantsByJob[job].Any(grant => grant.Fence < first.Grant.Fence) != true)
            .Where(first => !record.MayHaveLostLease(first.Call));
}
