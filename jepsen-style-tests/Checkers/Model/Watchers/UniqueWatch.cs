using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Checks property P4 on every job change in a replayed log: at most one job per queue holds a unique key. The holder is derived
/// from the job's <c>until</c> option, which sets how long the key is held, and its client-visible state, not from the model's
/// own index of keys.
/// </summary>
public static class UniqueWatch
{
    /// <summary>Checks every change that the model makes from now on, and reports violations.</summary>
    public static void Attach(JobModel model, Action<string> report)
    {
        ArgumentNullException.ThrowIfNull(model);
        var holders = new Dictionary<(ModelQueue Queue, string Key), ModelJob>();
        model.Changed += job =>
        {
            if (!Holds(job, model.Now))
                return;
            if (holders.TryGetValue((job.Queue, job.Key!), out ModelJob? other) && other != job && Holds(other, model.Now))
                report(
                    $"at {model.Index}, jobs {other.Sequence} and {job.Sequence} of {job.Queue.Name} both hold the key {job.Key}"
                );
            holders[(job.Queue, job.Key!)] = job;
        };
    }

    /// <summary>
    /// Returns whether the job holds its unique key, which makes other jobs with that key duplicates. The copy of a dead-lettered
    /// or moved job has a key but never holds it.
    /// </summary>
    public static bool Holds(ModelJob job, long nowMs)
    {
        ArgumentNullException.ThrowIfNull(job);
        if (job.Key is null || job.Origin is not null)
            return false;
        if (job.WindowEnd is { } endMs)
            return nowMs < endMs && !job.IsSuperseded;
        bool isUntilLeased = job.Spec is { Key: not null, Until: UniqueUntil.Leased };
        return !job.State.IsFinished() && (!isUntilLeased || job.Fence == 0);
    }
}
