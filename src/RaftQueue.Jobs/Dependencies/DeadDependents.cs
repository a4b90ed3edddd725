namespace RaftQueue.Jobs;

/// <summary>
/// Counts the jobs that are dead because of a dependency. It is not part of the replicated state: the first read on a node
/// scans the jobs, and their changes keep the counts current from then on.
/// </summary>
/// <remarks>
/// The methods that an entry calls read no pages, so an entry does the same work whether or not its node keeps these counts.
/// </remarks>
internal sealed class DeadDependents(ShardState state)
{
    private const int LookupsPerStep = 2_048;
    private const long ScanEnded = long.MaxValue;

    private readonly Dictionary<QueueState, long> _counts = [];
    private readonly Dictionary<JobId, QueueState> _orphans = [];

    /// <summary>The jobs that may have become orphans, or ceased to be, since the last read.</summary>
    private readonly HashSet<JobId> _unchecked = [];

    /// <summary>The position up to which <see cref="JobFinder.FindDeadDependents"/> has counted the jobs.</summary>
    private long _scanned;

    /// <summary>May include deleted queues.</summary>
    public IReadOnlyDictionary<QueueState, long> Counts => _counts;

    /// <summary>The counted jobs with a dependency that was removed or cancelled. May include those of deleted queues.</summary>
    public IReadOnlyDictionary<JobId, QueueState> Orphans => _orphans;

    public static bool Includes(in JobRecord job) => job is { State: JobState.Dead, Reason: JobReason.Dependency };

    public void Enter(QueueState queue, long slot, in JobRecord job)
    {
        if (IsCounted(slot, job))
            Add(queue, IdOf(slot, job));
    }

    public void Leave(QueueState queue, long slot, in JobRecord job)
    {
        if (!IsCounted(slot, job))
            return;
        _unchecked.Remove(IdOf(slot, job));
        _orphans.Remove(IdOf(slot, job));

        // The scan skips the jobs of a deleted queue, which may therefore have no count.
        if (_counts.Remove(queue, out long count) && count > 1)
            _counts.Add(queue, count - 1);
    }

    public void DependencyChanged(long slot, in JobRecord job)
    {
        if (IsCounted(slot, job))
            _unchecked.Add(IdOf(slot, job));
    }

    /// <summary>Does a bounded part of the pending work, and returns whether the counts and orphans are current.</summary>
    public bool TryCatchUp(JobFinder finder)
    {
        long coldReads = state.Pages.Counters.ColdReads;
        if (_scanned != ScanEnded)
        {
            Scan(finder);
            return false;
        }

        int lookups = 0;
        foreach (JobId id in _unchecked)
        {
            if (++lookups > LookupsPerStep || finder.IsSlow(coldReads))
                return false;
            _unchecked.Remove(id);
            if (state.TryFind(id, out JobRecord job) && IsOrphan(job, ref lookups))
                _orphans[id] = state.Queues.At(job.Queue);
            else
                _orphans.Remove(id);
        }

        _unchecked.TrimExcess();
        return true;
    }

    private void Scan(JobFinder finder)
    {
        long next = finder.FindDeadDependents(_scanned, Add);
        _scanned = next == 0 ? ScanEnded : next;
    }

    private void Add(QueueState queue, JobId id)
    {
        _counts[queue] = _counts.GetValueOrDefault(queue) + 1;
        _unchecked.Add(id);
    }

    private bool IsOrphan(in JobRecord job, ref int lookups)
    {
        Dependencies dependencies = state.Dependencies;
        if (dependencies.Unmet.Worst(job.Sequence, out _) == UnmetDependency.Lost)
            return true;
        var stored = new StoredDependencies(state.Jobs.Rare(job).DependsOn);
        for (int i = 0; i < stored.Count; i++, lookups++)
        {
            DependencyRecord record = dependencies[stored[i]];
            if (record.WasCancelled && dependencies.Unmet.Any(job.Sequence, UnmetDependency.Failed, record.Number, record.Number))
                return true;
        }

        return false;
    }

    private bool IsCounted(long slot, in JobRecord job) => Includes(job) && JobLocations.PositionOf(slot) <= _scanned;

    private JobId IdOf(long slot, in JobRecord job) => new(job.Sequence, state.Shard, slot);
}
