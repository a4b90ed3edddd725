using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>No job is stranded: after every entry, a job that is blocked by its predecessor has an unfinished one.</summary>
internal sealed class PredecessorWatch(JobModel model, Action<string> report, bool ignoresVersion)
    : PromiseWatch(model, report, ignoresVersion)
{
    private readonly HashSet<ModelJob> _unfinished = [];
    private readonly HashSet<ModelJob> _blocked = [];

    private protected override void Attach()
    {
        Model.Changed += job =>
        {
            if (job.Key is not null && !job.State.IsFinished())
                _unfinished.Add(job);
            else
                _unfinished.Remove(job);
            if (job is { State: JobState.Blocked, Reason: JobReason.Predecessor })
                _blocked.Add(job);
            else
                _blocked.Remove(job);
        };
        Model.EntryEnded += () =>
        {
            foreach (ModelJob job in _blocked.Where(job => !_unfinished.Any(other => Precedes(other, job))))
                Report($"job {job.Sequence} waits for a predecessor, but no earlier job with the key {job.Key} can run");
        };
    }

    private static bool Precedes(ModelJob other, ModelJob job) =>
        other.Sequence < job.Sequence
        && (other.Queue, other.Key) == (job.Queue, job.Key)
        && !other.IsExternal
        && !other.State.IsFinished();
}
