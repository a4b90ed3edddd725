using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// Passes a change in a dependency's status on to the jobs that depend on it. They are unblocked if it succeeds, die or are
/// cancelled if it fails, and are retried if it is retried. A dependent that ends or is retried notifies its own dependents in
/// turn.
/// </summary>
internal sealed class DependencyChanges(
    ShardState state,
    StateChanges states,
    JobLifecycle lifecycle,
    CurrentJobs current,
    Dependents dependents,
    JobCommands commands
) : JobStorePart(state)
{
    /// <summary>
    /// Notifies the next dependent of a dependency's status change. The timer remains until all dependents have been notified.
    /// </summary>
    public void NotifyNext(in TreeEntry timer)
    {
        if (!_state.Dependencies.TryTakeNext(timer, out long recordSlot, out DependencyLink link))
            return;
        DependencyRecord record = _state.Dependencies[recordSlot];
        if (link.IsRemote)
        {
            NotifyShards(timer, link, record);
            return;
        }

        long slot = link.DependentSlot;
        JobRecord job = _jobs.Load(slot);
        _state.Bytes.KeepResult(job, record);
        if (dependents.IsSettled(job, link, recordSlot))
            return;
        QueueState queue = _queues.At(job.Queue);
        // A bulk cancel takes effect when it is accepted, so the job was still waiting for the dependency at that time.
        if (!current.TrySettleClaims(queue, slot, ref job))
            return;
        JobState? end = dependents.Track(job, link, recordSlot, out UnmetDependency previous);
        if (job.AwaitsDependencies)
        {
            if (end is { } state)
                lifecycle.Finish(queue, slot, ref job, state, JobReason.Dependency, runLoaded: false);
            else if (_state.Dependencies.Unmet.Worst(job.Sequence, out _) == UnmetDependency.None)
                states.Unblock(queue, slot, ref job);
            return;
        }

        // A job with `onDependencyFailure: run` waits for the new run of a retried dependency, unless its own attempts have
        // begun: such a job must keep its group slot, its backoff and its lease token.
        if (!job.State.IsFinished() && record.Status == DependencyStatus.Pending && CanWaitAgain(job))
        {
            states.AwaitAgain(queue, slot, ref job);
            return;
        }

        // If this job ended because its dependency failed, and the dependency has been retried, retry this job too. The
        // dependency may already have succeeded without this job seeing it as Pending, as it does through a late ack. The job
        // stays unchanged if its retry is rejected, because its unique key is taken or another dependency is lost, and also
        // while it depends on a rejected event.
        bool wasRetried =
            previous == UnmetDependency.Failed && record.Status is DependencyStatus.Pending or DependencyStatus.Succeeded;
        if (wasRetried && job.EndedByDependency && !_state.Dependencies.Unmet.AnyRejected(job.Sequence))
            commands.TryRetry(queue, slot, job.Sequence);
        _state.Dependencies.UpdateRejection(job.Sequence, _entry.Now);
        _state.Retention.DependencyChanged(slot, job.Sequence);
    }

    /// <summary>A job that has waited and was last released has no backoff or token to keep, whatever failed earlier.</summary>
    private bool CanWaitAgain(in JobRecord job) =>
        job.Attempt == 0 || (job.LastEnd is LeaseEnd.Release or LeaseEnd.WaitHoldingGroup && _jobs.HasWaits(job));

    /// <summary>
    /// Reports the status to a subscription of another shard and to those that follow it, in one message per shard. Each
    /// subscription counts as one timer of the entry.
    /// </summary>
    private void NotifyShards(in TreeEntry timer, DependencyLink link, in DependencyRecord record)
    {
        List<DependencyLink> links = [link];
        while (
            links.Count < DependencyChangedCommand.MaxNumbers
            && _state.Dependencies.TryNextLink(timer.Value, ref link)
            && _state.Dependencies.TryTakeNext(timer, out _, out link)
        )
            links.Add(link);
        _entry.ChargeTimers(links.Count - 1);
        foreach (
            IGrouping<ushort, ulong> shard in links
                .GroupBy(one => one.Shard.Value, one => one.Dependent)
                .OrderBy(group => group.Key)
        )
            dependents.Report(new Primitives.ShardId(shard.Key), [.. shard], record);
    }
}
