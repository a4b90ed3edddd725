using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Reads the jobs that are connected through parents and dependencies. Thread-safe.</summary>
public sealed class FlowService(Node node)
{
    /// <summary>Finds the flow of a job, in steps between which the apply loop does other work.</summary>
    /// <returns>
    /// The last read of each shard, and the flow, which is valid only if all of those reads are decided. <c>Jobs</c> is empty if
    /// the job does not exist.
    /// </returns>
    public async Task<(ReadOutcome[] Reads, List<FlowJob> Jobs, bool IsTruncated)> ReadAsync(
        Caller caller,
        JobId job,
        ReadConsistency consistency,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(caller);
        var walk = new FlowWalk(job, node.Shards.Count, caller.Queues);
        var reads = new Dictionary<ShardId, ReadOutcome>();
        while (walk.TryNextShard(out ShardId shard))
        {
            // The first read of a shard brings it up to date.
            ReadConsistency needed = reads.ContainsKey(shard) ? ReadConsistency.Stale : consistency;
            ReadOutcome read = await node.ReadAsync(shard, needed, walk, Advance, cancellationToken).ConfigureAwait(false);
            if (!read.Decided)
                return ([read], [], false);
            reads[shard] = read;
        }

        List<FlowJob> jobs = walk.ToList();
        if (jobs.Count == 0 && walk.HasHiddenJobs)
            throw caller.Outside("The job");
        return ([.. reads.Values.OrderBy(static read => read.Shard.Value)], jobs, walk.IsTruncated);
    }

    private static bool Advance(JobStore store, FlowWalk walk, MessagePack.PooledBuffer into)
    {
        store.Advance(walk);
        return true;
    }
}
