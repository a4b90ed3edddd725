using System.Buffers.Binary;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Lists jobs in pages, oldest or newest first. Thread-safe.</summary>
public sealed class JobLists(Node node) : IDisposable
{
    /// <summary>A page ends with the job that makes it reach this size.</summary>
    private const int PageBytes = 1024 * 1024;

    /// <summary>The number of jobs per read. No entries are applied during a read.</summary>
    private const int JobsPerRead = 100;

    private readonly JobSearch _search = new(node);

    public void Dispose() => _search.Dispose();

    /// <summary>
    /// Waits until the local state satisfies the requested consistency. The pages are then read from the local state.
    /// </summary>
    public Task<ReadOutcome[]> CatchUpAsync(JobQuery what, ReadConsistency consistency) => Task.WhenAll(
        node.ShardsOf(what.Queue).Select(shard => node.ReadAsync(shard, consistency, 0, static (_, _, _) => true).AsTask()));

    /// <summary>Returns the next page after a cursor, or null if this node can no longer serve reads.</summary>
    public async Task<JobPage?> ReadAsync(JobQuery what, ListPlace behind, int limit, CancellationToken cancel)
    {
        if (await _search.FindAsync(what.Filter, node.ShardsOf(what.Queue), behind, cancel).ConfigureAwait(false) is not { } found) return null;
        var parts = new List<(ShardId Shard, ReadOnlyMemory<byte> Jobs)>();
        ReadOnlyMemory<JobPlace> places = found.Places;
        for (int bytes = 0; limit > 0 && places.Length > 0 && bytes < PageBytes;)
        {
            ReadOnlyMemory<JobPlace> next = OfOneShard(places, Math.Min(limit, JobsPerRead));
            ReadOutcome read = await node.ReadAsync(
                next.Span[0].Shard, ReadConsistency.Stale, (what, next), static (store, wanted, into) => WriteJobs(store, wanted, into),
                cancel).ConfigureAwait(false);
            if (!read.Decided) return null;
            places = places[BinaryPrimitives.ReadInt32LittleEndian(read.Result.Span)..];
            limit -= BinaryPrimitives.ReadInt32LittleEndian(read.Result.Span[sizeof(int)..]);
            parts.Add((read.Shard, read.Result[(2 * sizeof(int))..]));
            bytes += read.Result.Length;
        }

        int done = found.Places.Length - places.Length;
        if (done == 0 || (places.IsEmpty && found.IsAll)) return new JobPage(parts, Next: null);
        JobPlace last = found.Places.Span[done - 1];
        if (!places.IsEmpty) _search.Keep(what.Filter, behind with { Job = last }, found with { Places = places });
        return new JobPage(parts, last);
    }

    /// <summary>Returns the longest prefix whose jobs belong to the same shard.</summary>
    private static ReadOnlyMemory<JobPlace> OfOneShard(ReadOnlyMemory<JobPlace> places, int most)
    {
        int count = 1;
        while (count < Math.Min(most, places.Length) && places.Span[count].Shard == places.Span[0].Shard) count++;
        return places[..count];
    }

    /// <summary>
    /// Writes the number of positions that were examined, the number of jobs that still match, and then those jobs.
    /// </summary>
    private static bool WriteJobs(JobStore store, (JobQuery What, ReadOnlyMemory<JobPlace> Places) wanted, PooledBuffer into)
    {
        ReadOnlySpan<JobPlace> places = wanted.Places.Span;
        into.Write(stackalloc byte[2 * sizeof(int)]);
        Invariant.That(JobFilter.TryRead(wanted.What.Filter, out JobFilter filter), "a locally encoded filter can be read");
        int looked = 0;
        int fitting = 0;
        while (looked < places.Length && into.Length < PageBytes)
        {
            JobPlace place = places[looked++];
            var id = new JobId(place.Job.Sequence, place.Shard, place.Job.Slot);
            if (store.TryWriteListed(filter, id, wanted.What.Parts, new MessagePackWriter(into))) fitting++;
        }

        BinaryPrimitives.WriteInt32LittleEndian(into.Patch(0, sizeof(int)), looked);
        BinaryPrimitives.WriteInt32LittleEndian(into.Patch(sizeof(int), sizeof(int)), fitting);
        return true;
    }
}
