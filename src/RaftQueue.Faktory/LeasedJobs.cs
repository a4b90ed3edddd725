using Microsoft.Extensions.Caching.Memory;
using RaftQueue.Faktory.WorkUnits;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Faktory;

/// <summary>
/// Finds a job's lease by its Faktory job id (<c>jid</c>), which is the only identifier that a worker sends with ACK or FAIL.
/// Leases granted by this process are cached. Those granted by another node, or before a restart, are found by scanning the
/// leased jobs. Thread-safe.
/// </summary>
internal sealed class LeasedJobs(RetryingRequests requests) : IDisposable
{
    /// <summary>The cache capacity, at about 300 bytes per entry. Leases that do not fit are found by scanning.</summary>
    private const int MaxCachedLeases = 100_000;

    private const int JobsPerPage = 1000;

    /// <summary>How long a lease stays cached after it expires, because a slow worker may still finish the job.</summary>
    private static readonly TimeSpan RetentionAfterExpiry = TimeSpan.FromHours(1);

    private readonly MemoryCache _cache = new(new MemoryCacheOptions { SizeLimit = MaxCachedLeases });

    public void Dispose() => _cache.Dispose();

    public void Add(FetchedJob job, byte[] worker) =>
        _cache.Set(
            job.Jid,
            new Lease(job.Token, worker),
            new MemoryCacheEntryOptions
            {
                Size = 1,
                AbsoluteExpirationRelativeToNow = TimeSpan.FromMilliseconds(job.ReserveMs) + RetentionAfterExpiry,
            }
        );

    public void Remove(string jid) => _cache.Remove(jid);

    /// <summary>
    /// Returns the lease token, or null if the worker has not leased a job with this <c>jid</c>. <paramref name="worker"/> is
    /// empty if the client did not identify itself.
    /// </summary>
    /// <exception cref="FaktoryException">There is no leader.</exception>
    public async ValueTask<LeaseToken?> FindAsync(Caller caller, string jid, byte[] worker)
    {
        if (_cache.TryGetValue(jid, out Lease? lease) && (worker.Length == 0 || worker.AsSpan().SequenceEqual(lease!.Worker)))
            return lease!.Token;
        var query = new JobQuery(FilterOf(worker), [], JobParts.TagsAndHeaders);
        // Job listings read this node's own state, which may not include the lease yet.
        if (!await requests.TryCatchUpAsync(caller, CancellationToken.None))
            throw new FaktoryException(FaktoryException.NoLeader);
        for (JobPosition? next = default(JobPosition); next is { } cursor; )
        {
            JobPage? page = await requests.Services.Lists.ReadAsync(
                caller,
                query,
                new JobListCursor(cursor, NewestFirst: false),
                JobsPerPage,
                CancellationToken.None
            );
            if (page is null)
                throw new FaktoryException(FaktoryException.NoLeader);
            foreach ((ShardId shard, ReadOnlyMemory<byte> jobs) in page.Parts)
            {
                if (Find(jid, shard, jobs.Span) is { } found)
                    return found;
            }

            next = page.Next;
        }

        return null;
    }

    /// <summary>A cached lease.</summary>
    /// <param name="Worker">
    /// The id of the worker that holds the lease. It is checked so that a slow worker that held the job earlier cannot finish it
    /// with this lease.
    /// </param>
    private sealed record Lease(LeaseToken Token, byte[] Worker);

    private static byte[] FilterOf(byte[] worker)
    {
        using var filter = new PooledBuffer(512);
        new JobFilter { States = 1 << (int)JobState.Leased, Worker = worker }.Write(new MessagePackWriter(filter));
        return filter.WrittenSpan.ToArray();
    }

    private static LeaseToken? Find(string jid, ShardId shard, ReadOnlySpan<byte> jobs)
    {
        for (int start = 0; start < jobs.Length; )
        {
            var reader = new MessagePackReader(jobs[start..]);
            Invariant.That(JobView.TryRead(ref reader, out JobView job), "a job in a listing can be read");
            start += reader.Position;
            var id = new JobId(job.Sequence, shard, job.Slot);
            using System.Text.Json.JsonDocument? fields = PreservedFields.Find(job.Content);
            if (job.HasLease && PreservedFields.JidOf(fields, id) == jid)
                return new LeaseToken(id, job.LeaseFence);
        }

        return null;
    }
}
