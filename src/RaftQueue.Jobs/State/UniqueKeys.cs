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

    /// <summary>Returns the slot of the job that holds the key, or 0 if the key is free.</summary>
    public long Find(uint queue, ReadOnlySpan<byte> key)
    {
        foreach (long slot in index.Find(HashOf(queue, key)))
        {
            if (slot >= FormerHolderBit)
                continue;
            JobRecord job = jobs.Load(slot);
            if (job.Queue == queue && jobs.Rare(job).UniqueKey.SequenceEqual(key))
                return slot;
        }

        return 0;
    }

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

    public void Acquire(uint queue, ReadOnlySpan<byte> key, long slot) => index.Add(HashOf(queue, key), slot);

    public void Release(uint queue, ReadOnlySpan<byte> key, long slot) =>
        Invariant.That(index.Remove(HashOf(queue, key), slot), "the holder of a unique key is in the index");

    /// <summary>
    /// Indexes a job that has this unique key but does not hold it, so that a search by key still finds the job.
    /// <see cref="RemoveFormerHolder"/> undoes this.
    /// </summary>
    public void AddFormerHolder(uint queue, ReadOnlySpan<byte> key, long slot)
    {
        ulong hash = HashOf(queue, key);
        int former = 0;
        foreach (long value in index.Find(hash))
            former += value is >= FormerHolderBit and < OverflowCountBit ? 1 : 0;
        if (former < MaxFormerHolders)
            index.Add(hash, slot | FormerHolderBit);
        else
            AdjustOverflowCount(hash, 1);
    }

    public void RemoveFormerHolder(uint queue, ReadOnlySpan<byte> key, long slot)
    {
        ulong hash = HashOf(queue, key);
        if (!index.Remove(hash, slot | FormerHolderBit))
            AdjustOverflowCount(hash, -1);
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
