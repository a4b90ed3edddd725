using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Checks property P4 on every job change in a replayed log: at most one job per queue holds a unique key. The holder is derived
/// from the job's <c>until</c> option, which sets how long the key is held, and its client-visible state, not from the model's
/// own index of keys. A job hands its key over to a later version, and <see cref="VersionWatch"/> checks the order of the two.
/// A job that has held its group is retried without its key if a duplicate waits in that group.
/// </summary>
public static class UniqueWatch
{
    /// <summary>Checks every change that the model makes from now on, and reports violations.</summary>
    public static void Attach(JobModel model, Action<string> report)
    {
        ArgumentNullException.ThrowIfNull(model);
        var holders = new Dictionary<(ModelQueue Queue, string Key), HashSet<ModelJob>>();
        var handedOver = new HashSet<ModelJob>();
        var holdingGroups = new HashSet<ModelJob>();
        model.Changed += job =>
        {
            if (job.Key is null)
                return;
            HashSet<ModelJob> jobs = holders[(job.Queue, job.Key)] = holders.GetValueOrDefault((job.Queue, job.Key)) ?? [];
            jobs.Add(job);
            handedOver.UnionWith(jobs.Where(one => jobs.Any(other => Succeeds(other, one))));
            if (holdingGroups.Remove(job) && jobs.Any(other => other != job && other.Group == job.Group))
                handedOver.Add(job);
            if (job.HoldsGroup)
                holdingGroups.Add(job);
            handedOver.ExceptWith(jobs.Where(one => one.State.IsFinished()));
            jobs.RemoveWhere(one => !Holds(one, model.Now));
            if (!jobs.Contains(job) || handedOver.Contains(job))
                return;
            if (
                jobs.FirstOrDefault(one => one != job && !handedOver.Contains(one) && !MayShare(job, one, model.Gates)) is
                { } other
            )
                report(
                    $"at {model.Index}, jobs {other.Sequence} and {job.Sequence} of {job.Queue.Name} both hold the key {job.Key}"
                );
        };
    }

    private static bool Succeeds(ModelJob later, ModelJob job) =>
        later is { IsReplacement: true, IsInLine: true } && job.WindowEnd is null && job.Sequence < later.Sequence;

    /// <summary>Jobs of different types do not compete for a derived key.</summary>
    private static bool MayShare(ModelJob job, ModelJob other, VersionGates gates) =>
        gates.DerivesKeysByType
        && job.Key is ['[' or 's', ..]
        && (job.Spec.Type != other.Spec.Type || job.ReplacedAt.Count + other.ReplacedAt.Count > 0);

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
