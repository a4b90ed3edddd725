using System.Buffers.Binary;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Lists jobs in pages: oldest first, newest first, or in the order of their states. Thread-safe.</summary>
public sealed class JobLists(Node node) : IDisposable
{
    /// <summary>The approximate maximum size of a page. The job that crosses this size is the last one included.</summary>
    private const int PageBytes = 1024 * 1024;

    /// <summary>
    /// The maximum number of jobs per state machine read. It is small because a read blocks the applying of log entries.
    /// </summary>
    private const int JobsPerRead = 100;

    /// <summary>The number of reads after which a walk responds with what it has found, so that its client can stop.</summary>
    private const int MaxWalkStepsPerPage = 128;

    private readonly JobSearch _search = new(node);
    private readonly SemaphoreSlim _textSearchTurns = new(1);

    public void Dispose()
    {
        _search.Dispose();
        _textSearchTurns.Dispose();
    }

    /// <summary>
    /// Waits until this node's state is current enough for the requested read consistency. The pages of the job listing are then
    /// read from that state.
    /// </summary>
    public Task<ReadOutcome[]> CatchUpAsync(Caller caller, JobQuery query, ReadConsistency consistency) =>
        Task.WhenAll(ShardsOf(caller, query).Select(shard => CatchUpAsync(shard, consistency).AsTask()));

    internal ValueTask<ReadOutcome> CatchUpAsync(ShardId shard, ReadConsistency consistency) =>
        node.ReadAsync(shard, consistency, 0, static (_, _, _) => true);

    /// <summary>Returns the next page after a cursor, or null if this node can no longer serve reads.</summary>
    public async Task<JobPage?> ReadAsync(
        Caller caller,
        JobQuery query,
        JobListCursor after,
        int limit,
        CancellationToken cancellationToken
    )
    {
        SearchCriteria criteria = CriteriaOf(caller, query);
        IReadOnlyList<ShardId> shards = ShardsOf(caller, query);
        using SearchPace pace = PaceOf(criteria);
        if (
            await _search.FindAsync(criteria, shards, after, limit, pace, cancellationToken).ConfigureAwait(false)
            is not { } found
        )
            return null;
        if (found.Progress is not null)
            return new JobPage([], after.Job, found.Progress);
        var parts = new List<(ShardId Shard, ReadOnlyMemory<byte> Jobs)>();
        ReadOnlyMemory<JobPosition> positions = found.Positions;
        for (int bytes = 0; limit > 0 && positions.Length > 0 && bytes < PageBytes; )
        {
            await pace.WaitAsync(cancellationToken).ConfigureAwait(false);
            ReadOnlyMemory<JobPosition> next = SameShardPrefix(positions, JobsPerRead);
            ReadOutcome read = await node.ReadAsync(
                    next.Span[0].Shard,
                    ReadConsistency.Stale,
                    (criteria, query.Parts, next, limit),
                    static (store, request, into) => WriteJobs(store, request, into),
                    cancellationToken
                )
                .ConfigureAwait(false);
            if (!read.Decided)
                return null;
            positions = positions[BinaryPrimitives.ReadInt32LittleEndian(read.Result.Span)..];
            limit -= BinaryPrimitives.ReadInt32LittleEndian(read.Result.Span[sizeof(int)..]);
            parts.Add((read.Shard, read.Result[(2 * sizeof(int))..]));
            bytes += read.Result.Length;
            if (pace.IsPageOver)
                break;
        }

        int done = found.Positions.Length - positions.Length;
        if (done == 0 || (positions.IsEmpty && found.IsComplete))
            return new JobPage(parts, Next: null);
        JobPosition last = found.Positions.Span[done - 1];
        if (!positions.IsEmpty)
            _search.Cache(criteria, after with { Job = last }, found with { Positions = positions });
        return new JobPage(parts, last);
    }

    /// <summary>Like <see cref="ReadAsync"/>, in the order of the queues' own lists. The query must not name a tree.</summary>
    public async Task<WalkPage?> WalkAsync(
        Caller caller,
        JobQuery query,
        WalkCursor from,
        int limit,
        CancellationToken cancellationToken
    )
    {
        SearchCriteria criteria = CriteriaOf(caller, query);
        using SearchPace pace = PaceOf(criteria);
        var parts = new List<(ShardId Shard, ReadOnlyMemory<byte> Jobs)>();
        (int bytes, int steps) = (0, 0);
        foreach (ShardId shard in ShardsOf(caller, query).Where(shard => shard.Value >= from.Shard.Value))
        {
            for (WalkPosition? next = shard == from.Shard ? from.Position : default; next is { } at; steps++)
            {
                if (limit == 0 || bytes >= PageBytes || steps == MaxWalkStepsPerPage || pace.IsPageOver)
                    return new WalkPage(parts, new WalkCursor(shard, at));
                await pace.WaitAsync(cancellationToken).ConfigureAwait(false);
                WalkStep step = default;
                ReadOutcome read = await node.ReadAsync(shard, ReadConsistency.Stale, 0, Write, cancellationToken)
                    .ConfigureAwait(false);
                if (!read.Decided || step.IsLost)
                    return read.Decided ? new WalkPage([], Next: null, IsLost: true) : null;
                parts.Add((shard, read.Result));
                (next, limit, bytes) = (step.Next, limit - step.Jobs, bytes + read.Result.Length);

                bool Write(JobStore store, int unused, PooledBuffer into)
                {
                    step = store.Lists.Write(criteria.Decode(), at, query.Parts, limit, PageBytes - bytes, into);
                    return true;
                }
            }
        }

        return new WalkPage(parts, Next: null);
    }

    internal static SearchCriteria CriteriaOf(Caller caller, JobQuery query) =>
        new(query.Filter, caller.Queues)
        {
            HoldsLimit = query.HoldsLimit,
            Tree = query.Tree,
            OnlyExternal = query.FindsExternalByKey,
        };

    internal SearchPace PaceOf(SearchCriteria criteria) => new(criteria.Decode().HasText ? _textSearchTurns : null, node.Clock);

    internal IReadOnlyList<ShardId> ShardsOf(Caller caller, JobQuery query)
    {
        if (query.Queue.Length > 0)
            caller.RequireQueue(query.Queue);
        JobFilter filter = new SearchCriteria(query.Filter, caller.Queues).Decode();
        if (query.FindsExternalByKey && filter.UniqueKey.IsEmpty)
            caller.Require(Roles.Read, "Listing jobs without a uniqueKey");
        if (filter.SearchesPayloads)
            caller.RequirePayloadSearch();
        return node.ShardsOf(query.Tree is null ? query.Queue : []);
    }

    /// <summary>
    /// Returns the leading job positions that belong to the same shard as the first one, at most <c>maxCount</c>.
    /// </summary>
    private static ReadOnlyMemory<JobPosition> SameShardPrefix(ReadOnlyMemory<JobPosition> positions, int maxCount)
    {
        int count = 1;
        while (count < Math.Min(maxCount, positions.Length) && positions.Span[count].Shard == positions.Span[0].Shard)
            count++;
        return positions[..count];
    }

    /// <summary>
    /// Reads the jobs at the given positions for a page of a listing, until the page is full. Writes the number of positions that
    /// were examined, the number of jobs that still match the filter, and then those jobs.
    /// </summary>
    private static bool WriteJobs(
        JobStore store,
        (SearchCriteria Criteria, JobParts Parts, ReadOnlyMemory<JobPosition> Places, int Limit) request,
        PooledBuffer into
    )
    {
        ReadOnlySpan<JobPosition> positions = request.Places.Span;
        into.Write(stackalloc byte[2 * sizeof(int)]);
        JobFilter filter = request.Criteria.Decode();
        int examined = 0;
        int matching = 0;
        long textWorkBefore = store.TextWork;
        while (examined < positions.Length && matching < request.Limit && into.Length < PageBytes)
        {
            JobPosition position = positions[examined++];
            var id = new JobId(position.Job.Sequence, position.Shard, position.Job.Slot);
            if (store.TryWriteListed(filter, id, request.Parts, new MessagePackWriter(into)))
                matching++;
            if (filter.HasText && store.IsTextStepOver(textWorkBefore))
                break;
        }

        BinaryPrimitives.WriteInt32LittleEndian(into.Patch(0, sizeof(int)), examined);
        BinaryPrimitives.WriteInt32LittleEndian(into.Patch(sizeof(int), sizeof(int)), matching);
        return true;
    }
}
