using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Server.Contracts;

namespace RaftQueue.Server.Endpoints;

/// <summary>Names the one cause for which a job's retry was rejected, and the remedy.</summary>
internal static class RetryRejections
{
    /// <param name="job">The job as it was read after the rejection, or null if it could not be read.</param>
    public static Problem Explain(ResultCode code, RetryObstacle? job) =>
        code == ResultCode.UniqueConflict
            ? new Problem(ProblemCode.UniqueConflict, $"{KeyConflict(job)} The filter uniqueKey finds that job.")
            : new Problem(ProblemCode.WrongState, WrongState(job));

    private static string KeyConflict(RetryObstacle? job) =>
        job?.Reason == SkipReason.Superseded
            ? "A later version of this job has started."
            : "Another job holds this job's unique key.";

    private static string WrongState(RetryObstacle? job) =>
        job switch
        {
            null => "The job's state did not allow a retry. Read the job to see why.",
            { Reason: SkipReason.Moved } => Moved(job),
            { Reason: SkipReason.DependencyLost } => "The job cannot be retried, because one of its dependencies was deleted, "
                + "moved or expired before it succeeded (see dependencies). Enqueue a new job instead.",
            { State: JobState.Scheduled } => "The job is scheduled, and only a finished job can be retried. To run it now, "
                + "change its delay to 0. To end many backoffs, use a bulk retry ('raftqueue jobs retry QUEUE --retrying').",
            _ when job.State.IsFinished() => "The job had not finished when the retry arrived. It has now, so try again.",
            _ => $"The job is {job.State.Text()}, and only a finished job can be retried.",
        };

    private static string Moved(RetryObstacle job)
    {
        if (job.MovedToQueue.Length == 0)
            return "The job has moved to another queue, so a retry would run it twice.";
        string queue = Encoding.UTF8.GetString(job.MovedToQueue);
        return job.MovedToJob is { } copy
            ? $"The job has moved to the queue {queue}, where it is job {copy} (see movedTo), so a retry would run it twice. "
                + $"To send it back, move that job ('raftqueue jobs move {queue} --id {copy} --to QUEUE')."
            : $"The job is moving to the queue {queue}, so a retry would run it twice.";
    }
}
