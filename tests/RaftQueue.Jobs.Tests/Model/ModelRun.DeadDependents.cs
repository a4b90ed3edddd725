using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>Compares the counts of dead dependents, which are kept outside the pages, with the reference model's jobs.</summary>
public sealed partial class ModelRun
{
    private void CompareDeadDependents()
    {
        // A dependent is checked again only when it has been notified of a cancellation.
        if (_local.Store.HasDueWork)
            return;
        List<ModelJob> dead =
        [
            .. _model.Jobs.Where(job => _model.Find(job.Sequence) is { State: JobState.Dead, EndedByDependency: true }),
        ];
        HashSet<ModelJob> orphans =
        [
            .. dead.Where(job =>
                job.Unmet.ContainsValue(DependencyStatus.Lost) || job.Unmet.Any(each => IsCancelled(each.Key, each.Value))
            ),
        ];
        while (dead.Find(job => !orphans.Contains(job) && job.Dependencies.Exists(IsOrphan)) is { } next)
            orphans.Add(next);
        var expected = dead.GroupBy(job => job.Queue.Name, StringComparer.Ordinal)
            .OrderBy(queue => queue.Key, StringComparer.Ordinal)
            .Select(queue => (queue.Key, queue.LongCount(), queue.LongCount(orphans.Contains)));
        Assert.Equal(expected, _local.CountDeadDependents());

        // The follower forgets its counts whenever it is reopened, so it applies entries both with and without them.
        if (_index % 5 == 0)
            Assert.Equal(expected, _follower.CountDeadDependents());

        bool IsOrphan(ModelDependency dependency) => dependency.Job is { } job && orphans.Contains(job);

        static bool IsCancelled(ModelDependency dependency, DependencyStatus seen) =>
            seen == DependencyStatus.Failed && dependency.WasCancelled;
    }
}
