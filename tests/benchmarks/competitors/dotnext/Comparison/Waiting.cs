using System.Diagnostics;
using RaftQueue.Harness;

namespace RaftQueue.PeerOnDotNext.Comparison;

internal static class Waiting
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(10);

    /// <summary>Gets a timeout that is longer than any successful operation takes.</summary>
    public static TimeSpan DefaultTimeout { get; } = TimeSpan.FromSeconds(30);

    /// <summary>Waits until the condition holds. Throws <see cref="IOException"/> on timeout.</summary>
    public static void Until(Func<bool> condition, string failureMessage)
    {
        if (!TryWait(condition))
            throw new IOException($"{failureMessage} within {DefaultTimeout.TotalSeconds} s");
    }

    /// <summary>Waits until the given nodes report one of themselves as the leader, and returns that node.</summary>
    public static ClusterNode ForLeader(Cluster cluster, IReadOnlyCollection<ClusterNode> among)
    {
        ClusterNode? leader = null;
        Until(() => (leader = cluster.Leader(among)) is not null && among.Contains(leader), "no leader was elected");
        return leader!;
    }

    /// <summary>Waits until all nodes have applied their entire logs and have the same state. Returns false on timeout.</summary>
    public static bool ForSameState(IReadOnlyCollection<ClusterNode> nodes) =>
        TryWait(() =>
        {
            List<(long Last, long Applied, string Hash)?> states = [.. nodes.Select(node => node.State())];
            return states.TrueForAll(state => state is { } known && known.Applied == known.Last && known == states[0]);
        });

    /// <summary>Waits until the condition holds. Returns false on timeout.</summary>
    public static bool TryWait(Func<bool> condition)
    {
        long start = Stopwatch.GetTimestamp();
        while (!condition())
        {
            if (Stopwatch.GetElapsedTime(start) > DefaultTimeout)
                return false;
            Thread.Sleep(Poll);
        }

        return true;
    }
}
