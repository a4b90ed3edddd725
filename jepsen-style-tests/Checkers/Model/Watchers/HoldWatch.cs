using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// No job of a held group starts. With <c>"onDead": "hold"</c>, a job that dies while it is ready, leased or retrying counts
/// against its group's concurrency until a client retries, cancels, deletes or moves it, or changes that setting.
/// </summary>
internal sealed class HoldWatch(JobModel model, Action<string> report, bool ignoresVersion)
    : PromiseWatch(model, report, ignoresVersion)
{
    private readonly HashSet<ModelJob> _admitted = [];
    private readonly HashSet<ModelJob> _holding = [];

    private protected override void Attach()
    {
        Model.Changed += OnChanged;
        Model.Configured += queue => _holding.RemoveWhere(job => job.Queue == queue && !queue.Settings.HoldsGroupsAtDead);
        Model.Evicting += (job, _) =>
        {
            if (_holding.Contains(job) && !job.Queue.IsDeleted)
                Report($"job {job.Sequence} is removed although it holds the group {job.Group}");
        };
        Model.Granting += OnGranting;
    }

    private void OnChanged(ModelJob job)
    {
        bool wasAdmitted = _admitted.Remove(job);
        if (job.Group is not null && (job.State is JobState.Ready or JobState.Leased || job.Retrying))
            _admitted.Add(job);
        if (job.State != JobState.Dead || job.IsRemoved)
            _holding.Remove(job);
        else if (wasAdmitted && IsActive && job.Queue.Settings.HoldsGroupsAtDead)
            _holding.Add(job);
    }

    private void OnGranting(ModelJob job)
    {
        List<ModelJob> holding = [.. _holding.Where(other => (other.Queue, other.Group) == (job.Queue, job.Group))];
        // Lowering the setting does not affect a job that was already allowed to start.
        IEnumerable<long> limits = job.Queue.FormerGroupConcurrency.Select(former => former.Value);
        if (holding.Count > 0 && holding.Count >= limits.Append(job.Queue.Settings.GroupConcurrency).Max())
            Report($"job {job.Sequence} starts although the dead job {holding[0].Sequence} holds its group {job.Group}");
    }
}
