using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P3: after an ack has taken effect, and until a manual retry does, the job is not leased, no read sees it
/// unfinished, and no other call on one of its leases takes effect. O(n log n).
/// </summary>
public static class AckFinalChecker
{
    public static void Check(RunRecord record)
    {
        foreach (IGrouping<JobId, Operation> calls in record.CallsByJob)
        {
            // Skip the job if a manual retry has an unknown outcome and the log is unavailable. The retry may have made the job
            // ready again at any time.
            if (record.Truth is null && calls.Any(call => call.Kind == OperationKind.Retry && call.IsOpen))
                continue;
            List<Operation> retries =
            [
                .. calls.Where(call => call is { Kind: OperationKind.Retry, IsOk: true, Replayed: false }),
            ];
            HashSet<ulong> acked = [];
            foreach (Operation ack in calls.Where(call => call.Kind == OperationKind.Ack && call.TokenAccepted && !call.Replayed))
            {
                // Check only the first ack of each lease. A repeated ack reports success again without any effect, even after a
                // manual retry.
                if (!acked.Add(ack.Fence))
                    continue;
                Operation? retry = retries.Find(retry => retry.Index >= ack.Index);
                CheckAfter(record, calls, ack, retry?.Index ?? new LogIndex(long.MaxValue));
                if (retry is null)
                    CheckEnd(record, calls.Key, ack);
            }
        }
    }

    private static void CheckAfter(RunRecord record, IGrouping<JobId, Operation> calls, Operation ack, LogIndex until)
    {
        foreach ((Operation lease, Grant grant) in record.GrantsByJob[calls.Key])
            Require.That(lease.Index <= ack.Index || lease.Index >= until, $"P3: {grant} in {lease} after {ack}");
        foreach (Operation call in calls)
        {
            if (call.Index <= ack.Index || call.Index >= until || !call.IsOk)
                continue;
            bool unfinished = call is { Kind: OperationKind.Read, Found.IsFinished: false };
            Require.That(!unfinished, $"P3: {call} sees {call.Found?.State} after {ack}");
            bool isRepeat = call.Kind == OperationKind.Ack && call.Fence == ack.Fence;
            Require.That(!call.TokenAccepted || isRepeat || call.Replayed, $"P3: {call} took effect after {ack}");
        }
    }

    private static void CheckEnd(RunRecord record, JobId job, Operation ack)
    {
        foreach ((int node, IReadOnlyDictionary<JobId, JobSnapshot> jobs) in record.FinalJobs)
        {
            bool stored = jobs.TryGetValue(job, out JobSnapshot? end);
            Require.That(!stored || end!.State == JobState.Succeeded, $"P3: {ack}, but the job is {end?.State} on node {node}");
        }
    }
}
