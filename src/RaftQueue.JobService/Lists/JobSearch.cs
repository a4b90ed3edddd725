using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Caching.Memory;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>
/// Finds the jobs after a cursor that match a filter, oldest or newest first. This may require scanning all records, so the
/// matches beyond the current page are cached for the following pages. On another node, or after the cache expires, the scan is
/// repeated.
/// </summary>
internal sealed class JobSearch(Node node) : IDisposable
{
    /// <summary>
    /// The maximum number of results of one scan. If more jobs match, the scan is repeated when the reader reaches the end.
    /// </summary>
    private const int MaxResults = 65_536;

    /// <summary>The cache capacity across all searches, in results of about 32 bytes each.</summary>
    private const int MaxCachedResults = 16 * MaxResults;

    private static readonly TimeSpan CacheLifetime = TimeSpan.FromMinutes(1);

    private readonly MemoryCache _cache = new(new MemoryCacheOptions { SizeLimit = MaxCachedResults });

    public void Dispose() => _cache.Dispose();

    /// <summary>
    /// Returns the jobs after the cursor that match the filter, from the cache or a new scan. Returns
    /// null if this node can no longer serve reads.
    /// </summary>
    public async Task<FoundJobs?> FindAsync(
        SearchCriteria filter,
        IReadOnlyList<ShardId> shards,
        JobListCursor cursor,
        CancellationToken cancellationToken
    )
    {
        (string, JobListCursor) key = KeyOf(filter, cursor);
        if (!_cache.TryGetValue(key, out FoundJobs? found))
            return await ScanAsync(filter, shards, cursor, cancellationToken).ConfigureAwait(false);
        _cache.Remove(key);
        return found;
    }

    /// <summary>
    /// Caches the search matches that follow <c>cursor</c>, so that the next page of the job listing needs no new scan.
    /// </summary>
    public void Cache(SearchCriteria filter, JobListCursor cursor, FoundJobs rest) =>
        _cache.Set(
            KeyOf(filter, cursor),
            rest,
            new MemoryCacheEntryOptions { Size = rest.Positions.Length, AbsoluteExpirationRelativeToNow = CacheLifetime }
        );

    private static (string Filter, JobListCursor Behind) KeyOf(SearchCriteria filter, JobListCursor cursor) =>
        (filter.CacheKey, cursor with { Job = cursor.Job with { Job = cursor.Job.Job with { Slot = 0 } } });

    private async Task<FoundJobs?> ScanAsync(
        SearchCriteria filter,
        IReadOnlyList<ShardId> shards,
        JobListCursor cursor,
        CancellationToken cancellationToken
    )
    {
        var found = new List<JobPosition>();
        JobPosition after = cursor.NewestFirst ? default : cursor.Job;
        JobPosition before = cursor.NewestFirst ? cursor.Job : JobPosition.End;
        bool isComplete = true;
        foreach (ShardId shard in shards)
        {
            long from = 0;
            do
            {
                var step = new ScanStep(filter, after.In(shard), before.In(shard), from);
                ReadOutcome read = await node.ReadAsync(
                        shard,
                        ReadConsistency.Stale,
                        step,
                        static (store, part, into) => part.Run(store, into),
                        cancellationToken
                    )
                    .ConfigureAwait(false);
                if (!read.Decided)
                    return null;
                from = BinaryPrimitives.ReadInt64LittleEndian(read.Result.Span);
                foreach (ListedJob job in MemoryMarshal.Cast<byte, ListedJob>(read.Result.Span[sizeof(long)..]))
                    found.Add(new JobPosition(shard, job));
                if (found.Count >= 2 * MaxResults)
                    SortAndTruncate();
            } while (from != 0);
        }

        SortAndTruncate();
        return new FoundJobs(found.ToArray(), isComplete);

        void SortAndTruncate()
        {
            found.Sort(
                cursor.NewestFirst ? static (one, other) => other.CompareTo(one) : static (one, other) => one.CompareTo(other)
            );
            if (found.Count <= MaxResults)
                return;
            found.RemoveRange(MaxResults, found.Count - MaxResults);
            isComplete = false;
            if (cursor.NewestFirst)
                after = found[^1];
            else
                before = found[^1];
        }
    }

    internal sealed record ScanStep(SearchCriteria Filter, ListedJob After, ListedJob Before, long From)
    {
        public bool Run(JobStore store, PooledBuffer into)
        {
            into.Write(stackalloc byte[sizeof(long)]);
            long next = store.FindJobs(Filter.Decode(), After, Before, From, into);
            BinaryPrimitives.WriteInt64LittleEndian(into.Patch(0, sizeof(long)), next);
            return true;
        }
    }
}

/// <summary>
/// Matching jobs in list order. If <paramref name="IsComplete"/> is false, more matches may follow the last one.
/// </summary>
internal sealed record FoundJobs(ReadOnlyMemory<JobPosition> Positions, bool IsComplete);
