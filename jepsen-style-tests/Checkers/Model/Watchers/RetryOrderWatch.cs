using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>A retried dead job starts before the later jobs of its group that had not started.</summary>
/// <remarks>The promise covers the time in which the job waits only for its group. Giving it a later time ends it.</remarks>
internal sealed class RetryOrderWatch(JobModel model, Action<string> report, bool ignoresVersion)
    : PromiseWatch(model, report, ignoresVersion)
{
    private readonly HashSet<ModelJob> _dead = [];
    private readonly HashSet<ModelJob> _retried = [];

    private protected override void Attach()
    {
        Model.Changed += OnChanged;
        Model.Granting += OnGranting;
    }

    private void OnChanged(ModelJob job)
    {
        bool wasDead = _dead.Remove(job);
        if (job is { State: JobState.Dead, Group: not null, IsExternal: false, IsRemoved: false })
            _dead.Add(job);
        if (job.State.IsFinished() || job.State == JobState.Leased || job.RunAt > Model.Now)
            _retried.Remove(job);
        else if (wasDead && IsActive)
            _retried.Add(job);
    }

    private void OnGranting(ModelJob job)
    {
        if (job.Fence != 0 || job.ResumeState is not null)
            return;
        foreach (ModelJob retried in _retried.Where(other => (other.Queue, other.Group) == (job.Queue, job.Group)))
        {
            if (retried is { State: JobState.Blocked, Reason: JobReason.None } && retried.Sequence < job.Sequence)
                Report($"job {job.Sequence} of group {job.Group} starts before the retried job {retried.Sequence}");
        }
    }
}
