using System.Buffers.Binary;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>
/// Finds the token of a worker's lease, for a protocol whose workers do not send one. The search reflects every command that
/// completed on any node before it began. If the job is leased again afterwards, the token's fence makes it invalid. Thread-safe.
/// </summary>
public sealed class LeaseSearch(Node node)
{
    /// <summary>The maximum number of jobs per read. It is small because a read blocks the applying of log entries.</summary>
    private const int JobsPerRead = 32;

    private const int ActiveStates = 1 << (int)JobState.Leased;
    private const int ExpiredStates = (1 << (int)JobState.Scheduled) | (1 << (int)JobState.Ready) | (1 << (int)JobState.Dead);

    /// <summary>Returns an active lease that matches the query, or else an expired one that can still be finished.</summary>
    public async Task<FoundLease> FindAsync(Caller caller, LeaseQuery query) =>
        await SearchAsync(caller, query, isExpired: false).ConfigureAwait(false)
        ?? await SearchAsync(caller, query, isExpired: true).ConfigureAwait(false)
        ?? new FoundLease(Token: null);

    /// <summary>Returns null if the search completed without a match, as do the methods that it calls.</summary>
    private async Task<FoundLease?> SearchAsync(Caller caller, LeaseQuery query, bool isExpired)
    {
        FoundLease? found = query.Hint is { } hint
            ? await ExamineAsync(caller, query, isExpired, [hint], ReadConsistency.Linearizable).ConfigureAwait(false)
            : null;
        for (int shard = 0; found is null && shard < node.Shards.Count; shard++)
            found = await ScanAsync(caller, query, isExpired, new ShardId((ushort)shard)).ConfigureAwait(false);
        return found;
    }

    private async Task<FoundLease?> ScanAsync(Caller caller, LeaseQuery query, bool isExpired, ShardId shard)
    {
        var filter = new SearchCriteria(FilterOf(query.Worker, isExpired), caller.Queues);
        long from = 0;
        do
        {
            // The first step waits until this node's state is current, so the remaining reads need no confirmation.
            ReadOutcome read = await node.ReadAsync(
                    shard,
                    from == 0 ? ReadConsistency.Linearizable : ReadConsistency.Stale,
                    new JobScan.Step(filter, default, JobPosition.End.In(shard), from),
                    static (store, step, into) => step.Run(store, into)
                )
                .ConfigureAwait(false);
            if (!read.Decided)
                return new FoundLease(Token: null, read);
            from = BinaryPrimitives.ReadInt64LittleEndian(read.Result.Span);
            ListedJob[] jobs = JobScan.Step.JobsOf(read).ToArray();
            foreach (JobId[] ids in jobs.Select(job => new JobId(job.Sequence, shard, job.Slot)).Chunk(JobsPerRead))
            {
                if (await ExamineAsync(caller, query, isExpired, ids, ReadConsistency.Stale).ConfigureAwait(false) is { } found)
                    return found;
            }
        } while (from != 0);

        return null;
    }

    /// <summary>Reads the leases of jobs that belong to one shard, and returns the first that matches.</summary>
    private async Task<FoundLease?> ExamineAsync(
        Caller caller,
        LeaseQuery query,
        bool isExpired,
        JobId[] ids,
        ReadConsistency consistency
    )
    {
        ReadOutcome read = await node.ReadAsync(
                ids[0].Shard,
                consistency,
                (ids, query.Worker, caller.Queues, isExpired),
                static (store, request, into) =>
                {
                    var writer = new MessagePackWriter(into);
                    foreach (JobId id in request.ids)
                    {
                        if (!store.TryWriteLease(id, request.Worker, request.Queues, request.isExpired, writer))
                            writer.WriteNil();
                    }

                    return true;
                }
            )
            .ConfigureAwait(false);
        if (!read.Decided)
            return new FoundLease(Token: null, read);
        var leases = new MessagePackReader(read.Result.Span);
        foreach (JobId id in ids)
        {
            if (leases.TryReadNil())
                continue;
            ReadOnlySpan<byte> content = default;
            bool isRead = leases.TryReadUInt64(out ulong fence) && (leases.TryReadNil() || leases.TryReadRaw(out content));
            Invariant.That(isRead, "a job's lease can be read");
            if (query.Matches(id, content))
                return new FoundLease(new LeaseToken(id, fence));
        }

        return null;
    }

    private static byte[] FilterOf(byte[] worker, bool isExpired)
    {
        using var filter = new PooledBuffer(512);
        new JobFilter { States = isExpired ? ExpiredStates : ActiveStates, Worker = worker }.Write(new MessagePackWriter(filter));
        return filter.WrittenSpan.ToArray();
    }
}
