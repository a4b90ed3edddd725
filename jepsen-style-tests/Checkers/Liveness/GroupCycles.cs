using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>
/// Finds jobs that hold a group while they wait for a job that needs it, and checks that the cycle is one that may occur
/// (property P11). A cycle never spans shards, because a job waits only for children in its own shard.
/// </summary>
public static class GroupCycles
{
    /// <summary>Returns a job whose cancellation breaks a cycle, and why that cycle is allowed. Null if there is none.</summary>
    /// <param name="jobs">The jobs of a shard in which no job can run any more.</param>
    public static (ModelJob Holder, Exemption Exemption)? Find(IEnumerable<ModelJob> jobs)
    {
        ModelJob[] blocked = [.. jobs.Where(job => job.State == JobState.Blocked)];
        foreach (ModelJob version in blocked.Where(job => job.Reason == JobReason.Predecessor))
        {
            Require.That(
                !Reachable(version, Awaited).Contains(version),
                $"P11: job {version.Sequence} of queue {version.Queue.Name} waits for an earlier version, which waits for it"
            );
        }

        ModelJob[] holders = [.. jobs.Where(job => job is { HasGroupSlot: true, AwaitsDependencies: true })];
        foreach (ModelJob holder in holders)
        {
            // A fair group has as many waiting holders as slots only if it had several slots before they began to wait.
            bool isFair = holder.Queue.Settings.GroupConcurrency > 1;
            if (!(isFair ? Reachable(holder, Blockers) : Blockers(holder)).Contains(holder))
                continue;
            long sinceMs = isFair ? 0 : holder.Attempts[^1].StartedAt;
            Require.That(
                holder.Queue.FormerGroupConcurrency.Exists(former => former.Value > 1 && former.UntilMs >= sinceMs),
                $"P11: job {holder.Sequence} holds group {holder.Group} of queue {holder.Queue.Name} while it waits for a job "
                    + $"that needs it, although groupConcurrency was not lowered"
            );
            return (holder, Exemption.LoweredGroupConcurrency);
        }

        return Array.Find(holders, holder => Reachable(holder, Blockers).Contains(holder)) is { } unrelated
            ? (unrelated, Exemption.GroupCycle)
            : null;

        IEnumerable<ModelJob> Blockers(ModelJob waiting) =>
            Reachable(waiting, Awaited)
                .Where(job => job is { State: JobState.Blocked, Reason: JobReason.None })
                .SelectMany(job => holders.Where(holder => holder.Queue == job.Queue && holder.Group == job.Group));

        IEnumerable<ModelJob> Awaited(ModelJob job) =>
            job switch
            {
                { State: not JobState.Blocked } => [],
                { Reason: JobReason.Predecessor } => blocked.Where(other =>
                    other is { WindowEnd: null, IsExternal: false, Origin: null }
                    && (other.Queue, other.Key) == (job.Queue, job.Key)
                    && other.Sequence < job.Sequence
                ),
                _ => job.Unmet.Keys.Select(dependency => dependency.Job).OfType<ModelJob>(),
            };
    }

    private static HashSet<ModelJob> Reachable(ModelJob start, Func<ModelJob, IEnumerable<ModelJob>> next)
    {
        var found = new HashSet<ModelJob>();
        for (var open = new Stack<ModelJob>([start]); open.TryPop(out ModelJob? job); )
        {
            foreach (ModelJob other in next(job).Where(found.Add))
                open.Push(other);
        }

        return found;
    }
}
