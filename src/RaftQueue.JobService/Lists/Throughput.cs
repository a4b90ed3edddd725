using System.Runtime.InteropServices;
using RaftQueue.Jobs.Views;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The recent counts of enqueued and finished jobs, in intervals of <see cref="JobCounts.StepMs"/>.</summary>
public static class Throughput
{
    /// <summary>
    /// Reads the counts from the node's local state. <paramref name="untilMs"/> is the end of the last interval, in Unix ms.
    /// </summary>
    internal static Task<ReadOutcome[]> ReadAsync(Node node, long untilMs) =>
        Task.WhenAll(
            node.Shards.Select(shard =>
                node.ReadAsync(shard, ReadConsistency.Stale, untilMs, static (store, until, into) =>
                    {
                        store.WriteRecentJobs(until, into);
                        return true;
                    })
                    .AsTask()
            )
        );

    /// <summary>
    /// Sums the shards' counts per interval, over the period for which all of them have data. A shard that has applied no entries
    /// since startup has no data and counts as zero.
    /// </summary>
    public static JobCounts[] Sum(ReadOutcome[] reads)
    {
        ReadOutcome[] known = [.. reads.Where(read => !read.Result.IsEmpty)];
        if (known.Length == 0)
            return [];
        var sum = new JobCounts[known.Min(read => MemoryMarshal.Cast<byte, JobCounts>(read.Result.Span).Length)];
        foreach (ReadOutcome read in known)
        {
            ReadOnlySpan<JobCounts> steps = MemoryMarshal.Cast<byte, JobCounts>(read.Result.Span)[^sum.Length..];
            for (int i = 0; i < sum.Length; i++)
            {
                sum[i].Enqueued += steps[i].Enqueued;
                sum[i].Succeeded += steps[i].Succeeded;
                sum[i].Failed += steps[i].Failed;
            }
        }

        return sum;
    }
}
