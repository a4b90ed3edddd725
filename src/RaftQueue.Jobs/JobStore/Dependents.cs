using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>Jobs that start when others have ended. For a job of another shard, that one is asked for word of its end.</summary>
internal sealed class Dependents(ShardState state, StateChanges states, JobLifecycle lifecycle, CurrentJobs current) : JobStorePart(state), IDisposable
{
    private readonly PooledBuffer _list = new();
    private readonly List<Dependency> _elsewhere = [];

    /// <summary>The first that is no job of this shard (any more), if there is one. Of other shards nothing is known here.</summary>
    /// <param name="dependsOn">See <see cref="DependencyList"/>.</param>
    /// <param name="earlierJobs">How many jobs of the same command come before.</param>
    /// <param name="missing">Which one.</param>
    public bool IsAnyMissing(ReadOnlySpan<byte> dependsOn, int earlierJobs, out Dependency missing)
    {
        missing = default;
        for (var each = new DependencyList(dependsOn); each.MoveNext();)
        {
            missing = each.Current;
            if (missing.Slot == 0 ? missing.EarlierJob >= earlierJobs : IsOwn(missing) && !current.TryTouch(missing.Slot, missing.Sequence, out _, out _)) return true;
        }

        return false;
    }

    /// <summary>Notes what a new job waits for. Returns the list as it stands with the job, valid until the next call.</summary>
    /// <param name="sequence">The new job's.</param>
    /// <param name="slot">Its slot.</param>
    /// <param name="dependsOn">What it depends on.</param>
    /// <param name="earlier">The jobs that the same command made or found before.</param>
    /// <param name="open">How many of them are not finished.</param>
    /// <param name="hasFailed">One of them failed, and the job does not run after that.</param>
    public ReadOnlySpan<byte> Begin(
        ulong sequence, long slot, ReadOnlySpan<byte> dependsOn, List<(ulong Sequence, long Slot)> earlier, out int open, out bool hasFailed)
    {
        open = 0;
        hasFailed = false;
        _list.Clear();
        _elsewhere.Clear();
        var each = new DependencyList(dependsOn);
        var writer = new MessagePackWriter(_list);
        DependencyList.WriteStart(writer, each.Count, each.RunsAfterFailure);
        while (each.MoveNext())
        {
            Dependency one = each.Current;
            if (one.Slot == 0) one = new Dependency { Sequence = earlier[one.EarlierJob].Sequence, Slot = earlier[one.EarlierJob].Slot, Shard = -1 };
            else if (IsOwn(one)) one = one with { Shard = -1 };
            if (one.Shard >= 0)
            {
                one = one with { Number = ++_state.Root.LastSequence };
                _elsewhere.Add(one);
                open++;
            }
            else if (IsUnfinished(one, sequence, out bool succeeded))
            {
                if (_state.Dependencies.Await(one.Sequence, sequence, slot)) open++;
            }
            else
            {
                hasFailed |= !succeeded && !each.RunsAfterFailure;
            }

            one.Write(writer);
        }

        if (!hasFailed) AskOthers(sequence, slot);
        return _list.WrittenSpan;
    }

    /// <summary>
    /// A job that ended is to run again: it waits for those of this shard that run again as well, and has the results of the others. Returns how many are open.
    /// </summary>
    public int BeginAnew(ulong sequence, long slot, ReadOnlySpan<byte> dependsOn)
    {
        var seen = new HashSet<ulong>();
        int open = 0;
        for (var each = new DependencyList(dependsOn); each.MoveNext();)
        {
            Dependency one = each.Current;
            ulong number = one.Number != 0 ? one.Number : one.Sequence;
            if (!seen.Add(number)) continue;
            if (one.Number == 0 && IsUnfinished(one, sequence, out _)) _state.Dependencies.Await(number, sequence, slot);
            if (_state.Dependencies.IsOpen(number, sequence, slot)) open++; // also one that it waits for since the first time
        }

        return open;
    }

    /// <summary>The next one that waited for a job is told of its end.</summary>
    public void TellNext(in TreeEntry timer)
    {
        if (!_state.Dependencies.TryTakeNext(timer.Value, out TreeEntry waiting, out ShardId? shard, out bool succeeded))
        {
            _timers.Remove(timer);
            return;
        }

        if (shard is { } other)
        {
            TellShard(other, (ulong)waiting.Sequence, succeeded, _state.Dependencies.ReadResult(timer.Value));
            return;
        }

        if (!_jobs.TryLoad(waiting.Value, (ulong)waiting.Sequence, out JobRecord job) || !job.AwaitsOthers) return;
        QueueState queue = _queues.At(job.Queue);
        if (!current.TrySettleClaims(queue, waiting.Value, ref job) || !job.AwaitsOthers) return;
        if (!succeeded && !new DependencyList(_jobs.Rare(job).DependsOn).RunsAfterFailure)
        {
            lifecycle.Finish(queue, waiting.Value, ref job, JobState.Dead, JobReason.Dependency, runLoaded: false);
            return;
        }

        _state.Dependencies.Share(timer.Value, job.Sequence);
        if (--job.OpenDependencies > 0) _jobs.Save(waiting.Value, job);
        else states.GoOn(queue, waiting.Value, ref job);
    }

    /// <summary>Another shard has jobs that wait for some of this one.</summary>
    public ResultCode ApplyAwait(ReadOnlySpan<byte> body)
    {
        if (!AwaitCommand.TryRead(body, out AwaitCommand command)) return ResultCode.InvalidCommand;
        while (command.TryNext(out Dependency one))
        {
            if (!current.TryTouch(one.Slot, one.Sequence, out JobRecord job, out _)) TellShard(command.Shard, one.Number, succeeded: true, default); // it was there just before, and is not kept
            else if (!job.State.IsFinished()) _state.Dependencies.Await(job.Sequence, command.Shard, one.Number);
            else TellShard(command.Shard, one.Number, job.State == JobState.Succeeded, ResultOf(job));
        }

        return ResultCode.Ok;
    }

    /// <summary>A job of another shard has ended, or there is none.</summary>
    public ResultCode ApplyEnded(ReadOnlySpan<byte> body)
    {
        if (!DependencyEndedCommand.TryRead(body, out DependencyEndedCommand ended)) return ResultCode.InvalidCommand;
        _state.Dependencies.End(ended.Number, ended.Succeeded, ended.Result, _entry.Now);
        return ResultCode.Ok;
    }

    public void TrimBuffers() => _list.Clear(ApplyOutput.KeptBytes);

    public void Dispose() => _list.Dispose();

    private bool IsOwn(in Dependency one) => one.Shard < 0 || one.Shard == _state.Shard.Value;

    /// <summary>A job that has ended is not waited for; its result is kept for the new one.</summary>
    private bool IsUnfinished(in Dependency one, ulong dependent, out bool succeeded)
    {
        succeeded = false;
        if (!_state.TryFind(new JobId(one.Sequence, _state.Shard, one.Slot), out JobRecord job)) return false;
        if (!job.State.IsFinished()) return true;
        succeeded = job.State == JobState.Succeeded;
        ReadOnlySpan<byte> result = ResultOf(job);
        if (!result.IsEmpty) _state.Dependencies.Share(_state.Dependencies.Keep(job.Sequence, result), dependent);
        return false;
    }

    private ReadOnlySpan<byte> ResultOf(in JobRecord job)
    {
        _jobs.Run.Load(job.Run);
        return _jobs.Run.Result;
    }

    /// <summary>One message for each shard that has jobs which this one waits for.</summary>
    private void AskOthers(ulong sequence, long slot)
    {
        foreach (Dependency one in _elsewhere) _state.Dependencies.Await(one.Number, sequence, slot);
        foreach (IGrouping<int, Dependency> there in _elsewhere.GroupBy(one => one.Shard).OrderBy(there => there.Key))
        {
            using var body = new PooledBuffer();
            AwaitCommand.WriteContent(new MessagePackWriter(body), _state.Shard, [.. there]);
            _state.Send(new ShardId((ushort)there.Key), CommandType.Await, body.WrittenSpan);
        }
    }

    private void TellShard(ShardId shard, ulong number, bool succeeded, ReadOnlySpan<byte> result)
    {
        using var body = new PooledBuffer();
        DependencyEndedCommand.WriteContent(new MessagePackWriter(body), number, succeeded, result);
        _state.Send(shard, CommandType.DependencyEnded, body.WrittenSpan);
    }
}
