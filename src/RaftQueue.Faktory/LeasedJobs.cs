using System.Text.Json;
using Microsoft.Extensions.Caching.Memory;
using RaftQueue.Faktory.WorkUnits;
using RaftQueue.Jobs;
using RaftQueue.JobService;

namespace RaftQueue.Faktory;

/// <summary>
/// Finds a job's lease by its Faktory job id (<c>jid</c>), which is the only identifier that a worker sends with ACK or FAIL.
/// The ids of the jobs that this process delivered are cached to avoid a search. Their leases are always read from the cluster,
/// because another node may have finished the job, leased it again, or leased another job with the same <c>jid</c>. Thread-safe.
/// </summary>
internal sealed class LeasedJobs(RetryingRequests requests) : IDisposable
{
    /// <summary>The cache capacity, at about 300 bytes per entry.</summary>
    private const int MaxCachedJobs = 100_000;

    /// <summary>How long a job stays cached after its lease expires, because a slow worker may still finish it.</summary>
    private static readonly TimeSpan RetentionAfterExpiry = TimeSpan.FromHours(1);

    private readonly MemoryCache _cache = new(new MemoryCacheOptions { SizeLimit = MaxCachedJobs });

    public void Dispose() => _cache.Dispose();

    public void Add(FetchedJob job) =>
        _cache.Set(
            job.Jid,
            job.Token.Job,
            new MemoryCacheEntryOptions
            {
                Size = 1,
                AbsoluteExpirationRelativeToNow = TimeSpan.FromMilliseconds(job.ReserveMs) + RetentionAfterExpiry,
            }
        );

    public void Remove(string jid) => _cache.Remove(jid);

    /// <summary>Returns the token of the worker's active or expired lease on this <c>jid</c>, or null if it has none.</summary>
    /// <exception cref="FaktoryException">The cluster's state cannot be read, or this node is stray.</exception>
    public async ValueTask<LeaseToken?> FindAsync(Caller caller, string jid, byte[] worker)
    {
        var query = new LeaseQuery(worker, HasJid, _cache.TryGetValue(jid, out JobId cached) ? cached : null);
        FoundLease found = await requests.FindLeaseAsync(caller, query, CancellationToken.None);
        if (found.FailedRead is { } read)
            throw FaktoryException.Of(read, requests.IsStopping);
        return found.Token is null && requests.Services.IsStray
            ? throw new FaktoryException(FaktoryException.Stray)
            : found.Token;

        bool HasJid(JobId id, ReadOnlySpan<byte> content)
        {
            using JsonDocument? fields = PreservedFields.Find(content);
            return PreservedFields.JidOf(fields, id) == jid;
        }
    }
}
