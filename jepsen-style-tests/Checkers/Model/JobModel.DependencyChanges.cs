using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>How the completion, retry or loss of a job affects its dependents (docs/guides/workflows.md).</summary>
public sealed partial class JobModel
{
    /// <summary>
    /// The timer value that gives a <c>NotifyDependents</c> timer a different purpose. A job's outcome is retained for a while
    /// for dependent jobs that have yet to be enqueued, and a timer with this value ends that period instead of notifying a
    /// dependent.
    /// </summary>
    private const int HoldEnds = 1;

    private void DependencyFinished(ModelJob job, JobState state, JobReason reason)
    {
        if (job.AsDependency is not { } dependency)
            return;
        DependencyStatus status = state != JobState.Succeeded ? DependencyStatus.Failed : DependencyStatus.Succeeded;
        (dependency.Failure, dependency.DependsOnRejection) = (job.FailureFor(reason), job.DependsOnRejection);
        Change(dependency, status, state == JobState.Cancelled, job.Result);
    }

    /// <summary>
    /// Updates the dependents of a job that was retried. If the job had succeeded, that outcome is final for its existing
    /// dependents, and only later dependents wait for the new run.
    /// </summary>
    private void DependencyRetried(ModelJob job)
    {
        job.UndoneEnds.Add(
            new(job.State, job.FinishedIn, Index, IsLateAck: false) { NotifiedIndex = job.AsDependency is null ? Index : null }
        );
        if (job.AsDependency is not { } dependency)
            return;
        if (dependency.HasSucceeded)
            job.AsDependency = null;
        else
            Change(dependency, DependencyStatus.Pending, dependency.WasCancelled, null);
    }

    private void DependencyLost(ModelJob job)
    {
        if (job.AsDependency is not { IsFinal: false } dependency)
            return;
        if (dependency.Status == DependencyStatus.Pending)
            (dependency.Failure, dependency.DependsOnRejection) = (default, false);
        Change(dependency, DependencyStatus.Lost, dependency is { Status: DependencyStatus.Failed, WasCancelled: true }, null);
    }

    /// <summary>Unlinks a removed job, both as a dependency and as a dependent.</summary>
    private void Unlink(ModelJob job)
    {
        DependencyLost(job);
        Detach(job);
    }

    private static void Detach(ModelJob job)
    {
        job.Unmet.Clear();
        foreach (ModelDependency dependency in job.Dependencies)
        {
            dependency.Dependents.Remove(job);
            dependency.Links.Remove((false, job.Sequence, 0));
            dependency.Links.Remove((false, job.Sequence, 1));
        }
    }

    private void Change(ModelDependency dependency, DependencyStatus status, bool wasCancelled, string? result)
    {
        dependency.Status = status;
        dependency.WasCancelled = wasCancelled;
        if (dependency.HasSucceeded)
            dependency.Result = result;
        if (dependency.LastNotified is null)
            _timers.Add((Now, NotifyDependents, dependency.Number, 0));
        dependency.LastNotified = (false, 0, 0);
    }

    /// <summary>
    /// Handles a dependency's timer: either stops retaining the dependency's outcome, or notifies the next dependent job or
    /// subscribed shard of its status.
    /// </summary>
    private void NotifyNext((long Time, int Kind, ulong Sequence, Int128 Key) due)
    {
        ModelDependency dependency = _dependencies[due.Sequence];
        if (due.Key == HoldEnds)
        {
            _timers.Remove(due);
            (dependency.HeldUntil, dependency.Holds) = (null, 0);
            return;
        }

        (bool IsRemote, ulong Dependent, int Shard) last = dependency.LastNotified!.Value;
        (bool IsRemote, ulong Dependent, int Shard) next = dependency
            .Links.GetViewBetween(last with { Shard = last.Shard + 1 }, (true, ulong.MaxValue, 0))
            .Min;
        if (next == default)
        {
            _timers.Remove(due);
            dependency.LastNotified = null;
            dependency.Job?.UndoneEnds.ForEach(end => end.NotifiedIndex ??= Index);
            return;
        }

        if (next.IsRemote)
        {
            NotifyShards(dependency, next);
            return;
        }

        dependency.LastNotified = next;
        if (dependency.IsFinal)
            dependency.Links.Remove(next);
        ModelJob job = _jobs[next.Dependent];
        if (dependency.HasSucceeded || (job.ToleratesFailure == (next.Shard == 1) && job.Unsettled.Contains(dependency)))
            Notify(job, dependency);
        else
            Coverage.Add("changes of a settled dependency");
    }

    private void Notify(ModelJob job, ModelDependency dependency)
    {
        if (!SettleClaims(job))
            return;
        bool hadFailed = job.Unmet.GetValueOrDefault(dependency) == DependencyStatus.Failed;
        JobState? end = dependency.Track(job);
        bool isReleased = job is { EndedBy: "release", Waits.Count: > 0, State: not JobState.Leased };
        bool hasNotStarted = !job.State.IsFinished() && (job.Attempt == 0 || isReleased);
        if (!job.AwaitsDependencies && hasNotStarted && dependency.Status == DependencyStatus.Pending)
        {
            RemoveFromLists(job);
            if (!job.HoldsGroupForWait)
                LeaveGroup(job);
            job.HasYieldedSlot = !job.HasGroupSlot;
            job.AwaitsDependencies = true;
            job.Reason = JobReason.Dependency;
            job.Version++;
            WaitUntil(job, job.RunAt, retry: false);
            job.IsReleasedHead = job.HasGroupSlot;
            OnJobChanged(job);
            Coverage.Add("waiting jobs blocked by a retried dependency");
        }
        else if (!job.AwaitsDependencies)
        {
            bool wasRetried = hadFailed && dependency.Status is DependencyStatus.Pending or DependencyStatus.Succeeded;
            if (wasRetried && job is { EndedByDependency: true, DependsOnRejection: false })
            {
                Coverage.AddLongJob(job, "revival");
                Coverage.Add(
                    MakeReadyAgain(job) == ResultCode.Ok
                        ? "jobs that were retried with their dependency"
                        : "jobs that could not be retried with their dependency"
                );
            }

            Retention.Reconsider(job);
            if (
                job.AsDependency is not { Status: DependencyStatus.Failed } own
                || own.DependsOnRejection == job.DependsOnRejection
            )
                return;
            own.DependsOnRejection = job.DependsOnRejection;
            Change(own, own.Status, own.WasCancelled, null);
        }
        else if (end is { } state)
        {
            Finish(job, state, JobReason.Dependency);
            Coverage.AddLongJob(job, "failed dependency");
            Coverage.Add("jobs that ended because a dependency failed");
        }
        else if (job.Unmet.Count == 0)
        {
            Unblock(job);
            Coverage.Add("jobs unblocked by their dependencies");
        }
    }

    internal void Unblock(ModelJob job)
    {
        RemoveFromLists(job);
        job.AwaitsDependencies = false;
        job.Reason = JobReason.None;
        job.Version++;
        job.WaitedUntil = Now;
        bool keptGroupSlot = job.HasGroupSlot;
        WaitUntil(job, Math.Max(job.RunAt, Now), retry: false);
        job.IsReleasedHead = keptGroupSlot;
        Coverage.AddLongJob(job, "unblocking");
        OnJobChanged(job);
    }

    /// <summary>Updates the unmet dependencies of a retried job that tolerates failures, ahead of any notifications.</summary>
    private void Refresh(ModelJob job, bool force)
    {
        foreach (ModelDependency dependency in job.ToleratesFailure ? job.Unsettled : [])
        {
            if (force)
                job.Unmet.Remove(dependency);
            dependency.Track(job);
            if (job.Unmet.GetValueOrDefault(dependency) == DependencyStatus.Failed)
                Coverage.Add("retries that wait for a cancelled dependency");
        }
    }
}
