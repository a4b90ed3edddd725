using RaftQueue.Checkers;
using RaftQueue.Jobs;

namespace RaftQueue.Simulation;

/// <summary>Names what the calls of long jobs achieved, so that the totals show which cases the runs reach.</summary>
internal static class LongJobTally
{
    public static IEnumerable<string> CasesOf(Operation call)
    {
        if (call.Replayed)
            yield break;
        if (call.Kind == OperationKind.Complete && call.Code == ResultCode.WrongState)
            yield return "completions in the wrong state";
        if (!call.IsOk)
            yield break;
        if (call is { Resume: not null, IsOnLease: true })
            yield return $"resume states {call.Status}";
        if (call is { Resume.Base: not null })
            yield return $"resume patches {(call.Kind == OperationKind.Extend ? "" : "in outcomes ")}{call.Status}";
        if (call.Resume?.Base == RequestedResume.Leased)
            yield return $"patches of the leased state {call.Status}";
        if (call is { Resume: not null, Kind: OperationKind.Retry })
            yield return "retries that replace the resume state";
        if (call.DependsOn.Count > 0)
            yield return $"waits {call.Status}";
        foreach (Grant grant in call.Grants)
        {
            if (grant.ResumeState is not null)
                yield return "leases with a resume state";
            if (grant.ResumeState?.Contains("\"k2\"", StringComparison.Ordinal) == true)
                yield return "leases with the state of several steps";
        }

        if (call.Prefetch > 0)
            yield return "lease requests with prefetch";
    }
}
