using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// An index from (queue, unique key) to the slot of the job that holds the key, and to the jobs that held it earlier. The key
/// itself is stored with the job. Only a few former holders are indexed and the rest are just counted, so a frequently reused key
/// costs no more than any other.
/// </summary>
internal sealed class UniqueKeys(HashIndex index, JobTable jobs)
{
    private const int MaxFormerHolders = 16;

    // Flag bits in an index value, above the job's slot. This one marks a job that has the unique key but no longer holds it.
    // Such entries are matched by hash only, so colliding keys are treated as one.
    private const long FormerHolderBit = 1L << 46;
    private const long OverflowCountBit = 1L << 47; // the value counts former key holders that are not indexed

    private ulong _seed;

    /// <summary>
    /// Sets the replicated seed that makes hash collisions unpredictable. Must be called before the first key is added.
    /// </summary>
    public void Seed(ulong seed) => _seed = seed;

    public ulong HashOf(uint queue, ReadOnlySpan<byte> key) => StableHash.Hash64(key, _seed, queue);

    /// <summary>Returns the slot of the oldest job that holds the key, or 0 if the key is free.</summary>
    public long Find(uint queue, scoped in JobKey key)
    {
        (long Slot, ulong Sequence) oldest = (0, ulong.MaxValue);
        foreach (long slot in index.Find(HashOf(queue, key.Text)))
        {
            if (slot >= FormerHolderBit)
                continue;
            JobRecord job = jobs.Load(slot);
            if (job.Queue == queue && job.Sequence < oldest.Sequence && key.Matches(jobs.Rare(job)))
                oldest = (slot, job.Sequence);
        }

        return oldest.Slot;
    }

    /// <summary>Returns the slots of the key's holders, oldest first. Only jobs of different types share a key.</summary>
    public List<long> Holders(uint queue, ReadOnlySpan<byte> key) => Collect(queue, key, kind: 0);

    /// <summary>Returns the slots of the former holders that are indexed, oldest first.</summary>
    public List<long> FormerHolders(uint queue, ReadOnlySpan<byte> key) => Collect(queue, key, FormerHolderBit);

    /// <summary>
    /// Collects the slots of all jobs with this unique key, possibly including hash collisions. Returns false if the list is
    /// incomplete, because more jobs have had the key than the index records individually.
    /// </summary>
    public bool TryFindAll(uint queue, ReadOnlySpan<byte> key, List<long> slots)
    {
        foreach (long value in index.Find(HashOf(queue, key)))
        {
            if (value >= OverflowCountBit)
                return false;
            slots.Add(value & ~FormerHolderBit);
        }

        return true;
    }

    /// <summary>Makes a job the holder of its key. The caller must save the job, as after all methods that change one.</summary>
    public void Acquire(long slot, ref JobRecord job, ReadOnlySpan<byte> key)
    {
        Forget(slot, ref job, key);
        index.Add(HashOf(job.Queue, key), slot);
        job.Set(JobFlags.HoldsKey);
    }

    public void Release(long slot, ref JobRecord job)
    {
        ReadOnlySpan<byte> key = jobs.Rare(job).UniqueKey;
        Invariant.That(index.Remove(HashOf(job.Queue, key), slot), "the holder of a unique key is in the index");
        job.Clear(JobFlags.HoldsKey);
        Remember(slot, ref job, key);
    }

    /// <summary>Indexes a job that has this key but does not hold it, so that a search by key still finds the job.</summary>
    public void Remember(long slot, ref JobRecord job, ReadOnlySpan<byte> key)
    {
        ulong hash = HashOf(job.Queue, key);
        int former = 0;
        foreach (long value in index.Find(hash))
            former += value is >= FormerHolderBit and < OverflowCountBit ? 1 : 0;
        if (former < MaxFormerHolders)
            index.Add(hash, slot | FormerHolderBit);
        else
            AdjustOverflowCount(hash, 1);
        job.Set(JobFlags.HadKey);
    }

    /// <summary>Undoes <see cref="Remember"/>, if it was called.</summary>
    public void Forget(long slot, ref JobRecord job, ReadOnlySpan<byte> key)
    {
        if (!job.Has(JobFlags.HadKey))
            return;
        ulong hash = HashOf(job.Queue, key);
        if (!index.Remove(hash, slot | FormerHolderBit))
            AdjustOverflowCount(hash, -1);
        job.Clear(JobFlags.HadKey);
    }

    private List<long> Collect(uint queue, ReadOnlySpan<byte> key, long kind)
    {
        List<long> slots = [];
        foreach (long value in index.Find(HashOf(queue, key)))
        {
            if ((value & (FormerHolderBit | OverflowCountBit)) != kind)
                continue;
            JobRecord job = jobs.Load(value - kind);
            if (job.Queue == queue && jobs.Rare(job).UniqueKey.SequenceEqual(key))
                slots.Add(value - kind);
        }

        return [.. slots.OrderBy(slot => jobs.Load(slot).Sequence)];
    }

    private void AdjustOverflowCount(ulong hash, int change)
    {
        long others = OverflowCountBit;
        foreach (long value in index.Find(hash))
            others = Math.Max(others, value);
        bool isCounted = others == OverflowCountBit || index.Remove(hash, others);
        others += change;
        Invariant.That(isCounted && others >= OverflowCountBit, "a former holder of a unique key is either indexed or counted");
        if (others > OverflowCountBit)
            index.Add(hash, others);
    }
}
