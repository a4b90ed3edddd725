using RaftQueue.JobService;

namespace RaftQueue.Server.Tests.JobServices;

/// <summary>Tests the order in which lease requests try their queues when the queues have weights.</summary>
public sealed class QueueTurnsTests
{
    private static readonly byte[][] Queues = ["a"u8.ToArray(), "b"u8.ToArray(), "c"u8.ToArray()];

    [Theory]
    [InlineData(1, 1, 1)]
    [InlineData(6, 3, 1)]
    [InlineData(1, 1_000_000, 1)]
    [InlineData(1_000_000, 1_000_000, 1_000_000)]
    public void EveryWindowOfRequestsApproximatesTheWeights(params int[] weights)
    {
        var turns = new WeightedQueueSelector();
        string first = string.Concat(
            Enumerable.Range(0, 2000).Select(_ => Encoding.UTF8.GetString(turns.Next(Queues, weights)[0]))
        );
        for (int from = 0; from < first.Length; from += 100)
        {
            for (int i = 0; i < weights.Length; i++)
            {
                double share = 100.0 * weights[i] / weights.Sum(weight => (long)weight);
                Assert.InRange(first.AsSpan(from, 100).Count((char)('a' + i)), share - 4, share + 4);
            }
        }
    }

    /// <summary>
    /// If the queue with the highest weight is empty, a lease request tries the next queue in its order. The other queues must
    /// come next in proportion to their weights.
    /// </summary>
    [Fact]
    public void TheShareOfAnEmptyQueueIsDividedByWeight()
    {
        var turns = new WeightedQueueSelector();
        IReadOnlyList<byte[]>[] orders = [.. Enumerable.Range(0, 4000).Select(_ => turns.Next(Queues, [10, 3, 1]))];
        Assert.All(orders, order => Assert.Equal(3, order.Distinct().Count()));
        int second = orders.Count(order => order.First(queue => queue != Queues[0]) == Queues[1]);
        Assert.InRange(second, 2800, 3200);
    }
}
