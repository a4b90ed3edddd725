using RaftQueue.Harness;

namespace RaftQueue.Gray;

/// <summary>One row on a new cluster of RaftQueue or etcd, so that both get the same faults and the same measurement.</summary>
internal abstract class Trial(Network network, RowResult result) : IDisposable
{
    public Network Network => network;

    public RowResult Result => result;

    public abstract Cluster Cluster { get; }

    public abstract ClusterNode Leader { get; }

    public ClusterNode Follower => Cluster.All[Leader.Id % Cluster.All.Count];

    /// <summary>The highest term of a running node. Every election increments it.</summary>
    public abstract long Term { get; }

    protected ClusterNode? KilledNode { get; private set; }

    protected abstract IEnumerable<double> WriteTimes { get; }

    public virtual void StartNodes()
    {
        Directory.CreateDirectory(result.Folder);
        network.Heal();
        foreach (ClusterNode node in Cluster.All)
            node.Start();
    }

    /// <summary>Starts clients on all nodes, and returns when they are working.</summary>
    public abstract void StartClients();

    /// <summary>Delays the syncs of these nodes, and returns when each of them has run into the delay.</summary>
    public abstract void DelaySyncs(int delayMs, params IReadOnlyList<ClusterNode> nodes);

    /// <summary>Lets the fault last for this time, and then until new work has been done, which it checks.</summary>
    public abstract void Observe(int seconds);

    public void Kill(ClusterNode node)
    {
        KilledNode = node;
        node.Send(Signals.Kill);
        node.WaitForExit();
    }

    public void MeasureWriteGap(double since, int? maxSeconds) =>
        result.Seconds("longest gap between writes", Clock.LongestGap(WriteTimes, since, Clock.Now), maxSeconds);

    /// <summary>Runs the checks that follow the row.</summary>
    public virtual void Finish() { }

    public abstract void Dispose();
}
