using System.Diagnostics;

namespace RaftQueue.Harness;

/// <summary>A cluster of nodes on the local machine.</summary>
internal sealed class Cluster : IDisposable
{
    private const int Nodes = 3;
    private const int PeerPortsAbove = 1000;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    /// <summary>Creates a cluster of three nodes on the loopback interface.</summary>
    /// <param name="program">The path of the built executable.</param>
    /// <param name="directory">The directory for the data, settings and logs of all nodes.</param>
    /// <param name="port">
    /// The HTTP port of the first node. The other nodes use the following ports, and each peer port is 1,000 higher.
    /// </param>
    /// <param name="settings">Additional settings for every node, as JSON properties that each end with a comma.</param>
    public Cluster(string program, string directory, int port, string settings = "")
        : this(program, directory, [.. Enumerable.Range(port, Nodes).Select(http => new NodePlace("127.0.0.1", http, http + PeerPortsAbove))], settings)
    {
    }

    /// <summary>Creates a cluster with one node at each of the given addresses.</summary>
    public Cluster(string program, string directory, IReadOnlyList<NodePlace> places, string settings)
        : this([.. Enumerable.Range(1, places.Count).Select(id => new ProcessNode(program, directory, id, places, settings))]) =>
        Directory.CreateDirectory(directory);

    /// <summary>Creates a cluster from nodes that are ordered by id.</summary>
    public Cluster(IReadOnlyList<ClusterNode> nodes) => All = nodes;

    public IReadOnlyList<ClusterNode> All { get; }

    /// <summary>The nodes whose process is running.</summary>
    public IReadOnlyList<ClusterNode> Running => [.. All.Where(node => node.IsRunning)];

    /// <summary>Starts all nodes concurrently and returns the time until the last one is ready.</summary>
    public TimeSpan Start()
    {
        long start = Stopwatch.GetTimestamp();
        foreach (ClusterNode node in All) node.Start();
        foreach (ClusterNode node in All) MustBeReady(node);
        return Stopwatch.GetElapsedTime(start);
    }

    /// <summary>Starts one node and returns the time until it is ready.</summary>
    public static TimeSpan Start(ClusterNode node, TimeSpan? patience = null)
    {
        long start = Stopwatch.GetTimestamp();
        node.Start();
        MustBeReady(node, patience);
        return Stopwatch.GetElapsedTime(start);
    }

    /// <summary>
    /// Waits until there is a leader and all members have its complete log, so that one trial does not affect the next.
    /// </summary>
    public ClusterNode WaitUntilEven(TimeSpan? patience = null)
    {
        TimeSpan most = patience ?? Patience;
        long start = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(start) < most)
        {
            if (All.FirstOrDefault(node => node.Cluster() is { IsEven: true }) is { } leader) return leader;
            Thread.Sleep(20);
        }

        throw new IOException($"The nodes' logs did not converge within {most.TotalSeconds} s.");
    }

    /// <summary>Returns the node that most nodes report as the leader, or null if none reports a leader.</summary>
    /// <param name="asked">The nodes to query; null for all nodes.</param>
    public ClusterNode? Leader(IEnumerable<ClusterNode>? asked = null)
    {
        int leader = (asked ?? All).Select(node => node.Cluster()?.Leader ?? 0).Where(id => id > 0).GroupBy(id => id).MaxBy(group => group.Count())?.Key ?? 0;
        return All.FirstOrDefault(node => node.Id == leader);
    }

    public void KillAll()
    {
        foreach (ClusterNode node in All) node.Send(Signals.Kill);
        foreach (ClusterNode node in All) node.WaitForEnd();
    }

    public void Dispose()
    {
        foreach (ClusterNode node in All) node.Dispose();
    }

    private static void MustBeReady(ClusterNode node, TimeSpan? patience = null)
    {
        TimeSpan most = patience ?? Patience;
        if (!node.WaitUntilReady(most)) throw new IOException($"Node {node.Id} was not ready within {most.TotalSeconds} s; see {node.LogFile}.");
    }
}
