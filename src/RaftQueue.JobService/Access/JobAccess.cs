using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Authorizes reads by job id, once the job has been read and its queue is known.</summary>
internal static class JobAccess
{
    /// <summary>
    /// Requires that the job is in one of the caller's queues, and that the caller may read jobs or enqueued it.
    /// </summary>
    public static void RequireRead(Caller caller, ReadOutcome read)
    {
        if (caller.IsUnchecked || !read.Found)
            return;
        JobView job = ViewOf(read);
        if (!caller.MayUse(job.Queue))
            throw caller.Outside("The job");
        if (!caller.HasEnqueued(job))
            caller.Require(Roles.Read, "Reading a job that this token has not enqueued");
    }

    /// <summary>Requires that the caller may list a job's dependencies, and returns whether it may see their results.</summary>
    public static bool RequireDependencies(Caller caller, ReadOutcome read)
    {
        JobView job = ViewOf(read);
        if (job.HasLease && caller.Has(Roles.Work) && caller.MayUse(job.Queue))
            return true;
        RequireRead(caller, read);
        return caller.ReadsPayloads;
    }

    public static JobView ViewOf(ReadOutcome read)
    {
        var reader = new MessagePackReader(read.Result.Span);
        Invariant.That(JobView.TryRead(ref reader, out JobView job), "a job in the state can be read");
        return job;
    }
}
