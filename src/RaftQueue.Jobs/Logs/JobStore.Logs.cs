using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Reads the logs of jobs.</summary>
public sealed partial class JobStore
{
    /// <summary>
    /// Writes a job's <see cref="JobLogView"/>, or nothing if the job has no log. Returns false if there is no such job.
    /// </summary>
    public bool TryWriteLog(in JobId id, PooledBuffer into)
    {
        ArgumentNullException.ThrowIfNull(into);
        _pages.BeginStep();
        if (!_state.TryFind(id, out JobRecord job))
            return false;
        _jobs.Run.Load(job.Run);
        into.Write(new JobLogs(_state).Read());
        return true;
    }
}
