using System.Text;
using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// One request's sum of the shards' <see cref="DeadDependents"/>. A job that died with an orphan is an orphan too, and can be in
/// any shard, so each shard looks for the successors of every orphan. The steps run one at a time. Not thread-safe.
/// </summary>
public sealed class DeadDependentTally(int shards)
{
    private const int LookupsPerStep = 4_096;

    private readonly Dictionary<string, (long Dead, long Orphaned)> _queues = new(StringComparer.Ordinal);
    private readonly List<JobId> _orphans = [];
    private readonly HashSet<JobId> _known = [];
    private readonly Progress[] _progress = new Progress[shards];

    /// <summary>The shard of the next step, or null if the tally is complete.</summary>
    public ShardId? NextShard =>
        Array.FindIndex(_progress, each => !each.IsAdded || each.Orphan < _orphans.Count) is >= 0 and int next
            ? new ShardId((ushort)next)
            : null;

    /// <summary>The queues that have such jobs, ordered by name.</summary>
    public IEnumerable<(string Queue, long Dead, long Orphaned)> Queues =>
        _queues
            .OrderBy(each => each.Key, StringComparer.Ordinal)
            .Select(each => (each.Key, Math.Max(each.Value.Dead, each.Value.Orphaned), each.Value.Orphaned));

    internal void Step(ShardState state, JobFinder finder)
    {
        state.Pages.BeginStep();
        ref Progress progress = ref _progress[state.Shard.Value];
        if (progress.IsAdded)
            FollowOrphans(state, finder, ref progress);
        else if (progress.IsAdded = state.DeadDependents.TryCatchUp(finder))
            Add(state.DeadDependents);
    }

    private void Add(DeadDependents shard)
    {
        foreach ((QueueState queue, long dead) in shard.Counts.Where(each => !each.Key.IsDeleted))
            Count(queue, dead, orphaned: 0);
        foreach ((JobId id, QueueState queue) in shard.Orphans.Where(each => !each.Value.IsDeleted))
            AddOrphan(id, queue);
    }

    private void FollowOrphans(ShardState state, JobFinder finder, ref Progress at)
    {
        long coldReads = state.Pages.Counters.ColdReads;
        for (int i = 0; i < LookupsPerStep && at.Orphan < _orphans.Count && !finder.IsSlow(coldReads); i++)
        {
            JobId orphan = _orphans[at.Orphan];
            TreeEntry position = at.Successor ?? Successors.Before(orphan);
            if (!state.Successors.TryNext(ref position, out JobId id))
            {
                (at.Orphan, at.Successor) = (at.Orphan + 1, null);
                continue;
            }

            at.Successor = position;
            if (state.TryFind(id, out JobRecord job) && DeadDependents.Includes(job) && DependsOn(state, job, orphan))
                AddOrphan(id, state.Queues.At(job.Queue));
        }
    }

    /// <summary>A job's successors include its children, which need not depend on it.</summary>
    private static bool DependsOn(ShardState state, in JobRecord successor, JobId predecessor)
    {
        RareFields rare = state.Jobs.Rare(successor);
        var stored = new StoredDependencies(rare.DependsOn);
        bool depends = rare.Parent != predecessor;
        for (int i = 0; i < stored.Count && !depends; i++)
            depends = state.Dependencies[stored[i]].Job == predecessor;
        return depends;
    }

    private void AddOrphan(JobId id, QueueState queue)
    {
        if (!_known.Add(id))
            return;
        _orphans.Add(id);
        Count(queue, dead: 0, orphaned: 1);
    }

    private void Count(QueueState queue, long dead, long orphaned)
    {
        string name = Encoding.UTF8.GetString(queue.Name);
        (long Dead, long Orphaned) sum = _queues.GetValueOrDefault(name);
        _queues[name] = (sum.Dead + dead, sum.Orphaned + orphaned);
    }

    /// <param name="IsAdded">Whether the shard's counts have been added.</param>
    /// <param name="Orphan">The index of the orphan whose successors the shard is looking for.</param>
    /// <param name="Successor">The last of them that it has found.</param>
    private record struct Progress(bool IsAdded, int Orphan, TreeEntry? Successor);
}
