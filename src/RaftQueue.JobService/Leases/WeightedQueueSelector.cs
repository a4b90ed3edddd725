using RaftQueue.Primitives;

namespace RaftQueue.JobService;

/// <summary>
/// Chooses the order in which a lease request tries weighted queues. Each queue comes first in proportion to its weight, and the
/// remaining queues are ordered in the same way. Thread-safe.
/// </summary>
public sealed class WeightedQueueSelector
{
    /// <summary>
    /// 2^64 divided by the golden ratio. Its multiples are evenly distributed, so even a few requests approximate the weights.
    /// </summary>
    private const ulong GoldenRatio = 0x9E3779B97F4A7C15;

    private ulong _last;

    /// <summary>Returns the queues in the order in which the next request should try them.</summary>
    /// <param name="queues">At least one queue.</param>
    /// <param name="weights">One weight per queue, each at least 1.</param>
    public IReadOnlyList<byte[]> Next(IReadOnlyList<byte[]> queues, IReadOnlyList<int> weights)
    {
        ulong at = Interlocked.Add(ref _last, GoldenRatio);
        ulong total = 0;
        foreach (int weight in weights)
            total += (ulong)weight;
        List<int> remaining = [.. Enumerable.Range(0, queues.Count)];
        var order = new List<byte[]>(queues.Count);
        while (remaining.Count > 0)
        {
            ulong point = Math.BigMul(at, total, out _);
            int chosen = 0;
            while (point >= (ulong)weights[remaining[chosen]])
                point -= (ulong)weights[remaining[chosen++]];
            order.Add(queues[remaining[chosen]]);
            total -= (ulong)weights[remaining[chosen]];
            remaining.RemoveAt(chosen);
            at = SplitMix64.Mix(at);
        }

        return order;
    }
}
