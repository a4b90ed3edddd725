using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// An index from (queue, unique key) to the slot of the job that holds the key, and to the jobs that held it earlier. The key
/// itself is stored with the job. Only the newest former holders are indexed and the rest are just counted, so a frequently
/// reused key costs no more than any other.
/// </summary>
internal sealed class UniqueKeys(HashIndex index, JobTable jobs, Func<VersionGates> gates, Func<long> nowMs)
{
    private const int MaxFormerHolders = 16;

    // Flag bits in an index value, above the job's slot. This one marks a job that has the unique key but no longer holds it.
    // Such entries are matched by hash only, so colliding keys are treated as one.
    private const long FormerHolderBit = 1L << 46;
    private const long OverflowCountBit = 1L << 47; // the value counts former key holders that are not indexed

    // With both bits, the value describes those jobs (see `OmittedHolders`): it has a time, and perhaps this flag.
    private const long SummaryBits = FormerHolderBit | OverflowCountBit;
    private const long MayBeCancellableBit = 1L << 45;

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
    /// Collects the slots of the indexed jobs with this unique key, possibly including hash collisions. Returns what is known
    /// about the other jobs with the key, or null if there are none.
    /// </summary>
    public OmittedHolders? FindIndexed(uint queue, ReadOnlySpan<byte> key, List<long> slots)
    {
        ulong hash = HashOf(queue, key);
        foreach (long value in index.Find(hash))
        {
            if (value < OverflowCountBit)
                slots.Add(value & ~FormerHolderBit);
        }

        return OverflowOf(hash) switch
        {
            (Count: 0, _) => null,
            (_, Summary: 0) => new OmittedHolders(long.MaxValue, MayBeCancellable: true),
            (_, var summary) => new OmittedHolders(summary & (MayBeCancellableBit - 1), (summary & MayBeCancellableBit) != 0),
        };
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
        else if (gates().IndexesNewestKeyHolders)
            ReplaceOldest(hash, slot, job);
        else
            AdjustOverflowCount(hash, 1);
        job.Set(JobFlags.HadKey);
    }

    /// <summary>Indexes a former holder that can be cancelled again, because a bulk cancel by its key must find it.</summary>
    public void IndexRetried(long slot, JobRecord job)
    {
        if (!gates().IndexesNewestKeyHolders)
            return;
        ReadOnlySpan<byte> key = jobs.Rare(job).UniqueKey;
        Forget(slot, ref job, key);
        Remember(slot, ref job, key);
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

    /// <summary>Indexes a job in place of the oldest one that nothing can cancel. Without one, the job is only counted.</summary>
    private void ReplaceOldest(ulong hash, long slot, in JobRecord job)
    {
        (long Slot, ulong Sequence, long CreatedAtMs) oldest = (0, ulong.MaxValue, job.CreatedAt);
        foreach (long value in index.Find(hash))
        {
            if (value is < FormerHolderBit or >= OverflowCountBit)
                continue;
            if (jobs.Load(value - FormerHolderBit) is { IsCancellable: false } other && other.Sequence < oldest.Sequence)
                oldest = (value - FormerHolderBit, other.Sequence, other.CreatedAt);
        }

        if (oldest.Slot != 0)
        {
            index.Remove(hash, oldest.Slot | FormerHolderBit);
            index.Add(hash, slot | FormerHolderBit);
        }

        (long count, long summary) = OverflowOf(hash);
        AdjustOverflowCount(hash, 1);
        // Of the jobs that an earlier cluster version has omitted, it is only known that they exist by now.
        bool isUnknown = count > 0 && summary == 0;
        long newestMs = Math.Max(summary & (MayBeCancellableBit - 1), isUnknown ? nowMs() : oldest.CreatedAtMs);
        long flag = isUnknown || oldest.Slot == 0 ? MayBeCancellableBit : summary & MayBeCancellableBit;
        if (summary != 0)
            index.Remove(hash, summary);
        index.Add(hash, SummaryBits | flag | Math.Min(newestMs, MayBeCancellableBit - 1));
    }

    /// <summary>Returns the number of former holders that are not indexed, and the value that describes them or 0.</summary>
    private (long Count, long Summary) OverflowOf(ulong hash)
    {
        (long count, long summary) = (0, 0);
        foreach (long value in index.Find(hash))
        {
            if (value >= SummaryBits)
                summary = value;
            else if (value >= OverflowCountBit)
                count = value - OverflowCountBit;
        }

        return (count, summary);
    }

    private void AdjustOverflowCount(ulong hash, int change)
    {
        (long count, long summary) = OverflowOf(hash);
        bool isCounted = count == 0 || index.Remove(hash, OverflowCountBit + count);
        count += change;
        Invariant.That(isCounted && count >= 0, "a former holder of a unique key is either indexed or counted");
        if (count > 0)
            index.Add(hash, OverflowCountBit + count);
        else if (summary != 0)
            index.Remove(hash, summary);
    }
}

/// <summary>What is known about the former holders of a key that its index only counts.</summary>
/// <param name="NewestCreatedAtMs">None of them was created later.</param>
/// <param name="MayBeCancellable">Whether a bulk cancel might apply to one of them.</param>
internal readonly record struct OmittedHolders(long NewestCreatedAtMs, bool MayBeCancellable);
