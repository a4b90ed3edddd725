using System.Runtime.InteropServices;

namespace RaftQueue.Jobs.Statistics;

/// <summary>
/// Estimates when prefetched jobs started, which workers do not report. Such a job waits for the earlier jobs of its lease
/// response, so it counts from their latest outcome. Otherwise, the fastest type would appear to take the most time.
/// </summary>
internal sealed class PrefetchedStarts
{
    private const int MaxResponses = 256;

    /// <summary>A worker starts or releases a prefetched job within this time.</summary>
    private const long MaxWaitMs = 100;

    private readonly List<Response> _responses = [];

    /// <summary>Records a response by the fences of its jobs, which are consecutive.</summary>
    public void Add(ulong first, ulong firstPrefetched, ulong last)
    {
        if (_responses.Count == MaxResponses)
            _responses.RemoveRange(0, MaxResponses / 2);
        _responses.Add(new Response(first, firstPrefetched, last));
    }

    /// <summary>Records the end of a lease that lasted <paramref name="leasedMs"/>, and returns how long its job ran.</summary>
    public long End(ulong fence, long leasedMs)
    {
        Span<Response> responses = CollectionsMarshal.AsSpan(_responses);
        for (int i = responses.Length - 1; i >= 0 && fence <= responses[i].Last; i--)
        {
            ref Response response = ref responses[i];
            if (fence < response.First)
                continue;
            if (leasedMs > response.LastEndMs)
                (response.PreviousEndMs, response.LastEndMs) = (response.LastEndMs, leasedMs);
            return fence < response.FirstPrefetched ? leasedMs : leasedMs - Math.Min(response.PreviousEndMs, MaxWaitMs);
        }

        return leasedMs;
    }

    private record struct Response(ulong First, ulong FirstPrefetched, ulong Last, long PreviousEndMs = 0, long LastEndMs = 0);
}
