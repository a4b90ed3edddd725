using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P16: a bulk operation (purge, redrive or bulk change) processes jobs in enqueue order, and moved jobs arrive
/// in that order in any shard. How long an operation takes does not depend on the size of other operations. After a bulk cancel
/// is accepted, no client gets a new lease of a job that matched, unless that job itself was retried since. Needs the log, which
/// shows when an operation was accepted and what matched then.
/// </summary>
public static class BulkChecker
{
    public static void Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        IReadOnlyList<ShardGroundTruth> shards = record.Truth?.Shards ?? [];
        ILookup<string, ModelJob> copies = shards
            .SelectMany(shard => shard.Jobs)
            .Where(job => job.Origin is not null)
            .ToLookup(job => job.Origin!, StringComparer.Ordinal);
        foreach (ShardGroundTruth shard in shards)
        {
            foreach (ModelOperation operation in shard.Operations)
            {
                if (operation.Action == BulkAction.Cancel)
                    CheckNoNewLease(record, shard.Shard, operation);
                if (operation.Action == BulkAction.Move)
                    CheckArrivals(operation, copies);
            }

            int queueCount = shard.Jobs.Select(job => job.Queue).Concat(shard.Queues).Distinct().Count();
            CheckOrderAndPace(shard.Operations, queueCount);
        }
    }

    /// <summary>
    /// Checks that bulk operations process jobs in enqueue order and finish within a bounded number of ticks.
    /// </summary>
    /// <param name="operations">The bulk operations of one shard.</param>
    /// <param name="queueCount">The number of queues that the shard has ever had.</param>
    public static void CheckOrderAndPace(IEnumerable<ModelOperation> operations, int queueCount)
    {
        ArgumentNullException.ThrowIfNull(operations);
        foreach (ModelOperation operation in operations)
        {
            // The order in which a queue deletion removes jobs is not checked, because no client can observe it.
            List<ulong> order =
                operation.Type == CommandType.DeleteQueue ? [] : operation.Processed.ConvertAll(step => step.Sequence);
            Require.That(
                order.SequenceEqual(order.Order()),
                $"P16: {NameOf(operation)} processed jobs in the order {string.Join(' ', order)}"
            );

            // Compute an upper bound on the operation's duration in ticks. Every tick advances at least one running
            // operation by one step ("turn"), which finds a job, processes a job or finishes scanning a queue.
            long turns = (2L * operation.JobsInScope) + (operation.Queue is null ? queueCount : 1) + 2;
            Require.That(
                operation.Ticks <= turns * operation.MaxConcurrent,
                $"P16: {NameOf(operation)} took {operation.Ticks} ticks for {operation.JobsInScope} jobs"
            );
        }
    }

    public static void CheckArrivals(ModelOperation move, ILookup<string, ModelJob> copiesByOrigin)
    {
        ArgumentNullException.ThrowIfNull(move);
        ArgumentNullException.ThrowIfNull(copiesByOrigin);
        List<ulong> arrivals =
        [
            .. move
                .ChangedJobs.OrderBy(job => job.Sequence)
                .SelectMany(job =>
                    copiesByOrigin[ViewText.Reference(job.Sequence, job.Queue.Name)!].Select(copy => copy.Sequence)
                ),
        ];
        Require.That(
            arrivals.SequenceEqual(arrivals.Order()),
            $"P16: the jobs of {NameOf(move)} arrived as {string.Join(' ', arrivals)}"
        );
    }

    public static void CheckNoNewLease(RunRecord record, ShardId shard, ModelOperation cancel)
    {
        ArgumentNullException.ThrowIfNull(record);
        ArgumentNullException.ThrowIfNull(cancel);
        foreach (JobId job in cancel.Selected.Select(selected => new JobId(selected.Sequence, shard, 0)))
        {
            foreach ((Operation lease, Grant grant) in record.GrantsByJob[job])
            {
                if (grant.Fence <= cancel.FenceBefore)
                    continue;
                bool isRetried = record.MayHaveBeenRetriedDirectly(
                    job,
                    JobState.Dead,
                    new LogIndex(cancel.AcceptedAt),
                    lease.Index
                );
                Require.That(isRetried, $"P16: {grant} in {lease}, although {NameOf(cancel)} matched the job");
            }
        }
    }

    private static string NameOf(ModelOperation operation) =>
        $"operation {operation.Number} ({operation.Type}, {operation.Action}, accepted at {operation.AcceptedAt})";
}
