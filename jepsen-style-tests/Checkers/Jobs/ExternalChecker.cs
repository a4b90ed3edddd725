using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P21: an external job, and every copy of one, is never leased, and no other job can be completed. The outcome
/// of an accepted completion is final until a retry by id: reads show it, the same call succeeds again, and a different one is
/// rejected. O(n²) in the number of calls on a job.
/// </summary>
public static class ExternalChecker
{
    public static void Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        HashSet<JobId> requested = RequestedAsExternal(record);
        bool IsExternal(JobId job) =>
            requested.Contains(job) || (record.Created.GetValueOrDefault(job)?.Origin is { } origin && IsExternal(origin));
        foreach ((Operation lease, Grant grant) in record.History.Grants)
            Require.That(!IsExternal(grant.Job.Key()), $"P21: {grant} in {lease} is an external job");
        foreach (Operation complete in record.History.Ok(OperationKind.Complete).Where(call => !call.Replayed))
        {
            JobId job = complete.Job!.Value.Key();
            Require.That(IsExternal(job), $"P21: {complete} completed a job that is not external");
            CheckFinal(record, job, complete);
        }
    }

    private static HashSet<JobId> RequestedAsExternal(RunRecord record) =>
        [
            .. record
                .EnqueuesByJob.Where(job => job.Any(pair => pair.Requested is { Created: true, IsExternal: true }))
                .Select(job => job.Key),
            .. from call in record.EndingsByJob.SelectMany(calls => calls)
            from followUp in call.FollowUps
            where followUp.Job.IsExternal
            from job in record.FollowUpsByPayload[(call.Job!.Value.Key(), followUp.PayloadText)]
            select job,
        ];

    private static void CheckFinal(RunRecord record, JobId job, Operation complete)
    {
        bool IsFinalAt(LogIndex index) => !record.MayHaveBeenRetriedById(job, complete.Index, index);
        foreach (Operation call in record.CallsByJob[job].Where(call => call.Index >= complete.Index && IsFinalAt(call.Index)))
        {
            if (call is { Kind: OperationKind.Read, Found: { } found })
                Require.That(Shows(found, complete), $"P21: {call} sees {found} after {complete}");
            if (call.Kind != OperationKind.Complete || call.Replayed || call.Place.CompareTo(complete.Place) <= 0)
                continue;
            bool isSame = call.Result == complete.Result && call.Error == complete.Error;
            Require.That(isSame || !call.IsOk, $"P21: {call} reports another outcome than {complete}, and both were accepted");
            Require.That(!isSame || call.Code != ResultCode.WrongState, $"P21: {call} repeats {complete}, but was rejected");
        }

        if (!IsFinalAt(new LogIndex(long.MaxValue)))
            return;
        foreach ((int node, IReadOnlyDictionary<JobId, JobSnapshot> jobs) in record.FinalJobs)
        {
            if (jobs.GetValueOrDefault(job) is { } end)
                Require.That(Shows(end, complete), $"P21: node {node} ends with {end} after {complete}");
        }
    }

    private static bool Shows(JobSnapshot job, Operation complete) =>
        complete.Error is null
            ? job.State == JobState.Succeeded && job.Result == complete.Result
            : job.State == JobState.Dead && job.Error == complete.Error;
}
