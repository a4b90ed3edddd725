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
    private const int MostFound = 65_536;

    /// <summary>The cache capacity across all searches, in results of about 32 bytes each.</summary>
    private const int MostKept = 16 * MostFound;

    private static readonly TimeSpan KeptFor = TimeSpan.FromMinutes(1);

    private readonly MemoryCache _kept = new(new MemoryCacheOptions { SizeLimit = MostKept });

    public void Dispose() => _kept.Dispose();

    /// <summary>Returns the matches, or null if this node can no longer serve reads.</summary>
    /// <param name="filter">An encoded <see cref="JobFilter"/>.</param>
    /// <param name="shards">The shards to search.</param>
    /// <param name="behind">The end of the previous page.</param>
    /// <param name="cancel">Cancels the search.</param>
    public async Task<FoundJobs?> FindAsync(byte[] filter, IReadOnlyList<ShardId> shards, ListPlace behind, CancellationToken cancel)
    {
        (string, ListPlace) key = KeyOf(filter, behind);
        if (!_kept.TryGetValue(key, out FoundJobs? found)) return await LookAsync(filter, shards, behind, cancel).ConfigureAwait(false);
        _kept.Remove(key);
        return found;
    }

    /// <summary>Caches the remaining matches for the page that starts after the given cursor.</summary>
    public void Keep(byte[] filter, ListPlace behind, FoundJobs rest) =>
        _kept.Set(KeyOf(filter, behind), rest, new MemoryCacheEntryOptions { Size = rest.Places.Length, AbsoluteExpirationRelativeToNow = KeptFor });

    private static (string Filter, ListPlace Behind) KeyOf(byte[] filter, ListPlace behind) =>
        (Convert.ToBase64String(filter), behind with { Job = behind.Job with { Job = behind.Job.Job with { Slot = 0 } } });

    private async Task<FoundJobs?> LookAsync(byte[] filter, IReadOnlyList<ShardId> shards, ListPlace behind, CancellationToken cancel)
    {
        var found = new List<JobPlace>();
        JobPlace after = behind.NewestFirst ? default : behind.Job;
        JobPlace before = behind.NewestFirst ? behind.Job : JobPlace.End;
        bool isAll = true;
        foreach (ShardId shard in shards)
        {
            long from = 0;
            do
            {
                var look = new Look(filter, after.In(shard), before.In(shard), from);
                ReadOutcome read = await node.ReadAsync(shard, ReadConsistency.Stale, look, static (store, part, into) => part.Run(store, into), cancel).ConfigureAwait(false);
                if (!read.Decided) return null;
                from = BinaryPrimitives.ReadInt64LittleEndian(read.Result.Span);
                foreach (ListedJob job in MemoryMarshal.Cast<byte, ListedJob>(read.Result.Span[sizeof(long)..])) found.Add(new JobPlace(shard, job));
                if (found.Count >= 2 * MostFound) KeepNext();
            }
            while (from != 0);
        }

        KeepNext();
        return new FoundJobs(found.ToArray(), isAll);

        void KeepNext()
        {
            found.Sort(behind.NewestFirst ? static (one, other) => other.CompareTo(one) : static (one, other) => one.CompareTo(other));
            if (found.Count <= MostFound) return;
            found.RemoveRange(MostFound, found.Count - MostFound);
            isAll = false;
            if (behind.NewestFirst) after = found[^1];
            else before = found[^1];
        }
    }

    private sealed record Look(byte[] Filter, ListedJob After, ListedJob Before, long From)
    {
        public bool Run(JobStore store, PooledBuffer into)
        {
            into.Write(stackalloc byte[sizeof(long)]);
            Invariant.That(JobFilter.TryRead(Filter, out JobFilter filter), "a locally encoded filter can be read");
            long next = store.FindJobs(filter, After, Before, From, into);
            BinaryPrimitives.WriteInt64LittleEndian(into.Patch(0, sizeof(long)), next);
            return true;
        }
    }
}

/// <summary>Matching jobs in list order. If <paramref name="IsAll"/> is false, more matches may follow the last one.</summary>
internal sealed record FoundJobs(ReadOnlyMemory<JobPlace> Places, bool IsAll);
