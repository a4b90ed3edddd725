namespace RaftQueue.Checkers.Model;

/// <summary>
/// Support for checking that a lease request was not left waiting, or given an empty response, while a job was available.
/// </summary>
public sealed partial class JobModel
{
    /// <summary>Returns a job in these queues that a lease request could be granted now, or null if there is none.</summary>
    public ModelJob? FindLeasable(IEnumerable<string> names, long pullAhead) =>
        names
            .Select(Queue)
            .OfType<ModelQueue>()
            .Where(queue => LeasesLeft(queue) > 0)
            .SelectMany(queue =>
                queue
                    .Ready.SelectMany(line => line)
                    .Concat(queue.Backlogs)
                    .Where(job => Limits.HavePermits(job))
                    .Concat(FreeOfLimits(queue))
                    .Concat(
                        queue
                            .Retries.TakeWhile(retry => retry.RunAt <= Now)
                            .Select(retry => _jobs[retry.Sequence])
                            .Where(CouldStart)
                    )
                    .Concat(
                        queue.Scheduled.TakeWhile(job => job.RunAt <= Now).Select(job => _jobs[job.Sequence]).Where(CouldStart)
                    )
                    .Concat(JobsAhead(queue, Now + pullAhead, skipped: [], after: default))
            )
            .FirstOrDefault(job => !IsClaimed(job) && !(job.DiesAt <= Now));
}
