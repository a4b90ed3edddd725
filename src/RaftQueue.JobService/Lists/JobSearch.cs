using Microsoft.Extensions.Caching.Memory;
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
    /// <summary>The cache capacity across all searches, in results of about 32 bytes each.</summary>
    private const int MaxCachedResults = 16 * JobScan.MaxResults;

    /// <summary>The cache capacity that a suspended scan uses in addition to its results.</summary>
    private const int SuspendedScanSize = 256;

    private static readonly TimeSpan CacheLifetime = TimeSpan.FromMinutes(1);

    private readonly MemoryCache _cache = new(new MemoryCacheOptions { SizeLimit = MaxCachedResults });
    private readonly Lock _taking = new();

    public void Dispose() => _cache.Dispose();

    /// <summary>
    /// Returns the jobs after the cursor that match the filter, from the cache or a new scan. Returns
    /// null if this node can no longer serve reads.
    /// </summary>
    public async Task<FoundJobs?> FindAsync(
        SearchCriteria filter,
        IReadOnlyList<ShardId> shards,
        JobListCursor cursor,
        int limit,
        SearchPace pace,
        CancellationToken cancellationToken
    )
    {
        if (Take<FoundJobs>(KeyOf(filter, cursor with { ScanId = null })) is { } found)
            return found;
        (string, JobListCursor) key = KeyOf(filter, cursor);
        JobScan scan = Take<JobScan>(key) ?? new JobScan(node, filter, shards, cursor, limit);
        for (bool maySuspend = cursor.ScanId is not null; !scan.IsDone; )
        {
            if (maySuspend && pace.IsPageOver)
            {
                var suspended = new FoundJobs(default, IsComplete: false, scan.Progress);
                if (TrySuspend(key, scan))
                    return suspended;
                maySuspend = false;
            }

            await pace.WaitAsync(cancellationToken).ConfigureAwait(false);
            if (!await scan.TryStepAsync(cancellationToken).ConfigureAwait(false))
                return null;
        }

        return scan.Result();
    }

    /// <summary>
    /// Caches the search matches that follow <c>cursor</c>, so that the next page of the job listing needs no new scan.
    /// </summary>
    public void Cache(SearchCriteria filter, JobListCursor cursor, FoundJobs rest) =>
        _cache.Set(
            KeyOf(filter, cursor with { ScanId = null }),
            rest,
            new MemoryCacheEntryOptions { Size = rest.Positions.Length, AbsoluteExpirationRelativeToNow = CacheLifetime }
        );

    private static (string Filter, JobListCursor Behind) KeyOf(SearchCriteria filter, JobListCursor cursor) =>
        (filter.CacheKey, cursor with { Job = cursor.Job with { Job = cursor.Job.Job with { Slot = 0 } } });

    /// <summary>
    /// Keeps an incomplete scan for the client's next request. Returns false if the cache is full, in which case the scan must
    /// continue in this request, or it would never end.
    /// </summary>
    private bool TrySuspend((string, JobListCursor) key, JobScan scan)
    {
        lock (_taking)
        {
            long size = scan.Count + SuspendedScanSize;
            _cache.Set(key, scan, new MemoryCacheEntryOptions { Size = size, AbsoluteExpirationRelativeToNow = CacheLifetime });
            return _cache.TryGetValue(key, out _);
        }
    }

    /// <summary>Removes a cached value and returns it. Of several concurrent requests, only one receives it.</summary>
    private T? Take<T>((string, JobListCursor) key)
        where T : class
    {
        lock (_taking)
        {
            if (!_cache.TryGetValue(key, out object? value) || value is not T taken)
                return null;
            _cache.Remove(key);
            return taken;
        }
    }
}

/// <summary>
/// Matching jobs in list order. If <paramref name="IsComplete"/> is false, more matches may follow the last one. If the scan was
/// suspended, there are no jobs yet, and <paramref name="Progress"/> is the fraction that is done.
/// </summary>
internal sealed record FoundJobs(ReadOnlyMemory<JobPosition> Positions, bool IsComplete, double? Progress = null);
