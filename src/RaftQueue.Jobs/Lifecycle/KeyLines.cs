using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;

namespace RaftQueue.Jobs;

/// <summary>
/// Makes the latest version of a job run last. The line of a unique key consists of the unfinished jobs that have it, except for
/// windows and external jobs. A replacement starts only when no job of its line has a lower sequence. Waits therefore have no
/// cycles, and a job that waits here holds no group slot that an earlier one could need.
/// </summary>
/// <remarks>
/// The key's index finds the holder, so only the other jobs of a line are listed here. A line is identified by a 46-bit hash. If
/// two collide, their jobs take turns as if they had one key.
/// </remarks>
internal sealed class KeyLines(ShardState state, StateChanges states) : JobStorePart(state)
{
    // Each entry is (line, sequence, slot). A replacement has a second entry, in which the line has this bit set.
    private const long ReplacementsBit = 1;

    // Marks the only entry of a dead replacement that is not outdated.
    private const long DeadBit = 2;

    private readonly OrderedTree _tree = new(state.Pages, PageNumber.Root, RootPage.KeyLinesHeader);

    /// <summary>Returns whether the job is in a line while it is unfinished.</summary>
    public static bool MayHaveLine(in JobRecord job) =>
        job.Has(JobFlags.HoldsKey | JobFlags.HadKey) && !job.Has(JobFlags.KeyUntilWindow) && !job.AwaitsEvent;

    public void VersionRaised(VersionGates previous) =>
        _state.Root.HasJobsWithoutLines |=
            _state.Gates.RunsLatestVersionLast && !previous.RunsLatestVersionLast && _jobs.Count > 0;

    /// <summary>Lists the jobs that released a key before the cluster had lines. Must precede its first replacement.</summary>
    public void AdoptUnlisted(QueueState queue, ReadOnlySpan<byte> key)
    {
        if (!_state.Root.HasJobsWithoutLines)
            return;
        foreach (long slot in _keys.FormerHolders(queue.Page.Value, key))
        {
            if (_jobs.Load(slot) is var job && !job.State.IsFinished() && MayHaveLine(job))
                Join(slot, job);
        }
    }

    /// <summary>Returns whether the line of a key has jobs besides the holder.</summary>
    public bool HasFormerHolders(QueueState queue, ReadOnlySpan<byte> key) => Next(LineOf(queue.Page.Value, key), 0) is not null;

    /// <summary>Lists an unfinished job that does not hold its key.</summary>
    public void Join(long slot, in JobRecord job)
    {
        if (!_state.Gates.RunsLatestVersionLast)
            return;
        long line = LineOf(job);
        _tree.Insert(new TreeEntry(line, (long)job.Sequence, slot));
        if (job.IsReplacement)
            _tree.Insert(new TreeEntry(line | ReplacementsBit, (long)job.Sequence, slot));
    }

    /// <summary>Frees a key for the successor of its holder.</summary>
    public void TakeKeyFrom(long holder)
    {
        JobRecord job = _jobs.Load(holder);
        _keys.Release(holder, ref job);
        Join(holder, job);
        _jobs.Save(holder, job);
    }

    /// <summary>Gives an unfinished job its key again, if that is free. The caller must save the job.</summary>
    public bool TryRetakeKey(long slot, ref JobRecord job)
    {
        byte[] key = _jobs.Rare(job).UniqueKey.ToArray();
        if (_keys.Find(job.Queue, new JobKey(key)) != 0)
            return false;
        Unlist(slot, job);
        _keys.Acquire(slot, ref job, key);
        return true;
    }

    /// <summary>
    /// Returns whether a key's holder is sure to run after the other jobs with that key, including dead versions. Otherwise it
    /// cannot take the latest version: it cannot begin to wait for them, because one of them may be waiting for it.
    /// </summary>
    public bool RunsLast(in JobRecord holder) =>
        _tree.Count == 0
        || (
            LineOf(holder) is var line
            && Next(line, after: holder.IsReplacement ? holder.Sequence : 0) is null
            && Next(line | DeadBit, holder.Sequence) is null
        );

    public bool MustWait(in JobRecord job) => job.IsReplacement && PredecessorOf(job) is not null;

    /// <summary>Returns the first job of a job's line, if it is an earlier one.</summary>
    public JobId? PredecessorOf(in JobRecord job)
    {
        if (_tree.Count == 0)
            return null;
        JobId? first = Earlier(Next(LineOf(job), after: 0), job.Has(JobFlags.HoldsKey) ? null : HolderOf(job));
        return first?.Sequence < job.Sequence ? first : null;
    }

    /// <summary>Returns the first replacement in a job's line that is later than the job. Any others wait for that one.</summary>
    public JobId? SuccessorOf(in JobRecord job)
    {
        if (!_state.Gates.RunsLatestVersionLast || !MayHaveLine(job))
            return null;
        JobId? holder = HolderOf(job) is { } id && id.Sequence > job.Sequence && _jobs.Load(id.Slot).IsReplacement ? id : null;
        return Earlier(Next(LineOf(job) | ReplacementsBit, job.Sequence), holder);
    }

    /// <summary>
    /// Removes a job that ends, and is in no list, from its line. This must precede its leaving the group, in which its successor
    /// may be next.
    /// </summary>
    public void Leave(long slot, ref JobRecord job)
    {
        if (!job.Has(JobFlags.HoldsKey | JobFlags.HadKey) || job.Has(JobFlags.KeyUntilWindow) || _tree.Count == 0)
            return;
        if (job.Has(JobFlags.HoldsKey))
            _keys.Release(slot, ref job);
        Unlist(slot, job);
        long line = LineOf(job);
        // A job that gave its key to a successor must not be left without it, because it was to be the only unfinished one.
        if (_tree.TryLastThrough(line, out TreeEntry last) && last.Major == line)
        {
            JobRecord newest = _jobs.Load(last.Value);
            if ((!newest.Has(JobFlags.KeyUntilLeased) || newest.Fence == 0) && TryRetakeKey(last.Value, ref newest))
                _jobs.Save(last.Value, newest);
        }

        if (Next(line, after: 0) is { } first)
            Wake(first.Slot);
        foreach (long holder in _keys.Holders(job.Queue, _jobs.Rare(job).UniqueKey.ToArray()))
            Wake(holder);
    }

    /// <summary>Notes how a replacement has ended. Its success outdates the earlier versions that are dead.</summary>
    public void AddFinished(long slot, in JobRecord job)
    {
        if (!job.IsReplacement || job.IsOutdated)
            return;
        if (job.State == JobState.Dead)
            _tree.Insert(DeadEntry(slot, job));
        while (job.State == JobState.Succeeded && Next(LineOf(job) | DeadBit, after: 0) is { } id && id.Sequence < job.Sequence)
        {
            _entry.Work.AddSteps(1);
            JobRecord dead = _jobs.Load(id.Slot);
            RemoveFinished(id.Slot, dead);
            _jobs.Save(id.Slot, dead with { IsOutdated = true });
        }
    }

    public void RemoveFinished(long slot, in JobRecord job)
    {
        if (job is { IsReplacement: true, State: JobState.Dead })
            _tree.Remove(DeadEntry(slot, job));
    }

    private TreeEntry DeadEntry(long slot, in JobRecord job) => new(LineOf(job) | DeadBit, (long)job.Sequence, slot);

    private static JobId? Earlier(JobId? one, JobId? other) => one is null || other?.Sequence < one?.Sequence ? other : one;

    private void Wake(long slot)
    {
        JobRecord job = _jobs.Load(slot);
        if (!job.AwaitsPredecessor || MustWait(job))
            return;
        job.KeepsPlace |= job.Has(JobFlags.Grouped) && job.RunAt <= _entry.Now;
        states.Unblock(_queues.At(job.Queue), slot, ref job);
    }

    private void Unlist(long slot, in JobRecord job)
    {
        long line = LineOf(job);
        _tree.Remove(new TreeEntry(line, (long)job.Sequence, slot));
        if (job.IsReplacement)
            _tree.Remove(new TreeEntry(line | ReplacementsBit, (long)job.Sequence, slot));
    }

    /// <summary>Returns the holder of a job's key if it belongs to the line.</summary>
    private JobId? HolderOf(in JobRecord job)
    {
        long slot = _keys.Find(job.Queue, new JobKey(_jobs.Rare(job).UniqueKey.ToArray()));
        return slot != 0 && _jobs.Load(slot) is var holder && MayHaveLine(holder)
            ? new JobId(holder.Sequence, _state.Shard, slot)
            : null;
    }

    private JobId? Next(long line, ulong after) =>
        _tree.TryNext(new TreeEntry(line, (long)after, TreeEntry.MaxValue), out TreeEntry next) && next.Major == line
            ? new JobId((ulong)next.Minor, _state.Shard, next.Value)
            : null;

    private long LineOf(in JobRecord job) => LineOf(job.Queue, _jobs.Rare(job).UniqueKey);

    private long LineOf(uint queue, ReadOnlySpan<byte> key) =>
        (long)(_keys.HashOf(queue, key) >> 16) & ~(ReplacementsBit | DeadBit);
}
