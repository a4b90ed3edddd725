using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>Counts the jobs that a shard removes to make room, and warns of them hourly. Owned by the apply loop.</summary>
internal sealed class RemovalWarnings(NodeShared node, ShardId shard, ShardLink link)
{
    private const long IntervalMicroseconds = 3_600_000_000;

    private long _historyNotBefore;
    private long _failuresNotBefore;

    public void Record(ApplyOutput output)
    {
        link.JobsRemovedEarly += output.RemovedHistory.Count;
        link.FailedJobsRemoved += output.RemovedFailures.Count;
        if (output.RemovedHistory is [var queue, ..] && IsDue(ref _historyNotBefore))
            node.Log.Warning(
                $"shard {shard}: removed {link.JobsRemovedEarly} succeeded jobs early, most recently from queue "
                    + $"{Encoding.UTF8.GetString(queue)}, to make room for new work. To keep more history, raise MaxStateMiB or "
                    + "the queue's quota, or set keepMs."
            );
        if (output.RemovedFailures is [var failedIn, ..] && IsDue(ref _failuresNotBefore))
            node.Log.Warning(
                $"shard {shard}: removed {link.FailedJobsRemoved} failed jobs that were older than 14 days, most recently from "
                    + $"queue {Encoding.UTF8.GetString(failedIn)}, to make room for new work. Retry or delete the dead jobs, or "
                    + "raise MaxStateMiB or the queue's quota."
            );
    }

    private bool IsDue(ref long notBefore)
    {
        if (node.Clock.MonotonicMicroseconds < notBefore)
            return false;
        notBefore = node.Clock.MonotonicMicroseconds + IntervalMicroseconds;
        return true;
    }
}
