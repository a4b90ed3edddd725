using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Checks fairness (part of property P7) on every lease in a replayed log: while a job stays ready and its group gets no job, no
/// other group gets two jobs of the same priority and limits.
/// </summary>
/// <remarks>
/// The check does not use the model's subqueues. As documented, released jobs keep their positions and are not counted.
/// </remarks>
public sealed class FairnessWatch
{
    private readonly HashSet<ModelJob> _ready = [];

    // For each ready job, the groups that got a job since it became ready or its own group last got one.
    private readonly Dictionary<ModelJob, HashSet<string>> _overtakenBy = [];

    /// <summary>Checks every lease that the model grants from now on, and reports violations.</summary>
    public static void Attach(JobModel model, Action<string> report)
    {
        ArgumentNullException.ThrowIfNull(model);
        var watch = new FairnessWatch();
        model.Changed += watch.OnChanged;
        model.Granting += job =>
        {
            if (watch.OnLease(job) is { } violation)
                report($"at {model.Index} {violation}");
        };
    }

    /// <summary>Records that a job was created or changed.</summary>
    public void OnChanged(ModelJob job)
    {
        ArgumentNullException.ThrowIfNull(job);
        if (job.AnyGroup is null)
            return;
        _overtakenBy.Remove(job);
        _ready.Remove(job);
        if (job is { State: JobState.Ready, IsRemoved: false, WasRequeued: false })
            _ready.Add(job);
    }

    /// <summary>Records that a job is about to be leased. Returns why that is unfair, or null if it is fair.</summary>
    public string? OnLease(ModelJob job)
    {
        if (!_ready.Contains(job))
            return null;
        string? violation = null;
        foreach (ModelJob other in _ready.Where(other => Competes(job, other)))
        {
            if (other.AnyGroup == job.AnyGroup)
                _overtakenBy.Remove(other);
            else if (!_overtakenBy.TryAdd(other, [job.AnyGroup!]) && !_overtakenBy[other].Add(job.AnyGroup!))
                violation =
                    $"job {job.Sequence} is the second of group {job.AnyGroup} to start "
                    + $"while job {other.Sequence} waits for a turn of group {other.AnyGroup}";
        }

        return violation;
    }

    private static bool Competes(ModelJob job, ModelJob other) =>
        job.Queue == other.Queue && job.Priority == other.Priority && job.Limits.SequenceEqual(other.Limits);
}
