using System.Text;

namespace RaftQueue.Jobs;

/// <summary>
/// Finds the replacements in one list of new jobs that a waiting holder cannot accept, before any job of the list is enqueued.
/// Earlier jobs of the list count, because they can take a key, add dependencies to its holder, or depend on it.
/// </summary>
internal sealed class ReplacementCheck(ShardState state, NewJobKeys keys, Dependents dependents) : JobStorePart(state)
{
    private readonly Dictionary<(string Queue, string Key, string Type), PlannedJob> _holders = [];
    private readonly List<JobId> _earlier = []; // A job that does not exist yet has slot 0 and an unused sequence.
    private readonly HashSet<JobId> _awaited = [];

    /// <summary>Returns the index of the first follow-up job for this shard that must be rejected, if any.</summary>
    /// <param name="freed">The slot of a job whose unique key will be free by then, or 0.</param>
    public int? FindConflict(ReadOnlySpan<byte> followUps, long freed)
    {
        // The dependencies of all follow-ups are held before the first one is enqueued.
        for (var each = new FollowUp.Reader(followUps); each.MoveNext(); )
            _awaited.UnionWith(dependents.IdsIn(each.Current.Job.DependsOn));
        for (var each = new FollowUp.Reader(followUps); each.MoveNext(); )
        {
            if (!_state.IsOwn(each.Current.Queue))
                _earlier.Add(default);
            else if (!TryAdd(each.Current.Queue, each.Current.Job, freed, out _))
                return _earlier.Count - 1;
        }

        return null;
    }

    /// <summary>Adds the next job of the list, whose dependencies must exist. Returns false if it must be rejected.</summary>
    /// <param name="holderSlot">The slot of the job that holds its key, or 0 if no existing job does.</param>
    public bool TryAdd(ReadOnlySpan<byte> queueName, scoped in JobSpec spec, long freed, out long holderSlot)
    {
        QueueState? queue = _queues.Find(queueName);
        JobKey key = keys.Of(queue, spec);
        (string, string, string) name = (
            Encoding.Latin1.GetString(queueName),
            Encoding.Latin1.GetString(key.Text),
            Encoding.Latin1.GetString(key.Type)
        );
        PlannedJob? holder = _holders.GetValueOrDefault(name) ?? FindStored(queue, spec, freed);
        if (holder is { Id.Slot: not 0 } && keys.Succeeds(spec, holder.Id.Slot))
            holder = null;
        holderSlot = holder?.Id.Slot ?? 0;
        var id = new JobId(ulong.MaxValue - (ulong)_earlier.Count, _state.Shard, 0);
        PlannedJob job = holder ?? new(id, !spec.IsExternal && !spec.IsDead);
        if (holder is not null || (!key.IsEmpty && KeepsKey(spec)))
            _holders[name] = job;
        _earlier.Add(job.Id);
        if (holder is null)
            return TryAddDependencies(job, spec);
        return spec.OnConflict != ConflictChoice.Replace
            || !holder.IsWaiting
            || (!spec.IsExternal && !spec.IsDead && TryAddDependencies(holder, spec));
    }

    private static bool KeepsKey(scoped in JobSpec spec) =>
        spec is { UniqueKey.IsEmpty: false, UniqueUntil: UniqueUntil.Window } ? spec.UniqueWindowMs > 0 : !spec.IsDead;

    private PlannedJob? FindStored(QueueState? queue, scoped in JobSpec spec, long freed)
    {
        long slot = keys.FindHolder(queue, spec);
        if (slot == 0 || slot == freed)
            return null;
        JobRecord job = _jobs.Load(slot);
        return new PlannedJob(new JobId(job.Sequence, _state.Shard, slot), job.WaitsToRun)
        {
            DependencyCount = new StoredDependencies(_jobs.Rare(job).DependsOn).Count,
        };
    }

    private bool TryAddDependencies(PlannedJob job, scoped in JobSpec spec)
    {
        if (spec.DependsOn.IsEmpty)
            return true;
        List<JobId> ids = dependents.Resolve(spec.DependsOn, _earlier);
        bool runsAfterFailure = new DependencyList(spec.DependsOn).RunsAfterFailure;
        if (job.Added.Count > 0 && job.RunsAfterFailure != runsAfterFailure)
            return false;
        if (job.Id.Slot != 0 && !dependents.CanAdd(_jobs.Load(job.Id.Slot), ids, runsAfterFailure))
            return false;
        ids.RemoveAll(job.Added.Contains);
        bool mayFormCycle = ids.Count > 0 && (_awaited.Contains(job.Id) || ids.Contains(job.Id));
        if (mayFormCycle || job.DependencyCount + ids.Count > JobLimits.MaxDependencies)
            return false;
        job.Added.UnionWith(ids);
        job.DependencyCount += ids.Count;
        job.RunsAfterFailure = runsAfterFailure;
        _awaited.UnionWith(ids);
        return true;
    }

    /// <summary>A stored or new job, with the dependencies that the list has added to it so far.</summary>
    private sealed record PlannedJob(JobId Id, bool IsWaiting)
    {
        public HashSet<JobId> Added { get; } = [];

        public int DependencyCount { get; set; }

        public bool RunsAfterFailure { get; set; }
    }
}
