using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Decides whether a released job may wait for other jobs. The rules exclude cycles without a search of the graph: the job can
/// reach only jobs that its release creates, and external jobs, none of which can be waiting for it. Nor may those jobs
/// need a group that the job, or an ancestor that waits for it, holds until they have finished.
/// </summary>
/// <remarks>Whether a job in another shard is external is checked by the node that received the request.</remarks>
internal sealed class WaitRules(ShardState state, NewJobKeys keys, KeyLines lines, Dependents dependents) : JobStorePart(state)
{
    /// <summary>Checks a release with dependencies.</summary>
    /// <param name="queue">The queue of the job that is released.</param>
    /// <param name="job">The job that is released.</param>
    /// <param name="followUps">See <see cref="FollowUp.TryReadAll"/>.</param>
    /// <param name="dependsOn">The jobs to wait for, see <see cref="DependencyList"/>.</param>
    /// <param name="rejectedIndex">
    /// The index of the rejected follow-up, or -1 if <paramref name="dependsOn"/> is rejected.
    /// </param>
    public ResultCode Check(
        QueueState queue,
        in JobRecord job,
        ReadOnlySpan<byte> followUps,
        ReadOnlySpan<byte> dependsOn,
        out int rejectedIndex
    )
    {
        RareFields rare = _jobs.Rare(job);
        int dependencies = new StoredDependencies(rare.DependsOn).Count + new DependencyList(dependsOn).Count;
        HashSet<(uint Queue, long Group)>? held = null;
        var isLocal = new List<bool>();
        var newKeys = new Dictionary<ulong, bool>();
        rejectedIndex = 0;
        for (var each = new FollowUp.Reader(followUps); each.MoveNext(); rejectedIndex++)
        {
            isLocal.Add(_state.IsOwn(each.Current.Queue));
            if (CheckIds(each.Current.Job.DependsOn) is not ResultCode.Ok and var code)
                return code;
            if (BusyGroupOf(each.Current) is { } group && (held ??= HeldGroups(queue, job)).Contains(group))
                return ResultCode.WaitsForOwnGroup;
            if (isLocal[^1] && DuplicatesOrdinaryJob(each.Current, newKeys))
                return ResultCode.WaitsForDuplicate;
        }

        for (var each = new DependencyList(dependsOn); each.MoveNext(); )
        {
            rejectedIndex = each.Current.EarlierJob;
            if (each.Current.Slot == 0 && !isLocal[rejectedIndex])
                return ResultCode.WaitsForOtherShard;
        }

        rejectedIndex = -1;
        return dependencies > JobLimits.MaxDependencies ? ResultCode.TooManyDependencies : CheckIds(dependsOn);
    }

    /// <summary>Requires that the jobs of this shard that a list names by id exist and are external.</summary>
    private ResultCode CheckIds(ReadOnlySpan<byte> dependsOn)
    {
        if (dependents.IsAnyMissing(dependsOn, earlierJobs: int.MaxValue, out _))
            return ResultCode.JobNotFound;
        foreach (JobId id in dependents.IdsIn(dependsOn))
        {
            if (_state.TryFind(id, out JobRecord job) && !_jobs.Rare(job).IsExternal)
                return ResultCode.WaitsForOrdinaryJob;
        }

        return ResultCode.Ok;
    }

    /// <summary>Returns the group of a follow-up job if that group runs one job at a time, and some job holds it.</summary>
    private (uint Queue, long Group)? BusyGroupOf(scoped in FollowUp followUp)
    {
        if (_queues.Find(followUp.Queue) is not { Settings.GroupConcurrency: 1 } queue)
            return null;
        // An external job never waits for its group, so it may receive the group from its queue's defaults.
        ReadOnlySpan<byte> name =
            followUp.Job.Group.IsEmpty && !followUp.Job.IsExternal ? queue.Settings.Defaults.Group : followUp.Job.Group;
        if (name.IsEmpty)
            return null;
        long group = _state.NumberOf(name);
        return queue.Groups.HasCapacity(group, 1) ? null : (queue.Page.Value, group);
    }

    /// <summary>
    /// Returns the groups of the job and of the ancestors that hold theirs while they wait for it. These are all in this shard,
    /// because a job cannot wait for a child in another one.
    /// </summary>
    /// <remarks>
    /// The search also passes through dead and cancelled jobs, which a retry makes wait again. It is depth-first and begins with
    /// the oldest dependent, so the ancestors come before any number of jobs that were enqueued later. It ignores the parent,
    /// because an ancestor that waits for other jobs cannot cause a deadlock, and the outcome would depend on timing.
    /// </remarks>
    private HashSet<(uint Queue, long Group)> HeldGroups(QueueState queue, in JobRecord job)
    {
        var held = new HashSet<(uint, long)>();
        if (job.Has(JobFlags.Grouped))
            held.Add((queue.Page.Value, _state.NumberOf(_jobs.Rare(job).Group)));
        var visited = new HashSet<ulong>();
        var path = new Stack<(long Record, DependencyLink Link)>();
        Visit(job.Sequence);
        for (int links = 0; links < JobLimits.MaxAncestorLinks && path.TryPop(out (long Record, DependencyLink Link) at); )
        {
            if (!_state.Dependencies.TryNextLink(at.Record, ref at.Link) || at.Link.IsRemote)
                continue;
            links++;
            path.Push(at);
            JobRecord dependent = _jobs.Load(at.Link.DependentSlot);
            _entry.Work.AddCopied(QueueBytes.PerJob + dependent.Rare.Length);
            if (dependents.IsSettled(dependent, at.Link, at.Record) || !visited.Add(dependent.Sequence))
                continue;
            if (JobGroups.IsHeldForWait(_state, dependent))
                held.Add((dependent.Queue, _state.NumberOf(_jobs.Rare(dependent).Group)));
            Visit(dependent.Sequence);
        }

        return held;

        void Visit(ulong sequence)
        {
            if (_state.Dependencies.TryFindCurrent(sequence, out long record) && !_state.Dependencies[record].IsFinal)
                path.Push((record, default));
        }
    }

    /// <param name="followUp">A follow-up job for this shard.</param>
    /// <param name="newKeys">The hashes of the keys that earlier follow-ups take, and whether those jobs are external.</param>
    private bool DuplicatesOrdinaryJob(scoped in FollowUp followUp, Dictionary<ulong, bool> newKeys)
    {
        QueueState? queue = _queues.Find(followUp.Queue);
        JobKey key = keys.Of(queue, followUp.Job);
        if (key.IsEmpty)
            return false;
        long holder = keys.FindHolder(queue, followUp.Job);
        // A replacement would wait for the jobs that had its key, which may include the released job or an ancestor.
        if (queue is not null && keys.IsVersion(followUp.Job) && lines.HasFormerHolders(queue, key.Text))
            return true;
        if (holder != 0)
            return !_jobs.Rare(_jobs.Load(holder)).IsExternal;
        ulong hash = SplitMix64.Mix(StableHash.Hash64(followUp.Queue)) ^ key.Hash64();
        return !newKeys.TryAdd(hash, followUp.Job.IsExternal) && !newKeys[hash];
    }
}
