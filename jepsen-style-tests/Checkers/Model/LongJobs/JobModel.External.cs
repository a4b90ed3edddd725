using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>External jobs, which are blocked until an event completes them and are never leased.</summary>
public sealed partial class JobModel
{
    /// <summary>Finishes an external job. Repeating the call that finished it changes nothing.</summary>
    /// <param name="result">The result as JSON text, or null if there is none.</param>
    /// <param name="error">The error with which the job dies, or null if it succeeds.</param>
    /// <param name="key">The idempotency key.</param>
    public string Complete(
        ulong sequence,
        string? result,
        string? error,
        (Int128 Key, Int128 Body)? key = null,
        string? completedBy = null
    )
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        if (IsForbidden(sequence))
            return Forbidden();
        if (Touch(sequence) is not { } job)
            return Head(ResultCode.JobNotFound);
        if (job.AwaitsEvent)
            FinishExternal(job, result, error, completedBy);
        else if (WasCompletedWith(job, result, error))
            Coverage.Add("repeated events");
        else
            return Head(ResultCode.WrongState);
        string answer = Accept(key, Rows([job.SnapshotForResponse(withPayload: true).ToString()]));
        TrimAfterFinish();
        return answer;
    }

    private static bool WasCompletedWith(ModelJob job, string? result, string? error) =>
        error is null
            ? job is { IsExternal: true, State: JobState.Succeeded } && job.Result == result
            : job is { State: JobState.Dead, Reason: JobReason.External } && job.Error() == error;

    private void FinishExternal(ModelJob job, string? result, string? error, string? completedBy)
    {
        job.CompletedBy = completedBy;
        if (error is not null)
        {
            ModelAttempts.RecordWithoutLease(job, Now, AttemptOutcome.Failed, error);
            job.Queue.Failed++;
            Finish(job, JobState.Dead, JobReason.External);
            Coverage.Add("events with an error");
            return;
        }

        // A job shows the error of its last failure until a success follows it in the history.
        if (job.Error() is not null)
            ModelAttempts.RecordWithoutLease(job, Now, AttemptOutcome.Succeeded, null);
        job.Result = result;
        job.Queue.Succeeded++;
        Finish(job, JobState.Succeeded, JobReason.None);
        Coverage.Add("events with a success");
    }
}
