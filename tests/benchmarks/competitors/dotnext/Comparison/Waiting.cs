using System.Diagnostics;
using RaftQueue.Harness;

namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>Waits for what a cluster should come to.</summary>
internal static class Waiting
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(10);

    /// <summary>Longer than anything takes that goes well.</summary>
    public static TimeSpan Patience { get; } = TimeSpan.FromSeconds(30);

    /// <summary>Throws <see cref="IOException"/> when it does not come.</summary>
    public static void Until(Func<bool> holds, string otherwise)
    {
        if (!Comes(holds)) throw new IOException($"{otherwise} within {Patience.TotalSeconds} s");
    }

    /// <summary>Whom these nodes take for the leader, if it is one of them.</summary>
    public static ClusterNode ForLeader(Cluster cluster, IReadOnlyCollection<ClusterNode> among)
    {
        ClusterNode? leader = null;
        Until(() => (leader = cluster.Leader(among)) is not null && among.Contains(leader), "no node led");
        return leader!;
    }

    /// <summary>Whether all nodes apply their whole logs and come to the same state.</summary>
    public static bool ForSameState(IReadOnlyCollection<ClusterNode> nodes) => Comes(() =>
    {
        List<(long Last, long Applied, string Hash)?> states = [.. nodes.Select(node => node.State())];
        return states.TrueForAll(state => state is { } known && known.Applied == known.Last && known == states[0]);
    });

    private static bool Comes(Func<bool> holds)
    {
        long start = Stopwatch.GetTimestamp();
        while (!holds())
        {
            if (Stopwatch.GetElapsedTime(start) > Patience) return false;
            Thread.Sleep(Poll);
        }

        return true;
    }
}
