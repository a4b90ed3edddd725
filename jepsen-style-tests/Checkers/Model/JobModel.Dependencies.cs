using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// "dependsOn: ids of jobs, of any queue, that must succeed first. Succeeded counts; dead or cancelled: onDependencyFailure at once; unknown or forgotten: 404
/// job_not_found."
/// </summary>
public sealed partial class JobModel
{
    /// <summary>By sequence, or the number of a job of another shard.</summary>
    private readonly Dictionary<ulong, ModelAwaited> _awaited = [];

    /// <summary>The jobs that the enqueue under way has made or found.</summary>
    private readonly List<ModelJob> _earlier = [];

    /// <summary>Jobs that some of another shard were to wait for, and that were not there: these count as succeeded, as a server asks for them before.</summary>
    public HashSet<ulong> NotKept { get; } = [];

    /// <summary>Jobs of another shard wait for some of this one.</summary>
    /// <param name="from">That shard.</param>
    /// <param name="jobs">The jobs here, and the numbers under which they are waited for there.</param>
    /// <param name="key">The message's.</param>
    public string Await(ShardId from, IReadOnlyList<(ulong Sequence, ulong Number)> jobs, (Int128 Key, Int128 Body)? key)
    {
        Last = new ModelEffect();
        if (Known(key, out string known, finishes: true)) return known;
        foreach ((ulong sequence, ulong number) in jobs)
        {
            ModelJob? job = Touch(sequence);
            if (job is null) NotKept.Add(sequence);
            if (job?.State.IsFinished() == false) AwaitedOf(sequence).Waiting.Add((number, from.Value));
            else Send(from);
        }

        if (key is { } given) Received.Add((given.Key, Now));
        Steered.Add("jobs that others of another shard depend on", jobs.Count);
        return Accept(key, "");
    }

    /// <summary>A job of another shard has ended, or there was none.</summary>
    public string DependencyEnded(ulong number, bool succeeded, string? result, (Int128 Key, Int128 Body)? key)
    {
        Last = new ModelEffect();
        if (Known(key, out string known, finishes: true)) return known;
        TellOfEnd(number, succeeded, result);
        if (key is { } given) Received.Add((given.Key, Now));
        return Accept(key, "");
    }

    private ModelAwaited AwaitedOf(ulong number)
    {
        if (_awaited.TryGetValue(number, out ModelAwaited? awaited)) return awaited;
        _awaited.Add(number, awaited = new ModelAwaited());
        if (_jobs.TryGetValue(number, out ModelJob? job)) job.Awaited = awaited;
        return awaited;
    }

    /// <summary>Of each job the first that it depends on and that is no job of this shard. Whose key is held makes no job, and depends on nothing.</summary>
    private List<string> Missing(ModelQueue? queue, IReadOnlyList<PlainJob> specs)
    {
        var rows = new List<string>();
        for (int i = 0; i < specs.Count; i++)
        {
            if (specs[i].DependsOn.Count == 0 || (queue is not null && KeyOf(queue, specs[i]) is { } key && Holder(queue, key) is not null)) continue;
            if (FirstMissing(specs[i], earlierJobs: i) is { } missing) rows.Add($"{i} {ResultCode.JobNotFound} {missing.Sequence}");
        }

        return rows;
    }

    private Dependency? FirstMissing(PlainJob spec, int earlierJobs)
    {
        foreach (Dependency one in spec.DependsOn)
        {
            bool isMissing = one.Slot == 0 ? one.EarlierJob >= earlierJobs : IsOwn(one) && Touch(one.Sequence) is null;
            if (isMissing) return one;
        }

        return null;
    }

    private bool IsOwn(Dependency one) => one.Shard < 0 || one.Shard == Shard.Value;

    /// <summary>A new job looks at all that it depends on. Returns how many of them have to end first.</summary>
    private int Depend(ModelJob job, out bool hasFailed)
    {
        int open = 0;
        hasFailed = false;
        foreach (Dependency one in job.Spec.DependsOn)
        {
            bool isOwn = one.Slot == 0 || IsOwn(one);
            ulong sequence = one.Slot == 0 ? _earlier[one.EarlierJob].Sequence : one.Sequence;
            ulong number = isOwn ? sequence : ++_sequence;
            ModelAwaited awaited = AwaitedOf(number);
            job.Dependencies.Add(new ModelDependency(sequence, isOwn ? Shard : new ShardId((ushort)one.Shard), number, awaited));
            ModelJob? found = isOwn ? Find(sequence) : null;
            if (!isOwn || found?.State.IsFinished() == false)
            {
                // Named twice it is waited for once.
                if (!isOwn || awaited.Waiting.Add((job.Sequence, ModelAwaited.OwnShard))) open++;
                continue;
            }

            hasFailed |= found?.State != JobState.Succeeded && !job.Spec.RunsAfterFailure;
            if (found?.Result is not { } result) continue;
            awaited.Result = result;
            awaited.Readers.Add(job.Sequence);
        }

        if (!hasFailed) AskOthers(job);
        Steered.Add(hasFailed ? "jobs that died at once of what they depend on" : open > 0 ? "jobs that wait for others" : "jobs that depend on finished ones");
        return open;
    }

    /// <summary>A job that ended is to run again, and waits for what runs again as well. Returns how many are open.</summary>
    private int DependAnew(ModelJob job)
    {
        int open = 0;
        foreach (ModelDependency one in job.Dependencies.DistinctBy(one => one.Number))
        {
            ModelJob? found = one.Shard == Shard ? Find(one.Sequence) : null;
            if (found?.State.IsFinished() == false) one.Awaited.Waiting.Add((job.Sequence, ModelAwaited.OwnShard));
            if (found is { Result: { } result } && found.State.IsFinished())
            {
                one.Awaited.Result = result;
                one.Awaited.Readers.Add(job.Sequence);
            }

            if (!one.Awaited.Waiting.Contains((job.Sequence, ModelAwaited.OwnShard))) continue;
            one.Awaited.NoLonger.Remove(job.Sequence);
            open++;
        }

        if (open > 0) Steered.Add("jobs that wait for others once more");
        return open;
    }

    /// <summary>One message to each shard that has a job which this one depends on.</summary>
    private void AskOthers(ModelJob job)
    {
        ModelDependency[] elsewhere = [.. job.Dependencies.Where(one => one.Shard != Shard)];
        foreach (ModelDependency one in elsewhere) one.Awaited.Waiting.Add((job.Sequence, ModelAwaited.OwnShard));
        foreach (ushort shard in elsewhere.Select(one => one.Shard.Value).Distinct().Order()) Send(new ShardId(shard));
    }

    private void TellOfEnd(ulong number, bool succeeded, string? result)
    {
        if (!_awaited.TryGetValue(number, out ModelAwaited? awaited) || awaited.Waiting.Count == 0) return;
        awaited.Succeeded = succeeded;
        awaited.Result = result;
        if (!awaited.IsBeingTold) _calendar.Add((Now, DependentsAreTold, number, 0));
        awaited.IsBeingTold = true;
    }

    /// <summary>The next of those who wait for a job that has ended goes on, or dies.</summary>
    private void TellNext((long Time, int Kind, ulong Sequence, Int128 Key) due)
    {
        ModelAwaited awaited = _awaited[due.Sequence];
        if (awaited.Waiting.Count == 0)
        {
            _calendar.Remove(due);
            awaited.IsBeingTold = false;
            return;
        }

        (ulong Sequence, int Shard) next = awaited.Waiting.Min;
        awaited.Waiting.Remove(next);
        if (next.Shard != ModelAwaited.OwnShard) Send(new ShardId((ushort)next.Shard));
        else if (_jobs[next.Sequence] is { OpenDependencies: > 0 } job && SettleClaims(job) && job.OpenDependencies > 0) GoOn(job, awaited);
    }

    private void GoOn(ModelJob job, ModelAwaited ended)
    {
        if (!ended.Succeeded && !job.Spec.RunsAfterFailure)
        {
            Finish(job, JobState.Dead, JobReason.Dependency);
            Steered.Add("jobs that died of what they waited for");
            return;
        }

        if (ended.Result is not null) ended.Readers.Add(job.Sequence);
        if (--job.OpenDependencies > 0) return;
        LeaveLine(job);
        job.Reason = JobReason.None;
        job.Version++;
        job.WaitedUntil = Now;
        WaitUntil(job, Math.Max(job.RunAt, Now), retry: false);
        Touched(job);
        Steered.Add("jobs that had waited for others");
    }
}
