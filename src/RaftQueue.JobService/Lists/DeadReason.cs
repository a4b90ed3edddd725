using RaftQueue.Jobs;

namespace RaftQueue.JobService;

/// <summary>A group of dead jobs with the same error or, if they have no error, the same reason.</summary>
/// <param name="Error">The most informative line of the error, with ids and numbers replaced by <c>#</c>. May be empty.</param>
/// <param name="Reason">The reason, which is used if there is no error.</param>
public sealed record DeadReason(string Error, JobReason Reason)
{
    public long Count { get; internal set; }

    public long LastAtMs { get; internal set; }

    public JobId LastJob { get; internal set; }
}
