using RaftQueue.Jobs;
using RaftQueue.Pages;

namespace RaftQueue.Runtime;

/// <summary>Reads the usage of a node's bounds. The loops keep running, so the values are not from a single instant.</summary>
internal static class CapacityReader
{
    /// <inheritdoc cref="Node.Capacity"/>
    public static List<BoundUsage> Read(NodeParts parts, int runningBackups, IEnumerable<BoundUsage> ofHost)
    {
        NodeShared node = parts.Shared;
        NodeOptions options = node.Options;
        BoundUsage[] all =
        [
            .. parts.Applies.SelectMany(shard => Read(node, shard).Select(usage => usage with { Shard = shard.Shard })),
            new(Bound.PendingRequests, node.Replies.Count, options.MaxPendingRequests),
            new(Bound.PendingRequestBytes, node.Replies.Bytes, options.MaxPendingBytes),
            new(Bound.PendingReads, node.Reads.Count, options.MaxOpenReads),
            new(Bound.WaitingLeaseBytes, parts.Shared.WaitingLeases.Bytes, options.MaxLeaseWaiterBytes),
            new(Bound.Backups, runningBackups, BackupService.MaxRunning),
            .. ofHost,
        ];
        return
        [
            .. all.Where(usage => usage.Limit > 0)
                .GroupBy(usage => usage.Bound)
                .Select(shards => shards.MaxBy(usage => (usage.IsReached, (double)usage.Used / usage.Limit))!)
                .Select(usage => usage with { IsReached = usage.IsReached || node.Rejections.Contains(usage.Bound) }),
        ];
    }

    private static BoundUsage[] Read(NodeShared node, ShardApply shard)
    {
        AppliedView applied = shard.Link.Applied;
        StateSize size = applied.Tables.State;
        int segments = node.Wal.SegmentsPinnedBy(shard.Shard);
        return
        [
            new(Bound.StateBytes, size.UsedBytes, size.MaxPages * PageStore.PageSize) { IsReached = size.IsFull },
            new(Bound.Queues, applied.Tables.Queues, applied.Settings.MaxQueues),
            new(Bound.Schedules, applied.Tables.Schedules, JobLimits.MaxSchedules),
            new(Bound.Limits, applied.Tables.Limits, JobLimits.MaxLimitSettings),
            new(Bound.TokenSecrets, applied.Tables.Secrets, JobLimits.MaxSecrets),
            new(Bound.RunningOperations, applied.Tables.RunningOperations, JobLimits.MaxRunningOperations),
            new(Bound.IdempotencyKeys, applied.IdempotencyKeys.Count, applied.IdempotencyKeys.Max)
            {
                IsReached = applied.Tables.RejectsKeys,
            },
            new(Bound.LogSegments, segments, Proposals.MaxPinnedSegments) { IsReached = segments > Proposals.MaxPinnedSegments },
            new(Bound.Proposals, shard.Replica.Proposals.Count, Proposals.MaxWaitingCommands),
            new(Bound.ProposalBytes, shard.Replica.Proposals.Bytes, Proposals.MaxWaitingBytes),
            new(Bound.WaitingLeases, shard.Leases.Count, node.Options.MaxLeaseWaiters),
        ];
    }
}
